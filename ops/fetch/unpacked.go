package fetch

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"io"
	"os"
	"path"

	"symkeep/internal/crash/inputs"
	"symkeep/internal/symid"
	"symkeep/internal/sys/lazyre"
)

var unsafeNameCharacters = lazyre.New(`[^\w.+-]`)

// storeInput copies an input to the output directory so that a debugger can open it, and returns the copy's absolute path. Only the
// current user can read the copy, because crash dumps contain process memory.
func storeInput(output string, from inputs.File) (string, error) {
	dir, err := openFolder(output)
	if err != nil {
		return "", &fatalError{err}
	}
	digest, err := digestOf(io.NewSectionReader(from.Content, 0, from.Size))
	if err != nil {
		return "", err
	}
	name := unsafeNameCharacters().ReplaceAllString(symid.BaseName(cmp.Or(from.Unpacked, from.Name)), "_")
	if !isFileName(name) {
		name = "input"
	}
	at := path.Join(inputDir, hex.EncodeToString(digest[:6]), name)
	if !dir.has(at) {
		err = dir.put(at, func(to *os.File) error {
			_ = to.Chmod(0o700) // some file systems have no permissions
			return copySparse(to, from.Content, from.Size)
		})
	}
	if err != nil {
		return "", &fatalError{err}
	}
	return dir.path(at), nil
}

// copySparse copies a file, leaving holes for all-zero blocks, which can make up most of a crash dump.
func copySparse(to *os.File, from io.ReaderAt, size int64) error {
	buffer := make([]byte, 64<<10)
	for at := int64(0); at < size; at += int64(len(buffer)) {
		block := buffer[:min(size-at, int64(len(buffer)))]
		if _, err := from.ReadAt(block, at); err != nil {
			return err
		}
		allZero := bytes.Count(block, []byte{0}) == len(block)
		if allZero {
			continue
		}
		if _, err := to.WriteAt(block, at); err != nil {
			return err
		}
	}
	return to.Truncate(size)
}

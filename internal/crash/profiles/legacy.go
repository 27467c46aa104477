package profiles

import (
	"bufio"
	"bytes"
	"io"

	"errors"
	"symkeep/internal/sys/lazyre"
)

// The profiles of gperftools and jemalloc end with a copy of /proc/self/maps, so they have paths but no build IDs.
//
// Sources: docs/heapprofile.html and docs/cpuprofile-fileformat.html of gperftools, and "Heap Profile Format" in jemalloc(3).

// legacyStarts has the first bytes of each format. A CPU profile starts with the numbers 0, 3 and 0, in the size of a pointer.
var legacyStarts = map[string]Format{
	"heap_v2/":       Jemalloc,
	"heap profile: ": Pprof,
	"\x00\x00\x00\x00\x03\x00\x00\x00\x00\x00\x00\x00":                                 Pprof,
	"\x00\x00\x00\x00\x00\x00\x00\x00\x03\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00": Pprof,
}

// legacyFormat returns the format of a profile by gperftools or jemalloc, or 0.
func legacyFormat(r io.ReaderAt) Format {
	var head [32]byte
	n, _ := r.ReadAt(head[:], 0) // the next read reports an error of the disk
	for start, format := range legacyStarts {
		if bytes.HasPrefix(head[:n], []byte(start)) {
			return format
		}
	}
	return 0
}

// codeMapping matches the end of a line of /proc/self/maps for executable code. In a CPU profile, the first one follows binary data.
var codeMapping = lazyre.New(`[0-9a-f] r[w-]x[ps] [0-9a-f]+ [0-9a-f]+:[0-9a-f]+ \d+ +(/.*?)\r?\n?$`)

// readLegacy adds the mappings in a profile by gperftools or jemalloc to found.
func readLegacy(r io.Reader, found *mappings) error {
	lines := bufio.NewReaderSize(r, 2*maxPath)
	for {
		line, err := lines.ReadSlice('\n') // a longer line comes in pieces, and is no mapping
		if bytes.Contains(line, []byte(" /")) {
			if m := codeMapping().FindSubmatch(line); m != nil {
				if err := found.add(string(m[1]), ""); err != nil {
					return err
				}
			}
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil && !errors.Is(err, bufio.ErrBufferFull) {
			return err
		}
	}
}

package symfile

import (
	"bytes"
	"io"
	"path"
	"slices"
	"strings"

	"symkeep/internal/sys/textfile"
)

// likeText lists the formats that text can begin like, each with the extensions that only
// files of that format have. The magic of every other format holds control characters.
var likeText = map[Format][]string{
	PE: nil, Metadata: nil, MSFZ: nil, DBG: nil, BareCodeView: nil,
	Breakpad: {".sym"}, PerfMap: {".r2rmap"}, Minidump: {".dmp", ".mdmp"},
	Bzip2: {".bz2", ".tbz", ".tbz2"}, Tar: {".tar"}, Deb: {".deb"},
}

// SniffNamed is Sniff for a file whose name is known. Notes about a format may begin with
// its magic, such as MZ or BZh. They are Unknown, unless name has an extension of that format.
func SniffNamed(r io.ReaderAt, size int64, name string) (Format, error) {
	f, err := Sniff(r, size)
	exts, ok := likeText[f]
	if err != nil || !ok || slices.Contains(exts, strings.ToLower(path.Ext(name))) {
		return f, err
	}
	b := make([]byte, min(size, SniffLen))
	if n, err := r.ReadAt(b, 0); n < len(b) {
		return Unknown, err
	}
	if isPlainText(f, b) {
		return Unknown, nil
	}
	return f, nil
}

// isPlainText reports whether b, which begins like format f, is text and nothing else. A file
// that ends right after the magic is cut.
func isPlainText(f Format, b []byte) bool {
	const longestMagic = 16
	switch f {
	case Breakpad:
		return !hasID(b, 3)
	case PerfMap:
		return !hasID(b, 2)
	}
	return IsText(b) && (len(b) > longestMagic || bytes.ContainsAny(b, " \r\n"))
}

// hasID reports whether a field of the first line is an id of 32 hex digits or more: formats
// that are text themselves have one.
func hasID(b []byte, field int) bool {
	line, _, _ := bytes.Cut(asUTF8(b), []byte("\n"))
	fields := bytes.Fields(line)
	return len(fields) > field && len(fields[field]) >= 32 && isHex(fields[field])
}

func isHex(b []byte) bool { return len(bytes.Trim(b, "0123456789abcdefABCDEF")) == 0 }

// IsText reports whether b, the start of a file, is text of one byte per character or
// UTF-8: it has no control characters other than those that texts contain.
func IsText(b []byte) bool {
	b = bytes.TrimRight(b, "\x1a") // ends text files of DOS
	return !bytes.ContainsFunc(b, func(r rune) bool {
		return r < 0x20 && !strings.ContainsRune("\t\n\v\f\r\b\x1b", r) || r == 0x7f
	})
}

// asUTF8 returns the start of a text as textfile.NewReader gives it.
func asUTF8(b []byte) []byte {
	text, _ := io.ReadAll(textfile.NewReader(bytes.NewReader(b))) // memory has no errors
	return text
}

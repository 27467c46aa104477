package symfile

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"slices"
	"strings"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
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

// NewTextReader returns a reader that gives the text of r in UTF-8 and without a byte order
// mark. It decodes UTF-16, as Windows PowerShell writes it; without a mark only if the first
// character is ASCII. Any other text stays as it is.
func NewTextReader(r io.Reader) io.Reader {
	in := bufio.NewReader(r)
	head, _ := in.Peek(2) // an error comes back with the first Read
	decoder := transform.Transformer(transform.Nop)
	if len(head) == 2 && (head[0] == 0) != (head[1] == 0) && head[0]|head[1] < 0x80 {
		order := unicode.LittleEndian
		if head[0] == 0 {
			order = unicode.BigEndian
		}
		decoder = unicode.UTF16(order, unicode.IgnoreBOM).NewDecoder()
	}
	return transform.NewReader(in, unicode.BOMOverride(decoder))
}

// asUTF8 returns the start of a text as NewTextReader gives it.
func asUTF8(b []byte) []byte {
	text, _ := io.ReadAll(NewTextReader(bytes.NewReader(b))) // memory has no errors
	return text
}

// maxSmallText bounds ReadSmallText.
const maxSmallText = 1 << 20

// ReadSmallText returns the text of a file as NewTextReader gives it. It refuses files of more than 1 MiB.
func ReadSmallText(path string) ([]byte, error) {
	raw, err := readSmall(path)
	if err != nil {
		return nil, err
	}
	return io.ReadAll(NewTextReader(bytes.NewReader(raw)))
}

// ReadLines returns the lines of a file that are not blank, as ReadSmallText gives them. Lines may end with LF, CRLF or CR, and may
// begin with a byte order mark, as in files that were joined.
func ReadLines(path string) ([]string, error) {
	text, err := ReadSmallText(path)
	var lines []string
	for line := range strings.FieldsFuncSeq(string(text), func(r rune) bool { return r == '\n' || r == '\r' }) {
		if line = strings.TrimPrefix(line, "\ufeff"); strings.TrimSpace(line) != "" {
			lines = append(lines, line)
		}
	}
	return lines, err
}

// Secret returns the only line of a file that ReadLines has read. Spaces are part of the secret. Errors never quote the text.
func Secret(lines []string) (string, error) {
	switch {
	case len(lines) != 1:
		return "", errors.New("the file is empty or has more than one line, expected only the secret")
	case strings.Contains(lines[0], "\x00"):
		return "", errors.New("not a text file: save it as UTF-8")
	}
	return lines[0], nil
}

func readSmall(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	raw, err := io.ReadAll(io.LimitReader(f, maxSmallText+1))
	if err == nil && len(raw) > maxSmallText {
		err = fmt.Errorf("%s: the file is larger than 1 MiB, expected a small text file", path)
	}
	return raw, err
}

// Package textfile reads text files as people save them, in any common encoding and with any line ending.
package textfile

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// NewReader returns a reader that gives the text of r in UTF-8 and without a byte order
// mark. It decodes UTF-16, as Windows PowerShell writes it; without a mark only if the first
// character is ASCII. Any other text stays as it is.
func NewReader(r io.Reader) io.Reader {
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

// maxSmallText bounds ReadSmall.
const maxSmallText = 1 << 20

// ReadSmall returns the text of a file as NewReader gives it. It refuses files of more than 1 MiB.
func ReadSmall(path string) ([]byte, error) {
	raw, err := readRaw(path)
	if err != nil {
		return nil, err
	}
	return io.ReadAll(NewReader(bytes.NewReader(raw)))
}

// ReadLines returns the lines of a file that are not blank, as ReadSmall gives them. Lines may end with LF, CRLF or CR, and may
// begin with a byte order mark, as in files that were joined.
func ReadLines(path string) ([]string, error) {
	text, err := ReadSmall(path)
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

func readRaw(path string) ([]byte, error) {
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

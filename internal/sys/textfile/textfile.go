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
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// NewReader returns a reader that gives the text of r in UTF-8 and without a byte order mark. It decodes UTF-16 with a mark, as
// Windows PowerShell writes it. `cmd /u` writes little-endian UTF-16 without a mark, for example a list from `dir /b` with non-ASCII
// file names. That is decoded if its first character is ASCII. Any other text stays as it is.
func NewReader(r io.Reader) io.Reader {
	in := bufio.NewReader(r)
	head, _ := in.Peek(2) // an error comes back with the first Read
	decoder := transform.Transformer(transform.Nop)
	startsWithWideASCII := len(head) == 2 && head[0] != 0 && head[0] < utf8.RuneSelf && head[1] == 0
	if startsWithWideASCII {
		decoder = unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM).NewDecoder()
	}
	return transform.NewReader(in, unicode.BOMOverride(decoder))
}

// maxSmallText bounds ReadSmall.
const maxSmallText = 1 << 20

// ReadSmall returns the text of a file as NewReader gives it. It refuses files of more than 1 MiB.
func ReadSmall(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return ReadSmallFrom(f, path)
}

// ReadSmallFrom is ReadSmall for a stream. Errors call it name.
func ReadSmallFrom(r io.Reader, name string) ([]byte, error) {
	raw, err := readLimited(r, name)
	if err != nil {
		return nil, err
	}
	return io.ReadAll(NewReader(bytes.NewReader(raw)))
}

// ReadLines returns the lines of a small file that are not blank, as NewLineScanner gives them. Each may begin with a byte order
// mark, as in files that were joined.
func ReadLines(path string) ([]string, error) {
	raw, err := readRaw(path)
	if err != nil {
		return nil, err
	}
	scanner := NewLineScanner(bytes.NewReader(raw))
	scanner.Buffer(nil, 2*maxSmallText) // decoding may make a line longer than the file
	var lines []string
	for scanner.Scan() {
		if line := strings.TrimPrefix(scanner.Text(), "\ufeff"); strings.TrimSpace(line) != "" {
			lines = append(lines, line)
		}
	}
	return lines, scanner.Err()
}

// Secret returns the only line of a file that ReadLines has read. Spaces are part of the secret. Errors never quote the text.
func Secret(lines []string) (string, error) {
	switch {
	case len(lines) != 1:
		return "", errors.New("the file is empty or has more than one line, expected only the secret")
	case strings.Contains(lines[0], "\x00"):
		return "", errmsg.New(nil, remedy.Say("save it as UTF-8"), "not a text file")
	}
	return lines[0], nil
}

func readRaw(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return readLimited(f, path)
}

func readLimited(r io.Reader, name string) ([]byte, error) {
	raw, err := io.ReadAll(io.LimitReader(r, maxSmallText+1))
	if err == nil && len(raw) > maxSmallText {
		err = fmt.Errorf("%s: the file is larger than 1 MiB, expected a small text file", name)
	}
	return raw, err
}

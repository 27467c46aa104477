package textfile

import (
	"bufio"
	"bytes"
	"io"
)

// NewLineScanner returns a scanner for a list that a person has saved, in any encoding that NewReader accepts. Lines may end with
// LF, CR LF or CR.
func NewLineScanner(r io.Reader) *bufio.Scanner {
	lines := bufio.NewScanner(NewReader(r))
	lines.Split(scanLine)
	return lines
}

func scanLine(data []byte, atEOF bool) (advance int, line []byte, err error) {
	end := bytes.IndexAny(data, "\r\n")
	endsWithCR := end >= 0 && data[end] == '\r' && end+1 < len(data) && data[end+1] != '\n'
	if endsWithCR {
		return end + 1, data[:end], nil
	}
	return bufio.ScanLines(data, atEOF)
}

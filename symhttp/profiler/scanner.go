package profiler

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
)

// A scanner reads the objects, lists and integers of JSON by hand, because package json needs almost as much time to skip a frame as
// an index needs to look it up. Package json decodes all other values.
type scanner struct {
	text []byte
	at   int
}

// eachField calls read for the value of each field of an object.
func (s *scanner) eachField(read func(name string) error) error {
	if !s.skip('{') {
		return errors.New("expected a JSON object")
	}
	return s.until('}', func(int) error {
		if !s.startsWith('"') {
			return s.unexpected("a field name")
		}
		var name string
		if err := s.decode(&name); err != nil {
			return err
		}
		if !s.skip(':') {
			return s.unexpected("':'")
		}
		return read(name)
	})
}

// eachElement calls read for each element of the list in a field.
func (s *scanner) eachElement(field string, read func(i int) error) error {
	if !s.skip('[') {
		return fmt.Errorf("%s: expected a list", field)
	}
	return s.until(']', read)
}

// until calls read for each element of a list or object that is open, and reads the commas and the character end.
func (s *scanner) until(end byte, read func(i int) error) error {
	for i := 0; !s.skip(end); i++ {
		if i > 0 && !s.skip(',') {
			return s.unexpected(fmt.Sprintf("',' or %q", end))
		}
		if s.ended() {
			return io.ErrUnexpectedEOF
		}
		if err := read(i); err != nil {
			return err
		}
	}
	return nil
}

// decode reads the next value into v.
func (s *scanner) decode(v any) error {
	dec := json.NewDecoder(bytes.NewReader(s.text[s.at:]))
	err := dec.Decode(v)
	s.at += int(dec.InputOffset())
	return err
}

// number reads an integer from -1 on. known is false for -1.
func (s *scanner) number() (n uint64, known, ok bool) {
	negative := s.skip('-')
	digits := s.text[s.at:]
	for i, c := range digits {
		digit := uint64(c - '0')
		if digit > 9 {
			digits = digits[:i]
			break
		}
		if n > (math.MaxUint64-digit)/10 {
			return 0, false, false
		}
		n = 10*n + digit
	}
	s.at += len(digits)
	ok = len(digits) == 1 || len(digits) > 1 && digits[0] != '0'
	if negative {
		return 0, false, ok && n == 1
	}
	return n, true, ok
}

// skip skips spaces, and reads a character if it is the next one.
func (s *scanner) skip(c byte) bool {
	found := s.startsWith(c)
	if found {
		s.at++
	}
	return found
}

// startsWith skips spaces, and reports whether a character is the next one.
func (s *scanner) startsWith(c byte) bool { return !s.ended() && s.text[s.at] == c }

// ended skips spaces, and reports whether the text ends after them.
func (s *scanner) ended() bool {
	for ; s.at < len(s.text); s.at++ {
		if c := s.text[s.at]; c > ' ' || c != ' ' && c != '\t' && c != '\n' && c != '\r' {
			return false
		}
	}
	return true
}

func (s *scanner) unexpected(wanted string) error {
	if s.ended() {
		return io.ErrUnexpectedEOF
	}
	return fmt.Errorf("found %q at byte %d, expected %s", s.text[s.at:s.at+1], s.at, wanted)
}

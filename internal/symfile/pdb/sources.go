package pdb

import (
	"bytes"
	"errors"
	"io"
)

// maxSourceName bounds the name of a source file, as far as it is told.
const maxSourceName = 4 << 10

// SourceFiles calls visit for every source file that the line information of a module names, with
// the checksum of its text: MD5, SHA-1 or SHA-256, which the length tells; empty if there is none.
// A file comes once for each module that names it. The error wraps ErrLines or ErrDBI, or is
// visit's or one of the reader.
func (f *File) SourceFiles(visit func(name, sum string) error) error {
	names, ok, err := f.readNames()
	if err != nil || !ok {
		return err
	}
	c := &ModuleCheck{f: f, names: names, named: true, buf: make([]byte, 64<<10)}
	for m, err := range f.Modules() {
		if err == nil {
			err = c.SourceFiles(m, visit)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// SourceFiles is File.SourceFiles for one module.
func (c *ModuleCheck) SourceFiles(m Module, visit func(name, sum string) error) error {
	if !c.named || m.Stream == NoStream || c.f.Nil(int(m.Stream)) || m.C13Bytes == 0 {
		return nil
	}
	text := c.f.Stream(int(c.f.Info.Streams[namesStream]))
	p := c.f.streamLines(m, c.buf)
	list := func(sub subsection) error {
		for off := sub.off; sub.end-off >= 6; {
			row, err := p.read(off, min(sub.end-off, 6+32))
			if err != nil {
				return err
			}
			at, n := int64(le.Uint32(row)), int(row[4])
			sum := ""
			if (n == 16 || n == 20 || n == 32) && 6+n <= len(row) {
				sum = string(row[6 : 6+n])
			}
			off += int64(6+n+3) &^ 3
			name, err := c.names.text(text, at)
			if err == nil && name != "" {
				err = visit(name, sum)
			}
			if err != nil {
				return err
			}
		}
		return nil
	}
	return p.subsections(subsecChecksums, list)
}

// text returns the string at off of the table that s begins with; empty where there is none, or
// a longer one than maxSourceName.
func (t stringTable) text(s *Stream, off int64) (string, error) {
	if off >= t.size {
		return "", nil
	}
	b := make([]byte, min(t.size-off, maxSourceName))
	for have := 0; have < len(b); {
		n, err := s.ReadAt(b[have:min(len(b), have+256)], namesHeaderLen+off+int64(have))
		if i := bytes.IndexByte(b[have:have+n], 0); i >= 0 {
			return string(b[:have+i]), nil
		}
		if have += n; err != nil && !errors.Is(err, io.EOF) {
			return "", err
		}
		if n == 0 {
			break
		}
	}
	return "", nil
}

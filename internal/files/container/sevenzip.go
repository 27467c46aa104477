package container

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"strings"

	"github.com/bodgit/sevenzip"
)

// sevenZip visits the members of a 7z archive.
func (w *walk) sevenZip() error {
	empty, err := w.checkSevenZip()
	if err != nil || empty {
		return w.fault("%s: 7z: %v", w.name, err)
	}
	z, err := guard(func() (*sevenzip.Reader, error) { return sevenzip.NewReader(w.in, w.size) })
	if err != nil {
		return w.fault("%s: 7z: %v", w.name, err)
	}
	total := w.budget.decoded
	for _, f := range z.File {
		total += int64(min(f.UncompressedSize, 1<<62))
		if err := w.budget.check(total); err != nil {
			return err
		}
	}
	for _, f := range z.File {
		if err := w.sevenZipMember(f); err != nil {
			return w.fault("%s: 7z: member %q: %v", w.name, f.Name, err)
		}
	}
	return nil
}

// sevenZipMember visits one member and verifies its checksum. It always reads the member to its end, because members share a compressed
// stream and the library keeps the dictionary of every unfinished stream in memory.
func (w *walk) sevenZipMember(f *sevenzip.File) error {
	r, err := guard(f.Open)
	if err != nil {
		return err
	}
	defer r.Close()
	body := &checksummed{r: w.metered(guarded{r}), want: f.CRC32}
	if f.Mode().IsRegular() {
		w.modified = f.Modified
		if err := w.member(strings.ReplaceAll(f.Name, `\`, "/"), int64(f.UncompressedSize), body); err != nil {
			return err
		}
	}
	_, err = io.Copy(io.Discard, body)
	return err
}

// checksummed verifies the CRC-32 of a member, which the library leaves to its caller.
type checksummed struct {
	r         io.Reader
	sum, want uint32 // want is 0 if the archive records none
}

// Read implements io.Reader. It returns an error instead of io.EOF if the CRC-32 differs from c.want, unless c.want is 0.
func (c *checksummed) Read(p []byte) (int, error) {
	n, err := c.r.Read(p)
	c.sum = crc32.Update(c.sum, crc32.IEEETable, p[:n])
	if errors.Is(err, io.EOF) && c.want != 0 && c.sum != c.want {
		return n, fmt.Errorf("checksum is %08x, expected %08x", c.sum, c.want)
	}
	return n, err
}

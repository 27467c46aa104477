package container

import (
	"archive/tar"
	"bufio"
	"errors"
	"io"
	"path"
	"strings"
	"time"

	"symkeep/internal/symfile"
)

// isTar reports whether a tar begins here, and no text that is called name.
func isTar(r *bufio.Reader, name string) bool {
	head, _ := r.Peek(512) // less of a shorter stream
	return symfile.IsTar(head) && (path.Ext(name) == ".tar" || !symfile.IsText(head))
}

func (w *walk) tarFile() error {
	r := bufio.NewReaderSize(w.section(0), 64<<10)
	if mayBeImage(r) {
		images, err := w.findImages()
		if err != nil {
			return err
		}
		if images != nil {
			return w.images(images)
		}
	}
	return w.tar(r)
}

func isRegular(h *tar.Header) bool {
	return (h.Typeflag == tar.TypeReg || h.Typeflag == tar.TypeGNUSparse) && !strings.HasSuffix(h.Name, "/")
}

// tar visits the members of a tar in any of its forms.
func (w *walk) tar(r io.Reader) error {
	if w.skim {
		return w.skimTar(r)
	}
	w.links = true
	t := tar.NewReader(r)
	for first := true; ; first = false {
		h, err := t.Next()
		switch {
		case errors.Is(err, io.EOF) && !first:
			return nil
		case err != nil:
			return w.fault("%s: tar: %v", w.name, err)
		}
		switch {
		case h.Typeflag == tar.TypeLink:
			if err = w.budget.member(); err == nil {
				err = w.link(h.Name, h.Linkname)
			}
		case isRegular(h):
			w.modified = h.ModTime
			err = w.member(h.Name, h.Size, t)
		}
		if err != nil {
			return err
		}
	}
}

// arHead is the length of an ar(5) member header; all its fields are text.
const arHead = 60

// deb visits the files of a Debian package: of its ar archive, the member
// data.tar and no other (deb(5)).
func (w *walk) deb() error {
	data, err := FindDebPart(Source{ReaderAt: w.in, Size: w.size, Name: w.name}, "data")
	if err != nil {
		return w.fault("%s: %v", w.name, err)
	}
	return w.debData(strings.TrimPrefix(data.Name, "data.tar"), io.NewSectionReader(data, 0, data.Size))
}

// A DebPart is one of the tar archives in a Debian package.
type DebPart struct {
	Source
	Modified time.Time
}

// FindDebPart returns the archive with a stem, "control" or "data", in a Debian package.
func FindDebPart(deb Source, stem string) (DebPart, error) {
	for off := int64(8); off < deb.Size; {
		head, err := symfile.Read(deb, deb.Size, off, arHead, "deb member header", ErrDamaged)
		if err != nil {
			return DebPart{}, err
		}
		size, ok := decimal(strings.TrimSpace(string(head[48:58])))
		if !ok || string(head[58:]) != "`\n" || size > deb.Size-off-arHead {
			return DebPart{}, damaged("%s: deb: member header at %#x: invalid size %.10q in a file of %d bytes", deb.Name, off, head[48:58], deb.Size)
		}
		name := strings.TrimSuffix(strings.TrimSpace(string(head[:16])), "/")
		if strings.HasPrefix(name, stem+".tar") {
			seconds, _ := decimal(strings.TrimSpace(string(head[16:28])))
			return DebPart{Source{ReaderAt: io.NewSectionReader(deb, off+arHead, size), Size: size, Name: name}, time.Unix(seconds, 0)}, nil
		}
		off += arHead + size + size&1
	}
	return DebPart{}, damaged("%s: deb: %s.tar is missing", deb.Name, stem)
}

func (w *walk) debData(ext string, r *io.SectionReader) error {
	f, ok := map[string]symfile.Format{".gz": symfile.Gzip, ".xz": symfile.XZ, ".zst": symfile.Zstd, ".bz2": symfile.Bzip2}[ext]
	switch {
	case ext == "":
		return w.tar(bufio.NewReaderSize(r, 64<<10))
	case ext == ".lzma":
		return w.decompressLZMA(r, func(r *bufio.Reader) error { return w.tar(r) })
	case !ok:
		return unsupported("%s: deb: data.tar%s is not supported", w.name, path.Clean(ext))
	}
	return w.decompress(f, r, func(r *bufio.Reader) error { return w.tar(r) })
}

// decimal reads up to 18 digits.
func decimal(s string) (n int64, ok bool) {
	for _, c := range []byte(s) {
		if c < '0' || c > '9' {
			return 0, false
		}
		n = n*10 + int64(c-'0')
	}
	return n, s != "" && len(s) <= 18
}

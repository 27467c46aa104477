package container

import (
	"archive/tar"
	"bufio"
	"errors"
	"io"
	"path"
	"slices"
	"strings"

	"symkeep/internal/symfile"
)

// This file visits the files that a container of an image would see. It reads the layers from the top down, so it never has to take a
// file back.
//
// Source: the OCI Image Format Specification 1.1, "Image Layer Filesystem Changeset".

const (
	whiteoutPrefix = ".wh."         // deletes the named file or directory of lower layers
	opaqueWhiteout = ".wh..wh..opq" // deletes everything that lower layers have in its directory
)

// A cover says what a layer hides of the layers below it, at one path.
type cover uint8

const (
	coversFile    cover = 1 << iota // a file at that path
	coversContent                   // everything below that path
)

// An overlay visits one image.
type overlay struct {
	w     *walk
	dir   string           // see imageDirs
	upper map[string]cover // of the layers that were visited
	this  map[string]cover // of the current layer

	// orphans has the hard links of the current layer whose targets are hidden, by target.
	orphans map[string][]string
}

// images visits the files of all images.
func (w *walk) images(images []image) error {
	w.links = true
	for i, dir := range imageDirs(images) {
		o := &overlay{w: w, dir: dir, upper: map[string]cover{}}
		for _, layer := range slices.Backward(images[i].layers) {
			if err := o.addLayer(layer); err != nil {
				return err
			}
		}
	}
	return nil
}

func (o *overlay) addLayer(layer *io.SectionReader) error {
	o.this, o.orphans = map[string]cover{}, map[string][]string{}
	if err := o.readLayer(layer, o.addEntry); err != nil {
		return err
	}
	if len(o.orphans) > 0 {
		if err := o.readLayer(layer, o.adoptOrphans); err != nil {
			return err
		}
	}
	for name, c := range o.this {
		o.upper[name] |= c
	}
	return nil
}

// readLayer calls visit for every entry of a layer, which may be compressed.
func (o *overlay) readLayer(layer *io.SectionReader, visit func(name string, h *tar.Header, content io.Reader) error) error {
	w := o.w
	read := func(r *bufio.Reader) error {
		t := tar.NewReader(r)
		for {
			h, err := t.Next()
			if errors.Is(err, io.EOF) {
				return nil
			}
			if err != nil {
				return w.fault("%s: image layer: %v", w.name, err)
			}
			if err := visit(memberPath(h.Name), h, t); err != nil {
				return err
			}
		}
	}
	layer = io.NewSectionReader(layer, 0, layer.Size()) // images may share it
	format, err := symfile.Sniff(layer, layer.Size())
	if err != nil {
		return w.fault("%s: image layer: %v", w.name, err)
	}
	if slices.Contains([]symfile.Format{symfile.Gzip, symfile.Zstd, symfile.XZ, symfile.Bzip2}, format) {
		return w.decompress(format, layer, read)
	}
	return read(bufio.NewReaderSize(w.metered(layer), 64<<10))
}

func (o *overlay) addEntry(name string, h *tar.Header, content io.Reader) error {
	isWhiteout := o.noteCover(name, h)
	switch isVisible := !isWhiteout && !o.isHidden(name); {
	case isVisible && isRegular(h):
		return o.visitFile(name, h, content)
	case isVisible && h.Typeflag == tar.TypeLink:
		return o.visitLink(name, memberPath(h.Linkname))
	}
	return errors.Join(o.w.budget.member(), o.w.budget.Name(name)) // the overlay keeps the name
}

// noteCover records what an entry hides of the lower layers, and reports whether that is its only purpose.
func (o *overlay) noteCover(name string, h *tar.Header) (isWhiteout bool) {
	base := path.Base(name)
	deleted, isWhiteout := strings.CutPrefix(base, whiteoutPrefix)
	switch {
	case base == opaqueWhiteout:
		o.this[path.Dir(name)] |= coversContent
	case isWhiteout:
		o.this[path.Join(path.Dir(name), deleted)] |= coversFile | coversContent
	case h.Typeflag == tar.TypeDir:
		o.this[name] |= coversFile
	default:
		o.this[name] |= coversFile | coversContent
	}
	return isWhiteout
}

// isHidden reports whether an upper layer has replaced or deleted a file.
func (o *overlay) isHidden(name string) bool {
	if o.upper[name]&coversFile != 0 || o.upper["."]&coversContent != 0 {
		return true
	}
	for i := range len(name) {
		if name[i] == '/' && o.upper[name[:i]]&coversContent != 0 {
			return true
		}
	}
	return false
}

func (o *overlay) visitFile(name string, h *tar.Header, content io.Reader) error {
	o.w.modified, o.w.inImage = h.ModTime, name
	return o.w.member(o.dir+name, h.Size, content)
}

func (o *overlay) visitLink(name, target string) error {
	if err := o.w.budget.member(); err != nil {
		return err
	}
	if o.isHidden(target) {
		o.orphans[target] = append(o.orphans[target], name)
		return o.w.budget.Name(target + name)
	}
	o.w.inImage = name
	return o.w.link(o.dir+name, o.dir+target)
}

// adoptOrphans visits a hidden file under the names of its remaining hard links.
func (o *overlay) adoptOrphans(name string, h *tar.Header, content io.Reader) error {
	names := o.orphans[name]
	if len(names) == 0 || !isRegular(h) {
		return nil
	}
	delete(o.orphans, name)
	if err := o.visitFile(names[0], h, content); err != nil {
		return err
	}
	for _, other := range names[1:] {
		if err := o.visitLink(other, names[0]); err != nil {
			return err
		}
	}
	return nil
}

package container

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"io"
	"slices"

	"github.com/klauspost/compress/flate"

	"symkeep/internal/symfile/macho"
)

// This file reads single-file .NET applications. Such a bundle is the .NET launcher, followed by the application's files and a manifest.
// Sources in dotnet/runtime: bundle_marker.cpp, and Manifest.cs and FileEntry.cs in Microsoft.NET.HostModel.

// bundleMarker is in every .NET launcher. In a bundle, the 8 bytes before it are the offset of the manifest.
const bundleMarker = "\x8b\x12\x02\xb9\x6a\x61\x20\x38\x72\x7b\x93\x02\x14\xd7\xa0\x32\x13\xf5\xb9\xe6\xef\xae\x33\x18\xee\x3b\x2d\xce\x24\xb3\x6a\xae"

// The major versions of the manifest that have changed its layout.
const (
	bundleWithFlags       = 2 // .NET 5
	bundleWithCompression = 6 // .NET 6 to 10
)

// IsDotnetLauncher reports whether an executable is the .NET launcher, with or without a bundle.
func IsDotnetLauncher(ctx context.Context, src Source) (bool, error) {
	w := &walk{ctx: ctx, in: &input{r: src.ReaderAt}, size: src.Size}
	found := len(w.launchers()) > 0
	return found, cmp.Or(w.in.err, ctx.Err())
}

// IsDotnetBundle reports whether an executable is a single-file .NET application that Walk can open or find corrupt. Searching every
// executable would be slow, so unless the caller knows that it is a .NET launcher, its end must look like a manifest.
func IsDotnetBundle(ctx context.Context, src Source, isLauncher bool) (bool, error) {
	w := &walk{ctx: ctx, in: &input{r: src.ReaderAt}, size: src.Size}
	if !isLauncher && !w.endsLikeBundle() {
		return false, w.in.err
	}
	bundles := w.bundles()
	return len(bundles) > 0 && !slices.ContainsFunc(bundles, launcher.isFuture), cmp.Or(w.in.err, ctx.Err())
}

func (w *walk) endsLikeBundle() bool {
	tail := min(w.size, 2*w.tailSize()) // the manifest and a code signature
	return w.has(-4, ".dll") || w.has(-4, ".pdb") || w.search(w.size-tail, tail, ".runtimeconfig.json") >= 0 || w.has(-5, ".json")
}

// A launcher is a .NET launcher within a file. A universal Mach-O file has one for each architecture.
type launcher struct {
	*io.SectionReader        // all offsets in a bundle count from the start of its launcher
	arch              string // in a universal file
	manifest          int64  // 0 for a plain launcher, and past the end in a truncated bundle
}

// launchers returns the .NET launchers in the file. Other programs have none, even if they contain the marker as a constant.
func (w *walk) launchers() (found []launcher) {
	images := []launcher{{SectionReader: w.section(0)}}
	if w.has(0, "\xca\xfe\xba") {
		if f, err := macho.Parse(w.in, w.size); err == nil {
			images = nil
			for _, s := range f.Slices {
				images = append(images, launcher{SectionReader: io.NewSectionReader(w.in, s.Offset, s.Size), arch: s.Arch()})
			}
		}
	}
	for _, l := range images {
		_, start, size := l.Outer()
		at := w.search(start, min(size, searchLen), bundleMarker)
		b := w.peek(at-8, 8)
		if len(b) < 8 {
			continue
		}
		l.manifest = int64(binary.LittleEndian.Uint64(b))
		if l.manifest == 0 || l.manifest > at-start && l.manifest < 1<<36 {
			found = append(found, l)
		}
	}
	return found
}

// bundles returns the launchers that have a manifest.
func (w *walk) bundles() []launcher {
	return slices.DeleteFunc(w.launchers(), func(l launcher) bool { return l.manifest == 0 })
}

// isFuture reports whether the manifest has a plausible version that this package does not know.
func (l launcher) isFuture() bool {
	var b [4]byte
	n, _ := l.ReadAt(b[:], l.manifest) // the input remembers errors
	return n == len(b) && b[0] > bundleWithCompression && bytes.Equal(b[1:], []byte{0, 0, 0})
}

// dotnetBundle returns a function that visits the files of a bundle, or nil for any other file.
func (w *walk) dotnetBundle() func(*walk) error {
	if !isProgram(w.format) {
		return nil
	}
	bundles := w.bundles()
	if len(bundles) == 0 {
		return nil
	}
	return func(w *walk) error {
		visited := map[string]*io.SectionReader{}
		for _, l := range bundles {
			if err := w.bundleFiles(l, visited); err != nil {
				return err
			}
		}
		return nil
	}
}

// bundleFiles visits the files of one bundle. visited has the stored bytes of the files of earlier architectures, by path. A file that
// differs from the earlier one with its path appears in a directory that is named after its architecture.
func (w *walk) bundleFiles(l launcher, visited map[string]*io.SectionReader) error {
	if l.manifest >= l.Size() {
		return damaged("the single-file .NET executable is truncated")
	}
	if l.isFuture() {
		return unsupported("it is a single-file .NET executable in a newer format")
	}
	m := &manifestReader{r: bufio.NewReader(io.NewSectionReader(l, l.manifest, l.Size()-l.manifest))}
	version := m.number(4)
	m.number(4) // the minor version
	count := m.number(4)
	m.text() // the bundle ID
	if version == 0 || version > bundleWithCompression {
		return damaged("the bundle manifest has version %d", version)
	}
	if version >= bundleWithFlags {
		m.read(40) // the locations of deps.json and runtimeconfig.json, and flags
	}
	unused := uint64(l.manifest) // files do not overlap, so no byte is decoded twice
	for range count {
		e := m.entry(version)
		if m.err != nil {
			break
		}
		stored := cmp.Or(e.compressedSize, e.size)
		if stored > unused || e.offset > uint64(l.manifest)-stored || int64(e.size) < 0 {
			return damaged("member %q lies outside the bundle or overlaps another one", e.path)
		}
		unused -= stored
		content := io.NewSectionReader(l, int64(e.offset), int64(stored))
		switch earlier := visited[e.path]; {
		case l.arch == "":
		case earlier == nil:
			visited[e.path] = content
		case sameBytes(earlier, content):
			continue
		default:
			e.path = l.arch + "/" + e.path
		}
		var r io.Reader = content
		if e.compressedSize != 0 {
			r = w.metered(flate.NewReader(r))
		}
		if err := w.member(e.path, int64(e.size), r); err != nil {
			return err
		}
	}
	return w.fault("the bundle manifest is truncated: %v", m.err)
}

func sameBytes(a, b *io.SectionReader) bool {
	sum := func(r *io.SectionReader) []byte {
		h := sha256.New()
		_, _ = io.Copy(h, io.NewSectionReader(r, 0, r.Size())) // the input remembers errors
		return h.Sum(nil)
	}
	return a.Size() == b.Size() && bytes.Equal(sum(a), sum(b))
}

// A bundleEntry describes one file. compressedSize is 0 if the file is not compressed.
type bundleEntry struct {
	offset, size, compressedSize uint64
	path                         string
}

// A manifestReader reads the output of .NET's BinaryWriter, and remembers the first error.
type manifestReader struct {
	r   *bufio.Reader
	err error
}

func (m *manifestReader) entry(version uint64) (e bundleEntry) {
	e.offset = m.number(8)
	e.size = m.number(8)
	if version >= bundleWithCompression {
		e.compressedSize = m.number(8)
	}
	m.number(1) // the file type
	e.path = m.text()
	return e
}

func (m *manifestReader) number(size int) uint64 {
	var b [8]byte
	copy(b[:], m.read(size))
	return binary.LittleEndian.Uint64(b[:])
}

// text reads a string. Like the launcher, it accepts a length prefix of up to two bytes.
func (m *manifestReader) text() string {
	size := m.number(1)
	if size >= 0x80 {
		size = size&0x7f | m.number(1)<<7
	}
	return string(m.read(int(size)))
}

func (m *manifestReader) read(size int) []byte {
	b := make([]byte, size)
	if m.err == nil {
		_, m.err = io.ReadFull(m.r, b)
	}
	return b
}

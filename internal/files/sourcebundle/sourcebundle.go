// Package sourcebundle reads the source bundles of sentry-cli. A bundle is the text SYSB, a version in four bytes, and a zip. Its
// member manifest.json has the path under which debug information knows each other member. Source: getsentry/symbolic,
// symbolic-debuginfo/src/sourcebundle/mod.rs.
//
// The limits of package container apply. Only the paths are held in memory.
package sourcebundle

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/files/container"
	"symkeep/internal/symid"
)

// Magic is the beginning of every bundle.
const Magic = "SYSB"

const (
	version      = 2
	manifestName = "manifest.json"
	maxManifest  = 32 << 20 // bytes
)

// Walk calls visit for each source file of the bundle in src. source is a path of symid.CleanSource. Like `symkeep push`, Walk skips
// a file that is empty, is larger than catalog.MaxSourceFile, or has a path that debuggers cannot request.
//
// An error of visit ends the walk and is returned unchanged. container.Faulty recognizes the errors of a damaged bundle.
func Walk(ctx context.Context, src container.Source, visit func(source string, text io.Reader) error) error {
	sources, err := readPaths(ctx, src, func(container.Member) {})
	if err != nil {
		return err
	}
	return walkZip(ctx, src, func(m container.Member) error {
		if source := sources[m.Path]; source != "" && usable(m) {
			return visit(source, m.Reader)
		}
		return nil
	})
}

// List is Walk with the declared size of each file in the place of its text. It reads the directory of the zip only once.
func List(ctx context.Context, src container.Source, visit func(source string, size int64) error) error {
	var names []string
	var sizes []int64
	sources, err := readPaths(ctx, src, func(m container.Member) {
		if usable(m) {
			names, sizes = append(names, m.Path), append(sizes, m.Size)
		}
	})
	for i := 0; i < len(names) && err == nil; i++ {
		if source := sources[names[i]]; source != "" {
			err = visit(source, sizes[i])
		}
	}
	return err
}

func usable(m container.Member) bool { return m.Size > 0 && m.Size <= catalog.MaxSourceFile }

// readPaths returns the result of readManifest, and calls visit for each member.
func readPaths(ctx context.Context, src container.Source, visit func(container.Member)) (sources map[string]string, err error) {
	if err := checkHeader(src); err != nil {
		return nil, err
	}
	err = walkZip(ctx, src, func(m container.Member) (err error) {
		visit(m)
		if m.Path == manifestName && sources == nil {
			sources, err = readManifest(m)
		}
		return err
	})
	if err == nil && sources == nil {
		err = fmt.Errorf("%s is missing: %w", manifestName, container.ErrDamaged)
	}
	return sources, err
}

func checkHeader(src container.Source) error {
	var head [len(Magic) + 4]byte
	if src.Size < int64(len(head)) {
		return fmt.Errorf("%d bytes, expected at least %d: %w", src.Size, len(head), container.ErrDamaged)
	}
	if _, err := io.ReadFull(io.NewSectionReader(src, 0, src.Size), head[:]); err != nil {
		return err
	}
	if magic, v := string(head[:len(Magic)]), binary.LittleEndian.Uint32(head[len(Magic):]); magic != Magic || v > version {
		return fmt.Errorf("found header %q with version %d, expected %s with version %d or earlier: %w", magic, v, Magic, version, container.ErrUnsupported)
	}
	return nil
}

func walkZip(ctx context.Context, src container.Source, visit func(container.Member) error) error {
	limits := container.DefaultLimits()
	limits.Members, limits.Bytes = catalog.MaxSourceFiles+1, catalog.MaxSourceBytes
	return container.WalkZip(ctx, src, container.NewBudget(limits, src.Size), visit)
}

// readManifest returns the paths of the source files, by container.Member.Path.
func readManifest(m container.Member) (map[string]string, error) {
	if m.Size > maxManifest {
		return nil, &container.LimitError{What: "bytes in " + manifestName, Max: maxManifest, Found: m.Size}
	}
	in, paths := &watchedReader{r: m.Reader}, sourcePaths{}
	err := paths.decodeManifest(json.NewDecoder(in))
	if errors.Is(err, io.EOF) {
		err = errors.New("unexpected end of JSON input")
	}
	if err != nil {
		return nil, cmp.Or(in.err, fmt.Errorf("%s: %v: %w", manifestName, err, container.ErrDamaged))
	}
	return paths, in.err
}

// A watchedReader records the error of r, which need not mean that the manifest is malformed.
type watchedReader struct {
	r   io.Reader
	err error
}

// Read implements io.Reader.
func (w *watchedReader) Read(p []byte) (int, error) {
	n, err := w.r.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		w.err = err
	}
	return n, err
}

// sourcePaths is the object "files" of a manifest.
type sourcePaths map[string]string

// decodeManifest reads a manifest to its end, and holds only one entry of its text in memory.
func (p sourcePaths) decodeManifest(dec *json.Decoder) error {
	err := eachField(dec, "the manifest", func(name string) error {
		if name != "files" {
			return dec.Decode(new(json.RawMessage))
		}
		return eachField(dec, `"files"`, func(member string) error { return p.decodeEntry(dec, member) })
	})
	if err != nil {
		return err
	}
	if _, err := dec.Token(); !errors.Is(err, io.EOF) {
		return errors.New("unexpected data after the JSON object")
	}
	return nil
}

func (p sourcePaths) decodeEntry(dec *json.Decoder, member string) error {
	if len(p) == catalog.MaxSourceFiles {
		return fmt.Errorf("more than %d files", catalog.MaxSourceFiles)
	}
	var entry struct {
		Path string `json:"path"`
	}
	if err := dec.Decode(&entry); err != nil {
		return err
	}
	source := symid.CleanSource(entry.Path)
	if strings.HasSuffix(member, source) { // as usual, so both can share their memory
		source = member[len(member)-len(source):]
	}
	if symid.CheckSource(source) == nil {
		p[path.Clean(member)] = source
	}
	return nil
}

// eachField reads an object. decode has to read the value of each field.
func eachField(dec *json.Decoder, what string, decode func(name string) error) error {
	if t, err := dec.Token(); err != nil || t != json.Delim('{') {
		return cmp.Or(err, fmt.Errorf("%s is not an object", what))
	}
	for dec.More() {
		name, err := dec.Token()
		if err == nil {
			err = decode(fmt.Sprint(name))
		}
		if err != nil {
			return err
		}
	}
	_, err := dec.Token()
	return err
}

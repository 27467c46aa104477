// Package sourcebundle reads the source bundles of sentry-cli. A bundle is the text SYSB, a version in four bytes, and a zip. Its
// member manifest.json has the path under which debug information knows each other member. Source: getsentry/symbolic,
// symbolic-debuginfo/src/sourcebundle/mod.rs.
//
// The limits of package container apply. Only the manifest is held in memory.
package sourcebundle

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"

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
	return walkSources(ctx, src, func(source string, m container.Member) error { return visit(source, m.Reader) })
}

// List is Walk with the declared size of each file in the place of its text.
func List(ctx context.Context, src container.Source, visit func(source string, size int64) error) error {
	return walkSources(ctx, src, func(source string, m container.Member) error { return visit(source, m.Size) })
}

func walkSources(ctx context.Context, src container.Source, visit func(source string, m container.Member) error) error {
	if err := checkHeader(src); err != nil {
		return err
	}
	var sources map[string]string
	err := walkZip(ctx, src, func(m container.Member) (err error) {
		if m.Path == manifestName && sources == nil {
			sources, err = readManifest(m)
		}
		return err
	})
	if err != nil {
		return err
	}
	if sources == nil {
		return fmt.Errorf("no %s: %w", manifestName, container.ErrDamaged)
	}
	return walkZip(ctx, src, func(m container.Member) error {
		source := sources[m.Path]
		if source == "" || m.Size == 0 || m.Size > catalog.MaxSourceFile {
			return nil
		}
		return visit(source, m)
	})
}

func checkHeader(src container.Source) error {
	var head [len(Magic) + 4]byte
	if src.Size < int64(len(head)) {
		return fmt.Errorf("%d bytes, wanted at least %d: %w", src.Size, len(head), container.ErrDamaged)
	}
	if _, err := io.ReadFull(io.NewSectionReader(src, 0, src.Size), head[:]); err != nil {
		return err
	}
	if magic, v := string(head[:len(Magic)]), binary.LittleEndian.Uint32(head[len(Magic):]); magic != Magic || v > version {
		return fmt.Errorf("header %q of version %d, wanted %s and at most version %d: %w", magic, v, Magic, version, container.ErrUnsupported)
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
		return nil, &container.LimitError{What: "bytes of " + manifestName, Max: maxManifest, Found: m.Size}
	}
	text, err := io.ReadAll(m.Reader)
	if err != nil {
		return nil, err
	}
	manifest := struct {
		Files sourcePaths `json:"files"`
	}{sourcePaths{}}
	if err := json.Unmarshal(text, &manifest); err != nil {
		return nil, fmt.Errorf("%s: %v: %w", manifestName, err, container.ErrDamaged)
	}
	return manifest.Files, nil
}

// sourcePaths is the object "files" of a manifest.
type sourcePaths map[string]string

// UnmarshalJSON decodes one entry at a time, because a map of millions of tiny entries would need far more memory than their text.
func (p sourcePaths) UnmarshalJSON(object []byte) error {
	dec := json.NewDecoder(bytes.NewReader(object))
	if t, err := dec.Token(); err != nil || t != json.Delim('{') {
		return errors.New(`"files" is not an object`)
	}
	for dec.More() {
		if len(p) == catalog.MaxSourceFiles {
			return fmt.Errorf("more than %d files", catalog.MaxSourceFiles)
		}
		name, err := dec.Token()
		var entry struct {
			Path string `json:"path"`
		}
		if err := cmp.Or(err, dec.Decode(&entry)); err != nil {
			return err
		}
		if source := symid.CleanSource(entry.Path); symid.CheckSource(source) == nil {
			p[path.Clean(fmt.Sprint(name))] = source
		}
	}
	return nil
}

// Package profiles lists the executables and libraries in a profile of perf, pprof, gperftools or jemalloc. It skips the samples, so
// its memory use does not depend on their number.
package profiles

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/symid"
)

// A Format is a kind of profile. The zero value stands for all other files.
type Format int

// Formats.
const (
	Perf  Format = iota + 1
	Pprof        // and the older formats of gperftools, which pprof reads too
	Jemalloc
)

// A Mapping is a file with code that a profiled process had loaded.
type Mapping struct {
	Path string        // on the machine that wrote the profile, or Kernel
	ID   symid.BuildID // empty if the profile lacks it
}

// Kernel is perf's name for the kernel.
const Kernel = "[kernel.kallsyms]"

const (
	maxMappings = 50_000
	maxPath     = 4096 // PATH_MAX of Linux
)

var errTooMany = errmsg.New(nil, remedy.Say("record fewer processes"), "the profile references more than %d executables and libraries", maxMappings)

// Read returns the mappings of an uncompressed profile, each once. For other files it returns the format 0 and no error.
func Read(r io.ReaderAt, size int64) (Format, []Mapping, error) {
	in, found := io.NewSectionReader(r, 0, size), &mappings{seen: map[Mapping]bool{}}
	var magic [8]byte
	_, _ = in.ReadAt(magic[:], 0) // a shorter file is not a recording
	if order := perfOrders[string(magic[:])]; order != nil {
		err := recording{in, order, found}.read()
		if err != nil && !errors.Is(err, errTooMany) {
			err = errmsg.New(nil, remedy.Say("copy it again after perf has exited"), "the perf recording is truncated or corrupt: %v", err)
		}
		return Perf, found.list, err
	}
	if format := legacyFormat(in); format != 0 {
		err := readLegacy(in, found)
		return format, found.list, err
	}
	err := readPprof(in, found)
	if err != nil && !errors.Is(err, errTooMany) {
		return 0, nil, nil // the format has no magic
	}
	return Pprof, found.list, err
}

type mappings struct {
	list []Mapping
	seen map[Mapping]bool
}

// add records a mapping unless it is a duplicate or is not backed by a file, like [vdso] and JIT-compiled code.
func (all *mappings) add(path string, id symid.BuildID) error {
	m := Mapping{strings.TrimSuffix(path, " (deleted)"), id}
	switch {
	case strings.HasPrefix(path, Kernel) && id != "":
		m.Path = Kernel
	case m == Mapping{}, strings.HasPrefix(path, "["), strings.HasPrefix(path, "//"), id == "" && strings.HasPrefix(path, "/memfd:"):
		return nil
	case len(path) > maxPath:
		return fmt.Errorf("a path is too long (%d bytes)", len(path))
	}
	if !all.seen[m] {
		all.seen[m] = true
		all.list = append(all.list, m)
	}
	if len(all.list) > maxMappings {
		return errTooMany
	}
	return nil
}

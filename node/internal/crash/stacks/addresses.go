package stacks

import (
	"context"
	"path"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render/remedy"
	"symkeep/internal/symfile"
	"symkeep/raftfsm/view"
)

// This file places the frames of texts that have no base address of a module, or not even its name.

// A layout is a Module that knows where its code is.
type layout interface {
	// CodeRanges returns the offsets of the section .text and of the executable segments of an ELF file.
	CodeRanges() []symfile.Range
}

func codeRanges(files Module) []symfile.Range {
	if l, ok := files.(layout); ok {
		return l.CodeRanges()
	}
	return nil
}

// pageSizes has the sizes to which Linux rounds the mapping of a segment.
var pageSizes = []uint64{4 << 10, 16 << 10, 64 << 10}

// offsetWithin returns the offset of a frame that counts from a range of code, and why it may be wrong.
func (m *module) offsetWithin(f api.CrashFrame) (offset api.Hex, guess string) {
	ranges := codeRanges(m.files)
	if len(ranges) == 0 {
		return f.Offset, "the offset is relative to the module's code segment, whose start address is unknown without the ELF binary"
	}
	base, size := m.files.Base(), uint64(f.Within.Size)
	var starts []uint64
	for _, r := range ranges {
		if r.End-r.Start == size {
			starts = append(starts, r.Start)
		}
		for _, page := range pageSizes {
			start, end := (base+r.Start)&^(page-1), (base+r.End+page-1)&^(page-1)
			if end-start == size {
				starts = append(starts, start-base)
			}
		}
	}
	slices.Sort(starts)
	if len(slices.Compact(starts)) == 1 {
		return api.Hex(starts[0]) + f.Within.Offset, ""
	}
	start := ranges[0].Start
	if size%pageSizes[0] == 0 {
		start = (base+ranges[len(ranges)-1].Start)&^(pageSizes[0]-1) - base
	}
	return api.Hex(start) + f.Within.Offset, "the code size in the log does not match this file, so the crash may be from a different build"
}

// Limits of the search for an unnamed program. Each candidate needs an index.
const (
	maxSearchedFiles = 5000
	maxPrograms      = 32
)

// nameProgram gives api.UnnamedProgram the name of the only program of the product and version that has code at most of its addresses.
// Otherwise it sets the problem.
func (j *job) nameProgram(ctx context.Context, m *module, index int) error {
	const unnamed = "the stack trace contains addresses but no executable name, and "
	programs, whole, err := j.programs()
	if err != nil {
		return err
	}
	var fit, atZero []string
	for _, p := range programs {
		files, err := j.Open(ctx, p.keys)
		if err != nil {
			return err
		}
		switch name := path.Base(p.first.File.Path); {
		case !j.covers(files, index):
		case files.Base() == 0: // as in every position-independent executable
			atZero = append(atZero, name)
		default:
			fit = append(fit, name)
		}
		files.Close()
	}
	choose := func(why string) {
		m.parts = api.Advisory{Text: unnamed + why, Remedy: remedy.NameProgram.With(api.UnnamedProgram)}
		m.Problem = m.parts.Line()
	}
	switch {
	case j.crash.Product+j.crash.Version == "":
		m.Problem = unnamed + "no product or version was specified"
	case !whole:
		choose("the selected version contains too many files to search")
	case len(fit) == 0 && len(atZero) > 0:
		choose(atZero[0] + " contains them only if it runs at address 0, as firmware may")
	case len(fit) == 0:
		m.Problem = unnamed + "no executable in the selected version contains these addresses"
	case len(fit) > 1:
		choose("several executables contain these addresses, such as " + fit[0] + " and " + fit[1])
	default:
		m.Name = fit[0]
	}
	return nil
}

// programs returns the ELF builds of the product and version that may be programs, or none if there are too many.
func (j *job) programs() (builds []build, whole bool, err error) {
	packages, err := j.packages()
	if err != nil || j.Files == nil {
		return nil, false, err
	}
	left := maxSearchedFiles
	for _, id := range packages {
		files, err := j.Files(id, -1, left)
		left -= len(files)
		if err != nil || left == 0 {
			return nil, false, err
		}
		slices.SortStableFunc(files, func(a, b catalog.File) int { return len(path.Base(a.Path)) - len(path.Base(b.Path)) }) // app before app.debug
		for _, f := range files {
			if f.Kind == catalog.KindELF && !strings.Contains(path.Base(f.Path), ".so") {
				builds = addBuilds(builds, []view.Build{{Package: catalog.Package{State: catalog.StateGood}, File: f}}, j.crash.System)
			}
			if len(builds) > maxPrograms {
				return nil, false, nil
			}
		}
	}
	return builds, true, nil
}

// covers reports whether a program that is loaded at its link address has code at most frames of a module. A damaged stack may have other addresses.
func (j *job) covers(files Module, module int) bool {
	balance, ranges, base := 0, codeRanges(files), files.Base()
	for _, t := range j.crash.Threads {
		for _, f := range t.Frames {
			offset := instruction(f.Offset, f.Return) - base
			switch {
			case f.Module != module:
			case slices.ContainsFunc(ranges, func(r symfile.Range) bool { return r.Start <= offset && offset < r.End }):
				balance++
			default:
				balance--
			}
		}
	}
	return balance > 0
}

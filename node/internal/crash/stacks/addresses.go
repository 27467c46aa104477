package stacks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render/remedy"
	"symkeep/internal/symfile"
	"symkeep/internal/sys/lazyre"
	findings "symkeep/internal/validate"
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

// nameProgram gives api.UnnamedProgram the name of the only program of the product and version that has code at its addresses.
// Otherwise it sets the problem.
func (j *job) nameProgram(ctx context.Context, m *module, index int) error {
	const unnamed = "the stack trace contains addresses but no executable name, and "
	programs, err := j.programs()
	if err != nil {
		return err
	}
	var fit, atZero []api.ModuleBuild
	var elsewhere string // where the first program has its code instead
	for _, p := range programs.builds {
		files, err := j.Open(ctx, p.keys)
		if err != nil {
			return err
		}
		switch {
		case !j.covers(files, index):
			if elsewhere == "" && hasFixedAddresses(files) {
				elsewhere = fmt.Sprintf(": the code of %s is at %s", p.first.File.Path, describeCode(files, files.Base()))
			}
		case files.Base() == 0 && !(m.Absolute && hasFixedAddresses(files)): // as in every position-independent executable
			atZero = append(atZero, p.first)
		default:
			fit = append(fit, p.first)
		}
		files.Close()
	}
	if m.Absolute && len(fit) > 0 {
		fit = append(fit, atZero...)
	}
	advise := func(why string, r remedy.Remedy) {
		m.parts = api.Advisory{Text: unnamed + why, Remedy: r}
		m.Problem = m.parts.Line()
	}
	choose := remedy.NameProgram.With(api.UnnamedProgram)
	switch {
	case j.crash.Product+j.crash.Version == "":
		m.Problem = unnamed + "no product or version was specified"
	case programs.tooMany:
		advise("the selected version contains too many files to search", choose)
	case len(fit) == 0 && len(atZero) > 0:
		advise(path.Base(atZero[0].File.Path)+" contains them only if it runs at address 0, as firmware may", choose)
	case len(fit) == 0 && programs.withoutID != "":
		advise(programs.withoutID+" cannot be searched without a build ID", remedy.Say("link it with a build ID, as in the manual's firmware recipe"))
	case programs.packages == 0:
		m.Problem = unnamed + fmt.Sprintf("no good package matches %q", strings.TrimSpace(j.crash.Product+" "+j.crash.Version))
	case len(fit) == 0:
		m.Problem = unnamed + "no executable in the selected version contains these addresses" + elsewhere
	case len(fit) > 1:
		advise("several executables contain these addresses, such as "+fit[0].File.Path+" and "+fit[1].File.Path, choose)
		m.builds = fit[:min(len(fit), maxListed)]
	default: // a bootloader often has the same file name as the application
		m.Name, m.File = path.Base(fit[0].File.Path), string(fit[0].Package)+"/"+fit[0].File.Path
	}
	return nil
}

// A programList has the ELF files of a product and version that may be programs.
type programList struct {
	packages  int
	builds    []build // none if tooMany
	tooMany   bool
	withoutID string // the path of one that is not served
}

func (j *job) programs() (list programList, err error) {
	packages, err := j.packages()
	if err != nil || j.Files == nil {
		return programList{tooMany: true}, err
	}
	list.packages = len(packages)
	left := maxSearchedFiles
	for _, id := range packages {
		p, err := j.Catalog.Package(id)
		if errors.Is(err, catalog.ErrNotFound) { // removed since it was listed
			continue
		}
		if err != nil {
			return list, err
		}
		files, err := j.Files(id, -1, left)
		left -= len(files)
		if err != nil || left == 0 {
			return programList{tooMany: true}, err
		}
		slices.SortStableFunc(files, func(a, b catalog.File) int { return len(path.Base(a.Path)) - len(path.Base(b.Path)) }) // app before app.debug
		for _, f := range files {
			if f.Kind != catalog.KindELF || sharedLibrary().MatchString(path.Base(f.Path)) {
				continue
			}
			list.builds = addBuilds(list.builds, []view.Build{{Package: p, File: f}}, j.crash.System)
			if len(f.Keys) == 0 && findings.NotServed(f.Findings) {
				list.withoutID = cmp.Or(list.withoutID, f.Path)
			}
			if len(list.builds) > maxPrograms {
				return programList{tooMany: true}, nil
			}
		}
	}
	return list, nil
}

var sharedLibrary = lazyre.New(`\.so(?:$|[.-])`)

// covers reports whether a program that is loaded at its link address has code at most frames of a module, because a damaged stack may
// have other addresses. For firmware, one frame is enough: the others may be in ROM.
func (j *job) covers(files Module, module int) bool {
	inside, outside := 0, 0
	for _, t := range j.crash.Threads {
		for _, f := range t.Frames {
			switch {
			case f.Module != module:
			case isCode(files, instruction(f.Offset, f.Return)-files.Base()):
				inside++
			default:
				outside++
			}
		}
	}
	return inside > outside || inside > 0 && j.crash.Modules[module].Absolute
}

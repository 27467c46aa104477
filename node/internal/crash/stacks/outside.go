package stacks

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/render/remedy"
	"symkeep/internal/symfile"
)

// This file checks that the addresses in a text without build IDs are in the code of the ELF file that the user has selected.

// A fixedLayout is a Module that knows whether it always runs at the addresses that the linker assigned.
type fixedLayout interface{ HasFixedAddresses() bool }

func hasFixedAddresses(files Module) bool {
	l, ok := files.(fixedLayout)
	return ok && l.HasFixedAddresses()
}

func isCode(files Module, offset uint64) bool {
	return slices.ContainsFunc(codeRanges(files), func(r symfile.Range) bool { return r.Start <= offset && offset < r.End })
}

// isAddressAsOffset reports whether a frame such as fw.elf+0x08000068 makes sense only if its offset is an address.
func (m *module) isAddressAsOffset(f api.CrashFrame) bool {
	at := instruction(f.Offset, f.Return)
	return m.isChosen && hasFixedAddresses(m.files) && !isCode(m.files, at) && isCode(m.files, at-m.files.Base())
}

// withCallMeaning decides what a caller in an ESP-IDF backtrace means, which depends on the processor.
func (m *module) withCallMeaning(f api.CrashFrame) api.CrashFrame {
	if m.Absolute && m.arch != "" && f.Return && f.Either {
		f.Return, f.Either = m.arch != "xtensa", false
	}
	return f
}

// markOutside marks a frame for which the module's symbols have nothing, if the module has no code there.
func (m *module) markOutside(f *api.Frame, at uint64) {
	if !m.isChosen || m.System || m.Vendor || len(codeRanges(m.files)) == 0 {
		return
	}
	switch {
	case !isCode(m.files, at) && m.Absolute:
		f.Problem = fmt.Sprintf("%s is outside %s, whose code is at %s", f.Offset, m.Name, describeCode(m.files, m.files.Base()))
		f.ModuleOffset = nil
	case !isCode(m.files, at):
		f.Problem = fmt.Sprintf("offset %s is outside %s, whose code is at offsets %s", *f.ModuleOffset, m.Name, describeCode(m.files, 0))
	case m.Absolute && m.files.HasLines():
		f.Problem = fmt.Sprintf("%s is outside all functions of %s", f.Offset, m.Name)
	default:
		return
	}
	f.Outside = true
}

// describeCode returns the ranges of code in a file, such as "0x8000000-0x8001f3f and 0x20000000-0x200000ff".
func describeCode(files Module, base uint64) string {
	const maxListed = 4
	ranges := slices.Clone(codeRanges(files))
	slices.SortFunc(ranges, func(a, b symfile.Range) int { return cmp.Or(cmp.Compare(a.Start, b.Start), cmp.Compare(b.End, a.End)) })
	var texts []string
	var end uint64
	for _, r := range ranges {
		if r.End > max(end, r.Start) { // otherwise it is empty, or a section within the previous segment
			texts, end = append(texts, fmt.Sprintf("%#x-%#x", base+r.Start, base+r.End-1)), r.End
		}
	}
	if len(texts) > maxListed {
		texts = append(texts[:maxListed], "elsewhere")
	}
	return strings.Join(texts, " and ")
}

// noteOutside explains the first address that is outside its file.
func noteOutside(out *api.Stacks) {
	if f := out.FirstOutside(); f != nil {
		advice := remedy.Say("check the version, unless the address is in ROM, in another image or from a corrupt stack")
		out.Notes = append(slices.Clone(out.Notes), out.Advisories.Add(f.Problem, advice))
	}
}

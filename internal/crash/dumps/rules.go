package dumps

import (
	"encoding/binary"
	"errors"
	"io"
	"maps"
	"math/bits"
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/crash/addrmap/build"
	"symkeep/internal/symfile"
	"symkeep/internal/symfile/calls"
	"symkeep/internal/symfile/cfi"
)

// maxRuleSteps bounds the work for an image whose rules overlap.
const maxRuleSteps = 64 * api.MaxCrashRules

var errManyRules = errors.New("the stacks need too many of its rules")

// readRules returns what a node needs of an image to unwind the stacks of a crash. A walk reaches only addresses that are in
// registers or on a stack, so the result leaves out the rest of the image.
func readRules(offsets []uint64, image build.Input) ([]api.CrashRule, error) {
	sink := ruleSink{offsets: offsets, rules: make([]api.CrashRule, len(offsets)), starts: make([]uint64, len(offsets))}
	code, err := build.Unwinding(image, &sink)
	if err != nil || len(code.Sections) == 0 {
		return nil, err
	}
	err = code.Find(slices.Values([]uint64{}), func(s calls.Site) {
		if i, ok := slices.BinarySearch(offsets, s.End-1); ok && !s.Jump && s.Kind != calls.Entry {
			sink.rules[i].Offset, sink.rules[i].Call = api.Hex(offsets[i]), true
		}
	})
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(sink.rules, func(r api.CrashRule) bool { return r.Rule == nil && !r.Call }), nil
}

// A ruleSink collects the rules of some offsets.
type ruleSink struct {
	offsets []uint64 // sorted
	rules   []api.CrashRule
	starts  []uint64 // of the ranges of the rules
	steps   int
}

// Rule implements cfi.Sink.
func (s *ruleSink) Rule(code symfile.Range, rule cfi.Rule) error {
	for i, _ := slices.BinarySearch(s.offsets, code.Start); i < len(s.offsets) && s.offsets[i] < code.End; i++ {
		if s.steps++; s.steps > maxRuleSteps || len(rule) > api.MaxCrashRule {
			return errManyRules
		}
		if s.rules[i].Rule == nil || code.Start > s.starts[i] {
			s.rules[i], s.starts[i] = api.CrashRule{Offset: api.Hex(s.offsets[i]), Rule: slices.Clone(rule)}, code.Start
		}
	}
	return nil
}

// codeOffsets returns the sorted offsets of the instructions in a module that the registers and stacks may stand for. It returns
// nil if the crash has no room for their rules, because a node would take a missing rule for a leaf function.
func codeOffsets(c *api.Crash, module int) []uint64 {
	m, arch, room := c.Modules[module], cfi.ArchOf(c.System.CPU), api.MaxCrashRules-c.RuleCount()
	if arch == nil {
		return nil
	}
	code := symfile.Range{End: uint64(m.Size)}
	if m.CodeEnd > m.CodeStart {
		code = symfile.Range{Start: uint64(m.CodeStart), End: uint64(m.CodeEnd)}
	}
	mask := ^uint64(0)
	if arch == cfi.ARM64 { // the upper bits may be a signature
		mask >>= 64 - max(bits.Len64(uint64(m.Base+m.Size)), 36)
	}
	found := map[uint64]bool{}
	add := func(v uint64) {
		if offset := v&mask - uint64(m.Base); offset >= code.Start && offset <= code.End && offset > 0 && len(found) <= room {
			found[offset-1], found[offset] = true, true
		}
	}
	for _, t := range c.Threads {
		for _, v := range t.Registers {
			add(uint64(v))
		}
		eachWord(arch, t.StackAt, t.Stack, add)
		eachWord(arch, t.InterruptedAt, t.Interrupted, add)
		if t.Go != nil {
			eachWord(arch, t.Go.StackAt, t.Go.Stack, add)
		}
	}
	if len(found) > room {
		return nil
	}
	return slices.Sorted(maps.Keys(found))
}

// eachWord calls visit for the aligned words of the memory at an address.
func eachWord(arch *cfi.Arch, at api.Hex, memory []byte, visit func(uint64)) {
	for i := -uint64(at) % arch.Word; i+arch.Word <= uint64(len(memory)); i += arch.Word {
		if arch == cfi.X86 {
			visit(uint64(binary.LittleEndian.Uint32(memory[i:])))
		} else {
			visit(binary.LittleEndian.Uint64(memory[i:]))
		}
	}
}

// addVDSORules adds the rules of the library that the kernel provides. It is in no file, but a core dump has all of it.
func addVDSORules(c *api.Crash, memory io.ReaderAt) {
	const pageSize, maxSize = 4 << 10, 1 << 20
	i := slices.IndexFunc(c.Modules, func(m api.CrashModule) bool { return vdso[m.Name] })
	if i < 0 {
		return
	}
	if offsets := codeOffsets(c, i); len(offsets) > 0 {
		size := int64(min(c.Modules[i].Size, maxSize)) + 2*pageSize // the table of sections lies behind the segment
		image := io.NewSectionReader(memory, int64(c.Modules[i].Base), size)
		c.Modules[i].Rules, _ = readRules(offsets, build.Input{File: image}) // without them, the node guesses and says so
	}
}

package dumps

import (
	"cmp"
	"errors"
	"math"
	"slices"
	"sort"

	"symkeep/internal/api"
	"symkeep/internal/crash/addrmap"
	"symkeep/internal/crash/addrmap/build"
	"symkeep/internal/symfile"
	"symkeep/internal/symfile/calls"
	"symkeep/internal/symfile/cfi"
)

const (
	maxTableBytes = 48 << 20               // of one ruleTable, and of all in a Sysroot. The table of glibc has 0.5 MiB
	maxRuleSteps  = 64 * api.MaxCrashRules // bounds the work for an image whose rules overlap
)

var errManyRules = errors.New("its unwind info is too large")

// A ruleTable has the unwind rules and the calls of an image, so that many crashes need to read the image only once.
type ruleTable struct {
	ranges  []ruleRange // by start
	calls   []uint32    // the sorted offsets of their last bytes
	rules   []string
	numbers map[string]uint32 // indexes in rules
	bytes   int64

	fixedBase uint64 // the base of a non-PIE executable, otherwise 0
}

type ruleRange struct {
	start, end, rule uint32
	reach            uint32 // the highest end of this range and those before it
}

// readRuleTable returns nil if the image has no code, or cannot be read. The node then guesses, and says so.
func readRuleTable(image build.Input) *ruleTable {
	t := &ruleTable{numbers: map[string]uint32{}}
	code, err := build.Unwinding(image, t)
	if err != nil || len(code.Sections) == 0 {
		return nil
	}
	if code.FixedAddresses {
		t.fixedBase = code.Base
	}
	err = code.Find(slices.Values([]uint64{}), func(s calls.Site) {
		if !s.Jump && s.Kind != calls.Entry && s.End <= math.MaxUint32 && t.bytes <= maxTableBytes {
			t.calls, t.bytes = append(t.calls, uint32(s.End-1)), t.bytes+4
		}
	})
	if err != nil || t.bytes > maxTableBytes {
		return nil
	}
	t.sort()
	return t
}

// sort prepares the table for rulesAt.
func (t *ruleTable) sort() {
	slices.Sort(t.calls)
	slices.SortStableFunc(t.ranges, func(a, b ruleRange) int { return cmp.Compare(a.start, b.start) })
	for i, reach := 0, uint32(0); i < len(t.ranges); i++ {
		reach = max(reach, t.ranges[i].end)
		t.ranges[i].reach = reach
	}
}

// Rule implements cfi.Sink.
func (t *ruleTable) Rule(code symfile.Range, rule cfi.Rule) error {
	const rangeBytes, ruleBytes = 16, 64
	number, known := t.numbers[string(rule)]
	if !known {
		number, t.rules = uint32(len(t.rules)), append(t.rules, string(rule))
		t.numbers[t.rules[number]], t.bytes = number, t.bytes+ruleBytes+int64(len(rule))
	}
	if t.bytes += rangeBytes; t.bytes > maxTableBytes {
		return errManyRules
	}
	t.ranges = append(t.ranges, ruleRange{start: uint32(min(code.Start, math.MaxUint32)), end: uint32(min(code.End, math.MaxUint32)), rule: number})
	return nil
}

// rulesAt returns what a node needs to unwind the code at sorted offsets. A walk reaches only addresses that are in registers or on
// a stack, so a crash leaves out the rest of the image. Of ranges that overlap, the last to start applies. t may be nil.
func (t *ruleTable) rulesAt(offsets []uint64) (rules []api.CrashRule) {
	steps := 0
	for _, offset := range offsets {
		if t == nil || offset >= math.MaxUint32 {
			return nil
		}
		at, r, start := uint32(offset), api.CrashRule{Offset: api.Hex(offset)}, uint32(0)
		after := sort.Search(len(t.ranges), func(i int) bool { return t.ranges[i].start > at })
		for i := after - 1; i >= 0 && t.ranges[i].reach > at && t.ranges[i].start >= start; i-- {
			if in := t.ranges[i]; in.end > at {
				r.Rule, start = []byte(t.rules[in.rule]), in.start
			}
			if steps++; steps > maxRuleSteps || len(r.Rule) > api.MaxCrashRule {
				return nil
			}
		}
		if _, r.Call = slices.BinarySearch(t.calls, at); r.Call || len(r.Rule) > 0 {
			rules = append(rules, r)
		}
	}
	return rules
}

// rulesFrom is rulesAt for offsets from a load address, which may differ from the base of the file: see addrmap.BaseShift.
func (t *ruleTable) rulesFrom(loadAddress api.Hex, offsets []uint64) []api.CrashRule {
	if t == nil {
		return nil
	}
	shift := addrmap.BaseShift(uint64(loadAddress), t.fixedBase)
	var inFile []uint64
	for _, offset := range offsets {
		if int64(offset+shift) >= 0 {
			inFile = append(inFile, offset+shift)
		}
	}
	rules := t.rulesAt(inFile)
	for i := range rules {
		rules[i].Offset -= api.Hex(shift)
	}
	return rules
}

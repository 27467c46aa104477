package addrmap_test

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"symkeep/internal/crash/addrmap"
	"symkeep/internal/symfile"
	"symkeep/internal/symfile/cfi"
	"symkeep/internal/symfile/debuginfo"
	"symkeep/internal/testenv/fulltest"
)

// A model answers by scanning all that a reader has passed on.
type model struct {
	texts     map[debuginfo.Text]string
	functions []debuginfo.Function
	symbols   []debuginfo.Symbol // at different addresses
	rules     []modelRule
}

type modelRule struct {
	code symfile.Range
	rule cfi.Rule
}

func contains(r symfile.Range, addr uint64) bool { return r.Start <= addr && addr < r.End }

// function returns the function at addr among those with or without a name, and its range there.
func (m *model) function(addr uint64, wanted func(debuginfo.Function) bool) (best *debuginfo.Function, part symfile.Range) {
	for i, f := range m.functions {
		for _, r := range f.Ranges {
			if wanted(f) && contains(r, addr) && (best == nil || r.Start > part.Start) {
				best, part = &m.functions[i], r
			}
		}
	}
	return best, part
}

func named(f debuginfo.Function) bool    { return f.Name != 0 }
func nameless(f debuginfo.Function) bool { return f.Name == 0 }

// extent returns the code that a symbol names.
func (m *model) extent(s debuginfo.Symbol) symfile.Range {
	if s.Size > 0 {
		return symfile.RangeAt(s.Addr, s.Size)
	}
	if f, _ := m.function(s.Addr, named); f != nil {
		return symfile.Range{}
	}
	end := s.Limit
	for _, other := range m.symbols {
		if contains(symfile.RangeAt(other.Addr, other.Size), s.Addr) {
			return symfile.Range{}
		}
		if other.Addr > s.Addr {
			end = min(end, other.Addr)
		}
	}
	for _, f := range m.functions {
		for _, r := range f.Ranges {
			if named(f) && r.Start > s.Addr {
				end = min(end, r.Start)
			}
		}
	}
	return symfile.Range{Start: s.Addr, End: end}
}

func (m *model) lookup(addr uint64) (at addrmap.Location) {
	f, part := m.function(addr, named)
	if f != nil {
		at = addrmap.Location{Function: m.texts[f.Name], Entry: part.Start, Size: part.Size()}
		for _, other := range m.functions {
			if named(other) && other.Name != f.Name && slices.Contains(other.Ranges, part) {
				at.Folded = append(at.Folded, m.texts[other.Name])
			}
		}
	} else {
		for _, s := range m.symbols {
			if r := m.extent(s); s.Name != 0 && contains(r, addr) && r.Start >= at.Entry {
				at = addrmap.Location{Function: m.texts[s.Name], Entry: r.Start, Size: r.Size(), FromSymbol: true}
			}
		}
		if f, _ = m.function(addr, nameless); f == nil {
			return at
		}
	}
	for _, l := range f.Lines {
		if l.Addr <= addr {
			at.File, at.Line = m.texts[l.File], l.Line
		}
	}
	for _, c := range slices.Backward(f.Calls) {
		innermost := at.Inlines == nil && slices.ContainsFunc(c.Ranges, func(r symfile.Range) bool { return contains(r, addr) })
		if innermost {
			at.Inlines = make([]addrmap.Inline, 0, c.Depth+1)
		}
		if at.Inlines != nil && c.Depth == cap(at.Inlines)-len(at.Inlines)-1 {
			at.Inlines = append(at.Inlines, addrmap.Inline{Function: m.texts[c.Name], File: at.File, Line: at.Line})
			at.File, at.Line = m.texts[c.File], c.Line
		}
	}
	return at
}

func (m *model) rule(addr uint64) cfi.Rule {
	var best *modelRule
	for i, r := range m.rules {
		if contains(r.code, addr) && (best == nil || r.code.Start > best.code.Start) {
			best = &m.rules[i]
		}
	}
	if best == nil {
		return nil
	}
	return best.rule
}

const modelSize = 2000 // bytes of code

// randomModule gives w and a model the same random code from base on, in which everything overlaps.
func randomModule(rng *rand.Rand, w *addrmap.Writer, base uint64) *model {
	m := &model{texts: map[debuginfo.Text]string{}}
	text := func(number func([]byte) debuginfo.Text, s string) debuginfo.Text {
		n := number([]byte(s))
		m.texts[n] = s
		return n
	}
	name := func() debuginfo.Text { // long enough for several pages
		return text(w.Name, fmt.Sprintf("f%d%*s", len(m.texts), rng.IntN(1000), ""))
	}
	file := func() debuginfo.Text { return text(w.Path, []string{"", "a.c", "b.h", "c.h"}[rng.IntN(4)]) }
	line := func() uint32 { return rng.Uint32() >> rng.IntN(33) }
	starts := rng.Perm(modelSize)
	for range rng.IntN(10) {
		start := base + uint64(starts[0])
		size := 1 + rng.Uint64N(1<<rng.IntN(10))
		f := debuginfo.Function{Entry: start, Ranges: []symfile.Range{symfile.RangeAt(start, size)}}
		if cold := base + uint64(starts[1]); cold+20 < start {
			f.Ranges = slices.Insert(f.Ranges, 0, symfile.RangeAt(cold, 20))
		}
		starts = starts[2:]
		if rng.IntN(4) > 0 {
			f.Name = name()
		}
		for _, r := range f.Ranges {
			f.Lines = append(f.Lines, debuginfo.Line{Addr: r.Start, File: file(), Line: 1 + line()/2})
			for addr := r.Start + 1; addr < r.End; addr += rng.Uint64N(4) {
				f.Lines = append(f.Lines, debuginfo.Line{Addr: addr, File: file(), Line: line()})
			}
		}
		for depth, n := -1, rng.IntN(30); n > 0; n-- {
			depth = max(0, depth+1-rng.IntN(2)*rng.IntN(4))
			c := debuginfo.Call{Name: name(), Depth: depth, File: file(), Line: line()}
			for range rng.IntN(3) {
				c.Ranges = append(c.Ranges, symfile.RangeAt(start+1+rng.Uint64N(size), rng.Uint64N(40)))
			}
			f.Calls = append(f.Calls, c)
		}
		m.functions = append(m.functions, f)
		if named(f) && rng.IntN(4) == 0 {
			m.functions = append(m.functions, debuginfo.Function{Name: name(), Entry: start, Ranges: f.Ranges})
		}
	}
	for _, start := range rng.Perm(modelSize)[:rng.IntN(10)] {
		s := debuginfo.Symbol{Addr: base + uint64(start), Size: rng.Uint64N(2) * rng.Uint64N(300), Limit: base + modelSize}
		if rng.IntN(5) > 0 {
			s.Name = name()
		}
		m.symbols = append(m.symbols, s)
		w.Symbol(s)
	}
	for range rng.IntN(40) {
		r := modelRule{symfile.RangeAt(base+rng.Uint64N(modelSize/20)*20, rng.Uint64N(200)), cfi.Rule{byte(rng.IntN(3))}}
		m.rules = append(m.rules, r)
		w.Rule(r.code, r.rule)
	}
	for i := range m.functions {
		w.Function(&m.functions[i])
	}
	return m
}

func TestIndexAgreesWithModel(t *testing.T) {
	for seed := range uint64(fulltest.Rounds(8, 200)) {
		rng := rand.New(rand.NewPCG(seed, 0))
		base := seed % 2 << 40
		w := newWriter()
		m := randomModule(rng, w, base)
		x := open(t, finish(t, w), addrmap.NewCache(1<<20))
		for addr := base; addr < base+modelSize+600; addr += uint64(fulltest.Rounds(3, 1)) {
			if got, err := x.Lookup(addr); err != nil || !reflect.DeepEqual(got, m.lookup(addr)) {
				t.Fatalf("seed %d: Lookup(%#x) = %+.10v, %v, want %+.10v", seed, addr, got, err, m.lookup(addr))
			}
			if got, err := x.Rule(addr); err != nil || !slices.Equal(got, m.rule(addr)) {
				t.Fatalf("seed %d: Rule(%#x) = %v, %v, want %v", seed, addr, got, err, m.rule(addr))
			}
		}
	}
}

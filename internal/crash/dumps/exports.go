package dumps

import (
	"cmp"
	"context"
	"slices"
	"sort"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/crash/addrmap/build"
	"symkeep/internal/symfile/debuginfo"
)

// maxExportBytes bounds one exportTable, and all in a Sysroot.
const maxExportBytes = 24 << 20

// AddExports adds names from the libraries of the system to the answer for a crash: the exported functions that contain the frames
// without a name, and the type of the exception. It returns when ctx ends, as AddRules does.
func (s *Sysroot) AddExports(ctx context.Context, c *api.Crash, answer *api.Stacks) {
	type place struct {
		module string
		base   api.Hex
	}
	unnamed := map[place][]*api.Frame{}
	threads := answer.Threads
	if answer.Crashing != nil {
		threads = append(slices.Clip(threads), answer.Crashing.Stack)
	}
	for _, t := range threads {
		for i, f := range t.Frames {
			if f.Function == "" && f.ModuleOffset != nil {
				at := place{f.Module, f.Offset - *f.ModuleOffset}
				unnamed[at] = append(unnamed[at], &t.Frames[i])
			}
		}
	}
	count := map[place]int{} // a log may have several builds of a library, without their bases
	for _, m := range c.Modules {
		count[place{m.Name, m.Base}]++
	}
	for i, m := range c.Modules {
		at := place{m.Name, m.Base}
		isNamed := len(unnamed[at]) == 0 || i < len(answer.Modules) && answer.Modules[i].LoadedSymbols // the node had the exports too
		hasType := answer.Info.Cause.Exception == "" && c.ThrowInfo != 0 && c.ThrowInfo-m.Base < m.Size
		if !m.Vendor || len(m.Keys) == 0 || count[at] > 1 || isNamed && !hasType {
			continue
		}
		table := s.exportsOf(ctx, m)
		for _, f := range unnamed[at] {
			offset := uint64(*f.ModuleOffset)
			if f.Frame > 0 && !f.Interrupted { // a return address may follow the end of its function
				offset--
			}
			f.Export = cmp.Or(m.ExportAt(offset), build.Readable(table.at(offset)))
		}
		if hasType {
			answer.Info.Cause.Exception = api.Shorten(build.TypeName(table.at(uint64(c.ThrowInfo - m.Base))))
		}
	}
}

func (s *Sysroot) exportsOf(ctx context.Context, m api.CrashModule) *exportTable {
	key := cacheKey(m)
	table, ok := s.exports.Get(key)
	if !ok && ctx.Err() == nil {
		table = cmp.Or(readImage(ctx, s.paths(m.Path), m, readExportTable), &exportTable{})
		cost := int64(len(key)) + table.bytes
		s.exports.Trim(max(0, maxExportBytes-cost))
		s.exports.Put(key, table, cost)
	}
	return cmp.Or(table, &exportTable{})
}

// An exportTable has one symbol for each address, in the order of the addresses.
type exportTable struct {
	symbols []export
	bytes   int64
}

type export struct {
	start, end uint64
	name       string // mangled
	rank       int    // of several names for a function, people know the one with the lowest rank
}

// readExportTable returns nil if the image is damaged or too large. Its frames then have only their offsets.
func readExportTable(image build.Input) *exportTable {
	return newExportTable(func(visit func(debuginfo.Symbol, string)) error { return build.Exports(image, visit) })
}

func newExportTable(each func(visit func(debuginfo.Symbol, string)) error) *exportTable {
	const symbolBytes = 48
	t := &exportTable{}
	err := each(func(s debuginfo.Symbol, name string) {
		rank := 2 * (len(name) - len(strings.TrimLeft(name, "_")))
		if s.WeakExport || !s.Global {
			rank++
		}
		if t.bytes += symbolBytes + int64(len(name)); t.bytes <= maxExportBytes {
			t.symbols = append(t.symbols, export{s.Addr, s.Limit, name, rank})
		}
	})
	if err != nil || t.bytes > maxExportBytes {
		return nil
	}
	slices.SortFunc(t.symbols, func(a, b export) int {
		return cmp.Or(cmp.Compare(a.start, b.start), a.rank-b.rank, len(a.name)-len(b.name), strings.Compare(a.name, b.name))
	})
	t.symbols = slices.CompactFunc(t.symbols, func(a, b export) bool { return a.start == b.start })
	return t
}

// at returns the name of the symbol that contains an offset, or "".
func (t *exportTable) at(offset uint64) string {
	i := sort.Search(len(t.symbols), func(i int) bool { return t.symbols[i].start > offset })
	if i == 0 || offset >= t.symbols[i-1].end {
		return ""
	}
	return t.symbols[i-1].name
}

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

// maxExportBytes limits the size of one exportTable, and the total size of the tables that a Sysroot caches.
const maxExportBytes = 24 << 20

// AddExports completes a symbolication response with names from the local system libraries: the exported function for each unnamed frame,
// and the exception type. Like AddRules, it returns early if ctx is canceled.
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
		nodeHadSymbols := i < len(answer.Modules) && answer.Modules[i].LoadedSymbols // they include the exports
		needsNames := len(unnamed[at]) > 0 && !nodeHadSymbols
		hasType := answer.Info.Cause.Exception == "" && c.ThrowInfo != 0 && c.ThrowInfo-m.Base < m.Size
		isIdentified := len(m.Keys) > 0 && count[at] == 1
		isUseful := needsNames || hasType
		if !m.Vendor || !isIdentified || !isUseful {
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

// exportsOf returns the cached export table of a module's local file, and reads it on first use. The table is empty if no file matches.
func (s *Sysroot) exportsOf(ctx context.Context, m api.CrashModule) *exportTable {
	key := cacheKey(m)
	table, ok := s.exports.Get(key)
	if !ok && ctx.Err() == nil {
		table = readImage(ctx, s.Paths(m.Path, imageKeys(m)), m, readExportTable)
		if table == nil {
			table = &exportTable{}
		}
		cost := int64(len(key)) + table.bytes
		s.exports.Trim(max(0, maxExportBytes-cost))
		s.exports.Put(key, table, cost)
	}
	return cmp.Or(table, &exportTable{})
}

// An exportTable lists a binary's symbols sorted by address, with one name per address.
type exportTable struct {
	symbols []export
	bytes   int64
}

type export struct {
	start, end uint64
	name       string // mangled
	rank       int    // among a function's aliases, the lowest rank is the most familiar name
}

// readExportTable reads a binary's exported symbols. It returns nil if the file is corrupt or has too many symbols.
func readExportTable(image build.Input) *exportTable {
	return newExportTable(func(visit func(debuginfo.Symbol, string)) error { return build.Exports(image, visit) })
}

// newExportTable builds a table from the symbols that each visits. Among aliases, it prefers few leading underscores, then strong global
// symbols, then short names. It returns nil if each fails or the table is too large.
func newExportTable(each func(visit func(debuginfo.Symbol, string)) error) *exportTable {
	const symbolBytes = 48
	t := &exportTable{}
	err := each(func(s debuginfo.Symbol, name string) {
		rank := 2 * (len(name) - len(strings.TrimLeft(name, "_")))
		if s.WeakExport || !s.Global {
			rank++
		}
		t.bytes += symbolBytes + int64(len(name))
		if t.bytes <= maxExportBytes {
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

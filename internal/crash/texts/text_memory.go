package texts

import (
	"cmp"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/crash/loaded"
	"symkeep/internal/symfile"
)

// Several forms of Linux print only the addresses of frames in the process. This file finds their modules in the lists of memory that the
// text may have before or after the stacks.

// A memory has what a text says about one process.
type memory struct {
	program string // its path, if the text has it
	regions []region
	latest  map[string]int // the index of each file's last region
	waiting []waitingFrame

	bases   map[api.Hex]int // the modules that frames have named, by base address
	outside []frameAt       // callers without a module, whose addresses may be signed
}

// A region is a part of a file in memory.
type region struct {
	path       string
	start, end api.Hex
	kind       regionKind
	gaps       []symfile.Range // between the mappings of a whole file
	header     api.Hex         // the start of its last mapping, if that maps the file's first page
}

type regionKind int

const (
	wholeFile   regionKind = iota // start is the base of the module
	textSection                   // the node knows where it starts in the module
	codeMapping                   // likewise
)

// A waitingFrame has an address as its offset, and no module yet.
type waitingFrame struct {
	thread, frame int
	path          string // of its module, if the line has it
	advice        string // how to get the base address
	fileless      bool   // a debugger has printed no function and no library, so it had no file for the frame, unless that is in the program
}

// Programs that are not position-independent lie between these addresses, and the system loads nothing else there.
const (
	firstFixed = 0x10000
	endOfFixed = 0x40000000
)

func isFixed(address api.Hex) bool { return address >= firstFixed && address < endOfFixed }

// locateLater finds the module of the last frame at the end of its process.
func (t *crashText) locateLater(path, advice string) {
	t.memory.waiting = append(t.memory.waiting, waitingFrame{thread: t.last().thread, frame: len(t.lastThread().Frames) - 1, path: path, advice: advice})
}

// addMapping adds a mapping of a file. The first one contains its header. Other files may be mapped between its segments.
func (t *crashText) addMapping(path string, start, end, offset api.Hex) {
	path = strings.TrimSuffix(path, " (deleted)")
	i, seen := t.memory.latest[path]
	switch {
	case seen && t.memory.regions[i].isContinuedBy(start, offset, len(t.memory.regions)-1-i):
		t.memory.regions[i].extend(start, end, offset)
	case offset == 0:
		t.addRegion(region{path: path, start: start, end: end, kind: wholeFile, header: start})
	default: // the user has copied only some lines
		t.addRegion(region{path: path, start: start, end: end, kind: codeMapping})
	}
}

// isContinuedBy reports whether a mapping of the same file is its next segment. filesBetween counts the regions listed since r.
func (r *region) isContinuedBy(start, offset api.Hex, filesBetween int) bool {
	const maxGap = 2 << 20 // the largest usual segment alignment
	switch {
	case r.kind != wholeFile || start < r.end:
		return false
	case offset > 0:
		return filesBetween == 0 || start-r.end <= maxGap
	}
	// lld starts several segments in the file's first page. On arm64, it places them one large page apart.
	return start == r.end || start-r.header == 16<<10 || start-r.header == 64<<10
}

func (r *region) extend(start, end, offset api.Hex) {
	const maxGaps = 16
	if start > r.end && len(r.gaps) < maxGaps {
		r.gaps = append(r.gaps, symfile.Range{Start: uint64(r.end), End: uint64(start)})
	}
	if offset == 0 {
		r.header = start
	}
	r.end = max(start, end)
}

func (t *crashText) addRegion(r region) {
	if r.start >= r.end {
		return
	}
	m := &t.memory
	if m.latest == nil {
		m.latest = map[string]int{}
	}
	m.latest[r.path] = len(m.regions)
	m.regions = append(m.regions, r)
}

// nextProcess says that the following stacks and lists are of another process.
func (t *crashText) nextProcess() {
	if len(t.memory.waiting)+len(t.memory.outside) > 0 {
		t.endProcess()
	}
	t.memory.bases = nil
}

// endProcess gives the waiting frames their modules.
func (t *crashText) endProcess() {
	const noBase = "the input does not include the base address of a module in the stack trace"
	t.resolveSigned()
	m := t.memory
	regions, bareMetal := newRegionIndex(m.regions), t.mayBeBareMetal()
	for _, at := range m.waiting {
		f := &t.crash.Threads[at.thread].Frames[at.frame]
		r, found := regions.at(f.Offset)
		switch {
		case t.tooLarge() != nil, f.Module >= 0:
		case found:
			t.placeIn(r, f, f.Offset)
		case isFixed(f.Offset):
			f.Module, f.Linked = t.moduleIndex(elfModule(cmp.Or(at.path, m.program, api.UnnamedProgram), ""), 0, 0), true
		case bareMetal && f.Offset > 0:
			t.lacks("addresses in a gdb backtrace are resolved only between 64 KiB and 1 GiB", outsideFixedAdvice)
		case f.Offset >= endOfFixed && loaded.IsVendorModule(at.path):
			t.note(noBase + ": " + at.advice)
		case f.Offset >= endOfFixed:
			t.lacks(noBase, at.advice)
		case f.Offset < firstFixed && f.Offset > 0 && f.Return:
			f.Guess = "there is no code at this address, so the tool that printed the stack trace failed to unwind here"
		}
	}
	t.doubtFileless(m.waiting)
	t.memory = memory{}
}

const outsideFixedAdvice = "for firmware or a kernel, pass only the addresses, " +
	"such as 0x00000120; for a process, add the output of `info files` from the same gdb session"

// mayBeBareMetal reports whether the waiting frames may be from gdb's backtrace of firmware or a kernel, which have no memory map.
func (t *crashText) mayBeBareMetal() bool {
	const endOf32Bits, firstKernelAddress = 1 << 32, 0xff00 << 48
	m := &t.memory
	if m.program != "" || len(m.regions) > 0 {
		return false
	}
	return !slices.ContainsFunc(m.waiting, func(at waitingFrame) bool {
		address := t.crash.Threads[at.thread].Frames[at.frame].Offset
		return at.advice != gdbAdvice || at.path != "" || address >= endOf32Bits && address < firstKernelAddress
	})
}

// placeIn sets the module and offset of a frame whose address is in r.
func (t *crashText) placeIn(r region, f *api.CrashFrame, address api.Hex) {
	f.Offset = address - r.start
	if r.kind == wholeFile {
		f.Module = t.moduleIndex(elfModule(r.path, ""), r.start, r.end-r.start)
		return
	}
	f.Module = t.moduleIndex(elfModule(r.path, ""), 0, 0)
	f.Within = api.CodeRange{Size: r.end - r.start, Offset: f.Offset}
}

// doubtFileless marks the callers of a frame for which a debugger had no unwind rules. It then takes any values on the stack for callers.
func (t *crashText) doubtFileless(waiting []waitingFrame) {
	doubted := -1
	for _, at := range waiting {
		frames := t.crash.Threads[at.thread].Frames[at.frame:]
		module := frames[0].Module
		if !at.fileless || at.thread == doubted || module >= 0 && !strings.Contains(t.crash.Modules[module].Name, ".so") {
			continue
		}
		doubted = at.thread
		for i := 1; i < len(frames); i++ {
			if frames[i].Text == "" {
				frames[i].Guess = cmp.Or(frames[i].Guess, "the debugger may have had no unwind info for an earlier frame")
			}
		}
	}
}

// A regionIndex finds regions by address.
type regionIndex struct {
	regions []region
	byKind  [codeMapping + 1]symfile.AddressSpace
}

func newRegionIndex(regions []region) regionIndex {
	spans := map[regionKind][]symfile.Span{}
	for i, r := range regions {
		whole := symfile.Range{Start: uint64(r.start), End: uint64(r.end)}
		spans[r.kind] = append(spans[r.kind], symfile.Span{Range: whole, Owner: i}.Without(r.gaps)...)
	}
	index := regionIndex{regions: regions}
	for kind, list := range spans {
		index.byKind[kind] = symfile.NewAddressSpace(list)
	}
	return index
}

// at returns the region that contains an address, and prefers a whole file.
func (x regionIndex) at(address api.Hex) (region, bool) {
	for _, space := range x.byKind {
		if i := space.At(uint64(address)); i >= 0 {
			return x.regions[i], true
		}
	}
	return region{}, false
}

// addMaps is the advice for a producer that has no list of modules.
const addMaps = "add the contents of /proc/PID/maps from the same process, or use a core dump"

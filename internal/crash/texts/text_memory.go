package texts

import (
	"cmp"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/crash/loaded"
)

// Several forms of Linux print only the addresses of frames in the process. This file finds their modules in the lists of memory that the
// text may have before or after the stacks.

// A memory has what a text says about one process.
type memory struct {
	program string // its path, if the text has it
	regions []region
	waiting []waitingFrame
}

// A region is a part of a file in memory.
type region struct {
	path       string
	start, end api.Hex
	kind       regionKind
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

// addMapping adds a mapping of a file. The mappings of a file follow each other, and the first one has its header.
func (t *crashText) addMapping(path string, start, end, offset api.Hex) {
	path, all := strings.TrimSuffix(path, " (deleted)"), t.memory.regions
	n := len(all)
	switch continues := n > 0 && all[n-1].path == path && all[n-1].end <= start; {
	case continues && all[n-1].kind == wholeFile && (offset > 0 || all[n-1].end == start): // lld starts several segments in the first page
		all[n-1].end = end
	case offset == 0:
		t.addRegion(region{path, start, end, wholeFile})
	default: // the user has copied only some lines
		t.addRegion(region{path, start, end, codeMapping})
	}
}

func (t *crashText) addRegion(r region) {
	if r.start < r.end {
		t.memory.regions = append(t.memory.regions, r)
	}
}

// nextProcess says that the following stacks and lists are of another process.
func (t *crashText) nextProcess() {
	if len(t.memory.waiting) > 0 {
		t.endProcess()
	}
}

// endProcess gives the waiting frames their modules.
func (t *crashText) endProcess() {
	const noBase = "the input does not include the base address of a module in the stack trace: "
	m := t.memory
	slices.SortStableFunc(m.regions, func(a, b region) int { return cmp.Or(cmp.Compare(a.kind, b.kind), cmp.Compare(a.start, b.start)) })
	for _, at := range m.waiting {
		f := &t.crash.Threads[at.thread].Frames[at.frame]
		r, found := m.regionOf(f.Offset)
		switch {
		case t.tooLarge() != nil:
		case found && r.kind == wholeFile:
			f.Module, f.Offset = t.moduleIndex(elfModule(r.path, ""), r.start, r.end-r.start), f.Offset-r.start
		case found:
			f.Module, f.Offset = t.moduleIndex(elfModule(r.path, ""), 0, 0), f.Offset-r.start
			f.Within = api.CodeRange{Size: r.end - r.start, Offset: f.Offset}
		case isFixed(f.Offset):
			f.Module, f.Linked = t.moduleIndex(elfModule(cmp.Or(at.path, m.program, api.UnnamedProgram), ""), 0, 0), true
		case f.Offset >= endOfFixed && loaded.IsVendorModule(at.path):
			t.note(noBase + at.advice)
		case f.Offset >= endOfFixed:
			t.lacks(noBase + at.advice)
		case f.Offset < firstFixed && f.Offset > 0 && f.Return:
			f.Guess = "there is no code at this address, so the tool that printed the stack trace failed to unwind here"
		}
	}
	t.doubtFileless(m.waiting)
	t.memory = memory{}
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

// regionOf returns the region that has an address, and prefers a whole file. The regions are sorted by kind and start.
func (m memory) regionOf(address api.Hex) (region, bool) {
	for _, kind := range []regionKind{wholeFile, textSection, codeMapping} {
		i, _ := slices.BinarySearchFunc(m.regions, address+1, func(r region, a api.Hex) int { return cmp.Or(cmp.Compare(r.kind, kind), cmp.Compare(r.start, a)) })
		if i > 0 && m.regions[i-1].kind == kind && address < m.regions[i-1].end {
			return m.regions[i-1], true
		}
	}
	return region{}, false
}

// addMaps is the advice for a producer that has no list of modules.
const addMaps = "add the contents of /proc/PID/maps from the same process, or use a core dump"

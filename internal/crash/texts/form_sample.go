package texts

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"unicode/utf8"

	"symkeep/internal/api"
	"symkeep/internal/crash/loaded"
	"symkeep/internal/crash/paste"
)

// The call trees of sample and spindump on macOS. Apple's reports about hangs, CPU time, wakeups and disk writes have the form of
// spindump. A row has its number of samples, and is indented more than its caller. The addresses of callers are not corrected. The
// UUIDs follow the trees of each process, in "Binary Images".

var _ = register(&form{recognize: hasLine(sampleFrame, spindumpFrame), document: readSamples, address: callersReturn})

var (
	//	+ ! 2397 start  (in dyld) + 462  [0x111e8b51e]
	//	+ !   12 ???  (in Shop)  load address 0x10cd17000 + 0x3e30  [0x10cd1ae30]
	//	+ !     9 price  (in Shop) + 4,12,...  [0x10cd1ad04,0x10cd1ad0c,...]  cart.c:9
	sampleFrame = newForm("(in ", `\d +(\S.*?) +\(in (.+?)\)(?: +load address 0x(HEX) \+ 0xHEX| \+ (\d{1,18})[\d,.]*)? +\[0x(HEX)[\],]`)
	//	101  start + 2432 (dyld + 25360) [0x7ff806675310] 1-101
	//	  12  ??? (<6C35CA89-C959-3441-9D63-C5BE9F1994E2> + 8584) [0x10d884188] (running)
	spindumpFrame = newForm(") [0x", `\d +(?:\?\?\?|(\S.*?) \+ \d+) +\((?:[^()]+:\d[\d,.]* in )?(?:<([0-9A-Fa-f-]{36})>|(.+?)) \+ (\d{1,18})\) \[0x(HEX)\]`)
	bareFrame     = newForm("???", `\d +\?\?\? +\[0x(HEX)\]`)
	// treeRow matches the number of samples, which is the last number in front of the function. A star marks a frame of the kernel.
	treeRow = newForm(" ", `^([^(<]*[\s|]||.*?[\s|])(\*?)(\d{1,9}) +((?:[^\d\s|(]|\(anon).*)`)
	// treeIndent matches the end of the text in front of that number.
	treeIndent = newForm("", `(?:^|  |[+!:|] )\s?$`)

	sampleThread   = newForm(" Thread_", `(?:^|\s)(\d{1,9}) Thread_(\d{1,18}|<multiple>):?\s*(.*)`)
	spindumpThread = newForm("Thread ", `(?:^|\s)Thread (?:0x(HEX)\S*|<multiple>)(?:\s+(.*?))??(?:\s+(\d{1,9}) samples?\b.*|\s+priority .*)?$`)
	sampledProcess = newForm(":", `(?:^|\s)(?:Process|Powerstats for|Command): +(.+)`)
	sampledImage   = newForm("<", `(\*?)0x(HEX)\s+\p{Pd}\s+(?:0x(HEX)|\?\?\?)\s`)
	// treeEnd matches the headings of the other sections.
	treeEnd = newForm(":", `(?:Total number in stack|Sort by top of stack|Binary Images|Call graph)\b.*:`)
)

// A sampledRow is a row of a tree.
type sampledRow struct {
	callNode
	column        int     // of its number of samples
	address, base api.Hex // base is 0 if the row does not tell
	name, uuid    string  // of its module
	kernel        bool
}

// A sampledThread has the rows below a heading.
type sampledThread struct {
	name    string
	id      uint64
	samples uint64 // 0 if the heading does not tell
	path    bool   // the rows are one path, without indentation
	rows    []*sampledRow
}

type sampleReader struct {
	*crashText
	process string
	threads []*sampledThread // that wait for the images of their process
	current *sampledThread   // nil between the trees
	images  []placedImage
	skipped []string // lines since the last row
	summary bool     // the rows are in a list of functions, and in no tree
	rows    int      // in threads
}

// maxSampledRows bounds the rows of one process.
const maxSampledRows = 1 << 19

func readSamples(t *crashText, p pasted) error {
	text := paste.ExpandJSON(paste.WithoutRecords(p.plain)) // p.lines has no indentation
	r := sampleReader{crashText: t}
	for line := range strings.SplitSeq(text, "\n") {
		if r.rows > maxSampledRows || len(r.threads) > api.MaxCrashThreads {
			t.note("the input contains too many samples, so only the first part was read")
			break
		}
		if len(line) <= maxLine && t.tooLarge() == nil {
			r.line(strings.TrimRight(line, " \t"))
		}
	}
	if c := r.current; c != nil && len(c.rows) > 0 {
		last := c.rows[len(c.rows)-1]
		last.open, last.notWhole = true, cmp.Or(last.notWhole, "the call tree is truncated before its innermost frames")
	}
	r.endProcess()
	return errors.New("the call tree contains only kernel frames")
}

func (t *sampleReader) line(line string) {
	if !strings.Contains(line, " [0x") && t.heading(line) || t.row(line) {
		t.skipped = nil
		return
	}
	switch m := sampledImage.match(line); {
	case m != nil:
		t.current = nil
		for _, image := range loaded.AppleModules(loaded.AppleImages(line)) {
			if m[1] == "" && len(t.images) <= api.MaxCrashModules {
				t.images = append(t.images, placedImage{image, parseHex(m[2]), parseHex(m[3])})
			}
		}
	case t.current != nil && len(t.current.rows) > 0:
		t.skip(strings.TrimSpace(withoutPrefixes(line)))
	}
}

// skip keeps a line for the next row. If it is a damaged row, it may also be a callee of the last row.
func (t *sampleReader) skip(line string) {
	if containsAny("[0x", "(in ", "???")(line) {
		last := t.current.rows[len(t.current.rows)-1]
		last.open, last.notWhole = true, missingRows
	}
	if line != "" && len(t.skipped) < maxUnread {
		t.skipped = append(t.skipped, line)
	}
}

func (t *sampleReader) heading(line string) bool {
	sample, spindump, process := sampleThread.match(line), spindumpThread.match(line), sampledProcess.match(line)
	switch {
	case sample != nil:
		t.startThread(sampledThread{name: sample[3], id: parseDecimal(sample[2]), samples: parseDecimal(sample[1])})
	case spindump != nil:
		t.startThread(sampledThread{name: spindump[2], id: uint64(parseHex(spindump[1])), samples: parseDecimal(spindump[3])})
	case strings.Contains(line, "Heaviest stack for "):
		t.startThread(sampledThread{name: "heaviest stack", path: true})
	case process != nil && !strings.Contains(line, "Parent Process"):
		if len(t.images) > 0 || strings.Contains(t.process, " [") && t.process != process[1] { // the heaviest stack precedes its process
			t.endProcess()
		}
		t.process, t.current = process[1], nil
	case treeEnd.match(line) != nil:
		t.current, t.summary = nil, strings.Contains(line, "Total number")
	default:
		return false
	}
	return true
}

func (t *sampleReader) startThread(thread sampledThread) {
	if len(t.images) > 0 {
		t.endProcess()
	}
	thread.name = cmp.Or(strings.Join(strings.Fields(t.process+" "+thread.name), " "), "thread")
	t.current, t.summary = &thread, false
	t.threads = append(t.threads, t.current)
}

// row reads a row of a tree. A row that has no frame stays as it is, if it is indented like the others.
func (t *sampleReader) row(line string) bool {
	m := treeRow.match(line)
	if m == nil || t.summary {
		return false
	}
	r := &sampledRow{column: utf8.RuneCountInString(m[1] + m[2]), kernel: m[2] != ""}
	r.samples, r.unread = parseDecimal(m[3]), t.skipped
	switch rest := m[4]; {
	case r.parse(m[3] + " " + rest):
	case t.current == nil || treeIndent.match(m[1]) == nil || len(t.current.rows) > 0 && r.column < t.current.rows[0].column:
		return false
	case strings.HasSuffix(rest, "truncated backtrace>"):
		r.frame, r.notWhole = api.CrashFrame{Module: -1, Text: rest}, "spindump could not read the whole stack"
	case strings.HasPrefix(rest, "<") && strings.HasSuffix(rest, ">"): // the state of some samples
		return true
	case len(t.current.rows) == 0 && !strings.ContainsAny(rest, "([?"):
		return false
	default:
		r.frame = api.CrashFrame{Module: -1, Text: api.Shorten(rest)}
	}
	if t.current == nil {
		t.startThread(sampledThread{})
	}
	t.current.rows = append(t.current.rows, r)
	t.rows++
	return true
}

// parse reads the frame of a row.
func (r *sampledRow) parse(text string) bool {
	sample, spindump, bare := sampleFrame.match(text), spindumpFrame.match(text), bareFrame.match(text)
	r.frame.Module = -1
	switch {
	case spindump != nil:
		r.frame.Function, r.uuid, r.name, r.address = spindump[1], spindump[2], spindump[3], parseHex(spindump[5])
		r.base = r.address - min(r.address, api.Hex(parseDecimal(spindump[4])))
	case sample != nil:
		r.name, r.base, r.address = sample[2], parseHex(sample[3]), parseHex(sample[5])
		if sample[1] != "???" {
			r.frame.Function = sample[1]
		}
		if sample[4] != "" && len(sample[1]) <= maxSymbol {
			r.frame.Symbol, r.frame.Offset = r.frame.Function, api.Hex(parseDecimal(sample[4]))
		}
	case bare != nil:
		r.address = parseHex(bare[1])
	default:
		return false
	}
	return true
}

// endProcess adds the stacks of the waiting threads.
func (t *sampleReader) endProcess() {
	slices.SortStableFunc(t.images, func(a, b placedImage) int { return cmp.Compare(a.first, b.first) })
	for _, thread := range t.threads {
		tree := &callTree{name: thread.name, id: thread.id}
		for _, r := range thread.link() {
			if r.kernel {
				t.note("kernel frames are omitted")
			} else if t.tooLarge() == nil {
				t.place(r)
				tree.add(&r.callNode)
			}
		}
		t.addTree(tree)
	}
	t.process, t.threads, t.current, t.images, t.rows = "", nil, nil, nil, 0
}

// place gives a row its module.
func (t *sampleReader) place(r *sampledRow) {
	f := &r.frame
	i, found := slices.BinarySearchFunc(t.images, cmp.Or(r.base, r.address), func(image placedImage, at api.Hex) int { return cmp.Compare(image.first, at) })
	if !found && r.base == 0 && i > 0 && r.address <= t.images[i-1].last {
		i, found = i-1, true
	}
	switch {
	case f.Text != "":
	case found && r.address >= t.images[i].first:
		image := t.images[i]
		f.Module = t.moduleIndex(image.module, image.first, max(image.last+1, image.first)-image.first)
		f.Offset, f.Symbol = r.address-image.first, ""
	case r.base != 0 && r.base <= r.address:
		f.Module, f.Offset = t.moduleIndex(appleModule(r.name, r.uuid), r.base, 0), r.address-r.base
	case f.Symbol != "":
		f.Module = t.moduleIndex(appleModule(r.name, ""), 0, 0)
	default:
		f.Offset = r.address
	}
}

// link gives the rows their callers, and returns the rows whose callers are certain.
func (c *sampledThread) link() []*sampledRow {
	if !c.path && c.linkByColumns() {
		return c.rows
	}
	// Without indentation, a row is certain to be a callee of the row above if the other paths have too few samples left for it.
	for i, r := range c.rows {
		r.parent = nil
		if i == 0 {
			continue
		}
		above, total := c.rows[i-1], max(c.samples, c.rows[0].samples)
		if r.samples > above.samples || !c.path && r.samples <= total-above.samples {
			above.open, above.notWhole = true, "the call tree is missing its indentation or some rows, so its inner frames and other stacks cannot be reconstructed"
			return asPath(c.rows[:i])
		}
		r.parent = &above.callNode
	}
	return asPath(c.rows)
}

// asPath gives all rows the samples of the last one, so that they are one stack.
func asPath(rows []*sampledRow) []*sampledRow {
	for _, r := range rows {
		r.samples = rows[len(rows)-1].samples
	}
	return rows
}

const missingRows = "some rows of the call tree are missing"

// linkByColumns links the rows by their indentation. It fails if the numbers of samples contradict the result.
func (c *sampledThread) linkByColumns() bool {
	const step = 2 // columns
	type level struct {
		*sampledRow
		left uint64 // samples
	}
	var callers []level
	var roots uint64
	for _, r := range c.rows {
		for len(callers) > 0 && callers[len(callers)-1].column >= r.column {
			callers = callers[:len(callers)-1]
		}
		if len(callers) == 0 {
			roots += r.samples
		} else {
			caller := &callers[len(callers)-1]
			if r.samples > caller.left || caller.kernel && !r.kernel {
				return false
			}
			r.parent, caller.left = &caller.callNode, caller.left-r.samples
			if r.column > caller.column+step {
				r.notWhole = cmp.Or(r.notWhole, missingRows)
			}
		}
		callers = append(callers, level{r, r.samples})
	}
	isFlat := len(c.rows) > 1 && !slices.ContainsFunc(c.rows, func(r *sampledRow) bool { return r.parent != nil })
	return c.samples == 0 && !isFlat || roots <= c.samples
}

package render

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/crash/signature"
)

// A Crash has the stacks of a crash, as the page Find and the command `symkeep symbolicate` show them. Its texts come from a dump
// and from symbol files, so they may contain any character.
type Crash struct {
	Headline Headline
	Machine  string         // the system and the time, as far as the file records them
	Reason   string         // such as "SIGSEGV / SEGV_MAPERR at 0x0"; empty if the file records none
	Threads  []Thread       // the crashing thread first
	Gaps     []Gap          // modules of the system last
	Notes    []api.Advisory // what the file lacks
}

// A Thread is a stack, and the threads that have it.
type Thread struct {
	Title   string // such as `thread 3 "worker" (id 4711), and 12 more with the same stack`
	Crashed bool
	Calls   []Call // the innermost first
	Notice  string // such as "frames may be missing: ..."; empty if the stack is whole
	Count   int    // of threads with this stack
	// Idle says that the thread has no part in the crash and runs no application code, so a terminal may leave it out.
	Idle bool
}

// A Call is one row of a stack: a frame, or a call that was inlined into the frame of the next rows.
type Call struct {
	Frame     int
	api.Place        // its function is empty if it is unknown
	Address   string // such as app+0x1234; empty if a report has only the function
	Inlined   bool
	Scanned   bool     // the frame was found by a scan of the stack
	Guess     string   // why the frame may be wrong
	Other     string   // such as "audit at shop.c:9", if the address may have another meaning
	Text      string   // a line of the report that could not be read
	Folded    []string // other functions that the frame may be
	Problem   string   // why the frame has no line
	// Repeats is set in the last row before frames that are left out, such as "frames 4 to 1,023 repeat frames 2 to 3".
	Repeats string

	IncompleteSymbols bool

	module  string
	foreign bool // not application code
	other   *api.Place
}

// A Gap is a module that a stack reaches, and that lacks a file.
type Gap struct {
	Lookup
	Vendor      bool     // part of the system or a runtime, so nobody is expected to push it
	HasSymbols  bool     // its frames have names, but lines, unwind rules or some names are missing
	Pending     bool     // the node still downloads or indexes the file
	UnknownName bool     // the crash has no id of this own module, and no package has a file with its name
	OneVersion  bool     // all Builds are in one version, so only a path can select one
	Builds      []string // such as "app 1.2.3, package 01JD3Z...", if the crash has no id of the module
}

// NewCrash arranges stacks for people.
func NewCrash(s api.Stacks) Crash {
	c := Crash{Reason: crashReason(s.Info), Threads: groupThreads(s), Gaps: gaps(s.Modules), Notes: mergeNotes(s.Notes, s.Advisories)}
	c.Machine = joinSet(", ", CrashSystem(s.System), CrashTime(s.Info))
	c.Headline = newHeadline(s)
	return c
}

// mergeNotes joins the notes that have the same remedy, so that it is shown once.
func mergeNotes(lines []string, parts api.Advisories) (notes []api.Advisory) {
	for _, line := range lines {
		note := parts.Of(line)
		i := slices.IndexFunc(notes, func(other api.Advisory) bool { return other.Remedy == note.Remedy })
		if i < 0 || note.Remedy.IsZero() {
			notes = append(notes, note)
		} else {
			notes[i].Text += "; " + note.Text
		}
	}
	return notes
}

// Name returns the function of a call, or its address if the function is unknown.
func (c Call) Name() string { return cmp.Or(c.Text, c.Function, c.Address) }

// Location returns the file and line of a call, or an empty text.
func (c Call) Location() string {
	if c.File == "" || c.Line == 0 {
		return c.File
	}
	return c.File + ":" + strconv.FormatUint(uint64(c.Line), 10)
}

// Marks returns what a reader has to know about a call, in a few words each.
func (c Call) Marks() (marks []string) {
	if c.Inlined {
		marks = append(marks, "inlined")
	}
	if c.Scanned {
		marks = append(marks, "scanned: may be wrong")
	} else if c.Guess != "" {
		marks = append(marks, "guess: "+c.Guess)
	}
	if c.Other != "" {
		marks = append(marks, "guess: may also be "+c.Other)
	}
	if c.Text != "" {
		marks = append(marks, "not understood")
	}
	if len(c.Folded) > 0 {
		marks = append(marks, "folded: may also be "+FirstNames(c.Folded))
	}
	if c.Problem != "" {
		marks = append(marks, "no line: "+c.Problem)
	}
	if c.IncompleteSymbols {
		marks = append(marks, "incomplete symbols")
	}
	return marks
}

// groupThreads returns one Thread for each different stack. The crashing thread is never grouped with others.
func groupThreads(s api.Stacks) (threads []Thread) {
	var classifier signature.Classifier
	anyApplication := false
	add := func(i int) {
		t := s.Threads[i]
		foldable, hasApplication := classifier.Foldable(t.Frames)
		anyApplication = anyApplication || hasApplication
		idle := !hasApplication && mayBeIdle(s, i)
		threads = append(threads, Thread{Title: threadTitle(i, t), Calls: calls(t.Frames, foldable), Notice: notice(t), Count: 1, Idle: idle})
	}
	crashed := -1
	if i := s.Info.Thread; i != nil && *i >= 0 && *i < len(s.Threads) {
		crashed = *i
		add(crashed)
		threads[0].Crashed = true
	}
	thrower := slices.IndexFunc(s.Threads, func(t api.Stack) bool { return t.Name == api.LastException })
	if thrower >= 0 && thrower != crashed {
		add(thrower)
	}
	groups := map[string]int{}
	for i, t := range s.Threads {
		if i == crashed || i == thrower {
			continue
		}
		key := []byte(notice(t))
		for _, f := range t.Frames {
			key = fmt.Appendf(key, "%v", identify(f))
		}
		if g, ok := groups[string(key)]; ok {
			threads[g].Count++
			threads[g].Idle = threads[g].Idle && mayBeIdle(s, i)
			continue
		}
		groups[string(key)] = len(threads)
		add(i)
	}
	for i, t := range threads {
		threads[i].Idle = t.Idle && anyApplication
		if t.Count > 1 {
			threads[i].Title += ", and " + Number(t.Count-1) + " more with the same stack"
		}
	}
	return threads
}

// mayBeIdle is false for a thread that explains the crash, or whose missing frames may be application code.
func mayBeIdle(s api.Stacks, thread int) bool {
	t := s.Threads[thread]
	crashed := s.Info.Thread != nil && *s.Info.Thread == thread
	isEarlierEvent := t.ID == 0 && strings.Contains(t.Name, " by ") // such as a sanitizer's "freed by thread T0 here"
	return !crashed && thread != s.Signature.Thread && !isEarlierEvent && !t.Truncated && len(t.Frames) > 0
}

func notice(t api.Stack) string {
	switch {
	case t.Incomplete != "":
		return "frames may be missing: " + t.Incomplete
	case t.Truncated:
		return "outer frames may be missing"
	}
	return ""
}

func threadTitle(index int, t api.Stack) string {
	if t.ID == 0 && t.Name != "" { // the heading in a report, such as "freed by thread T0 here"
		return t.Name
	}
	title := "thread " + strconv.Itoa(index)
	if t.Name != "" {
		title += ` "` + t.Name + `"`
	}
	if t.ID != 0 {
		title += fmt.Sprintf(" (id %d)", t.ID)
	}
	return title
}

// A frameID is equal for frames that look the same.
type frameID struct {
	module, function string
	text, guess      string
	offset           api.Hex
	scanned          bool
}

func identify(f api.Frame) frameID {
	id := frameID{f.Module, f.Function, f.Text, f.Guess, f.Offset, f.Trust == api.TrustScan}
	if offset := cmp.Or(f.ModuleOffset, f.FunctionOffset); offset != nil {
		id.offset = *offset
	}
	return id
}

// calls returns the rows of a stack. It leaves out the repetitions of a deep recursion.
func calls(frames []api.Frame, foldable [][]bool) (rows []Call) {
	ids := make([]frameID, len(frames))
	for i, f := range frames {
		ids[i] = identify(f)
	}
	for i := 0; i < len(frames); i++ {
		f := frames[i]
		row := Call{Frame: f.Frame, Address: address(f), Inlined: true, Scanned: ids[i].scanned, Guess: f.Guess, Text: f.Text}
		row.module, row.other = f.Module, f.Other
		if f.Other != nil {
			row.Other = joinSet(" at ", f.Other.Function, Call{Place: *f.Other}.Location())
		}
		for n, place := range f.Inlines {
			row.Place, row.foreign = place, foldable[i][n]
			rows = append(rows, row)
		}
		row.foreign = foldable[i][len(f.Inlines)]
		row.Place, row.Inlined, row.Folded, row.Problem = f.Place, false, f.Folded, f.Problem
		row.Function, row.IncompleteSymbols = cmp.Or(f.Function, f.Export), f.IncompleteSymbols
		if period, n := repetition(ids, i+1); n > 0 {
			row.Repeats = frameRange(i+1, i+n) + " repeat " + frameRange(i+1-period, i)
			i += n
		}
		rows = append(rows, row)
	}
	return rows
}

func address(f api.Frame) string {
	switch {
	case f.ModuleOffset != nil:
		return f.Module + "+" + f.ModuleOffset.String()
	case f.Token != 0 && f.FunctionOffset != nil:
		return f.Module + ":token " + f.Token.String() + "+" + f.FunctionOffset.String()
	case f.FunctionOffset != nil: // the report counts from a symbol that the cluster does not know
		return f.Module + "!" + f.Function + "+" + f.FunctionOffset.String()
	case f.Offset == 0 && f.Function+f.Text != "": // the report has only a name
		return ""
	}
	return f.Offset.String()
}

// Limits of the search for a recursion, in frames.
const (
	maxPeriod   = 32 // of one round
	minRepeated = 8  // shorter repetitions are easier to read in full
)

// repetition returns how many frames from start on repeat the last period frames before start, in at least two whole rounds.
func repetition(ids []frameID, start int) (period, n int) {
	for period = 1; period <= min(start, maxPeriod); period++ {
		for n = 0; start+n < len(ids) && ids[start+n] == ids[start+n-period]; {
			n++
		}
		if n -= n % period; n >= max(minRepeated, 2*period) {
			return period, n
		}
	}
	return 0, 0
}

func frameRange(first, last int) string {
	if first == last {
		return fmt.Sprintf("frame %d", first)
	}
	return fmt.Sprintf("frames %d to %d", first, last)
}

// gaps returns the modules that lack a file.
func gaps(modules []api.StackModule) []Gap {
	var own, vendor []Gap
	for _, m := range modules {
		if m.Why == nil || m.Why.System && len(m.Why.Keys) == 0 { // such as Android's compiled Java code, for which no symbols exist
			continue
		}
		if m.Why.Vendor && catalog.SaysNoBuildID(m.Why.Problem) && !m.MissingSymbols { // no stack reaches it
			continue
		}
		g := Gap{Lookup: newLookup(m.Filename, m.Why), Vendor: m.Why.System || m.Why.Vendor, HasSymbols: m.LoadedSymbols, Pending: m.Pending}
		g.UnknownName = !g.Vendor && m.Why.UnknownName
		if g.Problem == "" {
			g.Role, g.Key = decisive(m.Why)
		}
		files := m.BuildFiles()
		g.OneVersion = files != nil
		for i, b := range m.Builds {
			if g.OneVersion {
				b.File.Path = files[i]
			}
			g.Builds = append(g.Builds, strings.Join(strings.Fields(fmt.Sprintf("%s %s %s %s", b.Product, b.Version, b.File.Path, b.File.Arch)), " ")+", package "+string(b.Package))
		}
		if g.Vendor {
			vendor = append(vendor, g)
		} else {
			own = append(own, g)
		}
	}
	return slices.Concat(own, vendor)
}

// Effect says how the missing file affects the stacks.
func (g Gap) Effect() string {
	switch {
	case g.Pending:
		return "symbols pending"
	case !g.HasSymbols:
		return "no symbols"
	case g.Problem != "":
		return "incomplete symbols"
	case g.Role == api.KeyImage:
		return "callers may be wrong"
	}
	return "no line information"
}

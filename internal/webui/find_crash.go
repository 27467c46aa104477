package webui

import (
	"cmp"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/internal/symid"
)

const (
	sourceContext = 3      // lines before and after the line of a frame
	maxRows       = 10_000 // on the page; a thread counts as one more
)

// A crashView has the stacks of a crash.
type crashView struct {
	render.Headline
	Build          api.CrashedBuild
	Reason, System string
	Upstreams      []string // to add
	Threads        []threadView
	LeftOut        bool       // some threads are not shown
	Choice         *buildForm // nil if all modules of the visitor have ids
	Missing        missingFiles
	Marks          usedMarks

	NoSources     bool // frames have lines, but no package has their source files
	SourcesDenied bool // the visitor's token may not read source files
}

// A buildView says which version has crashed.
type buildView struct {
	Version, Commit Link // their paths may be empty
	Note            string
}

// newBuildView returns nil if nothing is known.
func newBuildView(b api.CrashedBuild) *buildView {
	if render.CrashedBuild(b) == "" {
		return nil
	}
	v := &buildView{Version: Link{Text: b.Name()}, Commit: Link{render.ShortCommit(b.Commit), b.CommitURL}, Note: render.BuildNote(b)}
	if b.Package != "" {
		v.Version.Path = releasePath(b.Product, b.Version)
	}
	return v
}

// A threadView is a stack, and the threads that have it.
type threadView struct {
	render.Thread
	Top   string // the function that a folded thread shows
	Parts []runView
}

// A runView has adjacent rows. If it has a summary, the visitor has to unfold them.
type runView struct {
	render.Run
	Rows []callView
}

// A callView is one row of a stack.
type callView struct {
	render.Call
	FullName       string // empty if the name of the Call is not shorter
	Foreign        bool
	Blamed         bool   // it is the first own call of its stack
	Folder, Base   string // the parts of its location
	Module, Offset string // the parts of its address
	Lines          []sourceLine
	ExplainsGuess  bool // the frame above has no guess with the same reason
	Open           bool // its lines are unfolded
}

type sourceLine struct {
	Number  uint32
	Text    string
	Current bool
}

// A buildForm selects the build of modules without an id.
type buildForm struct {
	buildChoice
	File    string // the link of the crash
	Modules string // names
	Builds  []Link
	Unknown []fileChoice // modules whose names the cluster does not know, or for which the visitor has named a file
	Done    bool         // the choice has selected a build for each of the modules
	Offsets bool         // the crash does not say whether its offsets are return addresses
}

// A buildChoice has the values of a buildForm.
type buildChoice struct {
	Product, Version string
	Returns          bool
	files            map[int]string // the names of pushed files, by the index of the module
}

// A fileChoice asks which file a module is.
type fileChoice struct{ Module, Field, File string }

// fileField begins the name of the field for the file of a module. The index of the module follows.
const fileField = "file-of-"

func choiceOf(r request) buildChoice {
	b := buildChoice{r.param("product"), r.param("version"), r.param("returns") != "", map[int]string{}}
	for field := range r.URL.Query() {
		number, isFile := strings.CutPrefix(field, fileField)
		if i, err := strconv.Atoi(number); isFile && err == nil && r.param(field) != "" {
			b.files[i] = r.param(field)
		}
	}
	return b
}

// apply returns a copy of a crash with the choice.
func (b buildChoice) apply(c api.Crash) api.Crash {
	c.Product, c.Version, c.Context = b.Product, b.Version, sourceContext
	c.Modules = slices.Clone(c.Modules)
	for i, m := range c.Modules {
		if file := b.files[i]; file != "" && len(m.Keys) == 0 {
			c.Modules[i] = m.Renamed(file)
		}
	}
	if b.Returns && hasPlainOffsets(&c) {
		c.Threads = slices.Clone(c.Threads)
		for i := range c.Threads {
			frames := slices.Clone(c.Threads[i].Frames)
			for j := range frames {
				frames[j].Return, frames[j].Either = true, false
			}
			c.Threads[i].Frames = frames
		}
	}
	return c
}

// hasPlainOffsets reports whether a crash consists of lines such as app.dll+0x1234, or of bare addresses.
func hasPlainOffsets(c *api.Crash) bool {
	return c.System.OS == "" && !slices.ContainsFunc(c.Threads, func(t api.CrashThread) bool {
		return slices.ContainsFunc(t.Frames, func(f api.CrashFrame) bool {
			isAbsolute := f.Module >= 0 && f.Module < len(c.Modules) && c.Modules[f.Module].Absolute
			return f.Linked && !isAbsolute || f.Return && (isAbsolute || !f.Either)
		})
	})
}

func newCrashView(stacks api.Stacks) *crashView {
	c := render.NewCrash(stacks)
	v := &crashView{Headline: c.Headline, Reason: c.Reason, System: c.Machine, Build: stacks.Build, Upstreams: adviceTexts(c.UpstreamsToAdd())}
	foreign := map[string]bool{} // a library of the system may have been pushed only for its unwind rules
	for _, t := range stacks.Threads {
		for _, f := range t.Frames {
			foreign[f.Module] = f.Foreign
		}
	}
	own := slices.DeleteFunc(c.Gaps, func(g render.Gap) bool { return g.Vendor || foreign[g.Name] })
	v.Missing = newMissingFiles(own, c.Notes, maxGaps)
	v.Missing.Behind = stacks.Behind
	var hasLines, hasSources bool
	rows := 0
	for _, t := range c.Threads {
		if v.LeftOut = rows > maxRows; v.LeftOut {
			break
		}
		rows += 1 + len(t.Calls)
		for i := range t.Calls {
			t.Calls[i].Guess = twoLines(stacks.Advisories.Of(t.Calls[i].Guess))
		}
		thread := newThreadView(t)
		v.Threads = append(v.Threads, thread)
		v.Marks.add(thread)
		for _, call := range t.Calls {
			hasLines, hasSources = hasLines || call.Line > 0, hasSources || call.Source != nil
		}
	}
	v.Marks.Guess = v.Marks.Guess || v.Marks.Scanned && v.Where != "" // the headline may call a scanned frame a guess
	v.NoSources = hasLines && !hasSources
	return v
}

func newThreadView(t render.Thread) threadView {
	v, showsSource := threadView{Thread: t}, false
	for _, run := range t.Runs() {
		part := runView{Run: run}
		lastGuess := ""
		for _, c := range run.Calls {
			row := newCallView(c, run.Foreign)
			if !run.Foreign { // most threads wait in the system, so their own code says more about them
				row.Blamed, v.Top = v.Top == "", cmp.Or(v.Top, row.Name())
			}
			row.Open = !run.Foreign && c.Source != nil && !showsSource // more excerpts would push the callers off the screen
			showsSource = showsSource || row.Open
			if !c.Inlined {
				row.ExplainsGuess = c.Guess != lastGuess
				lastGuess = c.Guess
			}
			part.Rows = append(part.Rows, row)
		}
		v.Parts = append(v.Parts, part)
	}
	return v
}

func newCallView(c render.Call, foreign bool) callView {
	row := callView{Call: c.Short(), Foreign: foreign, Base: symid.BaseName(c.Location())}
	row.Folder = strings.TrimSuffix(c.Location(), row.Base)
	at := max(0, strings.LastIndex(c.Address, "+0x"))
	row.Module, row.Offset = c.Address[:at], c.Address[at:]
	if row.Function != c.Function {
		row.FullName = c.Function
	}
	if c.Source != nil {
		row.Lines = sourceLines(c.Place)
	}
	return row
}

func sourceLines(p api.Place) (lines []sourceLine) {
	for i, text := range p.Source.Lines {
		n := p.Source.First + uint32(i)
		lines = append(lines, sourceLine{n, text, n == p.Line})
	}
	return lines
}

// gapTables lists the modules in the stacks that lack files. It is for crashes that have no list of all their modules.
func gapTables(stacks api.Stacks) []*Table {
	var own, vendor []lookup
	for _, g := range render.NewCrash(stacks).Gaps {
		if g.Vendor {
			vendor = append(vendor, lookup{g.Lookup})
		} else {
			own = append(own, lookup{g.Lookup})
		}
	}
	return moduleTables("Modules without symbols", own, vendor)
}

// isUnserved reports whether a module has no symbols because its file has no build ID, so that no choice of a build would help.
func isUnserved(m api.StackModule) bool {
	return m.Why != nil && catalog.SaysNoBuildID(m.Why.Problem) && len(m.Builds) == 0
}

// needsChoice reports whether the form is useful for a module without keys. A visitor who has chosen a build must be able to correct it.
func needsChoice(m api.StackModule, hasChosen bool) bool {
	hasFrames := m.LoadedSymbols || m.MissingSymbols
	return hasFrames && (hasChosen || !isUnserved(m))
}

// withUnserved adds to the report on a dump what its stacks say about modules without a build ID. The report alone knows only keys.
// stacks may be nil.
func withUnserved(report api.FileReport, stacks *api.Stacks) api.FileReport {
	if stacks == nil {
		return report
	}
	unserved := map[string]*api.ModuleReport{}
	for _, m := range stacks.Modules {
		if isUnserved(m) {
			unserved[m.Filename] = m.Why
		}
	}
	report.Modules = slices.Clone(report.Modules)
	for i, m := range report.Modules {
		if why := unserved[m.Module]; why != nil && len(m.Keys) == 0 {
			m.Problem, m.Parts, m.Vendor, m.Waived = why.Problem, why.Parts, why.Vendor, why.Waived
			report.Modules[i] = m
		}
	}
	return report
}

// inOrderOf returns the answers for the modules of a link. Right after an upload, the answers are for the whole file, whereas the link
// has fewer modules in another order.
func inOrderOf(modules []api.CrashModule, answers []api.StackModule) []api.StackModule {
	type place struct {
		name string
		base api.Hex
	}
	byPlace := map[place]api.StackModule{}
	for _, m := range answers {
		byPlace[place{m.Filename, m.Base}] = m
	}
	ordered := slices.Clone(answers[:min(len(answers), len(modules))])
	for i := range ordered {
		wanted := place{modules[i].Name, modules[i].Base}
		m, found := byPlace[wanted] // not if the visitor has named its file, but then the answers are for the link
		if found && wanted != (place{ordered[i].Filename, ordered[i].Base}) {
			ordered[i] = m
		}
	}
	return ordered
}

// newBuildForm returns the form for the crash in a link, or nil if the visitor has nothing to choose.
func newBuildForm(l fileLink, stacks api.Stacks, choice buildChoice) *buildForm {
	if l.Crash == nil {
		return nil
	}
	f := &buildForm{buildChoice: choice, File: l.encode(), Offsets: hasPlainOffsets(l.Crash)}
	answers := inOrderOf(l.Crash.Modules, stacks.Modules)
	var nameless []render.Lookup
	for i, m := range l.Crash.Modules {
		hasChosen := choice.Product != "" || choice.Version != "" || choice.files[i] != ""
		hasNoChoice := i < len(answers) && !needsChoice(answers[i], hasChosen)
		if len(m.Keys) == 0 && !m.System && !m.Vendor && !hasNoChoice {
			nameless = append(nameless, render.Lookup{Name: m.Name})
		}
	}
	if f.Modules = render.Names(nameless); nameless == nil {
		return nil
	}
	f.Done = choice.Product+choice.Version != ""
	for i, m := range answers {
		name := l.Crash.Modules[i].Name
		if slices.Contains(nameless, render.Lookup{Name: name}) {
			f.Done = f.Done && (!m.MissingSymbols || isUnserved(m))
			if choice.files[i] != "" || m.Why != nil && m.Why.UnknownName || strings.Contains(name, " ") || name == api.UnnamedProgram {
				f.Unknown = append(f.Unknown, fileChoice{name, fileField + strconv.Itoa(i), choice.files[i]})
			}
		}
		paths := m.BuildFiles()
		for n, b := range m.Builds {
			query := url.Values{"file": {f.File}, "product": {b.Product}, "version": {b.Version}}
			if choice.Returns {
				query.Set("returns", "on")
			}
			for module, file := range choice.files {
				query.Set(fileField+strconv.Itoa(module), file)
			}
			text := b.Product + " " + b.Version
			if paths != nil {
				query.Set(fileField+strconv.Itoa(i), paths[n])
				text += " " + paths[n]
			}
			link := Link{strings.TrimSpace(text), findPath + "?" + query.Encode()}
			if len(f.Builds) < searchRows && !slices.Contains(f.Builds, link) {
				f.Builds = append(f.Builds, link)
			}
		}
	}
	return f
}

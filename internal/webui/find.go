package webui

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/crash/cause"
	"symkeep/internal/crash/dumps"
	"symkeep/internal/render"
)

const findPath = "/ui/find"

// keyPath returns the address of the page that explains a key or id.
func keyPath(query string) string { return findPath + "?" + url.Values{"q": {query}}.Encode() }

// A findView is the content of the page that shows the stacks of a crash, and explains why a symbol is not found.
type findView struct {
	Query    string // content of the text field
	File     string // name of the file that the result is about
	LeftOut  int    // modules that are missing in the result
	Problem  string // error about the input
	Crash    *crashView
	Groups   *groupsView
	NoStacks string      // reason why a crash has no stacks
	Posted   bool        // the page answers a form, and not its own address
	Choice   buildChoice // fills in the form for files, if the visitor has to send them again
	stacks   *api.Stacks // of Crash, for its exports
	Result   *findResult
	Prepare  preparation
	Guides   []guide // for the debuggers that probably use the file

	sourcesDenied bool // to the visitor's token
	isCut         bool // stacks lacks the threads or frames that did not fit into the link
}

// A findResult has one sentence each about the missing symbols, the reason, and the next step. The tables of
// the page have the details.
type findResult struct {
	Mark      string // good, bad or warn
	What, Why string
	Next      string
	Embedded  string   // says that a debugger needs a token for a served file
	Behind    string   // reason why the answers may be out of date
	Module    string   // name of the file, if the result is about one key
	Upstreams []string // what each upstream does for the modules of a dump
	key       string   // one of the keys

	Unlisted *unlistedPackages // if the table of files lacks packages that are not good

	In   *occurrencesView    // if the result is about one file
	Code *api.CodeComparison // if that is a binary that the visitor has uploaded
}

// Builds returns the address of the page with all builds of the module.
func (r findResult) Builds() string { return modulePath(r.Module) }

// find looks up the key, id, URL or frame in the parameter q, or the keys and stacks in the parameter file.
func (u *UI) find(r request) (*Page, error) {
	return u.findPage(r, func(v *findView, p *Page) error {
		if link := r.param("file"); link != "" {
			return u.findLinked(r, link, v, p)
		}
		if v.Query = r.param("q"); v.Query != "" {
			return u.findText(r, v, p)
		}
		return nil
	})
}

// findPage returns the page with the result that fill adds.
func (u *UI) findPage(r request, fill func(*findView, *Page) error) (*Page, error) {
	v := findView{sourcesDenied: r.who.NoSources}
	p := &Page{Title: "Crashes", Template: "find", Scripts: []string{"files.js", "crashes.js"}}
	err := fill(&v, p)
	if err == nil {
		err = u.addContaining(r, &v, p)
	}
	if errors.Is(err, catalog.ErrInvalid) {
		v.Problem, p.Status, err = sentence(message(err)), http.StatusBadRequest, nil
	} else if err != nil && isForVisitor(err) && !r.exporting() { // the form keeps its input
		v.Problem, p.Status, err = sentence(message(err)), statusOf(err), nil
	}
	if v.stacks != nil && err == nil {
		p.Embedded, err = stackExports(*v.stacks)
	}
	if v.isCut {
		for i := range p.Embedded {
			p.Embedded[i].Caption = "Stack traces (incomplete)"
		}
	}
	if v.Result != nil && err == nil {
		var s server
		s, err = u.server(r.Request)
		v.Prepare, v.Guides = s.preparation(), s.guidesFor(v.Result.key, desktopOf(r.Request))
	}
	switch {
	case v.Result == nil || v.Crash != nil:
	case v.File != "":
		p.Title = "Symbols for " + v.File
	case v.Result.Mark == "good":
		p.Title = "The symbols are available"
	default:
		p.Title = "Why is my symbol not found?"
	}
	p.Content = v
	return p, err
}

// findLinked looks up the keys and frames of an uploaded file, which link contains.
func (u *UI) findLinked(r request, link string, v *findView, p *Page) error {
	l, err := parseLink(link)
	if err != nil {
		return err
	}
	ctx, found := r.Context(), api.FileStacks{NoStacks: l.NoStacks}
	if len(l.Subject.Queries)+len(l.Subject.Modules) > 0 {
		report, err := l.Subject.Report(func(part []api.FindQuery) ([]api.FindResponse, error) { return u.api.FindAll(ctx, part) })
		if err != nil {
			return err
		}
		found.Find = &report
	}
	var improved []string
	if l.Crash != nil {
		crash := choiceOf(r).apply(*l.Crash)
		stacks, err := u.api.Symbolicate(ctx, crash)
		if improved = l.improvedModules(stacks); improved != nil {
			v.Choice = choiceOf(r)
			stacks, err = u.api.Symbolicate(ctx, withGuessesMarked(crash))
		}
		switch {
		case err == nil:
			l.noteCut(&stacks)
			found.Stacks = &stacks
		case found.Find != nil && isForVisitor(err):
			found.NoStacks = message(err)
		default:
			return err
		}
	}
	v.show(found, l, choiceOf(r), p)
	v.LeftOut, v.isCut = l.LeftOut, l.CutStacks
	if v.Crash != nil {
		v.Crash.Missing.Improved = improved
	}
	return nil
}

// show adds the stacks and the keys of a file to a page. l is the link to them.
func (v *findView) show(found api.FileStacks, l fileLink, choice buildChoice, p *Page) {
	v.File, v.NoStacks = l.Name, sentence(found.NoStacks)
	switch {
	case found.Find == nil:
	case found.Find.Modules != nil:
		v.Result, p.Tables = moduleResult(withUnserved(*found.Find, found.Stacks))
	default:
		v.Result, p.Tables = keysResult(*found.Find)
	}
	if found.Stacks == nil {
		return
	}
	v.stacks = found.Stacks
	v.Crash = newCrashView(*found.Stacks)
	v.Crash.SourcesDenied = v.sourcesDenied
	v.Crash.Choice = newBuildForm(l, *found.Stacks, choice)
	if found.Find != nil && found.Find.Modules != nil { // the result has the advice for all modules
		v.Crash.Upstreams = nil
		v.Crash.Missing.addUnreached(render.NewDump(withUnserved(*found.Find, found.Stacks).Modules).Lacking)
	}
	p.Title = strings.TrimSpace("Crash " + v.Crash.Where) // browsers record titles, so it has no message
	if found.Find == nil || found.Find.Modules == nil {
		p.Tables = append(gapTables(*found.Stacks), p.Tables...)
	}
	for _, t := range p.Tables {
		t.ExportOnly = nil
		if t.ID == "modules" && len(v.Crash.Missing.More) == 0 { // the advice is below the stack
			t.ExportOnly = []string{adviceColumn}
		}
	}
}

// findText looks up a key, id or URL, or the keys or frames in a line of a log.
func (u *UI) findText(r request, v *findView, p *Page) error {
	if q, ok := dumps.PastedQuery(v.Query); ok {
		a, err := u.api.Find(r.Context(), api.FindQuery{Q: q})
		if err != nil {
			return err
		}
		v.Result, p.Tables = keyResult(a)
		v.Result.Unlisted = u.findUnlisted(r, a)
		return nil
	}
	found, err := u.readFile(r.Context(), "", strings.NewReader(v.Query))
	if err == nil {
		v.show(found, linkOf("", found), buildChoice{}, p)
	}
	return err
}

// readFile returns the stacks and the keys in a file. The name of a pasted text is empty.
func (u *UI) readFile(ctx context.Context, name string, body io.Reader) (api.FileStacks, error) {
	found, err := u.api.SymbolicateFile(ctx, api.CrashFile{Name: cmp.Or(name, "the text"), Size: -1, Context: sourceContext, Find: true}, body)
	switch {
	case name == "" && errors.Is(err, catalog.ErrInvalid):
		return found, errNoKey
	case err != nil || found.Groups != nil:
		return found, err
	}
	return checkFound(name, found)
}

// checkFound returns an error if the answer for one file has nothing to show.
func checkFound(name string, found api.FileStacks) (api.FileStacks, error) {
	switch {
	case found.Stacks == nil && found.Find == nil:
		return found, invalidFile(found.NoStacks)
	case found.Find == nil:
	case found.Find.Modules != nil && len(found.Find.Modules) == 0:
		return found, invalidFile(name + ": the file lists no modules")
	case found.Find.Modules == nil && found.Crash != nil:
		if found.Find.Keys = withoutModules(found.Find.Keys, found.Crash.Modules); len(found.Find.Keys) == 0 {
			found.Find = nil
		}
	}
	return found, nil
}

// withoutModules removes the build ids of modules from the keys of a log, so that the page does not explain them twice.
func withoutModules(keys []api.KeyAnswer, modules []api.CrashModule) []api.KeyAnswer {
	ids := map[string]bool{}
	for _, m := range modules {
		for _, k := range m.Keys {
			ids[path.Base(path.Dir(k.Q))] = true
		}
	}
	return slices.DeleteFunc(keys, func(k api.KeyAnswer) bool { return ids[k.Query] })
}

// errNoKey is the error about a text without a key or a frame.
var errNoKey = &api.Error{Status: http.StatusBadRequest, Code: api.CodeInvalid, Message: "the text contains no symbol file name, ID or URL, and no stack frame " +
	"such as app.dll+0x1234. Supported stack trace formats include Apple, Android, sanitizers, glibc, WinDbg, Visual Studio, Zephyr and ESP-IDF"}

// maxQueryText bounds a text in the address, in bytes. A longer text is treated as a log.
const maxQueryText = 1000

// submitFind handles a form with a text or a file. It sends the file to the API while it arrives.
func (u *UI) submitFind(w http.ResponseWriter, r *http.Request) {
	in, err := readFindForm(r)
	sent := postedFiles{name: in.name}
	switch {
	case in.body != nil && in.name == "":
		sent.text, sent.found, err = u.readPaste(r.Context(), in.body)
	case in.body != nil:
		sent.found, err = u.readFile(r.Context(), in.name, in.body)
	case in.query != "":
		http.Redirect(w, r, keyPath(in.query), http.StatusSeeOther)
		return
	case err == nil:
		http.Redirect(w, r, findPath, http.StatusSeeOther)
		return
	}
	u.showPosted(w, r, sent, err)
}

// readPaste is readFile for a pasted text. It also returns the text for the form, unless that is larger than maxForm.
func (u *UI) readPaste(ctx context.Context, body io.Reader) (text string, found api.FileStacks, err error) {
	start, err := io.ReadAll(io.LimitReader(body, maxForm))
	if err != nil {
		return "", found, incomplete(err)
	}
	if len(start) < maxForm {
		text = string(start)
	}
	found, err = u.readFile(ctx, "", io.MultiReader(bytes.NewReader(start), body))
	return text, found, err
}

// A findForm has either a short text, or a file or a long text. An empty form has neither.
type findForm struct {
	query string
	name  string // empty for a text
	body  io.Reader
}

// readFindForm reads a form up to the start of its first field that is not empty.
func readFindForm(r *http.Request) (findForm, error) {
	parts, err := r.MultipartReader()
	if err != nil {
		return findForm{}, &api.Error{Status: http.StatusBadRequest, Message: "the request must be a multipart form that contains text or a file"}
	}
	for {
		part, err := parts.NextPart()
		if err == io.EOF { // the error about an incomplete form wraps io.EOF
			return findForm{}, nil
		}
		if err != nil {
			return findForm{}, incomplete(err)
		}
		body := bufio.NewReaderSize(part, 2*maxQueryText)
		start, err := body.Peek(maxQueryText + 1)
		if err != nil && !errors.Is(err, io.EOF) {
			return findForm{}, incomplete(err)
		}
		switch text := strings.TrimSpace(string(start)); {
		case text == "" && err != nil: // an empty field
		case part.FileName() == "" && err != nil && !strings.Contains(text, "\n") && !cause.HasMessage(text):
			return findForm{query: text}, nil
		default:
			return findForm{name: part.FileName(), body: body}, nil
		}
	}
}

// sentence converts a text of the API, which begins in lower case, to a sentence.
func sentence(s string) string {
	if s == "" {
		return ""
	}
	return strings.TrimRight(capitalized(s), ".") + "."
}

// capitalized returns a text with a capital letter at its start, unless it starts with a name.
func capitalized(s string) string {
	b := []byte(s)
	if first, _, _ := bytes.Cut(b, []byte(" ")); len(first) > 0 && !bytes.ContainsAny(first, "./_:") {
		b[0] = bytes.ToUpper(b[:1])[0]
	}
	return string(b)
}

package webui

import (
	"io"
	"mime"
	"mime/multipart"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/crash/signature"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
)

const crashesPath = "/ui/crashes"

// maxUploads bounds the files of one form. An archive counts with its members, and may exceed it.
const maxUploads = 10_000

// A groupsView has the crashes of many files.
type groupsView struct {
	api.CrashGroups
	Summary   string
	Shown     []groupView
	Upstreams []string // to add
	Missing   missingFiles
	Marks     usedMarks

	FailedNames []string
}

type groupView struct {
	render.CrashGroup
	Stack threadView
	Build api.CrashedBuild // of the stack
	Files []crashRow
}

// CausesText lists how and where the crashes happened.
func (g groupView) CausesText() string {
	if len(g.Causes) == 1 {
		return g.Causes[0].Name
	}
	return render.Counts(g.Causes)
}

type crashRow struct {
	File, Build, Cause, System, Time string
	Guess                            bool
}

// showGroups adds the crashes of many files to a page.
func (v *findView) showGroups(all api.CrashGroups, p *Page) {
	rest := render.NewCrash(api.Stacks{Modules: all.Lacking, Notes: all.Notes, Advisories: all.Advisories})
	g := &groupsView{CrashGroups: all, Summary: capitalized(render.GroupsSummary(all)), Upstreams: adviceTexts(rest.UpstreamsToAdd())}
	own := slices.DeleteFunc(rest.Gaps, func(g render.Gap) bool { return g.Vendor })
	g.Missing = newMissingFiles(own, rest.Notes, len(own)) // the page has no table of modules
	g.Missing.Behind = all.Behind
	for _, f := range all.Failed {
		g.FailedNames = append(g.FailedNames, f.File)
	}
	for _, from := range render.NewCrashGroups(all.Groups) {
		group := groupView{CrashGroup: from}
		group.Stack = newThreadView(group.Thread)
		g.Marks.add(group.Stack)
		g.Marks.Guess = g.Marks.Guess || from.Doubt != ""
		opened := false
		for _, part := range group.Stack.Parts { // only the line that has crashed
			for i := range part.Rows {
				row := &part.Rows[i]
				row.Open = !opened && !row.Foreign && row.Lines != nil && row.Frame >= from.Signature.Frame
				opened = opened || row.Open
			}
		}
		for _, c := range from.Crashes {
			group.Files = append(group.Files, crashRow{c.File, render.CrashedBuild(c.Build), render.CrashCause(c), render.CrashSystem(c.System), render.CrashTime(c.Info), c.Guess != ""})
			if c.File == from.Example.File {
				group.Build = c.Build
			}
		}
		g.Shown = append(g.Shown, group)
	}
	v.Groups, p.Title = g, g.Summary
}

// A crashUpload sends the files of a form to the API while they arrive, one at a time.
type crashUpload struct {
	choice buildChoice
	files  int
	name   string         // of the first file
	first  api.FileStacks // the answer for it
	groups signature.Groups
	rules  signature.Rules
}

// submitCrashes shows the groups of the crashes in a form. For a single file it shows the same as submitFind.
func (u *UI) submitCrashes(w http.ResponseWriter, r *http.Request) {
	var up crashUpload
	err := u.readUpload(r, &up)
	all := up.groups.Result()
	switch unread := slices.Concat(all.Failed, all.Skipped); {
	case err != nil:
	case up.files == 0:
		err = errmsg.Advise(invalidFile("no files were selected"), remedy.Say("choose crash dumps, a directory or an archive"))
	case up.files == 1 && (up.first.Stacks != nil || up.first.Find != nil):
		up.first.Groups = nil
		up.first, err = checkFound(up.name, up.first)
	case all.Crashes == 0 && len(unread) == 1:
		err = invalidFile(unread[0].File + ": " + unread[0].Problem)
		if len(all.Skipped) == 1 { // the problem of a failed file already includes its remedy
			err = errmsg.Advise(err, remedy.Say("choose a crash dump, a crash report or a stack trace"))
		}
	default:
		up.first = api.FileStacks{Groups: &all}
	}
	u.showPosted(w, r, postedFiles{name: up.name, found: up.first, choice: up.choice}, err)
}

func invalidFile(text string) error {
	return &api.Error{Status: http.StatusBadRequest, Code: api.CodeInvalid, Message: text}
}

// readUpload reads a form. Product and version apply to the files after them.
func (u *UI) readUpload(r *http.Request, up *crashUpload) error {
	parts, err := r.MultipartReader()
	if err != nil {
		return badInput("the request is not a file upload form")
	}
	if _, err := u.api.Identity(r.Context()); err != nil {
		return err
	}
	fields := map[string]*string{"product": &up.choice.Product, "version": &up.choice.Version}
	for {
		part, err := parts.NextPart()
		switch {
		case err == io.EOF: // the error about an incomplete form wraps io.EOF
			return nil
		case err != nil:
			return incomplete(err)
		case fields[part.FormName()] != nil:
			text, _ := io.ReadAll(io.LimitReader(part, catalog.MaxText)) // NextPart reports an error
			*fields[part.FormName()] = strings.TrimSpace(string(text))
		case part.FileName() == "":
		case signature.IsRulesFile(pathOf(part)):
			if up.files > 0 {
				up.groups.Fail(pathOf(part), "the rules were ignored because they arrived after other files: enable JavaScript so that they are uploaded first")
			} else if err := up.rules.Read(part); err != nil {
				return invalidFile(pathOf(part) + ": " + message(err))
			}
		case up.groups.Files() >= maxUploads:
			up.groups.Fail(pathOf(part), "this page reads at most "+render.Count(maxUploads, "file")+", so this file and all later ones were skipped: use `symkeep symbolicate DIRECTORY` to read them all")
			return nil
		default:
			if err := u.addUpload(r, up, part); err != nil {
				return err
			}
		}
	}
}

// pathOf returns the name of a file with its folders, which FileName removes.
func pathOf(part *multipart.Part) string {
	_, params, _ := mime.ParseMediaType(part.Header.Get("Content-Disposition")) // FileName has parsed it
	return render.Clip(strings.ReplaceAll(params["filename"], `\`, "/"), api.MaxCrashName)
}

func (u *UI) addUpload(r *http.Request, up *crashUpload, part *multipart.Part) error {
	name := pathOf(part)
	up.files++
	f := api.CrashFile{Name: name, Size: -1, Product: up.choice.Product, Version: up.choice.Version, Context: sourceContext, Find: up.files == 1, Group: true}
	f.Rules = up.rules.String()
	found, err := u.api.SymbolicateFile(r.Context(), f, part)
	if err != nil && (statusOf(err) == http.StatusUnauthorized || r.Context().Err() != nil) {
		return err
	}
	if err != nil {
		up.groups.Fail(name, message(err))
		return nil
	}
	if up.files == 1 {
		up.name, up.first = name, found
	}
	folder, _ := path.Split(name)
	up.groups.Merge(inFolder(folder, *found.Groups))
	return nil
}

// inFolder puts a folder in front of the names of all files, because the API knows only base names.
func inFolder(folder string, all api.CrashGroups) api.CrashGroups {
	for i, g := range all.Groups {
		all.Groups[i].Example.File = folder + g.Example.File
		for n, c := range g.Crashes {
			g.Crashes[n].File = folder + c.File
		}
	}
	for _, files := range [][]api.UnreadFile{all.Failed, all.Skipped} {
		for i, f := range files {
			files[i].File = folder + f.File
		}
	}
	return all
}

// postedFiles has the input of one of the two forms on the Crashes page, and what was found in it.
type postedFiles struct {
	name   string // of the first file
	text   string // that was pasted instead
	choice buildChoice
	found  api.FileStacks
}

// showPosted answers a form with the stacks or groups that were found in it, because an address may have no room for them. If there
// are only keys, it redirects to them.
func (u *UI) showPosted(w http.ResponseWriter, r *http.Request, sent postedFiles, err error) {
	found, choice := sent.found, sent.choice
	address, l := &url.URL{Path: crashesPath}, fileLink{}
	if err == nil && found.Groups == nil {
		l = linkOf(sent.name, found)
		query := url.Values{"file": {l.encode()}}
		if choice.Product+choice.Version != "" {
			query["product"], query["version"] = []string{choice.Product}, []string{choice.Version}
		}
		if address = (&url.URL{Path: findPath, RawQuery: query.Encode()}); found.Stacks == nil {
			http.Redirect(w, r, address.String(), http.StatusSeeOther)
			return
		}
	}
	r = r.Clone(r.Context())
	r.URL, r.Form = address, url.Values{} // for the links on the page
	u.page(func(r request) (*Page, error) {
		return u.findPage(r, func(v *findView, p *Page) error {
			if err != nil {
				v.Query, v.Choice = sent.text, choice
			}
			if v.Posted = err == nil; found.Groups != nil && v.Posted {
				p.Embedded, err = crashExports(*found.Groups)
				v.showGroups(*found.Groups, p)
			} else if v.Posted {
				v.show(found, l, choice, p)
			}
			return err
		})
	})(w, r)
}

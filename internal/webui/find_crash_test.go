package webui

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"html"
	"mime/multipart"
	"net/http/httptest"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render/remedy"
)

// crashAPI returns an API that finds two threads in any file. The second has crashed.
func crashAPI() *fakeAPI {
	source := &api.Excerpt{First: 8, Lines: []string{"int a;", "*p = 1; // " + evil}}
	stacks := api.Stacks{
		Info: api.CrashInfo{Type: "SIGSEGV" + evil, Thread: new(1)},
		Threads: []api.Stack{
			{ID: 7, Name: "idle" + evil, Frames: []api.Frame{{Module: "app", ModuleOffset: new(api.Hex(0x30)), Place: api.Place{Function: "wait"}}}},
			{ID: 8, Frames: []api.Frame{
				{Module: "app", ModuleOffset: new(api.Hex(0x10)), Place: api.Place{Function: "outer", File: `C:\src\app.c`, Line: 20}, Folded: []string{"twin" + evil},
					Inlines: []api.Place{{Function: "inner" + evil, File: "/src" + evil + "/app.h", Line: 9, Source: source}}},
				{Frame: 1, Trust: api.TrustScan, Module: "lib" + evil, ModuleOffset: new(api.Hex(0x20))},
			}},
		},
		Modules: []api.StackModule{{Filename: "lib" + evil, MissingSymbols: true, Why: &api.ModuleReport{Problem: "it has no id"},
			Builds: []api.ModuleBuild{{Product: "shop" + evil, Version: "2 & 3"}}}},
	}
	crash := api.Crash{Modules: []api.CrashModule{{Name: "lib" + evil}}, Threads: []api.CrashThread{{Frames: []api.CrashFrame{{Offset: 0x20}}}}}
	f := newFakeAPI(catalog.RoleReader, catalog.StateGood)
	f.answers["POST /api/v1/symbolicate/file"], f.answers["POST /api/v1/symbolicate"] = api.FileStacks{Stacks: &stacks, Crash: &crash}, stacks
	return f
}

// drop sends a file to the page Find.
func (f *fakeAPI) drop(name string) *httptest.ResponseRecorder {
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	file, _ := form.CreateFormFile("file", name)
	file.Write([]byte("content"))
	form.Close()
	return f.serve(post(findPath, form.FormDataContentType(), &body))
}

// attribute returns the value of the first attribute that matches an expression with one group.
func attribute(t *testing.T, w *httptest.ResponseRecorder, expression string) string {
	t.Helper()
	m := regexp.MustCompile(expression).FindStringSubmatch(w.Body.String())
	if m == nil {
		t.Fatalf("the page has no %s:\n%s", expression, w.Body)
	}
	return html.UnescapeString(m[1])
}

func TestCrashPage(t *testing.T) {
	f := crashAPI()
	want := []string{"SIGSEGV", "crash.txt", "Which build crashed?",
		`class="thread crashed" open>`, "inner", ">inlined<", "<b>app.h:9</b>", `<span data-line="8">int a;`, `<mark data-line="9">*p = 1;`,
		"outer", ">folded<", "may also be twin", `C:\src\<b>app.c:20</b>`, "app<span>&#43;0x10", ">scanned<", "Copy stack trace",
		": no symbols.</strong> It has no id.", "found by scanning", `class="thread">`, "idle", `class="top">wait<`, "Modules without symbols", "!not fit", "!--sources"}
	page := f.drop("crash.txt")
	wantPage(t, page, 200, want...)
	wantPage(t, f.visit("GET", attribute(t, page, `data-address="(.*?)"`)), 200, append(want, "!data-address")...)
	if csv := f.visit("GET", attribute(t, page, `href="([^"]*export=csv.*?)"`)); !strings.Contains(csv.Body.String(), ",It has no id.,") {
		t.Errorf("export = %d %s, want the module", csv.Code, csv.Body)
	}

	wantPage(t, f.visit("GET", attribute(t, page, `href="([^"]*version=.*?)"`)+"&returns=on"), 200, `name="version" value="2 &amp; 3"`, " checked>")
	if got := f.asked[len(f.asked)-1]; !strings.Contains(got, `"return":true`) || !strings.Contains(got, `"version":"2 \u0026 3","context":3`) {
		t.Errorf("request after the choice of a build = %s, want its version and return addresses", got)
	}
	f.answers["GET /api/v1/packages"] = api.PackagesPage{}
	for _, frames := range []string{"lib%2B0x20", "0x60000000", "0x0000000060000000", "0x400+0x70000000"} {
		wantPage(t, f.visit("GET", findPath+"?q="+frames), 200, "</h1>", "!Stack traces from", "outer")
	}
}

// TestDoubtsOnPage expects every doubt of an answer on the page, and a field for a module whose name is unknown.
func TestDoubtsOnPage(t *testing.T) {
	f := crashAPI()
	stacks := api.Stacks{
		Notes: []string{"the log lacks a base" + evil},
		Threads: []api.Stack{{Truncated: true, Incomplete: "the stack is smashed", Frames: []api.Frame{
			{Place: api.Place{Function: "a"}, Other: &api.Place{Function: "other" + evil, File: "a.c", Line: 3}},
			{Text: "garbled" + evil},
			{Place: api.Place{Function: "b"}, Guess: "no rule led here" + evil},
		}}},
		Modules: []api.StackModule{{Filename: "lib" + evil, MissingSymbols: true, Why: &api.ModuleReport{Problem: api.NoFileOfName, UnknownName: true}}},
	}
	f.answers["POST /api/v1/symbolicate"] = stacks
	address := attribute(t, f.drop("crash.txt"), `data-address="(.*?)"`)
	wantPage(t, f.visit("GET", address), 200, `name="file-of-0" value=""`, ">guess<", "may also be other", "at a.c:3", "garbled",
		">not understood<", "no rule led here", "Frames may be missing: the stack is smashed.", "The log lacks a base", "could not be verified")
	wantPage(t, f.visit("GET", address+"&file-of-0=libreal.so&file-of-9=x"), 200, `name="file-of-0" value="libreal.so"`)
	if got := f.asked[len(f.asked)-1]; !strings.Contains(got, `"name":"libreal.so"`) {
		t.Errorf("request after the choice of a file = %s, want its name", got)
	}
}

func TestDoubtsAreExplainedOnce(t *testing.T) {
	f := crashAPI()
	var frames []api.Frame
	for _, name := range []string{"a", "b", "c"} {
		frames = append(frames, api.Frame{Place: api.Place{Function: name}, Guess: "derived from a guess"})
	}
	var parts api.Advisories
	note := parts.Add("rules are missing", remedy.Say("%s", strings.Repeat("push them ", maxPlainNote/10)))
	f.answers["POST /api/v1/symbolicate"] = api.Stacks{Notes: []string{note}, Advisories: parts, Threads: []api.Stack{{Frames: frames}}}
	page := f.visit("GET", attribute(t, f.drop("crash.txt"), `data-address="(.*?)"`))
	wantPage(t, page, 200, "<summary>Rules are missing.</summary><p>Push them")
	marks := strings.Count(page.Body.String(), `</code> <span class="mark warn">guess`)
	reasons := strings.Count(page.Body.String(), "<small>derived from a guess")
	if marks != len(frames) || reasons != 1 {
		t.Errorf("the page has %d marks and %d reasons, want %d and 1", marks, reasons, len(frames))
	}
}

// TestAcceptedLibraryWithoutID expects neither a question nor an alert, because the visitor can do nothing.
func TestAcceptedLibraryWithoutID(t *testing.T) {
	crash := api.Crash{Modules: []api.CrashModule{{Name: "liblic.so", Problem: catalog.NoBuildID}}}
	why := api.ModuleReport{Problem: catalog.NoBuildID + "; the product has accepted this gap", Vendor: true, Waived: true}
	stacks := api.Stacks{Modules: []api.StackModule{{Filename: "app", LoadedSymbols: true}, {Filename: "liblic.so", MissingSymbols: true, Why: &why}}}
	report := api.FileReport{Modules: []api.ModuleReport{{Module: "app", Complete: true}, {Module: "liblic.so", Problem: catalog.NoBuildID}}}
	var v findView
	var p Page
	v.show(api.FileStacks{Stacks: &stacks, Find: &report}, fileLink{Crash: &crash}, buildChoice{}, &p)
	if v.Crash.Choice != nil || !v.Crash.Missing.IsEmpty() || v.Result.Mark != "good" {
		t.Errorf("form %+v, gaps %+v, result %+v, want only a good result", v.Crash.Choice, v.Crash.Missing, v.Result)
	}
	if vendors := p.Tables[len(p.Tables)-1]; !strings.Contains(vendors.Caption, "third-party") || vendors.Rows[0][1].Text != "accepted gap" {
		t.Errorf("last table = %+v, want the accepted gap", vendors)
	}

	stacks.Modules[1].Builds = []api.ModuleBuild{{Product: "shop", Version: "1"}} // such as a Breakpad file
	if newBuildForm(fileLink{Crash: &crash}, stacks, buildChoice{}) == nil {
		t.Error("no form, although there is a build to choose")
	}
}

func TestDumpWithoutStacks(t *testing.T) {
	f := crashAPI()
	modules := api.FileReport{Modules: []api.ModuleReport{{Module: "app.exe", Problem: "it has no id"}}}
	f.answers["POST /api/v1/symbolicate/file"] = api.FileStacks{NoStacks: "a.dmp: a dump of MIPS" + evil, Find: &modules}
	wantPage(t, f.visit("GET", f.drop("a.dmp").Header().Get("Location")), 200, "Symbols for a.dmp", "a dump of MIPS", "app.exe has no symbols on this server.")
	f.answers["POST /api/v1/symbolicate/file"] = api.FileStacks{NoStacks: "a.ips: cut off"}
	wantPage(t, f.drop("a.ips"), 400, `role="alert">a.ips: cut off.`)
}

// TestLinkOfLargeCrash checks that the crashing thread stays in a link that has no room for all threads.
func TestLinkOfLargeCrash(t *testing.T) {
	all := api.Crash{Info: api.CrashInfo{Thread: new(29)}}
	for i := range 30 {
		all.Modules = append(all.Modules, api.CrashModule{Name: fmt.Sprint("module", i)})
		thread := api.CrashThread{ID: uint64(i)}
		for j := range 30 {
			thread.Frames = append(thread.Frames, api.CrashFrame{Module: i, Offset: api.Hex(uint64(i*30+j+1) * 0x9e3779b97f4a7c15)})
		}
		all.Threads = append(all.Threads, thread)
	}
	text := linkOf("a.dmp", api.FileStacks{Crash: &all}).encode()
	l, err := parseLink(text)
	if err != nil || len(text) > maxLink || !l.CutStacks || len(l.Crash.Threads) < 2 || len(l.Crash.Modules) != len(l.Crash.Threads) {
		t.Fatalf("link of %d characters = %+v, %v, want some threads and their modules", len(text), l, err)
	}
	got := l.Crash.Threads[*l.Crash.Info.Thread]
	if name := l.Crash.Modules[got.Frames[0].Module].Name; name != "module29" {
		t.Errorf("module of the crashing thread = %s, want module29", name)
	}
	for i := range got.Frames {
		got.Frames[i].Module = 29
	}
	if !reflect.DeepEqual(got, all.Threads[29]) {
		t.Errorf("crashing thread = %+v, want %+v", got, all.Threads[29])
	}
}

// TestCrashSaysOnceWhatIsMissing has two modules in the stack that lack symbols, one that no stack reaches, and a system library.
func TestCrashSaysOnceWhatIsMissing(t *testing.T) {
	f := crashAPI()
	found := f.answers["POST /api/v1/symbolicate/file"].(api.FileStacks)
	report := func(name string) api.ModuleReport {
		return api.ModuleReport{Module: name, Vendor: name == "libc.so.6", Keys: []api.RoleAnswer{keyOf(api.KeyDebug, name+"/1/"+name, api.AnswerNeverSeen)}}
	}
	drop := func(reached []string, others ...api.ModuleReport) *httptest.ResponseRecorder {
		found.Stacks.Modules, found.Find = nil, &api.FileReport{Modules: others}
		for _, name := range reached {
			found.Stacks.Modules = append(found.Stacks.Modules, api.StackModule{Filename: name, MissingSymbols: true, Why: new(report(name))})
			found.Find.Modules = append(found.Find.Modules, report(name))
		}
		f.answers["POST /api/v1/symbolicate/file"] = found
		return f.drop("core")
	}
	page := drop([]string{"shop", "cart", "libc.so.6"})
	wantPage(t, page, 200, `id="stacks"`, "Copy stack trace", "shop, cart: no symbols.", `<details id="all-modules">`)
	if n := strings.Count(page.Body.String(), "Push the files"); n != 1 {
		t.Errorf("the page has the advice %d times, want 1", n)
	}
	wantPage(t, drop([]string{"shop"}, report("plugin")), 200, "shop: no symbols.</strong> Push the files", `also missing for <a href="#modules">plugin<`)
	wantPage(t, drop([]string{"libc.so.6"}, api.ModuleReport{Module: "shop", Complete: true}), 200, `!id="missing"`, "!message good", "!Symbols are missing")
}

// TestCutLinkSaysSo expects the note on the page, and in the export that outlives it.
func TestCutLinkSaysSo(t *testing.T) {
	f := crashAPI()
	var crash api.Crash
	for range maxLinkFrames + 8 {
		crash.Threads = append(crash.Threads, api.CrashThread{Frames: []api.CrashFrame{{Module: -1}}})
	}
	f.answers["POST /api/v1/symbolicate"] = api.Stacks{Certain: true}
	page := f.visit("GET", findPath+"?file="+linkOf("core", api.FileStacks{Crash: &crash}).encode())
	const note = "room for only 2,048 of the 2,056 threads"
	wantPage(t, page, 200, note, "!Full results")
	exported, _ := base64.StdEncoding.DecodeString(attribute(t, page, `data:application/json;base64,(.*?)"`))
	if !strings.Contains(string(exported), note) || strings.Contains(string(exported), `"certain":true`) {
		t.Errorf("export = %s, want the note and no certainty", exported)
	}
}

func TestGroupsExplainTheirMarks(t *testing.T) {
	f := crashAPI()
	groups := exportCrashes()
	groups.Groups[0].Guessed = groups.Groups[0].Count
	f.answers["POST /api/v1/symbolicate/file"] = api.FileStacks{Groups: &groups}
	wantPage(t, f.drop("crashes.zip"), 200, `id="groups"`, ">guess<", "could not be verified")
}

func TestFileThatIsNoCrashHasRemedy(t *testing.T) {
	f := crashAPI()
	groups := api.CrashGroups{Skipped: []api.UnreadFile{{File: "notes.txt", Problem: "no stack frame found"}}}
	f.answers["POST /api/v1/symbolicate/file"] = api.FileStacks{Groups: &groups}
	form := "--x\r\nContent-Disposition: form-data; name=\"file\"; filename=\"notes.txt\"\r\n\r\nnotes\r\n--x--"
	wantPage(t, f.serve(post(crashesPath, multipartType, strings.NewReader(form))), 400, "no stack frame found", "Choose a crash dump")
}

func TestRejectedPasteIsKept(t *testing.T) {
	f := crashAPI()
	for _, failure := range []error{invalidFile("not a crash"), &api.Error{Status: 503, Code: api.CodeUnavailable, Message: "the node is busy"}} {
		f.answers["POST /api/v1/symbolicate/file"] = failure
		form := "--x\r\nContent-Disposition: form-data; name=\"q\"\r\n\r\nfirst line\nsecond line\r\n--x--"
		wantPage(t, f.serve(post(findPath, multipartType, strings.NewReader(form))), statusOf(failure), `role="alert"`, ">first line\nsecond line</textarea>")
	}
}

func TestAdviceBelowStacks(t *testing.T) {
	f := crashAPI()
	found := f.answers["POST /api/v1/symbolicate/file"].(api.FileStacks)
	found.Stacks.Threads[1].Frames[0].Inlines = nil
	found.Stacks.Modules[0].Why.Problem = catalog.NoBuildID
	wantPage(t, f.drop("core"), 200, "<code>-Wl,--build-id</code>", "<code>--sources</code>")
	f.answers["GET /api/v1/whoami"] = api.Identity{Role: catalog.RoleReader, NoSources: true}
	wantPage(t, f.drop("core"), 200, "Your token has no source access", "!--sources")
}

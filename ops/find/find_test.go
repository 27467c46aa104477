package find_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/symid"
	"symkeep/ops"
	"symkeep/ops/find"
)

var (
	findGUID = symid.GUID{0x32, 0x49, 0xd9, 0x9d, 15: 0x36}
	findCode = symid.CodeID{Timestamp: 0x5ab38077, ImageSize: 0x9000}
	findELF  = symid.BuildID("0123456789abcdefghij")
)

func rsds(age uint32, path string) []byte {
	return symfiletest.RSDS(symid.DebugID{GUID: findGUID, Age: age}, path)
}

// respondWith starts a server that gives fixed responses, for a test of what a command sends or prints. It returns the URL.
func respondWith(t *testing.T, response func(*http.Request) any) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(api.HeaderNode, "n1")
		json.NewEncoder(w).Encode(response(r))
	}))
	t.Cleanup(server.Close)
	return server.URL
}

// answering is a server that answers find by a table and counts requests.
func answering(t *testing.T, answers map[string]api.FindResponse) (url string, requests *[]int) {
	t.Helper()
	answer := func(query string) api.FindResponse {
		a, ok := answers[query]
		if !ok {
			a = api.FindResponse{Answer: api.AnswerNeverSeen, Text: "never seen", Next: "push"}
		}
		a.Query = query
		return a
	}
	requests = new([]int)
	url = respondWith(t, func(r *http.Request) any {
		if r.Method == http.MethodGet {
			return answer(r.URL.Query().Get("q"))
		}
		var req api.FindRequest
		if err := json.NewDecoder(r.Body).Decode(&req); err != nil {
			t.Error(err)
		}
		*requests = append(*requests, len(req.Queries))
		out := api.FindAnswers{}
		for _, q := range req.Queries {
			out.Answers = append(out.Answers, answer(q.Q))
		}
		return out
	})
	return url, requests
}

func runFind(t *testing.T, args ...string) (code int, stdout string) {
	t.Helper()
	var out bytes.Buffer
	c := find.Command(ops.Env{Stdout: &out, Stderr: &out})
	c.SilenceErrors, c.SilenceUsage = true, true
	c.SetArgs(args)
	err := c.ExecuteContext(t.Context())
	return ops.ExitCode(err), out.String()
}

// TestFindPattern looks up the files of a pattern that no shell has replaced.
func TestFindPattern(t *testing.T) {
	t.Chdir(t.TempDir())
	dump := symfiletest.Minidump{Platform: symfiletest.PlatformWindows, Modules: []symfiletest.MinidumpModule{{Name: "c.exe", Code: findCode}}}.Bytes()
	for name, content := range map[string][]byte{
		"a.exe": symfiletest.PE{Timestamp: 1}.Bytes(), "b.exe": symfiletest.PE{Timestamp: 2}.Bytes(), "a.txt": []byte("hello"), "b.txt": nil,
		"1.dmp": dump, "2.dmp": dump,
	} {
		if err := os.WriteFile(name, content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	url, _ := answering(t, nil)
	for _, tt := range []struct {
		pattern    string
		code, keys int
	}{
		{"*.exe", ops.ExitFailure, 2}, {"**/a.*", ops.ExitFailure, 1}, {"?.dmp", ops.ExitFailure, 4},
		{"*.txt", ops.ExitUsage, 0}, {"*.sys", ops.ExitUsage, 0}, {"*", ops.ExitUsage, 0},
	} {
		if code, out := runFind(t, tt.pattern, "--json", "--server", url); code != tt.code || strings.Count(out, `"query"`) != tt.keys {
			t.Errorf("find %s = exit %d, want %d and %d keys:\n%s", tt.pattern, code, tt.code, tt.keys, out)
		}
	}
}

// TestFindDump prints a table of the modules of a dump, with reasons for what is on
// record but not served.
func TestFindDump(t *testing.T) {
	guid := findGUID.String()
	d := symfiletest.Minidump{Platform: symfiletest.PlatformWindows, Modules: []symfiletest.MinidumpModule{
		{Name: "whole.exe", Code: findCode, Record: rsds(2, "whole.pdb")},
		{Name: "text.exe", Code: findCode, Record: rsds(3, "text.pdb")},
		{Name: "half.dll", Code: findCode, Record: rsds(4, "half.pdb")},
		{Name: "plugin32.dll", Code: findCode, Record: rsds(5, "plugin32.pdb")},
		{Name: "whole.exe", Code: findCode, Record: rsds(2, "whole.pdb")}, // loaded twice
		{Name: "packed.dll"},
	}}
	file := filepath.Join(t.TempDir(), "crash.dmp")
	if err := os.WriteFile(file, d.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	yes := api.FindResponse{Answer: api.AnswerServed, Text: "served"}
	table := map[string]api.FindResponse{
		"whole.exe/5AB380779000/whole.exe":        yes,
		"whole.pdb/" + guid + "2/whole.pdb":       yes,
		"text.pdb/" + guid + "3/text.sym":         yes,
		"half.dll/5AB380779000/half.dll":          yes,
		"half.pdb/" + guid + "4/half.pdb":         {Answer: api.AnswerFailed, Text: "it failed: PDB-TRUNC", Next: "push it again"},
		"half.pdb/" + guid + "4/half.sym":         {Answer: api.AnswerNeverSeen, Text: "never", Next: "make it", Near: []api.NearMiss{{Relation: api.OtherForm}}},
		"plugin32.dll/5AB380779000/plugin32.dll":  {Answer: api.AnswerNeverSeen, Text: "never", Next: "ask its vendor"},
		"plugin32.pdb/" + guid + "5/plugin32.pdb": {Answer: api.AnswerNeverSeen, Text: "never", Next: "ask its vendor"},
	}
	yes.Found = []api.FoundFile{{Served: true, Product: "app", Version: "1.2"}}
	yes.Found[0].Candidate.Package = "01JD3Z8QGQ4T6V2W8XN5RAYE7B"
	table["whole.pdb/"+guid+"2/whole.pdb"] = yes
	url, requests := answering(t, table)
	code, got := runFind(t, file, "--server", url)
	const rows = `MODULE        IMAGE       DEBUG       SYM
whole.exe     served      served      never-seen
text.exe      never-seen  never-seen  served
half.dll      served      failed      other-form
plugin32.dll  never-seen  never-seen  never-seen
packed.dll    -           -           -
`
	reasons := "half.pdb/" + guid + "4/half.pdb\n  it failed: PDB-TRUNC\n  next: push it again\n" +
		"packed.dll: no key: the dump does not include the module's ID\n"
	const sum = "complete: 2 of 5 modules; of 12 keys 7 never-seen, 1 failed\n"
	if code != ops.ExitFailure || got != rows+reasons+sum || !slices.Equal(*requests, []int{12}) {
		t.Errorf("find of a dump = %d, %d requests\n%swant 1, one request\n%s", code, len(*requests), got, rows+reasons+sum)
	}
	code, got = runFind(t, file, "--server", url, "--missing")
	if code != ops.ExitFailure || strings.Contains(got, "whole.exe") || strings.Contains(got, "text.exe") ||
		!strings.Contains(got, "half.dll      served      failed      other-form\n") || !strings.HasSuffix(got, sum) {
		t.Errorf("find --missing = %d\n%s", code, got)
	}
	checkDumpJSON(t, file, url)
	checkDumpOnTerminal(t, file, url, rows+reasons+sum)
}

// checkDumpOnTerminal expects one row per module and no keys, and with --verbose the text that a pipe gets.
func checkDumpOnTerminal(t *testing.T, file, url, piped string) {
	t.Helper()
	const short = `MODULE        STATE    DETAILS
whole.exe     served   app 1.2, package 01JD3Z8QGQ4T
text.exe      served
half.dll      failed   it failed: PDB-TRUNC
plugin32.dll  missing  no symbols uploaded
packed.dll    unknown  the dump does not include the module's ID

3 of 5 modules have no symbols on this server: half.dll, plugin32.dll,
packed.dll.
next: half.dll: push it again
next: plugin32.dll: push the files from the build that you are debugging
`
	for flag, want := range map[string]string{"--verbose=false": short, "--verbose": piped} {
		var out bytes.Buffer
		c := find.Command(ops.Env{Stdout: render.Terminal{Writer: &out, Columns: 80}, Stderr: &out})
		c.SilenceErrors, c.SilenceUsage = true, true
		c.SetArgs([]string{file, "--server", url, flag})
		if code := ops.ExitCode(c.ExecuteContext(t.Context())); code != ops.ExitFailure || out.String() != want {
			t.Errorf("find %s on a terminal = %d\n%swant 1\n%s", flag, code, &out, want)
		}
	}
}

// checkDumpJSON reads the objects of a dump's keys and the summary behind them.
func checkDumpJSON(t *testing.T, file, url string) {
	t.Helper()
	code, got := runFind(t, file, "--server", url, "--missing", "--json")
	lines := strings.Split(strings.TrimSpace(got), "\n")
	var half struct {
		Module, Role, Query string
		Answer              api.Answer
	}
	if err := json.Unmarshal([]byte(lines[0]), &half); err != nil || half.Module != "half.dll" || half.Role != "debug" || half.Answer != api.AnswerFailed {
		t.Errorf("first object = %s, %v", lines[0], err)
	}
	const sum = `{"summary":{"keys":12,"served":4,"answers":{"failed":1,"never-seen":7,"served":4},"modules":5,"complete":2}}`
	if code != ops.ExitFailure || len(lines) != 7 || lines[5] != `{"module":"packed.dll","problem":"the dump does not include the module's ID"}` || lines[6] != sum {
		t.Errorf("find --json = %d\n%s\nwant %s last", code, got, sum)
	}
}

// TestFindLargeDump asks for hundreds of modules in a few requests, and succeeds when
// all are served.
func TestFindLargeDump(t *testing.T) {
	d := symfiletest.Minidump{Platform: symfiletest.PlatformLinux}
	table := map[string]api.FindResponse{}
	for i := range 150 {
		id := symid.BuildID([]byte{byte(i), 1, 2, 3, 4, 5, 6, 7})
		d.Modules = append(d.Modules, symfiletest.MinidumpModule{Name: "/lib/lib.so", Record: symfiletest.BuildIDRecord(id)})
		for _, what := range []string{"/executable", "/debuginfo"} {
			table["buildid/"+id.String()+what] = api.FindResponse{Answer: api.AnswerServed, Found: []api.FoundFile{{Served: true, Candidate: catalog.Candidate{State: catalog.StateGood}}}}
		}
	}
	d.Modules = append(d.Modules, symfiletest.MinidumpModule{Name: "linux-vdso.so.1", Record: symfiletest.BuildIDRecord("vdsovdso")})
	file := filepath.Join(t.TempDir(), "large.dmp")
	if err := os.WriteFile(file, d.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	url, requests := answering(t, table)
	code, got := runFind(t, file, "--server", url, "--missing")
	if code != ops.ExitOK || got != "complete: 150 of 150 modules; of 450 keys 150 never-seen\n" || !slices.Equal(*requests, []int{200, 200, 50}) {
		t.Errorf("find of 150 modules = %d in requests of %v\n%s", code, *requests, got)
	}
}

// TestFindNewest: a library that was pushed every night does not bury the answer, and a file
// that nobody holds is not called served.
func TestFindNewest(t *testing.T) {
	var found []api.FoundFile
	for i := range 12 {
		found = append(found, api.FoundFile{Path: "lib.so", Served: i == 0, Holders: []string{"n1"},
			Candidate: catalog.Candidate{Package: catalog.PackageID(fmt.Sprintf("P%02d", i)), State: catalog.StateGood}})
	}
	lost := []api.FoundFile{{Path: "big.so", Served: true, Candidate: catalog.Candidate{Package: "P1", State: catalog.StateGood}}}
	id := findELF.String()
	url := respondWith(t, func(r *http.Request) any {
		a := api.FindResponse{Query: id, Answer: api.AnswerServed, Found: found}
		if q := r.URL.Query().Get("q"); q != id {
			a = api.FindResponse{Query: q, Answer: api.AnswerLost, Found: lost, Text: "lost: nobody holds it"}
		}
		return a
	})
	code, got := runFind(t, id, "--server", url)
	if packages := regexp.MustCompile(`P\d+`).FindAllString(got, -1); code != 0 || !slices.Equal(packages, []string{"P00", "P09", "P10", "P11"}) ||
		!strings.Contains(got, "\n  and more files: `symkeep package list --contains "+id+" --limit 0` lists their packages\n") {
		t.Errorf("find of a library in 12 packages = %d\n%swant the one that is served and the last three", code, got)
	}
	if _, got := runFind(t, id, "--json", "--server", url); strings.Count(got, `"lib.so"`) != 12 {
		t.Errorf("find --json = %s, want all 12 files", got)
	}
	if _, got := runFind(t, "buildid/"+id+"/debuginfo", "--server", url); strings.Contains(got, "served") || !strings.Contains(got, "\n  lost: big.so in package P1") {
		t.Errorf("find of a file that nobody holds:\n%s", got)
	}
}

// TestFindBehind: a node without a leader is believed in what is served, and in nothing else
// while another one knows more.
func TestFindBehind(t *testing.T) {
	const had, lacked = "aaaaaaaa", "bbbbbbbb"
	server := func(behind string, served ...string) string {
		return respondWith(t, func(r *http.Request) any {
			a := api.FindResponse{Answer: api.AnswerNeverSeen, Behind: behind}
			if slices.Contains(served, r.URL.Query().Get("q")) {
				a.Answer = api.AnswerServed
			}
			return a
		})
	}
	behind, whole := server("no leader", had), server("", had, lacked)
	for _, tt := range []struct {
		key, servers string
		code         int
		told         bool
	}{
		{had, behind, ops.ExitOK, true},
		{lacked, behind, ops.ExitUnavailable, true},
		{lacked, behind + "," + whole, ops.ExitOK, false},
		{lacked, "http://127.0.0.1:1," + behind, ops.ExitUnavailable, true},
	} {
		code, text := runFind(t, tt.key, "--server", tt.servers)
		if told := strings.Contains(text, "this result may be out of date: no leader"); code != tt.code || told != tt.told {
			t.Errorf("find %s at %s: exit status %d, behind: %t, want %d, %t\n%s", tt.key, tt.servers, code, told, tt.code, tt.told, text)
		}
	}
}

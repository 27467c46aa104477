package find_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/internal/symfile/symfiletest"
	"symkeep/ops"
	"symkeep/ops/find"
)

// TestFindControls: names in a dump or a log neither command the terminal nor look like lines of
// the report.
func TestFindControls(t *testing.T) {
	const name = "a\x1b]0;x\x07\u009b2J\u202e\nserved: b"
	dump := symfiletest.Minidump{Platform: symfiletest.PlatformLinux, Modules: []symfiletest.MinidumpModule{{Name: name},
		{Name: "c\u009b", Record: symfiletest.BuildIDRecord(findELF)}}}.Bytes()
	log := "0x1000+0x1000 " + findELF.String() + "@0x1368 /bin/\x1b[2J\u009b\u202e\n"
	url, _ := answering(t, nil)
	for _, data := range []string{string(dump), log} {
		file := filepath.Join(t.TempDir(), "input")
		if err := os.WriteFile(file, []byte(data), 0o600); err != nil {
			t.Fatal(err)
		}
		for _, flags := range [][]string{nil, {"--json"}} {
			_, out := runFind(t, append(flags, file, "--server", url)...)
			if bad := regexp.MustCompile(`[^\n\PC]`).FindString(out); bad != "" || strings.Contains(out, "\nserved") {
				t.Errorf("find %v prints %q in\n%q", flags, bad, out)
			}
		}
	}
}

func TestIdenticalFilesAreNotReportedAsUnserved(t *testing.T) {
	file := func(path string, content byte, served bool) api.FoundFile {
		candidate := catalog.Candidate{Package: "01JD3Z8QGQ4T6V2W8XN5RAYE7B", State: catalog.StateGood}
		return api.FoundFile{Candidate: candidate, Path: path, Digest: catalog.Digest{content}, Served: served, Holders: []string{"n1"}}
	}
	key := "buildid/" + findELF.String() + "/debuginfo"
	found := []api.FoundFile{file("first.so", 1, true), file("same.so", 1, false), file("other.so", 2, false)}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		json.NewEncoder(w).Encode(api.FindResponse{Query: key, Answer: api.AnswerServed, Found: found})
	}))
	defer server.Close()

	var out strings.Builder
	c := find.Command(ops.Env{Stdout: render.Terminal{Writer: &out, Columns: 80}})
	c.SetArgs([]string{key, "--server", server.URL})
	if err := c.ExecuteContext(t.Context()); err != nil {
		t.Fatal(err)
	}
	text := out.String()
	if !strings.Contains(text, "identical: same.so") || !strings.Contains(text, "has priority: other.so") {
		t.Errorf("output:\n%s\nwant same.so as identical, and other.so as not served", text)
	}
	if long := regexp.MustCompile(`.{81,}`).FindString(text); long != "" {
		t.Errorf("the line %q is wider than the terminal", long)
	}
}

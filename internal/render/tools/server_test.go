package tools

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

func TestServerSettings(t *testing.T) {
	open, closed := Server{Addresses: []string{"https://symbols:8480"}}, Server{Addresses: []string{"https://symbols:8480"}, Token: true}
	for got, want := range map[string]string{
		open.symbolPath():   `srv*C:\symbols*https://symbols:8480`,
		closed.symbolPath(): `srv*C:\symbols*https://symbols:8480/t/skd_TOKEN`,
		open.debuginfod():   "https://symbols:8480",
		closed.debuginfod(): "https://_:skd_TOKEN@symbols:8480",
	} {
		if got != want {
			t.Errorf("setting = %s, want %s", got, want)
		}
	}
	for query, want := range map[string]string{"buildid/ab/debuginfo": "gdb", "a/mach-uuid-1/a": "xcode", "a.pdb/1/a.pdb": "windbg"} {
		if got := open.GuidesFor(query)[0].ID; got != want {
			t.Errorf("guide for %s = %s, want %s", query, got, want)
		}
	}
}

var update = flag.Bool("update", false, "rewrite the table in docs/debuggers.md")

// TestManual compares the table of the manual with the first setting of the guides that need no explanation.
func TestManual(t *testing.T) {
	const page, head = "../../../docs/debuggers.md", "| program | setting or command |\n| --- | --- |"
	var want string
	for _, tool := range table {
		g := tool.guide(Server{Addresses: []string{"http://symbols:8480"}})
		if setting, _, _ := strings.Cut(g.Settings[0], "\n"); !slices.Contains([]string{"procmon", "wpa", "lldb-source", "vscode", "rider", "sentry", "visual-studio", "xcode", "core", "perf", "breakpad", "pprof"}, g.ID) {
			want += fmt.Sprintf("\n| %s | `%s` |", g.Program, setting)
		}
	}
	text, err := os.ReadFile(page)
	before, rest, _ := strings.Cut(string(text), head)
	got, after, found := strings.Cut(rest, "\n\n")
	if *update && found {
		got, err = want, os.WriteFile(page, []byte(before+head+want+"\n\n"+after), 0o666)
	}
	if err != nil || got != want {
		t.Errorf("%s is outdated (%v): run this test with -update, which writes%s", page, err, want)
	}
}

// TestNoThirdPartyServer expects that no setting makes a debugger send the names of missing files to a public server.
func TestNoThirdPartyServer(t *testing.T) {
	for _, group := range (Server{Addresses: []string{"http://symbols:8480"}}).Groups() {
		for _, guide := range group.Guides {
			settings := strings.ReplaceAll(strings.Join(guide.Settings, "\n"), "http://symbols:8480", "")
			if strings.Contains(settings, "://") || strings.Contains(settings, `SymbolServer": true`) {
				t.Errorf("the settings for %s name another server: %q", guide.Program, guide.Settings)
			}
		}
	}
}

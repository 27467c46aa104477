package agent_test

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"symkeep/agent"
	"symkeep/internal/api"
	"symkeep/internal/catalog"
)

var update = flag.Bool("update", false, "rewrite the golden files")

// golden compares got with a file below testdata.
func golden(t *testing.T, name, got string) {
	t.Helper()
	path := filepath.Join("testdata", name)
	if *update {
		if err := os.WriteFile(path, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if got != string(want) {
		t.Errorf("%s: got\n%s\nwant\n%s", name, got, want)
	}
}

// clock moves only when told to.
type clock struct{ t time.Time }

func (c *clock) now() time.Time { return c.t }

// story is what a push tells, with the time before each event.
var story = []struct {
	after time.Duration
	e     agent.Event
}{
	{0, agent.Event{Event: agent.EventSkipped, Path: "d/link", Message: "a link to nothing"}},
	{0, agent.Event{Event: agent.EventScanning, Path: "app.exe", FileDone: 50, FileSize: 100, Done: 50, Total: 300}},
	{40 * time.Second, agent.Event{Event: agent.EventScanning, Path: "app.pdb", FileDone: 100, FileSize: 200, Done: 200, Total: 300}},
	{0, agent.Event{Event: agent.EventScanned, Files: 2, Ignored: 1, Excluded: 3, Bytes: 300}},
	{0, agent.Event{Event: agent.EventUnmatched, Path: "*.7z"}},
	{0, agent.Event{Event: agent.EventPaired, Path: "app.exe", Other: "app.pdb"}},
	{0, agent.Event{Event: agent.EventHalfMissing, Path: "lib.dll", Other: "lib.pdb", Message: "its PDB is not included"}},
	{0, agent.Event{Event: agent.EventSources, Files: 3, Bytes: 2048, Ignored: 1, Message: `1 not found, such as "/w/a.c"`}},
	{0, agent.Event{Event: agent.EventSources, Files: 1, Bytes: 10}},
	{0, agent.Event{Event: agent.EventOpened, Package: "01J", Server: "http://a:8480"}},
	{0, agent.Event{Event: agent.EventLacking, Blobs: 2, Files: 5, Bytes: 3 << 30}},
	{5 * time.Second, agent.Event{Event: agent.EventPacking, Path: "app.pdb", FileDone: 1 << 28, FileSize: 2 << 30, Total: 3 << 30}},
	{0, agent.Event{Event: agent.EventSentRaw, Path: "app.pdb", Message: "no space left on device"}},
	{0, agent.Event{Event: agent.EventUploading, Path: "app.pdb", FileDone: 1 << 29, FileSize: 2 << 30, Done: 1 << 29, Total: 3 << 30}},
	{10 * time.Millisecond, agent.Event{Event: agent.EventUploading, Path: "app.pdb", FileDone: 1 << 29, FileSize: 2 << 30, Done: 1 << 29, Total: 3 << 30}},
	{2 * time.Second, agent.Event{Event: agent.EventUploading, Path: "evil\x1b]0;x\x07.exe", FileDone: 1 << 30, FileSize: 1 << 30, Done: 3 << 29, Total: 3 << 30}},
	{0, agent.Event{Event: agent.EventRetry, Server: "http://a:8480", Message: "no leader (node n1)"}},
	{0, agent.Event{Event: agent.EventRetry, Server: "http://a:8480", Message: "no leader (node n1)"}},
	{0, agent.Event{Event: agent.EventUploaded, Path: "app.pdb", FileSize: 2 << 30}},
	{31 * time.Second, agent.Event{Event: agent.EventUploading, Path: "app.exe", FileDone: 1 << 30, FileSize: 1 << 30, Done: 3 << 30, Total: 3 << 30}},
	{0, agent.Event{Event: agent.EventCommitted, Package: "01J", Files: 2}},
	{0, agent.Event{Event: agent.EventValidating, Checked: 1, Files: 2}},
	{0, agent.Event{Event: agent.EventVerdict, Verdict: catalog.Good, Nodes: []string{"n3"}}},
	{0, agent.Event{Event: agent.EventVerdict, State: catalog.StateStuck, Message: "file \"a.sym\" is lost: push it again"}},
}

func TestLines(t *testing.T) {
	c := &clock{time.Unix(1e9, 0)}
	var out bytes.Buffer
	l := agent.NewLines(&out, c.now)
	for _, s := range story {
		c.t = c.t.Add(s.after)
		l.Report(s.e)
	}
	golden(t, "lines.txt", out.String())
}

// TestLinesOfManyFiles: a log has a summary every ten seconds, however many files there are and also
// while nothing is heard of them.
func TestLinesOfManyFiles(t *testing.T) {
	const files = 10_000
	c := &clock{time.Unix(1e9, 0)}
	var out bytes.Buffer
	l := agent.NewLines(&out, c.now)
	for range files {
		l.Report(agent.Event{Event: agent.EventSkipped, Path: "d/link", Message: "a link to nothing"})
		l.Report(agent.Event{Event: agent.EventUnpacked, Path: "a.zip", Files: 1})
	}
	l.Report(agent.Event{Event: agent.EventScanned, Files: files, Bytes: files << 10})
	l.Report(agent.Event{Event: agent.EventLacking, Files: files, Blobs: files, Bytes: files << 10})
	for i := range files { // for 25 seconds
		c.t = c.t.Add(2500 * time.Microsecond)
		l.Report(agent.Event{Event: agent.EventUploading, Path: "a", FileDone: 1 << 10, FileSize: 1 << 10, Done: int64(i) << 10, Total: files << 10})
		l.Report(agent.Event{Event: agent.EventUploaded, Path: "a", FileSize: 1 << 10})
	}
	l.Report(agent.Event{Event: agent.EventCommitted, Package: "01J"})
	l.Report(agent.Event{Event: agent.EventValidating, Files: files})
	for range 25 {
		c.t = c.t.Add(time.Second)
		l.Tick()
	}
	l.Report(agent.Event{Event: agent.EventValidating, Checked: 5000, Files: files})
	c.t = c.t.Add(5 * time.Second)
	l.Tick()
	golden(t, "lines_many.txt", out.String())
}

func TestLinesBoundPairs(t *testing.T) {
	var out bytes.Buffer
	l := agent.NewLines(&out, time.Now)
	l.Verbose = true
	for range 1000 {
		l.Report(agent.Event{Event: agent.EventPaired, Path: "a", Other: "b"})
	}
	if n := strings.Count(out.String(), "\n"); n != 21 {
		t.Errorf("1000 pairs made %d lines, want 20 and one that says so", n)
	}
}

// TestLinesTellReasonsOnce has two servers refuse in turn, as often as they like.
func TestLinesTellReasonsOnce(t *testing.T) {
	var out bytes.Buffer
	l := agent.NewLines(&out, time.Now)
	for range 100 {
		for _, server := range []string{"http://a", "http://b"} {
			l.Report(agent.Event{Event: agent.EventRetry, Server: server, Message: server + ": refused"})
		}
	}
	l.Report(agent.Event{Event: agent.EventRetry, Server: "http://a", Message: "http://a: no leader"})
	for i := range 100 {
		l.Report(agent.Event{Event: agent.EventRetry, Server: "http://a", Message: fmt.Sprintf("disk: %d.%d %% would be used with %d more", 92+i%3, i%10, 5000*i)})
	}
	const want = "retrying: http://a: refused\nretrying: http://b: refused\nretrying: http://a: no leader\n" +
		"retrying: disk: 92.0 % would be used with 0 more\n"
	if out.String() != want {
		t.Errorf("lines = %q, want %q", out.String(), want)
	}
}

func TestJSONLines(t *testing.T) {
	c := &clock{time.Unix(1e9, 0)}
	var out bytes.Buffer
	j := agent.NewJSONLines(&out, c.now)
	for _, s := range story {
		c.t = c.t.Add(s.after)
		j.Report(s.e)
	}
	progress := 0
	for line := range strings.Lines(out.String()) {
		var e agent.Event
		if err := json.Unmarshal([]byte(line), &e); err != nil || e.Event == "" {
			t.Errorf("line %q is not an event: %v", line, err)
		}
		if e.Event == agent.EventUploading {
			progress++
		}
	}
	if progress != 2 { // two came too soon after another one
		t.Errorf("%d lines of progress, want 2", progress)
	}
	golden(t, "events.json", out.String())
}

// TestBars plays the story on a terminal that is written out as escapes.
func TestBars(t *testing.T) {
	c := &clock{time.Unix(1e9, 0)}
	var out bytes.Buffer
	b := agent.NewBars(&out, func() int { return 72 }, c.now)
	b.Verbose = true
	for _, s := range story {
		c.t = c.t.Add(s.after)
		b.Report(s.e)
	}
	b.Close()
	b.Close()
	b.Report(agent.Event{Event: agent.EventCommitted})
	text := out.String()
	if strings.Contains(text, "\x1b]") || strings.Contains(text, "\x07") {
		t.Error("a file name steered the terminal")
	}
	for line := range strings.Lines(text) {
		line = strings.TrimSuffix(line, "\n")
		if i := strings.LastIndex(line, "\x1b[J"); i >= 0 {
			line = line[i+3:]
		}
		if len([]rune(line)) > 71 && strings.Contains(line, "[#") {
			t.Errorf("a bar is %d columns wide, want fewer than 72: %q", len([]rune(line)), line)
		}
	}
	golden(t, "bars.txt", strings.ReplaceAll(strings.ReplaceAll(text, "\x1b", "ESC"), "\r", "CR"))
}

// TestBarsWhilePacking expects that the total moves with the files, and that no bar starts again when a packed file is sent.
func TestBarsWhilePacking(t *testing.T) {
	c := &clock{time.Unix(1e9, 0)}
	var out bytes.Buffer
	b := agent.NewBars(&out, func() int { return 80 }, c.now)
	for _, step := range []struct {
		kind           agent.EventKind
		path           string
		fileDone, done int64
		want           string // percent of the total, and of each file
	}{
		{agent.EventPacking, "a", 400, 0, "10% 20%"},
		{agent.EventPacking, "a", 1000, 0, "25% 50%"},
		{agent.EventUploading, "a", 200, 200, "30% 60%"},
		{agent.EventUploading, "unpacked", 500, 700, "55% 60% 50%"},
		{agent.EventUploading, "a", 1000, 1500, "75% 100% 50%"},
		{agent.EventUploading, "unpacked", 1000, 2000, "100% 100% 100%"},
	} {
		out.Reset()
		c.t = c.t.Add(time.Second)
		b.Report(agent.Event{Event: step.kind, Path: step.path, FileDone: step.fileDone, FileSize: 1000, Done: step.done, Total: 2000})
		if got := strings.Join(regexp.MustCompile(`\d+%`).FindAllString(out.String(), -1), " "); got != step.want {
			t.Errorf("after %+v the bars show %s", step, got)
		}
	}
}

func TestBarsAreRare(t *testing.T) {
	c := &clock{time.Unix(1e9, 0)}
	var out bytes.Buffer
	b := agent.NewBars(&out, func() int { return 80 }, c.now)
	for i := range 10_000 { // one second
		c.t = c.t.Add(100 * time.Microsecond)
		b.Report(agent.Event{Event: agent.EventUploading, Path: "a", FileDone: int64(i), FileSize: 1e4, Done: int64(i), Total: 1e4})
	}
	if n := strings.Count(out.String(), "uploading"); n < 8 || n > 11 {
		t.Errorf("one second of progress was drawn %d times, want about 10", n)
	}
}

func TestWriteReport(t *testing.T) {
	r := api.Result{
		Package: "01J", Verdict: catalog.Failed, State: catalog.StateFailed,
		Judged:   &catalog.Policy{Allow: []string{"X-FASTLINK"}, Deny: []string{"X-TS0"}},
		Findings: []catalog.Finding{{Code: "X-CONFLICT", Severity: catalog.Error, Message: "one key, two contents. Relink."}},
		Files: []api.ResultFile{
			{Path: "ok.dll", Kind: catalog.KindPE, Arch: "x64", Size: 12345, Quality: []catalog.Quality{catalog.QualityPublic, catalog.QualityUnwind}, Keys: []string{"ok.dll/5F000000a000/ok.dll"}, Status: api.FileDeduplicated},
			{Path: "note.so", Kind: catalog.KindELF, Status: api.FileUploaded, Findings: []catalog.Finding{{Code: "X-GO", Severity: catalog.Info, Message: "note.so: no DWARF."}}},
			{Path: "warn.exe", Kind: catalog.KindPE, Status: api.FileUploaded, Findings: []catalog.Finding{{Code: "X-TS0", Severity: catalog.Warning, Message: "warn.exe: timestamp 0."}}},
			{Path: "denied.exe", Kind: catalog.KindPE, Status: api.FileUploaded, Quality: []catalog.Quality{catalog.QualityPublic}, Findings: []catalog.Finding{
				{Code: "X-TS0", Severity: catalog.Error, Message: "denied.exe: timestamp 0.", Policy: catalog.Denied}}},
			{Path: "bad.pdb", Kind: catalog.KindPDB, Status: api.FileUploaded, Findings: []catalog.Finding{
				{Code: "X-TRUNC", Severity: catalog.Error, Message: "bad.pdb: ends\x1b[31m at 10, wanted 4096.\nUpload again."}}},
			{Path: "README.txt", Status: api.FileIgnored, Findings: []catalog.Finding{{Code: "GEN-UNKNOWN", Severity: catalog.Info, Message: "README.txt: text."}}},
		},
	}
	for name, write := range map[string]func(io.Writer, api.Result) error{
		"report.txt": agent.WriteReport, "report_full.txt": agent.WriteFullReport, "report_errors.txt": agent.WriteErrors,
	} {
		var out bytes.Buffer
		if err := write(&out, r); err != nil {
			t.Fatal(err)
		}
		golden(t, name, out.String())
	}
}

// TestWriteReportOfLargePackage: what matters of 10,000 files fits on a screen.
func TestWriteReportOfLargePackage(t *testing.T) {
	r := api.Result{Package: "01J", Verdict: catalog.Failed, State: catalog.StateFailed}
	for i := range 10_000 {
		f := api.ResultFile{Path: fmt.Sprintf("bin/f%05d.pdb", i), Kind: catalog.KindPDB, Size: 1 << 20, Status: api.FileUploaded}
		add := func(code string, severity catalog.Severity, text string) {
			f.Findings = append(f.Findings, catalog.Finding{Code: code, Severity: severity, Message: filepath.Base(f.Path) + ": " + text})
		}
		if i%2 == 0 {
			add("X-NOLINES", catalog.Warning, fmt.Sprintf("none of %d modules has lines. Compile with /Zi or /Z7.", i))
		}
		if i%6 == 0 {
			add("X-INCR", catalog.Warning, "found incremental code. It is larger and may hold stale code: use /INCREMENTAL:NO for builds you publish.")
		}
		if i%5000 == 17 {
			add("X-TRUNC", catalog.Error, fmt.Sprintf("ends at %d, wanted 4096. The upload was cut.", i))
		}
		r.Files = append(r.Files, f)
	}
	var out bytes.Buffer
	if err := agent.WriteReport(&out, r); err != nil {
		t.Fatal(err)
	}
	golden(t, "report_large.txt", out.String())
}

// TestNamesStayOnTheirLine: no file name passes for a line of the log.
func TestNamesStayOnTheirLine(t *testing.T) {
	const name = "a\nverdict: good\tb"
	found := []catalog.Finding{{Code: "GEN-UNKNOWN", Severity: catalog.Info, Message: name + ": text."}}
	var out bytes.Buffer
	r := api.Result{Verdict: catalog.Failed, Files: []api.ResultFile{
		{Path: name}, {Path: name, Findings: found, Quality: []catalog.Quality{catalog.QualityPublic}}, {Path: name, Status: api.FileIgnored},
	}}
	agent.WriteReport(&out, r)
	agent.WriteFullReport(&out, r)
	lines, bars := agent.NewLines(&out, time.Now), agent.NewBars(&out, func() int { return 80 }, time.Now)
	for _, kind := range []agent.EventKind{agent.EventSkipped, agent.EventUploading, agent.EventUploaded} {
		lines.Report(agent.Event{Event: kind, Path: name})
		bars.Report(agent.Event{Event: kind, Path: name})
	}
	if strings.Contains(out.String(), "\nverdict: good") || strings.Count(out.String(), "a verdict: good b") != 9 {
		t.Errorf("output is\n%s\nwant each name on one line", out.String())
	}
}

func TestWriteReportEnds(t *testing.T) {
	for _, tt := range []struct {
		r    api.Result
		want string
	}{
		{api.Result{Verdict: catalog.Good}, "verdict: good: 0 errors, 0 warnings in 0 files"},
		{api.Result{Package: "01J", State: catalog.StateStuck}, "no verdict: the package is stuck"},
		{api.Result{Package: "01J", State: catalog.StateCommitted}, "no verdict yet: committed, package 01J"},
		{api.Result{Package: "01J", Verdict: catalog.Good, State: catalog.StateTrashed}, "in 0 files; the package is deleted\n"},
	} {
		var out bytes.Buffer
		agent.WriteReport(&out, tt.r)
		if !strings.Contains(out.String(), tt.want) {
			t.Errorf("report of %+v ends with %q, want %q", tt.r, out.String(), tt.want)
		}
	}
}

func TestSize(t *testing.T) {
	for _, tt := range []struct {
		n    int64
		want string
	}{
		{0, "0 B"}, {1023, "1023 B"}, {1024, "1.0 KiB"}, {1536, "1.5 KiB"}, {10 << 20, "10 MiB"}, {1023 << 20, "1.0 GiB"}, {6 << 30, "6.0 GiB"}, {1 << 62, "4096 PiB"},
	} {
		if got := agent.Size(tt.n); got != tt.want {
			t.Errorf("Size(%d) = %q, want %q", tt.n, got, tt.want)
		}
	}
}

package notify_test

import (
	"errors"
	"fmt"
	"iter"
	"strings"
	"testing"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/notify"
	"symkeep/internal/testenv/fulltest"
)

const (
	cluster = catalog.ClusterID("0d3c3c5e-8f4b-4f6e-9a3e-5d1c2b3a4f60")
	pkgID   = catalog.PackageID("01JD3Z0000000000000000ABCD")
)

var home = notify.Cluster{ID: cluster}

var at = time.Date(2026, 3, 1, 12, 30, 0, 0, time.UTC)

func notice() catalog.Notice {
	return catalog.Notice{Seq: 42, Package: pkgID, Kind: catalog.NoticeVerdict, State: catalog.NoticePending, At: at}
}

// failedPackage has three errors: one of its own, two in files; and a warning.
func failedPackage() (catalog.Package, []catalog.File) {
	p := catalog.Package{
		ID: pkgID, Product: "Frob", Version: "1.2.3", State: catalog.StateFailed, Files: 3, Bytes: 12345,
		Findings: []catalog.Finding{{Code: "X-EMPTY", Severity: catalog.Error, Message: "found nothing"}},
	}
	files := []catalog.File{
		{No: 0, Path: "bin/frob.pdb", Findings: []catalog.Finding{
			{Code: "X-PRIV", Severity: catalog.Warning, Message: "a warning"},
			{Code: "X-TRUNC", Severity: catalog.Error, Message: "found 5 bytes, expected 9: build again"},
		}},
		{No: 1, Path: "bin/fine.exe"},
		{No: 2, Path: "bin/frob.exe", Findings: []catalog.Finding{
			{Code: "X-PDB-MISMATCH", Severity: catalog.Error, Message: "found A, expected B"}}},
	}
	p.Count(p.Findings)
	for _, f := range files {
		p.Count(f.Findings)
	}
	return p, files
}

func each(files []catalog.File) iter.Seq2[catalog.File, error] {
	return func(yield func(catalog.File, error) bool) {
		for _, f := range files {
			if !yield(f, nil) {
				return
			}
		}
	}
}

func storyOf(t *testing.T, p catalog.Package, files []catalog.File, c notify.Cluster, o catalog.Outcome) *notify.Notification {
	t.Helper()
	s, err := notify.NewNotification(p, each(files), c, notice(), o)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func mailOf(t *testing.T, p catalog.Package, files []catalog.File, c notify.Cluster, o catalog.Outcome) notify.Message {
	t.Helper()
	m, err := storyOf(t, p, files, c, o).Mail()
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func TestMail(t *testing.T) {
	p, files := failedPackage()
	m := mailOf(t, p, files, home, catalog.OutcomeFailed)
	if want := "[symkeep] failed: Frob 1.2.3 (3 errors)"; m.Subject != want {
		t.Errorf("subject = %q, want %q", m.Subject, want)
	}
	if want := "42." + string(pkgID) + "@" + string(cluster); m.ID != want || !m.Date.Equal(at) {
		t.Errorf("id, date = %q, %v, want %q, %v", m.ID, m.Date, want, at)
	}
	want := `failed: Frob 1.2.3 (3 errors)
The files in this package are not available to debuggers. Fix the errors and push the build again.

symkeep package show 01JD3Z0000000000000000ABCD --verbose

error    X-EMPTY
         found nothing
error    X-PDB-MISMATCH
         bin/frob.exe: found A, expected B
error    X-TRUNC
         bin/frob.pdb: found 5 bytes, expected 9: build again
warning  X-PRIV
         bin/frob.pdb: a warning
`
	if m.Text != want {
		t.Errorf("text =\n%s\nwant\n%s", m.Text, want)
	}
	for _, want := range []string{
		`#b42318">error X-TRUNC</b><br>bin/frob.pdb: found 5 bytes, expected 9: build again</p>`, `#9a6700">warning X-PRIV</b>`,
		">3 errors, 1 warning, 0 informational findings<", "<code>symkeep package show",
	} {
		if !strings.Contains(m.HTML, want) {
			t.Errorf("HTML lacks %q:\n%s", want, m.HTML)
		}
	}
}

// TestMailFacts: the HTML part has the policy of a verdict, who pushed the package, and what was built.
func TestMailFacts(t *testing.T) {
	p := catalog.Package{
		ID: pkgID, Product: "Frob", Version: "1.2.3", State: catalog.StateFailed, Files: 1, Bytes: 12345,
		Judged:   &catalog.Policy{Allow: []string{"X-FASTLINK"}, Deny: []string{"X-AGE", "X-NOLINES"}},
		Origin:   &catalog.Origin{Token: "3fa90c11d2e4", Label: "nightly", Addr: "192.0.2.7", User: "ci", Host: "build7", Job: "https://ci.example.org/job/7"},
		Labels:   map[string]string{"branch": "main", "commit": "4b825dc6"},
		Comment:  "a comment",
		Findings: []catalog.Finding{{Code: "X-AGE", Severity: catalog.Error, Message: "found ages 2 and 1", Policy: catalog.Denied}},
	}
	p.Count(p.Findings)
	m := mailOf(t, p, nil, home, catalog.OutcomeFailed)
	for _, want := range []string{
		"allows X-FASTLINK, denies X-AGE X-NOLINES", "nightly (token 3fa90c11d2e4), ci@build7 from 192.0.2.7", "https://ci.example.org/job/7", ">main<", ">4b825dc6<", ">a comment<",
	} {
		if !strings.Contains(m.HTML, want) {
			t.Errorf("HTML lacks %q:\n%s", want, m.HTML)
		}
	}
	if !strings.Contains(m.Text, "error    X-AGE (denied)\n") {
		t.Errorf("text does not say what the policy did:\n%s", m.Text)
	}
}

// TestMailOrder expects the link and the commit before the findings, and only the number of infos.
func TestMailOrder(t *testing.T) {
	p, files := failedPackage()
	p.Labels, p.Origin = map[string]string{"branch": "release/1", "commit": "4b825dc6"}, &catalog.Origin{Job: "https://ci.example.org/7"}
	files[1].Findings = []catalog.Finding{{Code: "X-NOTE", Severity: catalog.Info}, {Code: "X-NOTE", Severity: catalog.Info}}
	p.Count(files[1].Findings)
	m := mailOf(t, p, files, notify.Cluster{ID: cluster, URL: "https://symbols.example.org"}, catalog.OutcomeFailed)
	for _, part := range []string{m.Text, m.HTML} {
		rest := part
		var found bool
		for _, want := range []string{"/ui/packages/", "release/1", "4b825dc6", "https://ci.example.org/7", "X-TRUNC", "X-PRIV"} {
			if _, rest, found = strings.Cut(rest, want); !found {
				t.Fatalf("%q is missing or too early:\n%s", want, part)
			}
		}
		if strings.Contains(part, "X-NOTE") {
			t.Errorf("the mail lists infos:\n%s", part)
		}
	}
}

// TestMailLinks expects a link to the CI job, but none for other texts of the pusher.
func TestMailLinks(t *testing.T) {
	for job, links := range map[string]int{
		"https://ci.example.org/job/7?a=1&b=2": 1, "HTTP://ci/7": 1,
		"nightly #7": 0, "javascript:alert(1)": 0, "file://host/share": 0, "https:7": 0, "https://ci.example.org@other.example/": 0,
		"https://ci.example.org/" + strings.Repeat("x", 2000): 0,
	} {
		p, files := failedPackage()
		p.Origin, p.Comment, p.Labels = &catalog.Origin{Job: job}, "https://example.org", map[string]string{"branch": "https://example.org"}
		if html := mailOf(t, p, files, home, catalog.OutcomeFailed).HTML; strings.Count(html, "<a ") != links {
			t.Errorf("job %.50q: want %d links:\n%s", job, links, html)
		}
	}
}

// TestMailCommands expects commands as code in HTML. Names and comments keep their backticks.
func TestMailCommands(t *testing.T) {
	p, files := failedPackage()
	p.Comment = "see `this`"
	files[0].Path, files[0].Findings[1].Message = "List`1.pdb", "cut, says `file`. Run `a <b>` or `c`."
	html := mailOf(t, p, files, home, catalog.OutcomeFailed).HTML
	for _, want := range []string{"<br>List`1.pdb: cut, says <code", ">file</code>", "<br>Run <code", ">a &lt;b&gt;</code> or <code", ">c</code>.</p>", ">see `this`<"} {
		if !strings.Contains(html, want) {
			t.Errorf("HTML lacks %q:\n%s", want, html)
		}
	}
}

func TestMailOutcomes(t *testing.T) {
	for _, tt := range []struct {
		outcome  catalog.Outcome
		state    catalog.State
		errors   int
		subject  string
		sentence string
	}{
		{catalog.OutcomeGood, catalog.StateGood, 0, "[symkeep] good: P 1", "The files in this package are available to debuggers."},
		{catalog.OutcomeFixed, catalog.StateGood, 0, "[symkeep] fixed: P 1", "replaces one that failed."},
		{catalog.OutcomeFailed, catalog.StateFailed, 1, "[symkeep] failed: P 1 (1 error)", "Fix the errors"},
		{catalog.OutcomeStuck, catalog.StateStuck, 0, "[symkeep] stuck: P 1", "Validation did not finish: a file is lost."},
		{catalog.OutcomeGood, catalog.StateTrashed, 0, "[symkeep] good: P 1", "The package has since been deleted."}, // moved on before the mail
	} {
		p := catalog.Package{ID: pkgID, Product: "P", Version: "1", State: tt.state, Errors: tt.errors, Reason: "a file is lost"}
		m := mailOf(t, p, nil, home, tt.outcome)
		if m.Subject != tt.subject || !strings.Contains(m.Text, tt.sentence) {
			t.Errorf("%s: subject %q, text\n%s\nwant %q and %q", tt.outcome, m.Subject, m.Text, tt.subject, tt.sentence)
		}
		if retry := strings.Contains(m.Text, "symkeep package retry "+string(pkgID)); retry != (tt.outcome == catalog.OutcomeStuck) {
			t.Errorf("%s: the mail names the retry command: %v", tt.outcome, retry)
		}
	}
}

func TestMailCountsServedFiles(t *testing.T) {
	p := catalog.Package{ID: pkgID, Product: "P", Version: "1", State: catalog.StateGood, Files: 3, Warnings: 1}
	files := []catalog.File{{Path: "a.so", Findings: []catalog.Finding{{Code: "ELF-NOID", Severity: catalog.Warning}}}}
	for _, outcome := range []catalog.Outcome{catalog.OutcomeGood, catalog.OutcomeFixed} {
		if m, want := mailOf(t, p, files, home, outcome), "Debuggers can download 2 of the 3 files"; !strings.Contains(m.Text, want) {
			t.Errorf("%s: text\n%s\nwant %q", outcome, m.Text, want)
		}
	}
}

// hostile is text that a pusher may write into names and labels.
const hostile = "<script>alert(1)</script>\r\nBcc: x@example.org\x1b[31m\u202egnp.exe&\""

// TestMailHostile: names with markup, line ends and control characters stay plain text.
func TestMailHostile(t *testing.T) {
	p, files := failedPackage()
	p.Product, p.Version, p.Comment = hostile, hostile, hostile
	p.Labels = map[string]string{"branch": hostile, "commit": hostile}
	p.Origin = &catalog.Origin{Label: hostile, Job: "javascript:alert(1)"}
	files[0].Path, files[0].Findings[1].Message = hostile, hostile
	m := mailOf(t, p, files, notify.Cluster{ID: cluster, URL: "https://symbols.example.org"}, catalog.OutcomeFailed)
	if strings.Contains(m.HTML, "<script") || strings.Contains(m.HTML, `href="javascript`) || strings.ContainsAny(m.HTML+m.Text+m.Subject, "\x1b\r\u202e") {
		t.Errorf("markup or control characters in the mail:\n%s\n%q", m.Text, m.HTML)
	}
	if strings.Contains(m.Text, "\nBcc") || strings.Contains(m.Subject, "\n") {
		t.Errorf("a name breaks its line:\n%s", m.Text)
	}
}

// A message is short whatever was found, and has the error behind the notes and warnings.
func TestMailBounds(t *testing.T) {
	n := fulltest.Rounds(10_000, 200_000)
	p := catalog.Package{ID: pkgID, Product: "P", Version: "1", State: catalog.StateFailed, Errors: 1, Warnings: n/2 - 1, Infos: n / 2}
	long, last := strings.Repeat("x", 4<<10), fmt.Sprintf("f%d: found 5 bytes", n-2)
	files := func(yield func(catalog.File, error) bool) {
		for i := range n {
			f := catalog.Finding{Code: fmt.Sprint("C", i%300), Severity: catalog.Info, Message: long}
			if i%2 == 0 {
				f.Severity = catalog.Warning
			}
			if i == n-2 {
				f = catalog.Finding{Code: "X-TRUNC", Severity: catalog.Error, Message: last}
			}
			if !yield(catalog.File{No: i, Path: fmt.Sprint("f", i), Findings: []catalog.Finding{f}}, nil) {
				return
			}
		}
		t.Error("NewNotification walks on when it has met every finding")
	}
	s, err := notify.NewNotification(p, files, home, notice(), catalog.OutcomeFailed)
	if err != nil {
		t.Fatal(err)
	}
	m, err := s.Mail()
	if err != nil {
		t.Fatal(err)
	}
	if len(m.Text) > 8<<10 || strings.Count(m.Text, "\n") > 45 || len(m.HTML) > 16<<10 {
		t.Errorf("mail of %d bytes in %d lines and %d bytes of HTML, want 8 KiB, 45 lines and 16 KiB at most", len(m.Text), strings.Count(m.Text, "\n"), len(m.HTML))
	}
	for _, want := range []string{"\n\nerror    X-TRUNC\n         " + last + "\n", " more\n"} {
		if !strings.Contains(m.Text, want) {
			t.Errorf("mail lacks %q:\n%s", want, m.Text)
		}
	}
	if e := s.Event(); len(e.Findings) != 20 || e.Findings[0].Code != "X-TRUNC" || e.Findings[1].Severity != catalog.Warning {
		t.Errorf("%d findings in the event, the first %+v, want 20, the error first", len(e.Findings), e.Findings[:min(2, len(e.Findings))])
	}
}

func TestStoryReturnsErrorOfFiles(t *testing.T) {
	broken := errors.New("broken")
	p, _ := failedPackage()
	_, err := notify.NewNotification(p, func(yield func(catalog.File, error) bool) { yield(catalog.File{}, broken) }, home, notice(), catalog.OutcomeFailed)
	if !errors.Is(err, broken) {
		t.Errorf("NewNotification error = %v, want %v", err, broken)
	}
}

// TestMailURL: with an address of the cluster, a mail links to its package, and its commands can be pasted.
func TestMailURL(t *testing.T) {
	t.Parallel()
	c := notify.Cluster{ID: cluster, URL: "https://symbols.example.org"}
	p, files := failedPackage()
	m, link := mailOf(t, p, files, c, catalog.OutcomeFailed), "https://symbols.example.org/ui/packages/"+string(pkgID)
	if !strings.Contains(m.Text, "\n\n"+link+"\n") || !strings.Contains(m.HTML, `<a href="`+link+`"`) {
		t.Errorf("mail =\n%s\n%s\nwant the link %s", m.Text, m.HTML, link)
	}
	for _, code := range []catalog.AlarmCode{catalog.AlarmSuspectDisk, catalog.AlarmBitRot, notify.AlarmMailRefused, notify.AlarmNotifyRefused} {
		text, seen := notify.RenderAlarm("node-2", c, alarmNotice(code, "x")).Text, 0
		for line := range strings.Lines(text) {
			if !strings.Contains(line, "symkeep ") {
				continue
			}
			if seen++; !strings.Contains(line, " --server https://symbols.example.org") {
				t.Errorf("command without the address: %s", line)
			}
		}
		if seen < 2 {
			t.Errorf("%d commands in\n%s", seen, text)
		}
	}
}

// TestCausesFirst expects the cause in every channel, and the advice for its consequence only in JSON.
func TestCausesFirst(t *testing.T) {
	p := catalog.Package{ID: pkgID, State: catalog.StateFailed, Errors: 2}
	files := []catalog.File{
		{Path: "a.dll", Findings: []catalog.Finding{{Code: "GEN-NOLINES", Severity: catalog.Error, Message: "a.dll: no lines. Compile with -g."}}},
		{Path: "a.pdb", Findings: []catalog.Finding{{Code: "PDB-TRUNC", Severity: catalog.Error, Message: "a.pdb: cut. Copy it."}}},
	}
	m := mailOf(t, p, files, home, catalog.OutcomeFailed)
	for _, part := range []string{m.Text, m.HTML} {
		if strings.Contains(part, "Compile") || !strings.Contains(part, "also causes error GEN-NOLINES in a.dll.") {
			t.Errorf("the mail does not fold the consequence:\n%s", part)
		}
	}
	s := storyOf(t, p, files, home, catalog.OutcomeFailed)
	if got, want := s.Summary(), "2 errors: PDB-TRUNC"; got != want {
		t.Errorf("status = %q, want %q", got, want)
	}
	if e := s.Event(); len(e.Findings) != 2 || e.Findings[1].CausedBy != (notify.EventCause{Path: "a.pdb", Code: "PDB-TRUNC"}) || strings.Contains(e.Text, "NOLINES") {
		t.Errorf("event = %+v, want the cause, and then its consequence", e)
	}
}

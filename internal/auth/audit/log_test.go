package audit_test

import (
	"bytes"
	"context"
	"encoding/json"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"symkeep/internal/auth/audit"
	"symkeep/internal/catalog"
)

// begin runs a log until stop is called, which returns when everything is written.
func begin(t *testing.T, path string, log *slog.Logger) (l *audit.Log, stop func()) {
	t.Helper()
	l, err := audit.Open(path, "n1", log)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- l.Run(ctx) }()
	stop = func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	}
	return l, stop
}

func entries(t *testing.T, path string) (list []audit.Entry) {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for line := range bytes.Lines(b) {
		var e audit.Entry
		if err := json.Unmarshal(line, &e); err != nil {
			t.Fatalf("line %q: %v", line, err)
		}
		list = append(list, e)
	}
	return list
}

func deleted(id string) audit.Entry {
	return audit.Entry{
		Time: time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC), Action: "POST /api/v1/packages/*/delete", Object: id, Outcome: audit.Done, Status: 200,
		Origin: catalog.Origin{Token: "3fa90c11d2e4", Label: "nightly", Addr: "192.0.2.7", User: "<ann>", Host: "build7"},
	}
}

func TestLine(t *testing.T) {
	path := filepath.Join(t.TempDir(), "audit.log")
	l, stop := begin(t, path, slog.New(slog.DiscardHandler))
	l.Write(deleted("01JD3Z"))
	broken := deleted("01JD40")
	broken.Details = json.RawMessage("{")
	l.Write(broken)
	stop()
	b, err := os.ReadFile(path)
	want := `{"time":"2026-01-02T03:04:05Z","node":"n1","action":"POST /api/v1/packages/*/delete","object":"01JD3Z","outcome":"done","status":200,` +
		`"token":"3fa90c11d2e4","label":"nightly","addr":"192.0.2.7","user":"<ann>","host":"build7"}` + "\n"
	if got, rest, _ := strings.Cut(string(b), "\n"); err != nil || got+"\n" != want || !strings.Contains(rest, "01JD40") {
		t.Errorf("log = %s, %v, want\n%s", b, err, want)
	}
	if fi, err := os.Stat(path); runtime.GOOS != "windows" && (err != nil || fi.Mode().Perm() != 0o600) {
		t.Errorf("mode of the log = %v, %v, want 0600", fi.Mode(), err)
	}
	(*audit.Log)(nil).Write(deleted("01JD3Z"))
}

// TestFlood leaves out refusals beyond a number in a minute, never changes, and says how many are missing.
func TestFlood(t *testing.T) {
	path := filepath.Join(t.TempDir(), "audit.log")
	l, stop := begin(t, path, slog.New(slog.DiscardHandler))
	refused := deleted("01JD3Z")
	refused.Outcome = audit.Refused
	for range 100 {
		l.Write(refused)
	}
	l.Write(deleted("01JD3Z"))
	stop()
	counts, missing := map[audit.Outcome]int{}, 0
	for _, e := range entries(t, path) {
		counts[e.Outcome]++
		missing += e.Missing
	}
	if counts[audit.Refused] != 60 || counts[audit.Done] != 1 || missing != 40 {
		t.Errorf("log has %v and says that %d are missing, want 60 refused, 1 done and 40 missing", counts, missing)
	}
}

// TestFloodOfLogins expects that logins are limited too, but that refusals don't use up their limit.
func TestFloodOfLogins(t *testing.T) {
	path := filepath.Join(t.TempDir(), "audit.log")
	l, stop := begin(t, path, slog.New(slog.DiscardHandler))
	now := time.Now()
	for _, outcome := range []audit.Outcome{audit.Refused, audit.Done} {
		for range 70 {
			l.Write(audit.Entry{Time: now, Action: audit.ActionLogin, Outcome: outcome})
		}
	}
	stop()
	counts := map[audit.Outcome]int{}
	for _, e := range entries(t, path) {
		counts[e.Outcome]++
	}
	if counts[audit.Refused] != 60 || counts[audit.Done] != 60 {
		t.Errorf("log has %v, want 60 refused and 60 done", counts)
	}
}

// TestFullDisk loses entries while the disk is full, and says so in both logs.
func TestFullDisk(t *testing.T) {
	if _, err := os.Stat("/dev/full"); err != nil {
		t.Skip("there is no /dev/full")
	}
	path := filepath.Join(t.TempDir(), "audit.log")
	if err := os.Symlink("/dev/full", path); err != nil {
		t.Fatal(err)
	}
	warned := make(chan string, 10)
	l, stop := begin(t, path, slog.New(slog.NewTextHandler(writer(warned), nil)))
	l.Write(deleted("01JD3Z"))
	if text := <-warned; !strings.Contains(text, "entries are being lost") || !strings.Contains(text, "no space left") {
		t.Errorf("log of the node = %q", text)
	}
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	l.Write(deleted("01JD40"))
	stop()
	if list := entries(t, path); len(list) != 2 || list[0].Missing != 1 || list[1].Object != "01JD40" {
		t.Errorf("log = %+v, want that one is missing, and 01JD40", list)
	}
}

type writer chan string

func (w writer) Write(b []byte) (int, error) {
	w <- string(b)
	return len(b), nil
}

func TestBadPath(t *testing.T) {
	dir := t.TempDir()
	for _, path := range []string{dir, filepath.Join(dir, "no", "audit.log")} {
		if _, err := audit.Open(path, "n1", slog.New(slog.DiscardHandler)); err == nil || !strings.Contains(err.Error(), path) {
			t.Errorf("Open(%s) = %v, want an error that names it", path, err)
		}
	}
}

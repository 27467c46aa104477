package audit_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestLatest(t *testing.T) {
	path := filepath.Join(t.TempDir(), "audit.log")
	l, stop := begin(t, path, slog.New(slog.DiscardHandler))
	for i := range 5 {
		l.Write(deleted(fmt.Sprint(i)))
	}
	stop()
	entries, err := l.Latest(time.Time{}, 2)
	if err != nil || len(entries) != 2 || entries[0].Object != "4" || entries[1].Object != "3" || entries[0].Label != "nightly" {
		t.Errorf("latest 2 = %+v, %v, want objects 4 and 3", entries, err)
	}
	// A huge line and a truncated one are skipped.
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	b = append([]byte(strings.Repeat("x", 2<<20)+"\n"), append(b, `{"time":`...)...)
	if err := os.WriteFile(path, b, 0o600); err != nil {
		t.Fatal(err)
	}
	if entries, err := l.Latest(time.Time{}, 100); err != nil || len(entries) != 5 {
		t.Errorf("%d entries of a large file, %v, want 5", len(entries), err)
	}
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	if entries, err := l.Latest(time.Time{}, 1); err != nil || len(entries) != 0 {
		t.Errorf("latest without a file = %v, %v", entries, err)
	}
}

// TestLatestPages reads a log in pages. It spans two files of several blocks, and neighboring entries are out of order.
func TestLatestPages(t *testing.T) {
	const total = 6000
	path, start := filepath.Join(t.TempDir(), "audit.log"), time.Date(2026, 5, 17, 0, 0, 0, 0, time.UTC)
	var files [2][]byte
	for i := range total {
		e := deleted(fmt.Sprint(i ^ 1))
		e.Time = start.Add(time.Duration(i^1) * time.Second)
		line, _ := json.Marshal(e)
		files[2*i/total] = append(append(files[2*i/total], line...), '\n')
	}
	if err := errors.Join(os.WriteFile(path+".1", files[0], 0o600), os.WriteFile(path, files[1], 0o600)); err != nil {
		t.Fatal(err)
	}
	l, stop := begin(t, path, slog.New(slog.DiscardHandler))
	defer stop()
	var before time.Time
	for want := total - 1; want >= 0; {
		page, err := l.Latest(before, 999)
		if err != nil || len(page) == 0 {
			t.Fatalf("Latest(%v) = %d entries, %v", before, len(page), err)
		}
		for _, e := range page {
			if e.Object != fmt.Sprint(want) {
				t.Fatalf("entry %s, want %d", e.Object, want)
			}
			before = e.Time
			want--
		}
	}
}

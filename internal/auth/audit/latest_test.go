package audit_test

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestLatest(t *testing.T) {
	path := filepath.Join(t.TempDir(), "audit.log")
	l, stop := begin(t, path, slog.New(slog.DiscardHandler))
	for i := range 5 {
		l.Write(deleted(fmt.Sprint(i)))
	}
	stop()
	entries, err := l.Latest(2)
	if err != nil || len(entries) != 2 || entries[0].Object != "4" || entries[1].Object != "3" || entries[0].Label != "nightly" {
		t.Errorf("latest 2 = %+v, %v, want objects 4 and 3", entries, err)
	}
	// Of a large file only the end counts, and a line that was cut is skipped.
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	b = append([]byte(strings.Repeat("x", 2<<20)+"\n"), append(b, `{"time":`...)...)
	if err := os.WriteFile(path, b, 0o600); err != nil {
		t.Fatal(err)
	}
	if entries, err := l.Latest(100); err != nil || len(entries) != 5 {
		t.Errorf("%d entries of a large file, %v, want 5", len(entries), err)
	}
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	if entries, err := l.Latest(1); err != nil || len(entries) != 0 {
		t.Errorf("latest without a file = %v, %v", entries, err)
	}
}

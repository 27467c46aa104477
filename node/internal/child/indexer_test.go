package child

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"symkeep/node/nodetest/childtest"
)

// TestIndexer expects that a shared child writes the same indexes as a child of their own, also after a refusal and after it has exited.
func TestIndexer(t *testing.T) {
	t.Parallel()
	const limit = 1 << 30
	r := Runner{Command: childtest.Command(t, filepath.Join(t.TempDir(), "none")), Memory: limit, Budget: NewBudget(limit)}
	indexer := r.NewIndexer()
	indexer.lifetime = time.Minute
	defer indexer.Close()
	build := func(x Index) error {
		err := indexer.BuildIndex(t.Context(), x)
		if errors.Is(err, ErrInterrupted) { // the child has just become idle
			err = indexer.BuildIndex(t.Context(), x)
		}
		return err
	}
	wantIndex := func(size int) {
		t.Helper()
		x := Index{File: packedSymbols(t, size), Out: filepath.Join(t.TempDir(), "index")}
		err := build(x)
		got, _ := os.ReadFile(x.Out)
		err = errors.Join(err, x.run())
		if want, _ := os.ReadFile(x.Out); err != nil || !bytes.Equal(got, want) {
			t.Errorf("index of %d bytes has %d bytes, %v, want %d", size, len(got), err, len(want))
		}
	}
	wantIndex(2000)
	truncated := Index{File: packedSymbols(t, 1000), Out: filepath.Join(t.TempDir(), "index")}
	truncated.File.Size = 3
	if err := build(truncated); !errors.As(err, new(*IndexRefusal)) {
		t.Errorf("BuildIndex of a file without a format = %v, want a refusal", err)
	}
	wantIndex(1000)
	<-indexer.session.ended
	if len(r.Budget.jobs) > 0 {
		t.Error("an idle Indexer has a share of the budget")
	}
	wantIndex(3000)
}

// TestIndexerBlamesNoFile expects neither a refusal nor an alarm, whatever ends a shared child.
func TestIndexerBlamesNoFile(t *testing.T) {
	t.Parallel()
	for behaviour, lifetime := range map[string]time.Duration{"exit": time.Hour, "refuse": time.Hour, "hungry": time.Minute, "hang": time.Millisecond} {
		file := filepath.Join(t.TempDir(), "behaviour")
		if err := os.WriteFile(file, []byte(behaviour), 0o600); err != nil {
			t.Fatal(err)
		}
		if behaviour == "hungry" && runtime.GOOS == "darwin" { // nothing measures its memory there
			continue
		}
		r := Runner{Command: childtest.Command(t, file), Memory: 64 << 20}
		r.OverMemory = func(text string) { t.Errorf("%s: alarm %q", behaviour, text) }
		indexer := r.NewIndexer()
		indexer.lifetime = lifetime
		err := indexer.BuildIndex(t.Context(), Index{File: packedSymbols(t, 1000), Out: file + ".index"})
		if !errors.Is(err, ErrInterrupted) {
			t.Errorf("%s: BuildIndex = %v, want ErrInterrupted", behaviour, err)
		}
	}
}

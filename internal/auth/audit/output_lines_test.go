package audit

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// TestLinesNotRead logs to a reader that hangs, and then reads again.
func TestLinesNotRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		read, got := make(chan struct{}), []string(nil)
		l := NewLines(func(line []byte) error {
			<-read
			got = append(got, string(line))
			return nil
		}, missingLine)
		var want []string
		begun := time.Now()
		for i := range 2 * queueLength {
			fmt.Fprint(l, i)
			if i <= queueLength { // one is being written
				want = append(want, fmt.Sprint(i))
			}
		}
		if took := time.Since(begun); took > time.Second {
			t.Errorf("logging took %v while nobody read", took)
		}
		if l.Flush(time.Second) {
			t.Error("Flush = true while nobody reads")
		}
		close(read)
		if !l.Flush(time.Second) {
			t.Error("Flush = false after the lines were read")
		}
		fmt.Fprint(l, "next")
		if want = append(want, fmt.Sprintf("%d missing", queueLength-1), "next"); !slices.Equal(got, want) {
			t.Errorf("%d lines that end in %q, want %d that end in %q", len(got), got[len(got)-2:], len(want), want[len(want)-2:])
		}
	})
}

// TestLinesFail says how many lines are missing after writes failed, and reports each change once.
func TestLinesFail(t *testing.T) {
	var fails error
	var got, changes []string
	l := NewLines(func(line []byte) error {
		if fails == nil {
			got = append(got, string(line))
		}
		return fails
	}, missingLine)
	l.changed = func(err error) { changes = append(changes, fmt.Sprint(err)) }
	for _, line := range []string{"a", "b", "c", "d", "e"} {
		fails = nil
		if line == "b" || line == "c" {
			fails = errors.New("broken")
		}
		fmt.Fprint(l, line)
		l.Flush(time.Minute)
	}
	if want := []string{"a", "2 missing", "d", "e"}; !slices.Equal(got, want) {
		t.Errorf("lines = %q, want %q", got, want)
	}
	if want := []string{"broken", "<nil>"}; !slices.Equal(changes, want) {
		t.Errorf("changes = %q, want %q", changes, want)
	}
	if !l.Close(time.Minute) {
		t.Error("Close = false")
	}
	if fmt.Fprint(l, "late"); slices.Contains(got, "late") {
		t.Error("a line was written after Close")
	}
}

func missingLine(n int) []byte { return fmt.Appendf(nil, "%d missing", n) }

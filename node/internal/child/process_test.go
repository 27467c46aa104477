package child

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"symkeep/internal/errmsg"
	"symkeep/internal/testenv/fulltest"
	"symkeep/internal/validate"
	"symkeep/node/nodetest/childtest"
)

// The test program is also the child process.
func TestMain(m *testing.M) { os.Exit(childtest.Main(m, Main)) }

// TestProcess expects an error if the child process misbehaves, and that its time and memory are limited.
func TestProcess(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		behaviour string
		limit     time.Duration
		died      bool
		want      string // part of the error; empty: none
	}{
		{"fine", time.Minute, false, ""},
		{"exit", time.Minute, true, "no mood for this"},
		{"kill", time.Minute, true, "killed"},
		{"silent", time.Minute, true, "EOF"},
		{"chatter", time.Minute, true, "more than 1 reports"},
		{"hungry", time.Minute, true, "256 MiB of memory; an operator can raise --validator-memory"},
		{"hang", 300 * time.Millisecond, true, "timed out after 300ms"},
		{"orphan", 300 * time.Millisecond, true, "timed out after 300ms"},
		{"lost", time.Minute, false, "no such file"},
	} {
		t.Run(tt.behaviour, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			file := filepath.Join(dir, "behaviour")
			if err := os.WriteFile(file, []byte(tt.behaviour), 0o600); err != nil {
				t.Fatal(err)
			}
			var files []File
			if tt.behaviour != "fine" { // a working child can only check an empty list here
				files = append(files, File{Path: "a.sym", Size: 1, Packed: filepath.Join(dir, "none")})
			}
			j := Validation{Files: files}.job(&validate.Report{})
			j.timeout = tt.limit
			begun := time.Now()
			_, err := Runner{Command: childtest.Command(t, file), Memory: 256 << 20}.run(t.Context(), j)
			if took := time.Since(begun); fulltest.TooSlow(took, 15*time.Second) {
				t.Errorf("run took %s", took)
			}
			if tt.want == "" && err != nil || tt.want != "" && (err == nil || !strings.Contains(errmsg.Line(err), tt.want)) {
				t.Errorf("run of one that is %s = %v, want an error about %q", tt.behaviour, err, tt.want)
			}
			if errors.Is(err, ErrDied) != tt.died {
				t.Errorf("run of one that is %s: died %t, want %t (%v)", tt.behaviour, !tt.died, tt.died, err)
			}
		})
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := (Runner{Command: childtest.Command(t, "none"), Memory: 1 << 30}).Validate(ctx, Validation{}); !errors.Is(err, context.Canceled) || errors.Is(err, ErrDied) {
		t.Errorf("run with its context ended = %v, want that and no death", err)
	}
	if _, err := (Runner{Memory: 1 << 30}).Validate(t.Context(), Validation{}); err == nil || errors.Is(err, ErrDied) {
		t.Errorf("run without a command = %v, want an error that is no death", err)
	}
}

// TestMemoryAdviceInContainer expects advice about the container's limit, because a larger --validator-memory would get the node killed.
func TestMemoryAdviceInContainer(t *testing.T) {
	var alarm string
	r := Runner{Memory: 128 << 20, ContainerMemory: 256 << 20, OverMemory: func(text string) { alarm = text }}
	err := r.memoryError(job{})
	for _, text := range []string{alarm, errmsg.Line(err)} {
		if !strings.Contains(text, "256 MiB memory limit of the node's container") || strings.Contains(text, "--validator-memory") {
			t.Errorf("advice = %q", text)
		}
	}
}

//go:build unix

package main

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// A read from a pipe ignores the command's context, like one from a file server that hangs.
func TestInterruptDuringBlockedRead(t *testing.T) {
	dir := t.TempDir()
	if err := syscall.Mkfifo(filepath.Join(dir, "list"), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := program(t, dir, []string{"SYMKEEP_SERVER=http://127.0.0.1:1"}, "symstore", "add", "/f", "@list", "/s", "store", "/t", "app")
	var stderr strings.Builder
	cmd.Stderr = &stderr
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	list, err := os.OpenFile(filepath.Join(dir, "list"), os.O_WRONLY, 0) // this waits until the command has opened it
	if err != nil {
		t.Fatal(err)
	}
	defer list.Close()
	if err := cmd.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	_ = cmd.Wait() // the status is checked below
	if code := cmd.ProcessState.ExitCode(); code != 1 || !strings.Contains(stderr.String(), "interrupted") {
		t.Errorf("status %d and output %q, want 1 and an interruption", code, stderr.String())
	}
}

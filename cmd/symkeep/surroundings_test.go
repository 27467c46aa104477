//go:build unix

package main

import (
	"bufio"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"syscall"
	"testing"
	"time"
)

// TestSurroundings has a node accept a push and then stop in order after something around it broke.
func TestSurroundings(t *testing.T) {
	for name, breakIt := range map[string]func(*testing.T, *surroundings){
		"nobody takes the log": func(_ *testing.T, s *surroundings) { s.reader.Close() }, // as after a crash of journald
		"nobody reads the log": func(t *testing.T, s *surroundings) {
			w, err := os.OpenFile(s.pipe, os.O_WRONLY|syscall.O_NONBLOCK, 0)
			if err != nil {
				t.Fatal(err)
			}
			defer w.Close()
			w.SetWriteDeadline(time.Now().Add(50 * time.Millisecond))
			if _, err := w.Write(make([]byte, 4<<20)); !errors.Is(err, os.ErrDeadlineExceeded) {
				t.Fatalf("filled the pipe: %v, want %v", err, os.ErrDeadlineExceeded)
			}
		},
		"the program is moved": func(t *testing.T, s *surroundings) { // as by an upgrade
			go io.Copy(io.Discard, s.reader)
			if err := os.Remove(s.program); err != nil {
				t.Fatal(err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := startNode(t)
			breakIt(t, s)
			sym := filepath.Join(t.TempDir(), "a.sym")
			if err := os.WriteFile(sym, []byte("MODULE Linux x86_64 0123456789ABCDEF0123456789ABCDEF0 a\nFILE 0 a.c\nFUNC 1000 10 0 main\n1000 10 1 0\n"), 0o644); err != nil {
				t.Fatal(err)
			}
			push := program(t, t.TempDir(), nil, "push", "--server", s.url, "--product", "p", "--version", "1", "--timeout", "1m", sym)
			if out, err := push.CombinedOutput(); err != nil {
				t.Errorf("push = %v: %s", err, out)
			}
			s.node.Process.Signal(syscall.SIGTERM)
			defer time.AfterFunc(time.Minute, func() { s.node.Process.Kill() }).Stop()
			if err := s.node.Wait(); err != nil {
				t.Errorf("node ended with %v, want exit status 0", err)
			}
		})
	}
}

// surroundings are those of a node that runs.
type surroundings struct {
	node    *exec.Cmd
	program string // its file
	url     string
	pipe    string   // takes its log
	reader  *os.File // of the pipe
}

func startNode(t *testing.T) *surroundings {
	t.Helper()
	dir := t.TempDir()
	s := &surroundings{program: filepath.Join(dir, "symkeep"), pipe: filepath.Join(dir, "log")}
	s.node = program(t, dir, nil, "node", "--http-addr", "127.0.0.1:0", "--peer-addr", "127.0.0.1:0", "--gossip-addr", "127.0.0.1:0")
	if err := os.Link(s.node.Path, s.program); err != nil {
		t.Skip(err) // another file system
	}
	s.node.Path = s.program
	if err := syscall.Mkfifo(s.pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	var err error
	if s.reader, err = os.OpenFile(s.pipe, os.O_RDONLY|syscall.O_NONBLOCK, 0); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.reader.Close() })
	log, err := os.OpenFile(s.pipe, os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	s.node.Stderr = log
	if err := s.node.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.node.Process.Kill() })
	for lines := bufio.NewScanner(s.reader); lines.Scan(); {
		if m := regexp.MustCompile(`"node runs".* http=(\S+)`).FindStringSubmatch(lines.Text()); m != nil {
			s.url = "http://" + m[1]
			return s
		}
	}
	t.Fatal("the log does not say that the node runs")
	return nil
}

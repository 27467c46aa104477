package directory

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync"
	"testing"
	"time"

	"symkeep/internal/sys/watchdog"
)

const childEnv = "SYMKEEP_TEST_DIRECTORY_CHILD"

func TestMain(m *testing.M) {
	if os.Getenv(childEnv) == "" {
		os.Exit(m.Run())
	}
	if Serve(os.Stdin, os.Stdout) != nil {
		os.Exit(1)
	}
}

func childCommand() *exec.Cmd {
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), childEnv+"=1")
	return cmd
}

func TestChildIsStartedAgain(t *testing.T) {
	var last *exec.Cmd
	c := &Client{Command: func() *exec.Cmd {
		last = childCommand()
		return last
	}}
	dir := t.TempDir()
	write := Request{Op: Write, Dir: dir, MayBeEmpty: true, Limit: time.Minute, Key: "owner", Temp: "a", Data: []byte("cluster")}
	if resp, err := c.Do(t.Context(), write); err != nil || resp.Fault != 0 {
		t.Fatalf("write = %+v, %v", resp, err)
	}
	if err := last.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	<-c.process.ended
	read := Request{Op: Read, Dir: dir, Limit: time.Minute, Key: "owner", Offset: 3, Size: 100}
	if resp, err := c.Do(t.Context(), read); err != nil || string(resp.Data) != "ster" {
		t.Errorf("read = %+v, %v, want ster", resp, err)
	}
	c.Close()
	<-c.process.ended
	if _, err := c.Do(t.Context(), read); !errors.Is(err, errClosed) {
		t.Errorf("read after Close = %v, want %v", err, errClosed)
	}
}

func TestHungRequestsAreBounded(t *testing.T) {
	released := make(chan struct{})
	c := &Client{Command: func() *exec.Cmd {
		<-released
		return childCommand()
	}}
	defer c.Close()
	r := Request{Op: List, Dir: t.TempDir(), MayBeEmpty: true, Limit: time.Millisecond}
	var requests sync.WaitGroup
	for range hungAfter {
		requests.Go(func() {
			if _, err := c.Do(t.Context(), r); !errors.Is(err, watchdog.ErrStalled) {
				t.Errorf("Do = %v, want a stall", err)
			}
		})
	}
	requests.Wait()
	r.Limit = time.Minute
	if _, err := c.Do(t.Context(), r); !errors.Is(err, ErrHung) {
		t.Errorf("Do = %v, want %v", err, ErrHung)
	}
	close(released)
	for began := time.Now(); ; time.Sleep(time.Millisecond) {
		_, err := c.Do(t.Context(), r)
		if err == nil {
			return
		}
		if time.Since(began) > retryHung/2 {
			t.Fatalf("Do = %v after the requests have ended", err)
		}
	}
}

// A request that continues after a long hang must not undo what happened meanwhile.
func TestLateRequestChangesNothing(t *testing.T) {
	dir := t.TempDir()
	owner := filepath.Join(dir, "owner")
	if err := os.WriteFile(owner, []byte("new"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, op := range []Op{Write, Remove} {
		resp := run(Request{Op: op, Dir: dir, Limit: -1, Key: "owner", Temp: "a", Data: []byte("old")}, nil)
		if got, _ := os.ReadFile(owner); resp.Fault != Failed || string(got) != "new" {
			t.Errorf("operation %d = %+v, and the object has %q", op, resp, got)
		}
	}
}

// A burst shares its syncs if the test's file system allows that. Every write must still end, and be complete.
func TestBurstOfWrites(t *testing.T) {
	c, dir := &Client{Command: childCommand}, t.TempDir()
	defer c.Close()
	var writes sync.WaitGroup
	const manyWrites = 160 // enough for a burst in durable.Syncer
	for i := range manyWrites {
		writes.Go(func() {
			name := strconv.Itoa(i)
			resp, err := c.Do(t.Context(), Request{Op: Write, Dir: dir, MayBeEmpty: true, Limit: time.Minute, Key: "a/b/" + name, Temp: name, Data: []byte(name)})
			if got, _ := os.ReadFile(filepath.Join(dir, "a", "b", name)); err != nil || resp.Fault != 0 || string(got) != name {
				t.Errorf("write %s = %+v, %v, and the file has %q", name, resp, err, got)
			}
		})
	}
	writes.Wait()
}

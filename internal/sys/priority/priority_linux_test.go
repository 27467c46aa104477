package priority

import (
	"os"
	"os/exec"
	"strconv"
	"testing"

	"golang.org/x/sys/unix"
)

// TestLower expects a low priority for every thread.
func TestLower(t *testing.T) {
	t.Parallel()
	if !inNewProcess(t) {
		return
	}
	for id, attr := range threadsAfter(t, Lower) {
		if attr.Nice < lowNice {
			t.Errorf("thread %d has %+v, want a nice value of %d or more", id, attr, lowNice)
		}
	}
}

// inNewProcess runs the test again in a new process, and returns true there. A process cannot get its priority back.
func inNewProcess(t *testing.T) bool {
	t.Helper()
	const inChild = "SYMKEEP_TEST_PRIORITY"
	if os.Getenv(inChild) != "" {
		return true
	}
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), inChild+"=1")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, out)
	}
	return false
}

// threadsAfter calls change, and returns the settings of the threads by their ids.
func threadsAfter(t *testing.T, change func()) map[int]*unix.SchedAttr {
	t.Helper()
	threads, err := os.ReadDir(threadsDir) // first, because a thread whose start overlaps with the end of change may be missed
	if err != nil {
		t.Fatal(err)
	}
	change()
	attrs := map[int]*unix.SchedAttr{}
	for _, thread := range threads {
		id, _ := strconv.Atoi(thread.Name())
		if attrs[id], err = unix.SchedGetAttr(id, 0); err != nil {
			t.Fatalf("thread %d: %v", id, err)
		}
	}
	return attrs
}

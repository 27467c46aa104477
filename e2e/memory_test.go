//go:build linux

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

// maxRSS is what the agent, each node and each validator may have resident while
// a file of any size goes through them.
const maxRSS = 300 << 20

// watchMemory follows the peak resident memory of processes, and of their
// children under the name validator, until the returned function is called.
func watchMemory(t testing.TB, roots func() map[string]int) (peaks func() map[string]int64) {
	t.Helper()
	peak := map[string]int64{}
	pids := roots()
	stop, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		tick := time.NewTicker(250 * time.Millisecond) // the kernel remembers the peaks, and a validator runs for seconds
		defer tick.Stop()
		for {
			for who, pid := range pids {
				peak[who] = max(peak[who], highWater(pid))
				for _, child := range children(pid) {
					peak["validator"] = max(peak["validator"], highWater(child))
				}
			}
			select {
			case <-stop:
				return
			case <-tick.C:
			}
		}
	}()
	once := sync.OnceFunc(func() { close(stop); <-ended })
	t.Cleanup(once)
	return func() map[string]int64 {
		once()
		return peak
	}
}

// highWater returns VmHWM of a process in bytes, 0 once it is gone.
func highWater(pid int) int64 {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return 0
	}
	for line := range strings.SplitSeq(string(b), "\n") {
		if rest, ok := strings.CutPrefix(line, "VmHWM:"); ok {
			kb, _ := strconv.ParseInt(strings.TrimSuffix(strings.TrimSpace(rest), " kB"), 10, 64)
			return kb << 10
		}
	}
	return 0
}

// children returns the processes that threads of a process started.
func children(pid int) (pids []int) {
	lists, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid))
	for _, list := range lists {
		b, _ := os.ReadFile(list)
		for f := range strings.FieldsSeq(string(b)) {
			if child, err := strconv.Atoi(f); err == nil {
				pids = append(pids, child)
			}
		}
	}
	return pids
}

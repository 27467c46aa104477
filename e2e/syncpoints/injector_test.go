//go:build linux

package syncpoints_test

import (
	"fmt"
	"regexp"
	"strings"
	"sync"
	"syscall"

	"symkeep/internal/testenv/syncfault"
)

// A fault is what happens to a sync.
type fault struct {
	name  string
	errno syscall.Errno // 0 kills the process
}

var faults = []fault{{"kill", 0}, {"ENOSPC", syscall.ENOSPC}, {"EIO", syscall.EIO}}

// A point is the nth sync of a kind of file during an operation. Counting each kind separately keeps the points stable, although
// goroutines sync different files in any order.
type point struct {
	file string
	n    int
}

func (p point) String() string {
	return fmt.Sprintf("%s#%d", strings.ReplaceAll(p.file, "/", ":"), p.n)
}

// variablePart matches the parts of a path that differ between runs: digests, their directories, random names and times.
var variablePart = regexp.MustCompile(`(/)[0-9a-f]{2}\b|[0-9a-f]{8,}|\d+`)

// An injector records the sync points of one operation, and interrupts one of them.
type injector struct {
	root   string // of all files of the trial
	target point  // zero to only record
	fault  fault

	mu        sync.Mutex
	armed     bool
	beginWith string // syncs are ignored until one has a path that contains this
	counts    map[string]int
	points    []point
	hit       bool
}

func (i *injector) arm(beginWith string) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.armed, i.beginWith, i.counts = true, beginWith, map[string]int{}
}

func (i *injector) disarm() {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.armed = false
}

func (i *injector) hasHit() bool {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.hit
}

// count returns the number of syncs of a kind of file so far.
func (i *injector) count(file string) int {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.counts[file]
}

// decide is a syncfault.Policy.
func (i *injector) decide(call syncfault.Call) syscall.Errno {
	i.mu.Lock()
	defer i.mu.Unlock()
	path := strings.TrimPrefix(strings.TrimPrefix(call.Path, i.root), "/")
	if !i.armed || !strings.Contains(path, i.beginWith) {
		return 0
	}
	i.beginWith = ""
	file := variablePart.ReplaceAllString(path, "${1}N")
	i.counts[file]++
	p := point{file, i.counts[file]}
	i.points = append(i.points, p)
	if p != i.target {
		return 0
	}
	i.hit = true
	if i.fault.errno == 0 {
		syscall.Kill(call.Thread, syscall.SIGKILL)
	}
	return i.fault.errno
}

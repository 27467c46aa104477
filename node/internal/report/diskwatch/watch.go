// Package diskwatch watches the disks of a node: whether writes are slow or hang, and how full the file systems of the data
// and of the raft log are. It records how full the disk was on each of the last days. It also maintains a reserve file,
// which is deleted when the disk is full, so that the raft log and the catalog can still grow for a while.
//
// Package node decides what to do about a bad disk: raise an alarm, hand over leadership, or stop. Package
// internal/store/blobstore manages the space for blobs. A Watch is safe for concurrent use.
package diskwatch

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/store/blobstore"
	"symkeep/internal/sys/durable"
	"symkeep/internal/sys/suspend"
)

const (
	probeEvery   = time.Second
	idleProbe    = 15 * time.Second // between test writes while the node is idle
	probePoll    = 5 * time.Millisecond
	checkEvery   = 250 * time.Millisecond
	slowWrite    = 2 * time.Second
	hungWrite    = 15 * time.Second
	slowFor      = 10 * time.Second // how long a disk counts as slow after its last slow write
	probeBytes   = 4 << 10
	probesTimed  = 300 // test writes of which the duration is stored, five minutes of them on a busy node
	probesRecent = 5   // test writes that SyncTime considers
)

// Settings say how a node watches its disks. Only tests need other values than zero.
type Settings struct {
	Marks     blobstore.Marks // used shares of the file system from which on the node does less
	HungAfter time.Duration   // a write that takes longer ends the node; 0 means 15 s
	Ballast   int64           // size of the reserve file; 0 means 1 % of the file system, at most 128 MiB; negative: no file
}

// A Config has the parts of the node that a Watch needs.
type Config struct {
	Settings
	Node    string // name of the node, for log lines and errors
	DataDir string
	RaftDir string
	Blobs   *blobstore.Store                                 // in DataDir
	Usage   func(path string) (used, avail int64, err error) // returns bytes of a file system; nil: the system call
	Sync    func(*os.File) error                             // of a test write; nil: the system call
	Logger  *slog.Logger
}

// A Watch watches the disks of one node. It regularly writes a small file to each directory, because nothing else shows that
// a disk is slow or hangs: Raft continues to send heartbeats while its log waits for the disk.
type Watch struct {
	cfg                  Config
	slowAfter, hungAfter time.Duration
	reserve              *reserve
	history              *history

	mu      sync.Mutex
	checked time.Time // when the probes were last checked
	probes  []*probe
	idle    func() bool // nil: the node is never idle

	spaceMu sync.Mutex
	level   blobstore.Level // latest result of CheckSpace
	alarm   string          // text that CheckSpace returned with it
}

// A probe has the state of the test writes to one directory. The mutex of its Watch guards its fields.
type probe struct {
	dir          string
	what         string
	wake         chan struct{} // requests a write now
	resting      bool          // a write was skipped since the last one finished
	count        int           // writes begun
	running      bool          // a write has not finished
	checkedCount int           // count at the last check, if a write was unfinished
	stuck        time.Duration // how long that write has been unfinished, without the time in which this process was suspended
	slowUntil    time.Time     // the disk counts as slow until then
	slowReason   string        // reason why it counts as slow
	took         []time.Duration
}

// New returns a Watch. Before Run is called, only FreeSpace and the methods that check the space work.
func New(cfg Config) *Watch {
	hungAfter := cfg.HungAfter
	if hungAfter <= 0 {
		hungAfter = hungWrite
	}
	if cfg.Usage == nil {
		cfg.Usage = blobstore.OS{}.Usage
	}
	if cfg.Sync == nil {
		cfg.Sync = (*os.File).Sync
	}
	past, err := openHistory(cfg.DataDir)
	if err != nil {
		cfg.Logger.Warn("cannot read the disk usage history, starting a new one", "node", cfg.Node, "err", err)
	}
	return &Watch{cfg: cfg, slowAfter: min(slowWrite, hungAfter/2), hungAfter: hungAfter, reserve: newReserve(cfg), history: past, level: blobstore.LevelOK}
}

// RestWhile makes test writes rare while idle returns true. idle must not block.
func (w *Watch) RestWhile(idle func() bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.idle = idle
}

// Run regularly writes a small file to the data directory until ctx ends, and also to the raft directory once raftStarted is
// closed. If a write hangs, Run calls hung with the reason. It returns the same error when the write has finished, which may
// never happen.
func (w *Watch) Run(ctx context.Context, raftStarted <-chan struct{}, hung func(error)) error {
	var probing sync.WaitGroup
	probing.Go(func() { w.write(ctx, "blob directory", filepath.Join(w.cfg.DataDir, "tmp")) })
	probing.Go(func() {
		select {
		case <-raftStarted:
			w.write(ctx, "raft directory", w.cfg.RaftDir)
		case <-ctx.Done():
		}
	})
	finished := make(chan struct{})
	var waiting sync.WaitGroup
	waiting.Go(func() { probing.Wait(); close(finished) })
	defer waiting.Wait()
	tick := time.NewTicker(checkEvery)
	defer tick.Stop()
	for {
		select {
		case <-finished:
			return nil
		case <-tick.C:
			if err := w.check(); err != nil {
				hung(err)
				return err
			}
		}
	}
}

// write regularly writes a small file to one directory until ctx ends.
func (w *Watch) write(ctx context.Context, what, dir string) {
	p := &probe{dir: dir, what: what, wake: make(chan struct{}, 1)}
	w.mu.Lock()
	w.probes = append(w.probes, p)
	w.mu.Unlock()
	for ok := true; ok; ok = w.awaitNextWrite(ctx, p) {
		begun := time.Now()
		w.mu.Lock()
		p.count, p.running = p.count+1, true
		w.mu.Unlock()
		err := w.writeProbe(filepath.Join(dir, "probe"))
		w.finish(p, time.Since(begun), err)
	}
}

// awaitNextWrite returns false if ctx ends before the next test write is due.
func (w *Watch) awaitNextWrite(ctx context.Context, p *probe) bool {
	for since := time.Now(); ; {
		select {
		case <-ctx.Done():
			return false
		case <-p.wake:
			return true
		case <-time.After(probeEvery):
		}
		if time.Since(since) >= idleProbe || !w.skipWrite(p) {
			return true
		}
	}
}

// skipWrite reports whether the node is idle and the disk is healthy, and if so marks the probe as resting.
func (w *Watch) skipWrite(p *probe) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	skip := w.idle != nil && w.idle() && !time.Now().Before(p.slowUntil)
	p.resting = p.resting || skip
	return skip
}

// refresh repeats the test writes that were skipped. It waits until they have finished, or until the disk counts as slow.
func (w *Watch) refresh() {
	limit := time.Now().Add(w.slowAfter + 2*checkEvery)
	for w.wakeResting() && w.Slow() == "" && time.Now().Before(limit) {
		time.Sleep(probePoll)
	}
}

// wakeResting requests a write from each resting probe, and reports whether there is one.
func (w *Watch) wakeResting() (found bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, p := range w.probes {
		found = found || p.resting
		if p.resting && !p.running {
			select {
			case p.wake <- struct{}{}:
			default:
			}
		}
	}
	return found
}

// writeProbe writes and syncs a small file. It opens the file again each time, because a second sync after a failed one
// reports success.
func (w *Watch) writeProbe(path string) error {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(make([]byte, probeBytes))
	if err == nil {
		err = w.cfg.Sync(f)
	}
	return errors.Join(err, f.Close())
}

// finish records the duration of a finished write. If the write failed, the disk counts as slow, unless the disk was only
// full.
func (w *Watch) finish(p *probe, took time.Duration, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	p.running, p.resting = false, false
	if p.took = append(p.took, took); len(p.took) > probesTimed {
		p.took = slices.Delete(p.took, 0, len(p.took)-probesTimed)
	}
	if err != nil && !durable.IsFull(err) {
		p.markSlow(fmt.Sprintf("a write failed: %v", err))
	}
}

func (p *probe) markSlow(why string) { p.slowUntil, p.slowReason = time.Now().Add(slowFor), why }

// check returns an error if an unfinished write hangs, and marks the disk as slow if the write takes too long. If this
// process was suspended, at most two intervals of that time count.
func (w *Watch) check() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := time.Now()
	passed := checkEvery
	if !w.checked.IsZero() {
		passed = min(now.Sub(w.checked), 2*checkEvery)
	}
	w.checked = now
	for _, p := range w.probes {
		if !p.running || p.checkedCount != p.count {
			p.checkedCount, p.stuck = p.count, 0
			continue
		}
		p.stuck += passed
		if p.stuck >= w.hungAfter {
			return errmsg.New(nil, remedy.Say("check the kernel log and the disk, then restart the node"),
				"disk is not responding: writing %d bytes to the %s %s has been blocked for %s",
				probeBytes, p.what, p.dir, p.stuck.Round(time.Second))
		}
		if p.stuck >= w.slowAfter {
			p.markSlow(fmt.Sprintf("writing %d bytes takes more than %s", probeBytes, w.slowAfter))
		}
	}
	return nil
}

// Stalled returns an error if a write hangs, or if Run has not made progress for ten seconds.
func (w *Watch) Stalled() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, p := range w.probes {
		if p.stuck >= w.hungAfter {
			return fmt.Errorf("a write to the %s is blocked", p.what)
		}
	}
	return suspend.CheckLoop("the disk monitor", w.checked)
}

// Slow returns a text that says which disk is slow, or an empty text if none is.
func (w *Watch) Slow() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, p := range w.probes {
		if time.Now().Before(p.slowUntil) {
			return fmt.Sprintf("%s %s: %s: this node rejects pushes; check the disk and look for other processes using it", p.what, p.dir, p.slowReason)
		}
	}
	return ""
}

// P99 returns the 99th percentile of the duration of the latest test writes, for the slower directory.
func (w *Watch) P99() (worst time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, p := range w.probes {
		if len(p.took) == 0 {
			continue
		}
		sorted := slices.Sorted(slices.Values(p.took))
		worst = max(worst, sorted[(len(sorted)*99-1)/100])
	}
	return worst
}

// SyncTime returns the median duration of the last few test writes, for the slower directory. It is 0 before the first write.
func (w *Watch) SyncTime() (worst time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, p := range w.probes {
		recent := slices.Sorted(slices.Values(p.took[max(0, len(p.took)-probesRecent):]))
		if len(recent) > 0 {
			worst = max(worst, recent[len(recent)/2], time.Microsecond)
		}
	}
	return worst
}

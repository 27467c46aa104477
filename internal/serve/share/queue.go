package share

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"symkeep/internal/catalog"
)

// An origin says where a task gets its bytes. Each origin has its own lane, so that one that hangs does not block the others.
type origin int

const (
	fromReplica origin = iota
	fromPeer
	fromBucket
	origins
)

// laneWorkers is how many tasks of a lane run at once.
const laneWorkers = 2

// maxQueued bounds the tasks that wait in a lane. Only files that are newer than all of them can exceed it, up to twice as many. A later
// pass finds the others again. Tests lower it.
var maxQueued = 20_000

// A task writes one file to the share's temporary directory.
type task struct {
	request
	digest catalog.Digest
	size   int64     // that the file will take, in bytes
	newest time.Time // see answer
	origin origin
	index  int // in its lane, while it waits

	// While it runs:
	tmp       string
	stop      context.CancelFunc
	startedAt time.Time
	written   atomic.Int64 // bytes; set by the worker
	active    atomic.Bool  // set by the worker when it makes progress
}

func (t *task) position() *int { return &t.index }

// A result is the outcome of a task.
type result struct {
	*task
	plain bool // the file is not a cabinet
	err   error
	used  bool // the file has been installed
}

type lane struct {
	waiting    priorityQueue[*task] // files of the latest packages first, so that a push does not wait for a backlog
	running    []*task              // including canceled ones
	progressAt time.Time
	dropped    int // tasks, since the last pass began
}

// A queue holds the tasks of a session, at most one for all spellings of a request.
type queue struct {
	tree    *tree
	tasks   map[request]*task // by request.lower
	lanes   [origins]lane
	results chan result // has room for all workers
}

func newQueue(t *tree) queue {
	q := queue{tree: t, tasks: map[request]*task{}, results: make(chan result, int(origins)*laneWorkers)}
	for i := range q.lanes {
		q.lanes[i].waiting.before = func(a, b *task) bool { return a.newest.After(b.newest) }
	}
	return q
}

func (q *queue) has(r request) bool { return q.tasks[r.lower()] != nil }

// add returns false if the lane is full.
func (q *queue) add(t *task) bool {
	l := &q.lanes[t.origin]
	if n := l.waiting.Len(); n >= 2*maxQueued || n >= maxQueued && t.newest.Before(l.waiting.first().newest) {
		l.dropped++
		return false
	}
	l.waiting.add(t)
	q.tasks[t.lower()] = t
	return true
}

// hasRoomForDropped reports whether a lane that has dropped tasks has run out of work.
func (q *queue) hasRoomForDropped() bool {
	return slices.ContainsFunc(q.lanes[:], func(l lane) bool { return l.dropped > 0 && l.waiting.Len() == 0 })
}

// backlog returns the number of files that wait for a task or have one.
func (q *queue) backlog() int {
	count := len(q.tasks)
	for _, l := range q.lanes {
		count += l.dropped
	}
	return count
}

func (q *queue) beginPass() {
	for i := range q.lanes {
		q.lanes[i].dropped = 0
	}
}

// cancel ends the task for a request, if there is one. What it has written is removed at once, because it may be a purged file.
func (q *queue) cancel(r request) {
	t := q.tasks[r.lower()]
	if t == nil {
		return
	}
	delete(q.tasks, r.lower())
	if t.stop == nil {
		q.lanes[t.origin].waiting.remove(t)
		return
	}
	t.stop()
	q.tree.discard(t.tmp)
}

// running returns the tasks that are writing a file which is still wanted.
func (q *queue) running() (tasks []*task) {
	for _, l := range q.lanes {
		for _, t := range l.running {
			if q.tasks[t.lower()] == t {
				tasks = append(tasks, t)
			}
		}
	}
	return tasks
}

// progressAt returns when the slowest lane that has work last made progress.
func (q *queue) progressAt(now time.Time) time.Time {
	earliest := now
	for i := range q.lanes {
		l := &q.lanes[i]
		for _, t := range l.running {
			if t.active.Swap(false) {
				l.progressAt = now
			}
		}
		if len(l.running) == 0 {
			l.progressAt = now
		}
		if l.progressAt.Before(earliest) {
			earliest = l.progressAt
		}
	}
	return earliest
}

// schedule queues a task for a folder that lacks its file, unless one is under way.
func (s *session) schedule(f folder) error {
	blob, err := s.deps.Catalog.Blob(f.answer.served.Digest)
	if err != nil {
		return err
	}
	t := &task{request: f.request, digest: blob.Digest, size: blob.Packed.Size, newest: f.answer.newest, origin: s.originOf(blob)}
	if s.tree.form.needsPlain(f.name) || blob.Packed.Container != catalog.ContainerCab {
		t.size = blob.RawSize
	}
	if old := s.queue.tasks[f.lower()]; old != nil && old.stop != nil && old.digest == t.digest {
		if old.origin == t.origin || t.origin != fromReplica {
			old.newest = t.newest
			return nil
		}
	}
	s.queue.cancel(f.request)
	if _, err := s.planRoom(t); err != nil {
		return err
	}
	if s.queue.add(t) {
		s.gaps.noteTask(f.request)
	}
	return nil
}

func (s *session) originOf(b catalog.Blob) origin {
	if _, err := os.Stat(s.deps.Blobs.Path(b.Digest)); !errors.Is(err, fs.ErrNotExist) {
		return fromReplica
	}
	if s.deps.Blobs.NeedsBucket(b) {
		return fromBucket
	}
	return fromPeer
}

// startTasks gives each free worker a task.
func (s *session) startTasks(ctx context.Context) {
	for i := range s.queue.lanes {
		l := &s.queue.lanes[i]
		for len(l.running) < laneWorkers && l.waiting.Len() > 0 {
			t := l.waiting.first()
			if err := s.makeRoom(t); err != nil {
				s.queue.cancel(t.request)
				s.noteOutcome(t.request, err)
				continue
			}
			l.waiting.remove(t)
			if len(l.running) == 0 {
				l.progressAt = s.deps.Now()
			}
			l.running = append(l.running, t)
			s.start(ctx, t)
		}
	}
}

func (s *session) start(ctx context.Context, t *task) {
	ctx, stop := context.WithCancel(ctx)
	t.tmp, t.stop, t.startedAt = tmpPath(), stop, s.deps.Now()
	w := worker{tree: s.tree, blobs: s.deps.Blobs, task: t}
	s.workers.Go(func() error {
		defer stop()
		plain, err := w.stage(ctx)
		s.queue.results <- result{task: t, plain: plain, err: err}
		s.nudge()
		return nil
	})
}

// finishTasks installs the files that workers have written.
func (s *session) finishTasks() {
	for len(s.queue.results) > 0 {
		res := <-s.queue.results
		l := &s.queue.lanes[res.origin]
		l.running = slices.DeleteFunc(l.running, func(t *task) bool { return t == res.task })
		l.progressAt = s.deps.Now()
		if wanted := s.queue.tasks[res.lower()] == res.task; wanted {
			delete(s.queue.tasks, res.lower())
			s.finish(res)
		}
		s.tree.discard(res.tmp)
	}
}

// The retry of a failed task is delayed by costlyRest times its duration. That does not apply if the download has failed, which may have
// taken long without any work.
const costlyRest = 10

func (s *session) finish(res result) {
	before := s.gaps.files[res.lower()]
	switch {
	case errors.Is(res.err, errNoReplica):
		s.reconcile(res.request)
		return
	case res.err != nil:
		s.noteOutcome(res.request, res.err)
	default:
		s.reconcileWith(res.request, &res)
		s.enforceLimits()
	}
	g := s.gaps.files[res.lower()]
	if g == nil {
		s.gaps.recovered = s.gaps.recovered || before != nil && before.download
		return
	}
	g.download = res.origin != fromReplica
	if !errors.Is(res.err, errDownload) {
		g.rest = costlyRest * g.triedAt.Sub(res.startedAt)
	}
}

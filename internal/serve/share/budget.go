package share

import (
	"errors"
	"math"
	"slices"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/times"
)

var (
	// errNoRoom says that a file is left out on purpose, which is not a gap.
	errNoRoom = errors.New("the available space is used by newer packages")

	errDiskFull = errmsg.New(nil, remedy.Say("free up or add space"), "not enough disk space below the no-rebalance level")
)

// A budget tracks the uncompressed files of a share, so that it can evict the oldest ones without reading the directory. A file is as old
// as the latest package that contains it.
type budget struct {
	limit  int64 // bytes; 0 for a share of CAB files, which evicts nothing
	used   int64
	usages map[request]*usage // by request.lower
	byAge  priorityQueue[*usage]

	pass    int       // counts the passes
	newest  time.Time // of the latest package that the share has or needs a file of
	omitted int64     // the size of the smallest file that was left out since the pass began, or 0
}

// A usage describes the uncompressed files of a request in all its spellings.
type usage struct {
	request
	files  []plainFile // hard links count once
	size   int64
	newest time.Time
	pass   int // in or after which the files were last seen
	index  int // in byAge
}

type plainFile struct {
	digest catalog.Digest
	stamp  time.Time // modification time
}

func (u *usage) position() *int { return &u.index }

func newBudget(limit int64) budget {
	b := budget{limit: limit, usages: map[request]*usage{}}
	b.byAge.before = func(x, y *usage) bool { return x.newest.Before(y.newest) }
	return b
}

// record replaces what the budget knows about a request.
func (b *budget) record(r request, files []held) {
	b.forget(r.lower())
	u := &usage{request: r.lower(), pass: b.pass}
	for _, h := range files {
		served := h.answer.served
		if f := (plainFile{served.Digest, served.Package.Time()}); h.isPlain() && !slices.Contains(u.files, f) {
			u.files = append(u.files, f)
			u.size += served.file.Size
			u.newest = times.Later(u.newest, h.answer.newest)
		}
	}
	if u.files != nil {
		b.usages[u.request] = u
		b.byAge.add(u)
		b.used += u.size
		b.newest = times.Later(b.newest, u.newest)
	}
}

func (b *budget) forget(lower request) {
	if u := b.usages[lower]; u != nil {
		delete(b.usages, lower)
		b.byAge.remove(u)
		b.used -= u.size
	}
}

// digestsAt returns the content of a request's files that have a modification time, or nil if it is not known.
func (b *budget) digestsAt(r request, stamp time.Time) (digests []catalog.Digest) {
	if u := b.usages[r.lower()]; u != nil {
		for _, f := range u.files {
			if f.stamp.Equal(stamp) {
				digests = append(digests, f.digest)
			}
		}
	}
	return digests
}

func (b *budget) beginPass() {
	b.pass++
	b.newest, b.omitted = time.Time{}, 0
}

// forgetUnseen is called after a complete sweep. It forgets the files that someone else has removed.
func (b *budget) forgetUnseen() {
	for r, u := range b.usages {
		if u.pass != b.pass {
			b.forget(r)
		}
	}
}

func (b *budget) omit(size int64) {
	if b.omitted == 0 || size < b.omitted {
		b.omitted = max(size, 1)
	}
}

// oldest returns the oldest files that free at least some bytes. It returns false if those from before a time are not enough.
func (b *budget) oldest(bytes int64, before time.Time) (victims []*usage, enough bool) {
	for bytes > 0 && b.byAge.Len() > 0 && b.byAge.first().newest.Before(before) {
		u := b.byAge.first()
		b.byAge.remove(u)
		victims = append(victims, u)
		bytes -= u.size
	}
	for _, u := range victims {
		b.byAge.add(u)
	}
	return victims, bytes <= 0
}

// room returns how many bytes a file of some age may take on the disk, and within the size limit. Running tasks count, unless their files
// would be evicted first.
func (s *session) room(newest time.Time) (onDisk, withinLimit int64) {
	onDisk, withinLimit = s.deps.Room(), s.budget.limit-s.budget.used
	for _, t := range s.queue.running() {
		if s.tree.form == packed || !t.newest.Before(newest) {
			onDisk -= max(0, t.size-t.written.Load())
			withinLimit -= t.size
		}
	}
	if s.tree.form == packed {
		withinLimit = math.MaxInt64
	}
	return onDisk, withinLimit
}

// planRoom returns the files to evict so that the file of a task fits.
func (s *session) planRoom(t *task) ([]*usage, error) {
	b := &s.budget
	b.newest = times.Later(b.newest, t.newest)
	onDisk, withinLimit := s.room(t.newest)
	lacking := t.size - min(onDisk, withinLimit)
	switch {
	case lacking <= 0:
		return nil, nil
	case s.tree.form == packed:
		return nil, errDiskFull
	case t.size > b.limit:
		return nil, errNoRoom
	}
	if victims, enough := b.oldest(lacking, t.newest); enough {
		return victims, nil
	}
	b.omit(t.size)
	if onDisk < withinLimit && t.newest.Equal(b.newest) { // the disk is too full even for the latest package
		return nil, errDiskFull
	}
	return nil, errNoRoom
}

// makeRoom evicts older files until the file of a task fits. If it cannot fit, nothing is evicted.
func (s *session) makeRoom(t *task) error {
	victims, err := s.planRoom(t)
	s.evictAll(victims)
	return err
}

// enforceLimits evicts the oldest files while the share exceeds its size limit, or the disk is above the no-rebalance level.
func (s *session) enforceLimits() {
	if s.tree.form == packed || s.budget.used == 0 {
		return
	}
	excess := max(s.budget.used-s.budget.limit, -s.deps.Room())
	victims, _ := s.budget.oldest(excess, s.budget.newest.Add(time.Nanosecond))
	s.evictAll(victims)
	for _, u := range victims {
		if u.newest.Equal(s.budget.newest) {
			s.reconcile(u.request) // this may raise the alarm
		}
	}
}

func (s *session) evictAll(victims []*usage) {
	for _, u := range victims {
		s.fail(s.evict(u.request))
		s.budget.forget(u.request)
		s.budget.omit(u.size)
	}
}

// A share fetches older files again once 1/refillPart of its space is free.
const refillPart = 8

// hasRoomForOmitted reports whether enough space has become free to justify a pass.
func (s *session) hasRoomForOmitted() bool {
	if s.budget.omitted == 0 || len(s.queue.tasks) > 0 {
		return false
	}
	free := min(s.room(time.Time{}))
	return free >= s.budget.omitted && free >= (free+s.budget.used)/refillPart
}

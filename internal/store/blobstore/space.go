package blobstore

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// FullAdvice says how to make room on a node's disk. Deleting packages would not help, because the trash keeps their files.
const FullAdvice = "free up or add disk space, for example by removing old builds with `symkeep package purge`"

// Marks are the shares of a file system, used and promised against used and
// available, 0 to 1, above which a node does less. They rise from field to field.
type Marks struct {
	Warn      float64 // nothing changes but that it is told; 0 means 0.80
	Rebalance float64 // copies for others are no longer taken over; 0 means 0.88
	Ingest    float64 // pushes are refused; 0 means 0.92
	ReadOnly  float64 // the catalog is not to grow through this node; 0 means 0.97
}

// DefaultMarks are those of a Marks that sets none.
func DefaultMarks() Marks { return Marks{0.80, 0.88, 0.92, 0.97} }

func (m Marks) orDefault() Marks {
	d := DefaultMarks()
	for _, f := range []struct{ mine, def *float64 }{
		{&m.Warn, &d.Warn}, {&m.Rebalance, &d.Rebalance}, {&m.Ingest, &d.Ingest}, {&m.ReadOnly, &d.ReadOnly},
	} {
		if *f.mine == 0 {
			*f.mine = *f.def
		}
	}
	return m
}

// Validate reports marks that are no shares or do not rise; the error wraps
// catalog.ErrInvalid. A field of 0 stands for its default.
func (m Marks) Validate() error {
	d := m.orDefault()
	if d.Warn < 0 || d.Warn > d.Rebalance || d.Rebalance > d.Ingest || d.Ingest > d.ReadOnly || d.ReadOnly > 1 {
		return errmsg.Errorf(catalog.ErrInvalid, "disk usage thresholds %g, %g, %g, %g: expected increasing values between 0 and 1", d.Warn, d.Rebalance, d.Ingest, d.ReadOnly)
	}
	return nil
}

// A Level says how full a file system is, by the highest mark that is exceeded.
type Level string

// The levels that a file system can have.
const (
	LevelOK          Level = "ok"
	LevelWarn        Level = "warn"
	LevelNoRebalance Level = "no-rebalance"
	LevelNoIngest    Level = "no-ingest"
	LevelReadOnly    Level = "read-only"
)

// Levels are all levels, from empty to full.
var Levels = []Level{LevelOK, LevelWarn, LevelNoRebalance, LevelNoIngest, LevelReadOnly}

// AtLeast reports whether a file system of level l is as full as one of level other, or fuller.
func (l Level) AtLeast(other Level) bool {
	return slices.Index(Levels, l) >= slices.Index(Levels, other)
}

// Space is how full the file system of a store is.
type Space struct {
	Used     int64 // bytes, by anyone
	Avail    int64 // bytes still available to us
	Reserved int64 // bytes promised to stagings and not written yet
	Marks    Marks
}

// Share returns the used and reserved part of what is used and available.
func (sp Space) Share() float64 {
	if sp.Used+sp.Avail <= 0 {
		return 1
	}
	return float64(sp.Used+sp.Reserved) / float64(sp.Used+sp.Avail)
}

// Level returns the highest mark that is exceeded.
func (sp Space) Level() Level {
	share := sp.Share()
	switch m := sp.Marks; {
	case share > m.ReadOnly:
		return LevelReadOnly
	case share > m.Ingest:
		return LevelNoIngest
	case share > m.Rebalance:
		return LevelNoRebalance
	case share > m.Warn:
		return LevelWarn
	}
	return LevelOK
}

// Full reports whether Reserve refuses.
func (sp Space) Full() bool { return sp.Share() > sp.Marks.Ingest }

// A Use is what space is wanted for: the disk is full sooner for some.
type Use int

// Uses of space.
const (
	ForIngest Use = iota // bytes that somebody is pushing
	ForRepair            // copies that could be kept elsewhere
	ForCache             // what can be made again
	ForAnswer            // files that a request waits for: its dump, an index, a file from an upstream
)

// Answers may fill the disk a little beyond Marks.ReadOnly, because they can be deleted soon. The last percent is left to the Raft log.
const (
	answerMargin = 0.02
	maxForAnswer = 0.99
)

// Limit returns the mark up to which a use may fill the disk, and the level beyond it.
func (u Use) Limit(m Marks) (float64, Level) {
	switch u {
	case ForIngest:
		return m.Ingest, LevelNoIngest
	case ForAnswer:
		return max(m.Ingest, min(m.ReadOnly+answerMargin, maxForAnswer)), LevelReadOnly
	default:
		return m.Rebalance, LevelNoRebalance
	}
}

// Excess returns how many bytes have to go before there is room for a use, 0 or less if there
// is some.
func (sp Space) Excess(u Use) int64 {
	limit, _ := u.Limit(sp.Marks)
	return int64((sp.Share() - limit) * float64(sp.Used+sp.Avail))
}

// Space asks the file system.
func (s *Store) Space() (Space, error) {
	sp, err := s.measure()
	if err != nil {
		return Space{}, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	sp.Reserved = s.reserved
	return sp, nil
}

// measure returns the space without what is reserved.
func (s *Store) measure() (Space, error) {
	used, avail, err := s.fs.Usage(s.cfg.Dir)
	if err != nil {
		return Space{}, fmt.Errorf("blob store %s: %w", s.cfg.Dir, err)
	}
	return Space{Used: used, Avail: avail, Marks: s.cfg.Marks}, nil
}

// Reserve promises n bytes of space for a push until release is called. The error
// wraps catalog.ErrFull if the file system would be fuller than Marks.Ingest with
// this and all other promises kept.
func (s *Store) Reserve(n int64) (release func(), err error) {
	r, err := s.reserve(ForIngest, n)
	if err != nil {
		return nil, err
	}
	return r.release, nil
}

// ReserveForAnswer is Reserve for a file that a request waits for. It also succeeds on a disk that is too full for pushes.
func (s *Store) ReserveForAnswer(n int64) (release func(), err error) {
	r, err := s.reserve(ForAnswer, n)
	if err != nil {
		return nil, err
	}
	return r.release, nil
}

// minForAnswer is the space that a small dump, index or file from an upstream needs, in bytes.
const minForAnswer = 1 << 20

// AnswerError returns why the disk has no space for even a small file that a request waits for, or nil.
func (s *Store) AnswerError() error {
	release, err := s.ReserveForAnswer(minForAnswer)
	if err == nil {
		release()
	}
	return err
}

func (s *Store) reserve(use Use, n int64) (*reservation, error) {
	r, err := s.reserveFree(use, n)
	if errors.Is(err, catalog.ErrFull) && use != ForCache {
		return s.reclaim(use, n)
	}
	return r, err
}

func (s *Store) reserveFree(use Use, n int64) (*reservation, error) {
	sp, err := s.measure()
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	sp.Reserved = s.reserved + n
	if limit, level := use.Limit(sp.Marks); sp.Share() > limit {
		if use == ForAnswer { // users read this text, so it has no path
			return nil, errmsg.New(catalog.ErrFull, remedy.Say("free up or add disk space"),
				"the disk is too full: usage would reach %.1f %%, and the limit is %.0f %%", 100*sp.Share(), 100*limit)
		}
		return nil, errmsg.New(catalog.ErrFull, remedy.Say("%s", FullAdvice),
			"blob store %s: disk usage would reach %.1f %% of %d bytes after writing %d bytes, and the %s threshold is %.0f %%", s.cfg.Dir, 100*sp.Share(), sp.Used+sp.Avail, n, level, 100*limit)
	}
	s.reserved += n
	return &reservation{s: s, left: n}, nil
}

// reservation is what is left of a promise.
type reservation struct {
	s    *Store
	left int64 // guarded by s.mu
}

// use notes that n bytes of it are in the file system now.
func (r *reservation) use(n int64) {
	r.s.mu.Lock()
	defer r.s.mu.Unlock()
	n = min(n, r.left)
	r.left -= n
	r.s.reserved -= n
}

// release gives up what is left. It may be called again.
func (r *reservation) release() { r.use(math.MaxInt64) }

package share

import (
	"fmt"
	"time"
)

// A Status says whether a share is up to date.
type Status struct {
	Backlog   int           // files and changes that wait
	Comparing bool          // the directory is not open or a pass is running, so the backlog may be larger
	Verifying bool          // the files are being read to detect corruption
	Stalled   time.Duration // since the work that has waited longest last made progress; 0 if nothing waits
	Problem   string        // the text for an alarm, or empty
}

// Current reports whether the share holds what it should.
func (st Status) Current() bool { return st.Backlog == 0 && !st.Comparing && st.Problem == "" }

// A report is the state that Run last published.
type report struct {
	backlog    int
	comparing  bool
	verifying  bool
	problem    string    // continues the sentence "the share DIR ..."
	progressAt time.Time // zero before Run
}

func (s *Share) publish(r report) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.report = r
}

// Status returns the state of the share. It never waits for the file system, so it also works if that hangs.
func (s *Share) Status() Status {
	s.mu.Lock()
	r, waiting := s.report, s.news
	s.mu.Unlock()
	st := Status{Backlog: r.backlog + waiting.count(), Comparing: r.comparing || waiting.resync, Verifying: r.verifying}
	if busy := st.Backlog > 0 || st.Comparing; busy && !r.progressAt.IsZero() {
		st.Stalled = s.deps.Now().Sub(r.progressAt)
	}
	switch {
	case r.problem != "":
		st.Problem = fmt.Sprintf("the share %s %s", s.cfg.Dir, r.problem)
	case st.Stalled >= s.cfg.Stall:
		st.Problem = fmt.Sprintf("the share %s is behind, and has made no progress for over %.0f minutes: check its disk, the backup location, and the connection to the other nodes",
			s.cfg.Dir, s.cfg.Stall.Minutes())
	}
	return st
}

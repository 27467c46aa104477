package agent

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/sleep"
)

// A Watcher shows what became of a package.
type Watcher interface {
	Package(ctx context.Context, id catalog.PackageID, wait time.Duration) (api.PackageStatus, error)
	Files(ctx context.Context, id catalog.PackageID, after int) (api.FilesPage, error)
}

// longPoll is how long a server holds a question for the verdict. Its answer tells how far the
// validation is.
const longPoll = 2 * time.Second

// A waitState contains the fields of a package's status that show progress.
type waitState struct {
	state    catalog.State
	claimed  bool
	attempts int
	checked  int
	queue    api.QueueProgress
}

// verdict waits until the package is judged and every member shows it, or until
// neither its validation nor the queue ahead of it has advanced for the timeout.
func (p *push) verdict(ctx context.Context) (api.PackageStatus, error) {
	seen := map[waitState]bool{} // a repeated state is no progress: nodes retry forever while a file is unreachable
	moved := time.Now()
	for {
		asked := time.Now()
		var st api.PackageStatus
		err := p.request(ctx, p.known(catalog.StateCommitted, "verdict"), longPoll+requestTimeout, func(ctx context.Context, s Server) (err error) {
			st, err = s.Package(ctx, p.id, min(longPoll, p.cfg.Timeout))
			if err == nil && st.State == "" {
				return errNoState(s)
			}
			return err
		})
		if err != nil {
			return st, err
		}
		if over, err := p.judged(st); over || err != nil {
			return st, err
		}
		current := waitState{state: st.State, claimed: st.Claim != nil, attempts: st.Attempts, checked: st.Checked, queue: st.Queue}
		if !seen[current] {
			seen[current] = true
			moved = time.Now()
		}
		p.report.Report(Event{Event: EventValidating, Package: p.id, State: st.State, Checked: st.Checked, Files: st.Files, Message: queuePosition(st)})
		if idle := time.Since(moved); idle >= p.cfg.Timeout {
			return st, p.overdue(st, idle)
		}
		if time.Since(asked) < time.Second { // answered at once: do not ask in a tight loop
			if !sleep.For(ctx, 250*time.Millisecond+rand.N(250*time.Millisecond)) {
				return st, context.Cause(ctx)
			}
		}
	}
}

// queuePosition describes what a package waits for. It is empty while the package is being validated.
func queuePosition(st api.PackageStatus) string {
	if st.Claim != nil || st.Queue.Ahead == 0 {
		return ""
	}
	return "queued behind " + render.Count(st.Queue.Ahead, "earlier package")
}

// known names a request for what is still missing of a package whose state is known, so that
// an error tells both.
func (p *push) known(state catalog.State, missing string) string {
	return fmt.Sprintf("package %s is %s, but its %s could not be retrieved (see `symkeep package show %s`)", p.id, state, missing, p.id)
}

// judged reports whether st is the end of the wait, and tells about it.
func (p *push) judged(st api.PackageStatus) (bool, error) {
	e := Event{Event: EventVerdict, Package: p.id, State: st.State, Verdict: VerdictOf(st.Package), Message: st.Reason, Nodes: st.LeaseOut}
	switch st.State {
	case catalog.StateOpen, catalog.StateCommitted:
		return false, nil
	case catalog.StateGood:
		if !st.Visible {
			return false, nil
		}
	case catalog.StateFailed, catalog.StateStuck:
	default:
		return false, fmt.Errorf("package %s is %s, so there is no verdict: it was deleted, or its upload lease expired", p.id, st.State)
	}
	p.report.Report(e)
	return true, nil
}

func (p *push) overdue(st api.PackageStatus, idle time.Duration) error {
	what := "no verdict"
	if position := queuePosition(st); position != "" {
		what += ", " + position
	}
	if st.State == catalog.StateGood {
		what = "good, but not yet confirmed by all nodes"
	}
	return errmsg.New(catalog.ErrUnavailable, remedy.Say("the package remains committed, so check it later with `symkeep package show %s`", p.id),
		"package %s: %s, and nothing moved for %s", p.id, what, idle.Round(time.Second))
}

// VerdictOf is the verdict that a package's state stands for; a stuck one has none.
func VerdictOf(pkg catalog.Package) catalog.Verdict {
	state := pkg.State
	if state == catalog.StateTrashed || state == catalog.StatePurged {
		state = pkg.Previous
	}
	switch state {
	case catalog.StateGood:
		return catalog.Good
	case catalog.StateFailed:
		return catalog.Failed
	}
	return ""
}

package ops

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
	"symkeep/raftfsm/schema"
)

// retryLanes is how many packages are validated again at once: others wait for the same nodes.
const retryLanes = 4

func packageRetry(env Env) *cobra.Command {
	b := batch{env: env, what: api.ChangeRetry, change: withoutReason((*api.Client).Retry)}
	var s selection
	var failed bool
	var timeout Timeout
	c := &cobra.Command{
		Use:   "retry [ID... | PRODUCT VERSION]",
		Short: "validate stuck or failed packages again",
		Long: "Validate failed or stuck packages again without uploading them, for example after an upgrade or a\n" +
			"policy change. Pass package IDs, a product and version, filters, or --failed for all of them.\n\n" +
			"Without IDs, the command waits for the verdicts and prints them. Notifications are sent just as\n" +
			"they are after a push. The exit status is 4 if a package still has no verdict.\n\n" +
			"Files from failed packages are kept for 14 days, unless they are pinned. After that, you need to\n" +
			"push the build again.",
		Example: "  symkeep package retry 01JD3Z8QGQ4T6V2W8XN5RAYE7B\n" +
			"  symkeep package retry --failed --product app --label branch=main",
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			filter, err := typed(cmd.Flags())
			if failed {
				filter = "--failed"
			}
			switch {
			case err != nil:
				return err
			case filter != "" && len(args) > 0:
				return errmsg.New(ErrUsage, remedy.Say("pass either package IDs or filters"), "%s cannot be combined with %s", filter, args[0])
			case filter != "":
				q, err := s.query()
				if err := errors.Join(err, timeout.Check()); err != nil {
					return err
				}
				if failed {
					q.State = catalog.StateFailed
				}
				if !s.lost && !q.Narrows() {
					return errmsg.New(ErrUsage, remedy.Say("add a filter such as --failed"), "%s would select every package", filter)
				}
				return (&retrial{remote: &b.remote, list: s.each(&b.remote), timeout: timeout, out: Printer{env, b.json}}).run(cmd.Context(), q)
			case isProductAndVersion(args):
				if err := timeout.Check(); err != nil {
					return err
				}
				t := retrial{remote: &b.remote, list: b.eachOfVersion, timeout: timeout, out: Printer{env, b.json}}
				return t.run(cmd.Context(), api.PackagesQuery{Product: args[0], Version: args[1]})
			case len(args) == 0:
				return errmsg.New(ErrUsage, remedy.Say("pass package IDs, or filters such as --failed"), "no packages selected")
			}
			return b.named(cmd.Context(), args)
		},
	}
	b.flags(c.Flags())
	c.Flags().BoolVar(&failed, "failed", false, "retry all failed packages whose files are still stored, and wait for the verdicts")
	s.changeFlags(c.Flags())
	timeout.Add(c.Flags(), 30*time.Minute)
	return c
}

// eachOfVersion is an eachPackage for all spellings of q.Version.
func (r *remote) eachOfVersion(ctx context.Context, q api.PackagesQuery, _ int, f func(catalog.Package)) error {
	packages, err := r.packagesOfVersion(ctx, q.Product, q.Version)
	for _, p := range packages {
		f(p)
	}
	return err
}

// A retrial validates packages again.
type retrial struct {
	*remote
	list    eachPackage
	timeout Timeout
	out     Printer

	mu      sync.Mutex
	results map[outcome]int
}

// An outcome is what became of a package that was to be validated again.
type outcome int

const (
	passed    outcome = iota // it is good
	rejected                 // it failed again
	gone                     // its files are no longer stored
	undecided                // there is no verdict
)

// A retried package is one line of `package retry --failed --json`.
type retried struct {
	catalog.Package
	Problem string `json:"problem,omitempty"` // why there is no new verdict
}

func (t *retrial) run(ctx context.Context, q api.PackagesQuery) error {
	kept, old, err := t.candidates(ctx, q)
	if err != nil {
		return err
	}
	t.out.Env.PrintPlan(render.RetryPlan(kept, old)...)
	t.results = map[outcome]int{gone: old}
	g, gctx := errgroup.WithContext(ctx)
	g.SetLimit(retryLanes)
	for _, pkg := range kept {
		g.Go(func() error { return t.retry(gctx, pkg) })
	}
	if err := g.Wait(); err != nil {
		return err
	}
	return t.summary()
}

// candidates lists the failed and stuck packages whose files may be stored, oldest first, and counts the others. Whether the
// time of a package is over only the leader can tell, by the clock of the cluster. That is past the last verdict.
func (t *retrial) candidates(ctx context.Context, q api.PackagesQuery) (kept []catalog.Package, old int, err error) {
	var now catalog.ClusterTime
	note := func(p catalog.Package) { now = max(now, p.Terminal) }
	if err := t.packages(ctx, api.PackagesQuery{}, pageSize, note); err != nil {
		return nil, 0, err
	}
	err = t.list(ctx, q, 0, func(p catalog.Package) {
		note(p)
		if api.ChangeRetry.Affects(p) {
			kept = append(kept, p)
		}
	})
	all := len(kept)
	kept = slices.DeleteFunc(kept, func(p catalog.Package) bool {
		isOld := p.Terminal > 0 && now >= p.Terminal+schema.KeepFailed
		return isOld && p.Pin == ""
	})
	slices.Reverse(kept)
	return kept, all - len(kept), err
}

// retry validates one package again and prints the verdict. Its error ends the others.
func (t *retrial) retry(ctx context.Context, old catalog.Package) error {
	err := t.Do(ctx, func(ctx context.Context, c *api.Client) error { return c.Retry(ctx, old.ID) })
	if errors.Is(err, catalog.ErrConflict) || errors.Is(err, catalog.ErrNotFound) {
		return t.tell(gone, retried{old, errmsg.Line(err)})
	}
	if err != nil {
		return err
	}
	st := api.PackageStatus{Package: old}
	err = t.timeout.Wait(ctx, func(ctx context.Context) (bool, string, error) {
		err := t.Do(ctx, func(ctx context.Context, c *api.Client) (err error) {
			st, err = c.Package(ctx, old.ID, AnswerTimeout/2)
			return err
		})
		judged := st.State != catalog.StateCommitted && st.VerdictIndex != old.VerdictIndex // a server may be behind
		return judged, "package " + string(old.ID) + " is waiting for validation", err
	})
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case err != nil:
		return t.tell(undecided, retried{st.Package, errmsg.Line(err)})
	case st.State == catalog.StateGood:
		return t.tell(passed, retried{Package: st.Package})
	case st.State == catalog.StateFailed:
		return t.tell(rejected, retried{Package: st.Package})
	}
	return t.tell(undecided, retried{st.Package, st.Reason})
}

// tell prints what became of a package.
func (t *retrial) tell(o outcome, p retried) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.results[o]++
	return t.out.Print(p, func(w io.Writer) error {
		line := fmt.Sprintf("%-8s package %s, %s %s", p.State, p.ID, p.Product, p.Version)
		if o == rejected {
			line += ": " + render.Count(p.Errors, "error") + ", see `symkeep package show " + string(p.ID) + "`"
		}
		if p.Problem != "" {
			line += ": " + p.Problem
		}
		_, err := fmt.Fprintln(w, render.CleanLine(line))
		return err
	})
}

func (t *retrial) summary() error {
	if !t.out.JSON {
		_, err := fmt.Fprintf(t.out.Env.Stdout, "%s good now, %s failed again, %s no longer stored, %s without a verdict\n",
			render.Number(t.results[passed]), render.Number(t.results[rejected]), render.Number(t.results[gone]), render.Number(t.results[undecided]))
		if err != nil {
			return err
		}
	}
	if t.results[undecided] > 0 {
		return &ExitError{Code: ExitUnavailable}
	}
	return nil
}

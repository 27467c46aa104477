package notify

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"symkeep/internal/catalog"
)

// GitHub and GitLab show the status that arrived last. So a repository gets one request at a time, and the leader skips
// a status if it may arrive after a newer one. The decision uses the notices in the catalog, so it also holds after a
// change of the leader, a restart and `symkeep notify retry`.

var errOutdated = errors.New("a newer verdict has superseded this commit status")

// checkOrder returns errOutdated if the status of p must not be sent. seq is the log index of its verdict.
func (w *Worker) checkOrder(ctx context.Context, seq uint64, p catalog.Package, part delivery) error {
	rules := w.Outbox.Settings().NotifyRules
	outdated, err := w.Outbox.AnyLater(ctx, seq, func(n catalog.Notice, q catalog.Package) bool {
		return slices.ContainsFunc(rules, func(r catalog.NotifyRule) bool {
			follows := part.inOrder && r.Name == part.rule.Name && n.State == catalog.NoticePending && !isHandled(n, ruleTarget(r))
			return !follows && apiOf(r) == apiOf(part.rule) && sameStatus(r, p, q) && wantsStatus(r, n, q)
		})
	})
	switch {
	case err != nil:
		return fmt.Errorf("%w: cannot check for a newer verdict: %w", ErrDown, err)
	case outdated:
		return errOutdated
	}
	return nil
}

// sameStatus reports whether the status of one package replaces the status of the other.
func sameStatus(r catalog.NotifyRule, p, q catalog.Package) bool {
	return strings.EqualFold(statusCommit(r, p), statusCommit(r, q)) &&
		strings.EqualFold(p.Labels[catalog.LabelRepo], q.Labels[catalog.LabelRepo]) &&
		strings.EqualFold(statusName(p), statusName(q)) &&
		(!isGitLab(r) || maySharePipeline(p, q))
}

// wantsStatus reports whether a rule sets a status for a notice. It counts every good package as fixed.
func wantsStatus(r catalog.NotifyRule, n catalog.Notice, p catalog.Package) bool {
	o := outcomeOf(p, n)
	if isSilent(p, o) {
		return false
	}
	if o == catalog.OutcomeGood {
		o = catalog.OutcomeFixed
	}
	return r.Applies(p.Product, p.Labels[catalog.LabelBranch]) && r.Wants(o) && hasStatus(r, p)
}

// isWithdrawn reports whether `symkeep package retry` has removed the verdict of a notice. The package has no errors until
// its next verdict, but it is not good.
func isWithdrawn(n catalog.Notice, p catalog.Package) bool {
	undecided := func(s catalog.State) bool { return s == catalog.StateCommitted || s == catalog.StateStuck }
	return n.Kind == catalog.NoticeVerdict && (undecided(p.State) || undecided(p.Previous))
}

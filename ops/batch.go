package ops

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
)

// A batch changes one package after the other, and prints what each is then.
type batch struct {
	remote
	env    Env
	what   api.Change
	change changeFunc
	reason api.DeleteRequest
	yes    bool

	byID    bool
	skipped int // protected packages
}

// asks reports whether the command asks a person before it changes packages.
func (b *batch) asks() bool { return b.what == api.ChangePurge && !b.yes && b.env.Terminal != nil }

// confirm returns nil if the command may carry out a plan that it has printed.
func (b *batch) confirm(ctx context.Context, plan api.PackagesPlan) error {
	switch {
	case b.asks():
		return b.env.confirm(ctx, "Purge "+render.Count(len(plan.Packages), "package")+"?")
	case b.what.Deletes() && !b.yes:
		return ErrNeedsYes
	}
	return nil
}

// carryOut prints the plan for a filter, and changes its packages. If targeted is set, a purge fails unless it erases every match.
func (b *batch) carryOut(ctx context.Context, plan api.PackagesPlan, targeted bool, notes ...string) error {
	protected := catalog.PackageID("ID") // the plan lists them
	if plan.Pinned == 1 && len(plan.Kept) == 1 {
		protected = plan.Kept[0].ID
	}
	if b.what == api.ChangeDelete && plan.Pinned > 0 {
		notes = append(notes, fmt.Sprintf("to delete a protected package anyway, run `symkeep package unpin %s` and `symkeep package delete %[1]s`", protected))
	}
	if err := printPlan(b.env, b.what, plan, notes...); err != nil {
		return err
	}
	b.skipped = plan.Pinned
	if len(plan.Packages) > 0 {
		if err := b.confirm(ctx, plan); err != nil {
			return err
		}
		if err := b.selected(ctx, plan.Packages); err != nil {
			return err
		}
	}
	if b.what == api.ChangePurge && targeted && b.skipped > 0 {
		return errmsg.New(nil, remedy.Say("to erase one, run `symkeep package unpin %s` and `symkeep package purge %[1]s`", protected),
			"the purge skipped %s, whose files are still stored", render.Count(b.skipped, "protected package"))
	}
	return nil
}

// becameProtected reports whether a deletion was rejected because the package has been protected since the plan was made.
func (b *batch) becameProtected(ctx context.Context, id catalog.PackageID, rejection error) bool {
	if !b.what.Deletes() || !errors.Is(rejection, catalog.ErrConflict) {
		return false
	}
	st, err := Send(ctx, &b.Servers, (*api.Client).PackageDetails, id)
	return err == nil && st.Protection != nil
}

// announce prints what a deletion of named packages costs, and asks a person before a purge.
func (b *batch) announce(ctx context.Context, ids []catalog.PackageID) error {
	plan, err := sendLong(ctx, &b.Servers, (*api.Client).PlanPackages, api.PlanRequest{Change: b.what, Packages: ids})
	if !b.asks() {
		if err != nil && !isRefusal(err) {
			return err
		}
		for _, line := range render.Losses(b.what, plan) {
			render.Wrap(b.env.Stderr, "warning: ", line)
		}
		if b.what == api.ChangePurge && plan.Shared > 0 {
			render.Wrap(b.env.Stderr, "note: ", render.Size(plan.Shared)+" will not be erased, because other packages contain the same files")
		}
		for _, line := range render.RemainingFiles(plan) {
			render.Wrap(b.env.Stderr, "warning: ", line)
		}
		if plan.Bucket != "" {
			render.Wrap(b.env.Stderr, "note: ", plan.Bucket)
		}
		return nil
	}
	if err != nil || len(plan.Packages) == 0 { // then each package is refused with its reason, or is purged already
		return err
	}
	if err := printPlan(b.env, b.what, plan); err != nil {
		return err
	}
	return b.confirm(ctx, plan)
}

// isRefusal reports whether a server has refused a request. A deletion itself explains better than its plan why it is refused.
func isRefusal(err error) bool {
	var answer *api.Error
	return errors.As(err, &answer) && answer.Status < http.StatusInternalServerError
}

// named changes the packages of a command line, and ends at an error. Nothing is changed if one of the ids is none.
func (b *batch) named(ctx context.Context, args []string) error {
	b.byID = true
	ids, err := b.packageIDs(ctx, args)
	if err != nil {
		return err
	}
	if b.what.Deletes() {
		if err := b.announce(ctx, ids); err != nil {
			return err
		}
	}
	for _, id := range ids {
		if err := b.one(ctx, id); err != nil {
			return err
		}
	}
	if b.what == api.ChangeUnpin {
		return b.warnOfReleases(ctx, ids)
	}
	return nil
}

// warnOfReleases names the pinned releases that lose files if packages are removed, now that they are unpinned.
func (b *batch) warnOfReleases(ctx context.Context, ids []catalog.PackageID) error {
	plan, err := sendLong(ctx, &b.Servers, (*api.Client).PlanPackages, api.PlanRequest{Change: api.ChangePurge, Packages: ids})
	if err != nil {
		return fmt.Errorf("the packages are unpinned, but it is unknown which releases need them: %w", err)
	}
	for _, p := range plan.Overridden {
		render.Wrap(b.env.Stderr, "warning: ", fmt.Sprintf("package %s can now be deleted or purged by its ID, which takes files from %s", p.Package, render.PinnedReleases(p)))
	}
	return nil
}

// selected changes the packages of a plan. It goes on after a package that cannot be changed, and ends if no server can be
// reached. A second call of the command changes the rest.
func (b *batch) selected(ctx context.Context, ids []catalog.PackageID) error {
	b.reason.UnlessProtected = b.what.Deletes() || b.what == api.ChangeUnpin
	changed, failed := 0, 0
	defer func() {
		if !b.json {
			fmt.Fprintf(b.env.Stdout, "%s: %s of %s, %s failed\n", b.what, render.Number(changed), render.Count(len(ids), "package"), render.Number(failed))
		}
	}()
	for _, id := range ids {
		err := b.one(ctx, id)
		switch {
		case err == nil:
			changed++
		case b.becameProtected(ctx, id, err):
			b.skipped++
			b.env.PrintError("skipped: ", err)
		case errors.Is(err, catalog.ErrConflict), errors.Is(err, catalog.ErrNotFound):
			failed++
			b.env.PrintError("", err)
		default:
			return err
		}
	}
	if failed > 0 {
		return &ExitError{Code: ExitFailure}
	}
	return nil
}

func (b *batch) one(ctx context.Context, id catalog.PackageID) error {
	var st api.PackageStatus
	do := b.Do
	if b.what.Deletes() { // the server makes a plan for the package
		do = b.doLong
	}
	err := do(ctx, func(ctx context.Context, c *api.Client) (err error) {
		if err = b.change(c, ctx, id, b.reason); err == nil {
			st, err = c.Package(ctx, id, 0)
		}
		return err
	})
	if err != nil {
		return err
	}
	if b.what == api.ChangeUnpin && b.byID && st.Pin != "" {
		render.Wrap(b.env.Stderr, "warning: ", fmt.Sprintf("package %s is still %s", id, st.Pin))
	}
	if b.what == api.ChangeUndelete && st.Pin != "" {
		render.Wrap(b.env.Stderr, "note: ", fmt.Sprintf("package %s is %s, so it does not expire until you unpin it", id, st.Pin))
	}
	return Printer{b.env, b.json}.Line(st.Package, "%s", render.Clean(fmt.Sprintf("package %s of %s %s is %s", st.ID, st.Product, st.Version, b.outcome(st))))
}

// outcome describes a package after the change.
func (b *batch) outcome(st api.PackageStatus) string {
	switch {
	case b.what == api.ChangeUnpin && st.Pin == "":
		return "no longer pinned"
	case b.what == api.ChangePin && st.Pin != "":
		return "pinned"
	case st.State == catalog.StateCommitted:
		return "waiting for its verdict"
	}
	return render.State(st.State)
}

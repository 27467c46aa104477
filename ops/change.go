package ops

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
)

// A changeFunc changes one package. The request says who asks for it and why.
type changeFunc func(c *api.Client, ctx context.Context, id catalog.PackageID, r api.DeleteRequest) error

// withoutReason adapts a change for which no reason is recorded.
func withoutReason(f func(*api.Client, context.Context, catalog.PackageID) error) changeFunc {
	return func(c *api.Client, ctx context.Context, id catalog.PackageID, _ api.DeleteRequest) error {
		return f(c, ctx, id)
	}
}

// changeHelp contains the descriptions of the commands that changeCommand creates.
var changeHelp = map[api.Change]string{
	api.ChangeDelete: "Stop serving packages and move them to the trash, where they are listed as \"trashed\". You can\n" +
		"restore them for 14 days with `symkeep package undelete`. Their disk space is freed after about\n" +
		"16 days.\n\n" +
		"Select packages by ID or with filters. With filters, the command does a dry run unless you pass\n" +
		"--yes. Pinned packages must be unpinned first.",
	api.ChangePurge: "Erase packages immediately, for example because they contain a secret. This cannot be undone.\n" +
		"Files that other packages also contain are kept.\n\n" +
		"Select packages by ID or with filters. In a terminal, the command asks for confirmation. In a\n" +
		"script, purging by filter is a dry run unless you pass --yes.",
	api.ChangePin: "Protect packages from retention rules and accidental deletion. Pin every release that you ship.\n" +
		"Select packages by ID, by product and version, or with filters.",
	api.ChangeUnpin: "Remove the protection from pinned packages, including those pinned by a Git tag. Retention rules\n" +
		"then apply to them again. Select packages by ID, by product and version, or with filters.",
	api.ChangeUndelete: "Restore packages that were deleted in the last 14 days. Select them by ID or with filters. Purged\n" +
		"packages cannot be restored. If the cluster has retention rules, restored packages are pinned so\n" +
		"that the rules do not delete them again.",
}

func packageDelete(env Env) *cobra.Command {
	return changeCommand(env, api.ChangeDelete, "delete packages, with 14 days to undo it",
		[2]string{"--reason 'wrong branch'", "--branch 'feature/*' --older-than 90d"}, (*api.Client).Delete)
}

func packagePurge(env Env) *cobra.Command {
	return changeCommand(env, api.ChangePurge, "permanently erase packages and their files from all nodes",
		[2]string{"--reason 'contains a password'", "--product app --version '1.2.*'"}, (*api.Client).Purge)
}

func packagePin(env Env) *cobra.Command {
	return changeCommand(env, api.ChangePin, "protect packages from deletion",
		[2]string{"--reason 'shipped to customers'", "--product app --label channel=stable"}, (*api.Client).Pin)
}

func packageUnpin(env Env) *cobra.Command {
	return changeCommand(env, api.ChangeUnpin, "allow pinned packages to be deleted again",
		[2]string{"", "--product app --version '1.*'"}, withoutReason((*api.Client).Unpin))
}

func packageUndelete(env Env) *cobra.Command {
	return changeCommand(env, api.ChangeUndelete, "restore packages that were deleted in the last 14 days",
		[2]string{"", "--product app --since 7d"}, withoutReason((*api.Client).Undelete))
}

// changeCommand returns a command that changes the packages that are named, or those that filters select. The examples are
// the end of a call with an id, and the filters of another one.
func changeCommand(env Env, what api.Change, short string, examples [2]string, change changeFunc) *cobra.Command {
	var s selection
	b := batch{env: env, what: what, change: change, reason: api.DeleteRequest{By: env.User}}
	example := func(args, more string) string {
		return strings.TrimRight("  symkeep package "+string(what)+" "+args+" "+more, " ")
	}
	acceptsVersion := what == api.ChangePin || what == api.ChangeUnpin
	c := &cobra.Command{
		Use: string(what) + " [ID...]", Short: short, Long: changeHelp[what],
		Example: example("01JD3Z8QGQ4T6V2W8XN5RAYE7B", examples[0]) + "\n" + example(examples[1], ""),
		Args:    cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			filter, err := typed(cmd.Flags())
			switch {
			case err != nil:
				return err
			case filter == "" && len(args) == 0:
				return Usage("no packages selected: pass package IDs, or filters such as --product")
			case filter != "" && len(args) > 0:
				return Usage("%s cannot be combined with %s: pass either package IDs or filters", filter, args[0])
			case acceptsVersion && isProductAndVersion(args):
				return b.pinOrUnpinVersion(cmd.Context(), args[0], args[1])
			case filter == "":
				return b.named(cmd.Context(), args)
			}
			plan, err := s.plan(cmd.Context(), &b.remote, what)
			if err != nil {
				return err
			}
			if err := printPlan(env, what, plan); err != nil || len(plan.Packages) == 0 {
				return err
			}
			if err := b.confirm(cmd.Context(), plan); err != nil {
				return err
			}
			return b.selected(cmd.Context(), plan.Packages)
		},
	}
	if acceptsVersion {
		c.Use = string(what) + " [ID... | PRODUCT VERSION]"
		c.Example = example("app 1.2.3", examples[0]) + "\n" + c.Example
	}
	b.flags(c.Flags())
	s.changeFlags(c.Flags())
	if what == api.ChangeDelete || what == api.ChangePurge || what == api.ChangePin {
		c.Flags().StringVar(&b.reason.Reason, "reason", "", "reason to record with the package")
	}
	switch what {
	case api.ChangeDelete:
		c.Flags().BoolVar(&b.yes, "yes", false, "confirm a deletion by filter; without this flag, the command does a dry run")
	case api.ChangePurge:
		c.Flags().BoolVar(&b.yes, "yes", false, "skip the confirmation prompt; scripts need this flag to purge by filter")
	default:
		AcceptYes(c.Flags())
	}
	return c
}

// printPlan tells on standard error which packages a change affects.
func printPlan(env Env, what api.Change, p api.PackagesPlan) error {
	lines := render.ChangePlan(what, p)
	env.PrintPlan(lines[0])
	if len(p.Listed) > 0 {
		const indent = "      "
		var table bytes.Buffer
		w, now := render.Like(env.Stderr, &table, len(indent)), time.Now()
		rows := [][]string{{"PACKAGE", "STATE", "PRODUCT", "VERSION", "BRANCH", "SIZE", "OPENED"}}
		for _, pkg := range p.Listed {
			rows = append(rows, []string{render.PackageID(w, pkg.ID), string(pkg.State), pkg.Product, pkg.Version, pkg.Labels[catalog.LabelBranch],
				render.Size(pkg.Bytes), render.When(w, pkg.OpenedAt, now)})
		}
		if more := len(p.Packages) - len(p.Listed); more > 0 {
			rows = append(rows, []string{"and " + render.Number(more) + " more"})
		}
		if err := render.Table(w, rows, "SIZE", "STATE"); err != nil {
			return err
		}
		for line := range strings.Lines(table.String()) {
			fmt.Fprint(env.Stderr, indent, line)
		}
	}
	for _, line := range lines[1:] {
		render.Wrap(env.Stderr, "      ", line)
	}
	return nil
}

// A batch changes one package after the other, and prints what each is then.
type batch struct {
	remote
	env    Env
	what   api.Change
	change changeFunc
	reason api.DeleteRequest
	yes    bool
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

// announce prints what a deletion of named packages costs, and asks a person before a purge.
func (b *batch) announce(ctx context.Context, ids []catalog.PackageID) error {
	plan, err := Send(ctx, &b.Servers, (*api.Client).PlanPackages, api.PlanRequest{Change: b.what, Packages: ids})
	if !b.asks() {
		if err != nil && !isRefusal(err) {
			return err
		}
		for _, line := range render.Losses(plan) {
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

// isRefusal reports whether a server has refused a request. A server of a former version makes no plans, and a deletion itself
// explains better than its plan why it is refused.
func isRefusal(err error) bool {
	var answer *api.Error
	return errors.As(err, &answer) && answer.Status < http.StatusInternalServerError
}

// named changes the packages of a command line, and ends at an error. Nothing is changed if one of the ids is none.
func (b *batch) named(ctx context.Context, args []string) error {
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
	return nil
}

// selected changes the packages of a plan. It goes on after a package that cannot be changed, and ends if no server can be
// reached. A second call of the command changes the rest.
func (b *batch) selected(ctx context.Context, ids []catalog.PackageID) error {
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
		case errors.Is(err, catalog.ErrConflict), errors.Is(err, catalog.ErrNotFound):
			failed++
			render.Wrap(b.env.Stderr, "", render.ErrorText(catalog.Text(err)))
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
	err := b.Do(ctx, func(ctx context.Context, c *api.Client) (err error) {
		if err = b.change(c, ctx, id, b.reason); err == nil {
			st, err = c.Package(ctx, id, 0)
		}
		return err
	})
	if err != nil {
		return err
	}
	return Printer{b.env, b.json}.Line(st.Package, "%s", render.Clean(fmt.Sprintf("package %s: %s %s is %s", st.ID, st.Product, st.Version, st.State)))
}

package ops

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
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
	api.ChangeDelete: "Stop serving packages and move them to the trash. You can\n" +
		"restore them for 14 days with `symkeep package undelete`. Their disk space is freed after about\n" +
		"16 days.\n\n" +
		"Select packages by ID, by product and version, or with filters. Except with IDs, the command does\n" +
		"a dry run unless you pass --yes, and skips the packages that a pinned release needs. To delete\n" +
		"one of those by its ID, first run `symkeep package unpin ID`.",
	api.ChangePurge: "Erase packages immediately, for example because they contain a secret. This cannot be undone.\n" +
		"Files that other packages also contain are kept, and the command names those packages.\n\n" +
		"Select packages by ID, by product and version, or with filters. In a terminal, the command asks\n" +
		"for confirmation. In a script, purging without IDs is a dry run unless you pass --yes.\n\n" +
		"To erase a package that a pinned release needs, run `symkeep package unpin ID`, and purge it by its\n" +
		"ID. If a purge by version, with --since, or by product alone skips one, the exit status is 1.",
	api.ChangePin: "Protect packages from retention rules and accidental deletion. Pin every release that you ship.\n" +
		"PRODUCT VERSION pins the whole release, including its failed and later pushes. IDs and filters\n" +
		"pin only the selected packages.",
	api.ChangeUnpin: "Remove the protection from pinned packages, including those pinned by a Git tag. Retention rules\n" +
		"then apply to them again. PRODUCT VERSION unpins the whole release. IDs and filters take only the\n" +
		"selected packages out of their release.\n\n" +
		"A package that you unpin by its ID can then be deleted or purged by its ID, even if a release\n" +
		"needs it. The command names those releases. Retention and filters still keep what they need.",
	api.ChangeUndelete: "Restore packages that were deleted in the last 14 days. Select them by ID, by product and version,\n" +
		"or with filters. Purged packages cannot be restored. If the cluster has retention rules, restored\n" +
		"packages are pinned so that the rules do not delete them again.",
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
		[2]string{"", "--product app --version '1.*'"}, (*api.Client).Unpin)
}

func packageUndelete(env Env) *cobra.Command {
	return changeCommand(env, api.ChangeUndelete, "restore packages that were deleted in the last 14 days",
		[2]string{"", "--product app --deleted-since 7d"}, withoutReason((*api.Client).Undelete))
}

// changeCommand returns a command that changes the packages that are named, or those that filters select. The examples are
// the end of a call with an id, and the filters of another one.
func changeCommand(env Env, what api.Change, short string, examples [2]string, change changeFunc) *cobra.Command {
	var s selection
	var commit string
	b := batch{env: env, what: what, change: change, reason: api.DeleteRequest{By: env.User}}
	example := func(args, more string) string {
		return strings.TrimRight("  symkeep package "+string(what)+" "+args+" "+more, " ")
	}
	c := &cobra.Command{
		Use: string(what) + " [ID... | PRODUCT VERSION]", Short: short, Long: changeHelp[what],
		Example: example("app 1.2.3", examples[0]) + "\n" + example("01JD3Z8QGQ4T6V2W8XN5RAYE7B", examples[0]) + "\n" + example(examples[1], ""),
		Args:    cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			filter, err := typed(cmd.Flags())
			switch {
			case cmd.Flags().Changed("commit"):
				return b.pinCommit(cmd.Context(), args, commit)
			case err != nil:
				return err
			case filter == "" && len(args) == 0:
				return errmsg.New(ErrUsage, remedy.Say("pass package IDs, or filters such as --product"), "no packages selected")
			case filter != "" && len(args) > 0:
				return errmsg.New(ErrUsage, remedy.Say("pass either package IDs or filters"), "%s cannot be combined with %s", filter, args[0])
			case isProductAndVersion(args):
				return b.changeVersion(cmd.Context(), args[0], args[1])
			case filter == "":
				return b.named(cmd.Context(), args)
			}
			plan, err := s.plan(cmd.Context(), &b.remote, what)
			if err != nil {
				return err
			}
			notes := s.cutoffs(time.Now())
			if what == api.ChangeUndelete && s.since != "" {
				notes = append(notes, "to select packages by when they were deleted, use --deleted-since")
			}
			return b.carryOut(cmd.Context(), plan, s.targetsBuilds(), notes...)
		},
	}
	b.flags(c.Flags())
	s.changeFlags(c.Flags())
	if what == api.ChangeDelete || what == api.ChangePurge || what == api.ChangePin {
		c.Flags().StringVar(&b.reason.Reason, "reason", "", "reason to record with the package")
	}
	if what == api.ChangePin {
		c.Flags().StringVar(&commit, "commit", "", "with PRODUCT VERSION, add only the builds of this `HASH` to a release that is already pinned")
		c.Flags().SetAnnotation("commit", OnlyTyped, nil)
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
func printPlan(env Env, what api.Change, p api.PackagesPlan, notes ...string) error {
	lines := append(render.ChangePlan(what, p), notes...)
	env.PrintPlan(lines[0])
	if len(p.Listed) > 0 {
		const indent = "      "
		var table bytes.Buffer
		w, now := render.Like(env.Stderr, &table, len(indent)), time.Now()
		rows := [][]string{{"PACKAGE", "STATE", "PRODUCT", "VERSION", "BRANCH", "SIZE", "PUSHED"}}
		for _, pkg := range p.Listed {
			rows = append(rows, []string{render.PackageID(w, pkg.ID), render.State(pkg.State), pkg.Product, pkg.Version, pkg.Labels[catalog.LabelBranch],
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

// Package release has the commands of `symkeep release`. A node finds the gaps; this package reads the shipped files, and prints
// the answer.
package release

import (
	"context"
	"errors"
	"io"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/ops"
	"symkeep/ops/push/ci"
)

// Command is `symkeep release`.
func Command(env ops.Env) *cobra.Command {
	var servers ops.Servers
	var q api.ReleaseRequest
	var exclude []string
	var json bool
	c := &cobra.Command{
		Use:   "check PRODUCT VERSION [PATH...]",
		Short: "check that a version has debug symbols for all its platforms",
		Long: "Check that you will be able to debug a version before you ship it. The output lists each platform,\n" +
			"followed by any gaps: failed pushes, binaries without line information, and platforms or binaries\n" +
			"that earlier versions included but this one doesn't.\n\n" +
			"To check what you ship as well, pass the files, directories or archives as PATHs. Every binary in\n" +
			"them must match a pushed build. Only file names and IDs are sent to the server.\n\n" +
			"If a shipped file's symbols belong to another build, the command records that dependency, and\n" +
			"retention keeps those symbols as long as it keeps the checked build. Recording requires permission\n" +
			"to push PRODUCT; without it, the command prints a warning.\n\n" +
			"The exit status is 0 if the version is complete, 1 if it does not exist, 3 if it has gaps, and 4\n" +
			"if a push has no verdict yet or no node is up to date.",
		Example: "  symkeep release check shop 2.3.0\n  symkeep release check shop 2.3.0 dist/\n" +
			"  symkeep release check shop 2.3.0 --ignore \"Windows x86\" --ignore \"zlib*.dll\"",
		Args: ops.Args(2, -1, "a PRODUCT, a VERSION and any number of PATHs"),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			q.Product, q.Version = args[0], args[1]
			if q.Shipped, err = readShipped(cmd.Context(), args[2:], exclude, env.Stderr); err != nil {
				return err
			}
			if len(q.Shipped) > 0 {
				q.Commit = checkedOutCommit(cmd.Context())
			}
			r, err := checkAndRecord(cmd.Context(), &servers, q, env.Stderr)
			if err != nil {
				return err
			}
			if err := (ops.Printer{Env: env, JSON: json}).Print(r, func(w io.Writer) error { return write(w, r, acceptAllCommand(args, exclude)) }); err != nil {
				return err
			}
			return exitStatus(r)
		},
	}
	f := c.Flags()
	servers.Add(f)
	ops.JSONFlag(f, &json)
	f.StringVar(&q.Previous, "previous", "", "compare with this `VERSION` instead of the previous release; use none to skip the comparison")
	f.StringSliceVar(&q.Ignore, "ignore", nil, "for this run only, ignore gaps that match a platform, file `NAME`, directory, "+
		"PLATFORM/NAME or package ID; * is a wildcard; may be repeated")
	f.StringArrayVar(&exclude, "exclude", nil, "skip files and directories that match this `GLOB`, such as '*.7z'; may be repeated")
	return ops.Group("release", "check releases for missing debug symbols", c, listCommand(env), acceptCommand(env), acceptedCommand(env), withdrawCommand(env),
		dependenciesCommand(env), alertsCommand(env))
}

// checkedOutCommit returns the CI job's commit, falling back to Git's HEAD. It returns "" if neither is known.
func checkedOutCommit(ctx context.Context) string {
	if commit := ci.Detect(os.Getenv).Commit; commit != "" {
		return commit
	}
	commit, _ := ci.Head(ctx)
	return commit
}

// acceptAllCommand returns the command that accepts the gaps which a check with the same arguments finds.
func acceptAllCommand(args, exclude []string) string {
	words := slices.Concat([]string{args[0], "--all"}, args[1:])
	for _, glob := range exclude {
		words = append(words, "--exclude", glob)
	}
	return "symkeep release accept " + render.CommandLine(words...)
}

// ask prefers the answer of a node that is up to date.
func ask(ctx context.Context, servers *ops.Servers, q api.ReleaseRequest) (r api.Release, err error) {
	err = servers.Try(ctx, ops.AnswerTimeout, func(ctx context.Context, c *api.Client) (bool, error) {
		answer, err := c.CheckRelease(ctx, q)
		if err == nil {
			r = answer
		}
		return answer.Behind == "", err
	})
	if r.Version != "" {
		return r, nil
	}
	return r, explain(err)
}

// explain gives a refusal its exit status and a plain text.
func explain(err error) error {
	var refusal *api.Error
	switch {
	case errors.Is(err, catalog.ErrInvalid):
		return ops.Usage("%w", err)
	case errors.As(err, &refusal) && refusal.Code == api.CodeNotFound:
		return errmsg.New(nil, refusal.Remedy, "%s", refusal.Text)
	}
	return err
}

func exitStatus(r api.Release) error {
	switch {
	case r.Complete:
		return nil
	case r.Behind != "" || slices.ContainsFunc(r.Gaps, func(g api.ReleaseGap) bool { return g.Kind == api.GapUnfinished }):
		return &ops.ExitError{Code: ops.ExitUnavailable}
	}
	return &ops.ExitError{Code: ops.ExitVerdict}
}

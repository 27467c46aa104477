package release

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
	"symkeep/ops"
)

// A session holds the server and output flags that the release commands share.
type session struct {
	ops.Printer
	servers ops.Servers
}

// newSession adds the shared flags to c.
func newSession(env ops.Env, c *cobra.Command) *session {
	s := &session{Printer: ops.Printer{Env: env}}
	s.servers.Add(c.Flags())
	ops.JSONFlag(c.Flags(), &s.JSON)
	return s
}

func acceptCommand(env ops.Env) *cobra.Command {
	c := &cobra.Command{
		Use:   "accept PRODUCT {PATTERN... | --all VERSION [PATH...]}",
		Short: "accept known gaps so that they no longer fail the check",
		Long: "Accept gaps that you don't intend to fix, such as third-party libraries without debug symbols.\n" +
			"From then on, `release check` reports them as notes, for all users. Binaries without line\n" +
			"information also pass `push --require lines`.\n\n" +
			"PATTERN is a platform, a file name, a directory or PLATFORM/NAME, with * as a wildcard. Patterns\n" +
			"apply to all versions of the product.\n\n" +
			"With --all, accept exactly the gaps that `release check` finds for VERSION and the PATHs. This\n" +
			"covers those files in VERSION and in the versions that follow it, but not on other release\n" +
			"branches. Files that a hotfix or beta leaves out are still expected in the next full release.\n\n" +
			"Failed pushes, lost files and mismatched builds cannot be accepted. If such a gap remains after\n" +
			"--all, the command exits with the same status as `release check`.",
		Example: "  symkeep release accept shop vendor/ \"zlib*.dll\" --reason \"no symbols from the vendor\"\n  symkeep release accept shop --all 2.3.0 dist/",
		Args:    ops.Args(1, -1, "a PRODUCT followed by PATTERNs or --all"),
	}
	s := newSession(env, c)
	var q api.AcceptRequest
	var exclude []string
	c.Flags().StringVar(&q.Version, "all", "", "accept all current gaps in this `VERSION`")
	c.Flags().StringVar(&q.Reason, "reason", "", "explain why the gaps are accepted; the check shows this `TEXT` next to them")
	c.Flags().StringArrayVar(&exclude, "exclude", nil, "skip files and directories in the PATHs that match this `GLOB`; may be repeated")
	c.RunE = func(cmd *cobra.Command, args []string) error {
		q.Product = args[0]
		switch {
		case q.Version != "":
			return s.acceptAll(cmd.Context(), q, args[1:], exclude)
		case len(args) == 1 || len(exclude) > 0 || cmd.Flags().Changed("all"):
			return ops.Usage("specify either PATTERNs or --all VERSION; PATHs and --exclude can only be used with --all")
		}
		q.Patterns = args[1:]
		stored, err := ops.Send(cmd.Context(), &s.servers, (*api.Client).AcceptGaps, q)
		return s.printChange("accepted for "+q.Product, stored, err)
	}
	return c
}

// acceptAll checks a version and the shipped paths, and accepts every gap that can be accepted. If other gaps remain, it prints
// them and returns the check's exit status.
func (s *session) acceptAll(ctx context.Context, q api.AcceptRequest, paths, exclude []string) error {
	shipped, err := readShipped(ctx, paths, exclude, s.Env.Stderr)
	if err != nil {
		return err
	}
	r, err := ask(ctx, &s.servers, api.ReleaseRequest{Product: q.Product, Version: q.Version, Shipped: shipped, Commit: checkedOutCommit(ctx)})
	if err != nil {
		return err
	}
	if r.Behind != "" {
		return errmsg.Errorf(catalog.ErrUnavailable, "nothing was accepted because the list of gaps may be out of date: %s", r.Behind)
	}
	stored := api.Acceptances{Acceptances: []catalog.Acceptance{}}
	r.Gaps = q.AddGaps(r.Gaps) // leaves the gaps that cannot be accepted
	if len(q.Gaps) > 0 {
		stored, err = ops.Send(ctx, &s.servers, (*api.Client).AcceptGaps, q)
	}
	if err := s.printChange("accepted for "+q.Product, stored, err); err != nil || len(r.Gaps) == 0 {
		return err
	}
	writeGaps(s.Env.Stderr, "gap   ", r.Gaps, false)
	fmt.Fprintf(s.Env.Stderr, "\n%s cannot be accepted\n", render.Count(len(r.Gaps), "gap"))
	return exitStatus(r)
}

// printChange prints the acceptances that a request added or removed, after the label done, and warns about patterns that match
// nothing. If the request failed with err, it returns that error in the form for users.
func (s *session) printChange(done string, changed api.Acceptances, err error) error {
	if err != nil {
		return explain(err)
	}
	s.warn(changed.Warning)
	return s.Print(changed, func(w io.Writer) error {
		var names []string
		for _, a := range changed.Acceptances {
			if a.Kind != "" {
				a.Pattern += " (" + render.GapName(api.GapKind(a.Kind)) + ")"
			}
			names = append(names, a.Pattern)
		}
		if names == nil {
			return render.Wrap(w, "", "nothing to accept")
		}
		err := render.Wrap(w, "", done+": "+render.FirstOf(names, maxNames))
		if changed.Reach != "" {
			err = errors.Join(err, render.Wrap(w, "", changed.Reach))
		}
		for _, m := range changed.Matches {
			head := ""
			if m.Gaps == 0 {
				head = "warning: "
			}
			err = errors.Join(err, render.Wrap(w, head, render.PatternMatches(m, changed.Checked)))
		}
		return err
	})
}

func (s *session) warn(warning string) {
	if warning != "" {
		render.Wrap(s.Env.Stderr, "warning: ", warning)
	}
}

func acceptedCommand(env ops.Env) *cobra.Command {
	c := &cobra.Command{
		Use:     "accepted PRODUCT",
		Short:   "list a product's accepted gaps",
		Example: "  symkeep release accepted shop",
		Args:    ops.Args(1, 1, "a PRODUCT"),
	}
	s := newSession(env, c)
	c.RunE = func(cmd *cobra.Command, args []string) error {
		all, err := ops.Send(cmd.Context(), &s.servers, (*api.Client).Acceptances, args[0])
		if err != nil {
			return explain(err)
		}
		return s.Print(all, func(w io.Writer) error {
			if len(all.Acceptances) == 0 {
				return render.Wrap(w, "", args[0]+" has no accepted gaps")
			}
			rows := [][]string{{"PATTERN", "GAP", "BY", "ON", "REASON"}}
			for _, a := range all.Acceptances {
				rows = append(rows, []string{a.Pattern, render.AcceptedGaps(a), render.OrDash(a.By), a.At.Format(time.DateOnly), render.OrDash(a.Reason)})
			}
			return render.Table(w, rows)
		})
	}
	return c
}

func withdrawCommand(env ops.Env) *cobra.Command {
	c := &cobra.Command{
		Use:   "withdraw PRODUCT {PATTERN... | --all VERSION}",
		Short: "stop accepting gaps so that they fail the check again",
		Long: "Undo `release accept`, so that the gaps fail the check again. Specify each PATTERN exactly as\n" +
			"`release accepted` lists it. To withdraw a dependency, use `release dependencies --withdraw`.",
		Example: "  symkeep release withdraw shop vendor/\n  symkeep release withdraw shop --all 2.3.0",
		Args:    ops.Args(1, -1, "a PRODUCT followed by PATTERNs or --all"),
	}
	s := newSession(env, c)
	var q api.WithdrawRequest
	c.Flags().StringVar(&q.Version, "all", "", "stop accepting the gaps that were accepted for this `VERSION`")
	c.RunE = func(cmd *cobra.Command, args []string) error {
		q.Product, q.Patterns = args[0], args[1:]
		if len(q.Patterns) == 0 && q.Version == "" {
			return errmsg.New(ops.ErrUsage, remedy.Say("specify PATTERNs or --all VERSION"), "nothing to withdraw")
		}
		removed, err := ops.Send(cmd.Context(), &s.servers, (*api.Client).WithdrawAcceptances, q)
		return s.printChange("withdrawn for "+q.Product, removed, err)
	}
	return c
}

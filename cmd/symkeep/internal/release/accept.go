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
	"symkeep/internal/render"
	"symkeep/ops"
)

// A session has the flags that the commands share.
type session struct {
	ops.Printer
	servers ops.Servers
}

func newSession(env ops.Env, c *cobra.Command) *session {
	s := &session{Printer: ops.Printer{Env: env}}
	s.servers.Add(c.Flags())
	ops.JSONFlag(c.Flags(), &s.JSON)
	return s
}

func acceptCommand(env ops.Env) *cobra.Command {
	c := &cobra.Command{
		Use:   "accept PRODUCT {PATTERN... | --all VERSION [PATH...]}",
		Short: "accept gaps, so that they no longer fail the check",
		Long: "Turns gaps into notes for everybody. PATTERN is a platform, a file name, a folder or PLATFORM/NAME,\n" +
			"and * stands for any text. A pattern applies to all versions of the product.\n\n" +
			"--all accepts exactly the gaps that `release check` finds for VERSION and the PATHs. It covers\n" +
			"those files in VERSION and its descendants, but not on other release branches. What a hotfix or\n" +
			"beta leaves out is still expected in the next full release.\n\n" +
			"Nobody can accept a failed push, a lost file or another build. If such a gap remains after --all,\n" +
			"the exit status is that of the check.",
		Example: "  symkeep release accept shop vendor/ \"zlib*.dll\" --reason \"no symbols from the vendor\"\n  symkeep release accept shop --all 2.3.0 dist/",
		Args:    ops.Args(1, -1, "a PRODUCT, and PATTERNs or --all"),
	}
	s := newSession(env, c)
	var q api.AcceptRequest
	var exclude []string
	c.Flags().StringVar(&q.Version, "all", "", "accept the present gaps of this `VERSION`")
	c.Flags().StringVar(&q.Reason, "reason", "", "`TEXT` that the check shows with the gaps")
	c.Flags().StringArrayVar(&exclude, "exclude", nil, "`GLOB` of files and folders to skip in the PATHs; may be repeated")
	c.RunE = func(cmd *cobra.Command, args []string) error {
		switch q.Product = args[0]; {
		case q.Version != "":
			return s.acceptAll(cmd.Context(), q, args[1:], exclude)
		case len(args) == 1 || len(exclude) > 0 || cmd.Flags().Changed("all"):
			return ops.Usage("wanted either PATTERNs, or --all with a VERSION and any PATHs and --exclude")
		}
		q.Patterns = args[1:]
		stored, err := ops.Send(cmd.Context(), &s.servers, (*api.Client).AcceptGaps, q)
		return s.printChange("accepted for "+q.Product, stored, err)
	}
	return c
}

func (s *session) acceptAll(ctx context.Context, q api.AcceptRequest, paths, exclude []string) error {
	shipped, err := readShipped(ctx, paths, exclude, s.Env.Stderr)
	if err != nil {
		return err
	}
	r, err := ask(ctx, &s.servers, api.ReleaseRequest{Product: q.Product, Version: q.Version, Shipped: shipped})
	if err != nil {
		return err
	}
	if r.Behind != "" {
		return fmt.Errorf("nothing was accepted, because the gaps may be outdated: %s: %w", r.Behind, catalog.ErrUnavailable)
	}
	stored := api.Acceptances{Acceptances: []catalog.Acceptance{}}
	if r.Gaps = q.AddGaps(r.Gaps); len(q.Gaps) > 0 {
		stored, err = ops.Send(ctx, &s.servers, (*api.Client).AcceptGaps, q)
	}
	if err := s.printChange("accepted for "+q.Product, stored, err); err != nil || len(r.Gaps) == 0 {
		return err
	}
	writeGaps(s.Env.Stderr, "gap   ", r.Gaps, false)
	fmt.Fprintf(s.Env.Stderr, "\n%s cannot be accepted\n", render.Count(len(r.Gaps), "gap"))
	return exitStatus(r)
}

func (s *session) printChange(done string, changed api.Acceptances, err error) error {
	if err != nil {
		return explain(err)
	}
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

func acceptedCommand(env ops.Env) *cobra.Command {
	c := &cobra.Command{
		Use:     "accepted PRODUCT",
		Short:   "list the accepted gaps of a product",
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
		Use:     "withdraw PRODUCT {PATTERN... | --all VERSION}",
		Short:   "withdraw acceptances, so that their gaps count again",
		Long:    "Removes acceptances. Write each PATTERN as `release accepted` lists it.",
		Example: "  symkeep release withdraw shop vendor/\n  symkeep release withdraw shop --all 2.3.0",
		Args:    ops.Args(1, -1, "a PRODUCT, and PATTERNs or --all"),
	}
	s := newSession(env, c)
	var q api.WithdrawRequest
	c.Flags().StringVar(&q.Version, "all", "", "withdraw the gaps that were accepted in this `VERSION`")
	c.RunE = func(cmd *cobra.Command, args []string) error {
		if q.Product, q.Patterns = args[0], args[1:]; len(q.Patterns) == 0 && q.Version == "" {
			return ops.Usage("nothing to withdraw, wanted PATTERNs or --all VERSION")
		}
		removed, err := ops.Send(cmd.Context(), &s.servers, (*api.Client).WithdrawAcceptances, q)
		return s.printChange("withdrawn for "+q.Product, removed, err)
	}
	return c
}

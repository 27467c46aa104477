package release

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"symkeep/internal/api"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/ops"
)

// checkAndRecord checks a version and records its dependencies. A failure to record them is only a warning, because pipelines
// may run the check with a read-only token.
func checkAndRecord(ctx context.Context, servers *ops.Servers, q api.ReleaseRequest, warnings io.Writer) (api.Release, error) {
	r, err := ask(ctx, servers, q)
	if err != nil {
		return r, err
	}
	unrecorded := slices.DeleteFunc(slices.Clone(r.Dependencies), func(d api.ReleaseDependency) bool { return d.Recorded })
	if len(unrecorded) == 0 {
		return r, nil
	}
	_, err = ops.Send(ctx, servers, (*api.Client).RecordDependencies, q)
	if ctx.Err() != nil {
		return r, context.Cause(ctx)
	}
	if err != nil {
		warnUnprotected(warnings, r, render.Dependencies(unrecorded), err)
		return r, nil
	}
	// Retention may have deleted a dependency just before it was recorded, so only a second check is conclusive.
	return ask(ctx, servers, q)
}

// warnUnprotected warns that retention may delete the symbols in builds, because the dependency on them could not be recorded.
func warnUnprotected(w io.Writer, r api.Release, builds string, cause error) {
	render.Wrap(w, "warning: ", fmt.Sprintf("%s %s ships files from %s, and retention may delete their symbols. "+
		"Pin those builds, or fix this error and check again: %s", r.Product, r.Version, builds, errmsg.Line(cause)))
}

// writeDependencies lists the builds that retention keeps for the version.
func writeDependencies(w io.Writer, r api.Release) {
	recorded := slices.DeleteFunc(slices.Clone(r.Dependencies), func(d api.ReleaseDependency) bool { return !d.Recorded })
	if len(recorded) > 0 {
		render.Wrap(w, "", "Retention keeps the symbols from "+render.Dependencies(recorded)+" as long as it keeps this build.")
	}
	writeInherited(w, r.Product, r.Version, r.Inherited)
}

func writeInherited(w io.Writer, product, version string, inherited api.Inheritance) {
	if inherited.Packages > 0 {
		render.Wrap(w, "", render.Inheritance(inherited, product, version))
	}
}

func dependenciesCommand(env ops.Env) *cobra.Command {
	c := &cobra.Command{
		Use:   "dependencies PRODUCT VERSION",
		Short: "list or withdraw the files that a version ships from other builds",
		Long: "List the dependencies that `release check` has recorded for a version. Their symbols are kept as\n" +
			"long as the build that was checked. If the version did not ship a file after all, withdraw the\n" +
			"dependency, so that the other build can be deleted.\n\n" +
			"A pinned version also inherits the records of every check before its pin. These only protect files,\n" +
			"and never make the version incomplete.",
		Example: "  symkeep release dependencies game 1.0\n  symkeep release dependencies game 1.0 --withdraw libengine.so\n" +
			"  symkeep release dependencies game 1.0 --withdraw-inherited",
		Args: ops.Args(2, 2, "a PRODUCT and a VERSION"),
	}
	s := newSession(env, c)
	var q api.DependenciesRequest
	c.Flags().StringArrayVar(&q.Files, "withdraw", nil, "withdraw the dependencies with this `FILE` name or ID; may be repeated")
	c.Flags().SetAnnotation("withdraw", ops.OnlyTyped, nil)
	c.Flags().BoolVar(&q.Inherited, "withdraw-inherited", false, "withdraw all dependencies that the version has inherited from checks before its pin")
	c.Flags().SetAnnotation("withdraw-inherited", ops.OnlyTyped, nil)
	c.RunE = func(cmd *cobra.Command, args []string) error {
		q.Product, q.Version = args[0], args[1]
		send := (*api.Client).Dependencies
		if isWithdrawal(q) {
			send = (*api.Client).WithdrawDependencies
		}
		list, err := ops.Send(cmd.Context(), &s.servers, send, q)
		if err != nil {
			return explain(err)
		}
		return s.Print(list, func(w io.Writer) error { return writeRecorded(w, q, list) })
	}
	return c
}

func isWithdrawal(q api.DependenciesRequest) bool { return len(q.Files) > 0 || q.Inherited }

func writeRecorded(w io.Writer, q api.DependenciesRequest, list api.RecordedDependencies) error {
	if len(list.Dependencies) == 0 {
		kind := "recorded"
		if q.Inherited {
			kind = "inherited"
		}
		_, err := fmt.Fprintf(w, "This version has no %s dependencies.\n", kind)
		return err
	}
	rows := [][]string{{"ID", "FILE", "PLATFORM", "SYMBOLS FROM", "STATE"}}
	for _, d := range list.Dependencies {
		provider := strings.TrimSpace(d.Product + " " + d.Version)
		if d.Deleted != "" {
			provider = "deleted package " + string(d.Deleted)
		}
		state := "recorded"
		switch {
		case isWithdrawal(q):
			state = "withdrawn"
		case d.Inherited:
			state = "inherited"
		}
		rows = append(rows, []string{d.ID, d.File, d.Platform, cmp.Or(provider, "-"), state})
	}
	if err := render.Table(w, rows); err != nil {
		return err
	}
	if !isWithdrawal(q) {
		writeInherited(w, q.Product, q.Version, list.Inherited)
	}
	return nil
}

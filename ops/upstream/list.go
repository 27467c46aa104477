package upstream

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/internal/upstream"
	"symkeep/ops"
)

func listCommand(env ops.Env) *cobra.Command {
	var r remote
	c := &cobra.Command{
		Use:   "list",
		Short: "list the upstreams with their state, cached files and settings",
		Long: "List the upstream servers with their settings and cache usage.\n\n" +
			"The STATE column shows the worst state reported by any node:\n" +
			"  ok       the upstream is working\n" +
			"  failing  the last request returned an error or the wrong file\n" +
			"  down     the upstream is skipped until it responds again\n" +
			"  unused   the upstream has not been queried yet",
		Example: "  symkeep upstream list",
		Args:    ops.Args(0, 0, ""),
		RunE: func(cmd *cobra.Command, _ []string) error {
			list, err := ops.Ask(cmd.Context(), &r.Servers, (*api.Client).Upstreams)
			if err != nil {
				return err
			}
			return r.printer(env).Print(list, func(w io.Writer) error { return writeList(w, list) })
		},
	}
	r.flags(c.Flags())
	return c
}

func writeList(w io.Writer, list api.Upstreams) error {
	if len(list.Upstreams) == 0 {
		return writeNone(w)
	}
	rows := [][]string{{"NAME", "STATE", "FILES", "SIZE", "PROTOCOL", "URL"}}
	states := map[string]upstream.State{}
	for _, s := range list.States {
		states[s.Name] = s
	}
	for _, u := range list.Upstreams {
		s := states[u.Name]
		rows = append(rows, []string{u.Name, string(s.Health), render.Number(int(s.Files)), render.Size(s.Bytes), string(u.Protocol), u.URL})
	}
	if err := render.Table(w, rows, "PROTOCOL", "SIZE"); err != nil {
		return err
	}
	for _, u := range list.Upstreams {
		if details := u.Details(); len(details) > 0 {
			fmt.Fprintf(w, "\n%s\n", render.CleanLine(u.Name))
			for _, line := range details {
				render.Wrap(w, "  ", line)
			}
		}
	}
	for _, s := range list.States {
		if problem := render.UpstreamProblem(s); problem != "" {
			fmt.Fprintln(w)
			render.Wrap(w, "", problem)
		}
	}
	if count := len(list.PublicNames); count > 0 {
		fmt.Fprintln(w)
		render.Wrap(w, "", "upstreams also receive "+render.Count(count, "public name")+": see `symkeep upstream public`")
	}
	if list.CollectingNames {
		return render.Wrap(w, "note: ", "the cluster is still indexing private file names, and treats every name as private until it finishes")
	}
	return nil
}

func writeNone(w io.Writer) error {
	return render.Wrap(w, "", "the cluster has no upstreams: add one with `symkeep upstream add`, which has presets for "+catalog.PresetNames())
}

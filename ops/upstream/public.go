package upstream

import (
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/internal/sys/textfile"
	"symkeep/ops"
)

func publicCommand(env ops.Env) *cobra.Command {
	var r remote
	var list string
	var remove bool
	c := &cobra.Command{
		Use:   "public [NAME...]",
		Short: "let upstreams receive a vendor's file names that were pushed or imported",
		Long: "Declare that file names belong to a vendor. The names of pushed and imported files are private, so\n" +
			"newer builds of those files are not requested from upstreams until you make the names public.\n\n" +
			"A name covers the binary and its debug file, in any letter case. It stays public whatever is\n" +
			"pushed later, but --never and --only still apply. Without a NAME, the public names are listed.",
		Example: "  symkeep upstream public nvoglv64 steam_api64.dll\n" +
			"  symkeep upstream public --from-file vendor-names.txt\n" +
			"  symkeep upstream public --remove nvoglv64",
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 && !cmd.Flags().Changed("from-file") && !remove {
				return listPublicNames(cmd, env, &r)
			}
			names, err := readNames(args, list)
			if err != nil {
				return ops.Usage("%w", err)
			}
			request, result := api.PublicNamesRequest{Add: names}, "upstreams can now receive %s"
			if remove {
				request, result = api.PublicNamesRequest{Remove: names}, "removed %s from the public names"
			}
			changed, err := ops.Send(cmd.Context(), &r.Servers, (*api.Client).ChangePublicNames, request)
			if err != nil {
				return err
			}
			return r.printer(env).Line(changed, result, render.Count(len(names), "name"))
		},
	}
	r.flags(c.Flags())
	f := c.Flags()
	f.StringVar(&list, "from-file", "", "read more names from `FILE`, one per line")
	f.BoolVar(&remove, "remove", false, "remove the names from the list, so that they are private again if they were pushed")
	for _, name := range []string{"from-file", "remove"} {
		f.SetAnnotation(name, ops.OnlyTyped, nil)
	}
	return c
}

func listPublicNames(cmd *cobra.Command, env ops.Env, r *remote) error {
	list, err := ops.Ask(cmd.Context(), &r.Servers, (*api.Client).Upstreams)
	if err != nil {
		return err
	}
	return r.printer(env).Print(list, func(w io.Writer) error {
		for _, name := range list.PublicNames {
			fmt.Fprintln(w, render.CleanLine(name))
		}
		return nil
	})
}

// readNames returns the names in the arguments and in an optional file.
func readNames(args []string, file string) (catalog.PublicNames, error) {
	if file != "" {
		lines, err := textfile.ReadLines(file)
		if err != nil {
			return nil, fmt.Errorf("--from-file: %w", err)
		}
		args = append(args, lines...)
	}
	if len(args) == 0 {
		return nil, errors.New("expected at least one NAME")
	}
	return catalog.ParsePublicNames(args)
}

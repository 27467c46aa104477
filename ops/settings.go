package ops

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"symkeep/internal/api"
	"symkeep/internal/render"
	"symkeep/internal/sys/textfile"
	"symkeep/internal/sys/yamlfile"
)

func settingsCommand(env Env) *cobra.Command {
	c := Group("settings", "keep all cluster settings in one file", settingsShow(env), settingsApply(env))
	c.Long = "Review the cluster's settings, keep them in Git, or copy them to another server. The file contains\n" +
		"no tokens or secrets. Each node's own options, such as its addresses, are flags of `symkeep node`."
	return c
}

func settingsShow(env Env) *cobra.Command {
	var r remote
	c := &cobra.Command{
		Use:     "show",
		Short:   "print all cluster settings as YAML",
		Long:    "Print the settings in the format that `symkeep settings apply` reads. Comments explain each section,\nso the output of a new server is a template.",
		Example: "  symkeep settings show > settings.yaml",
		Args:    Args(0, 0, ""),
		RunE: func(cmd *cobra.Command, _ []string) error {
			file, err := Ask(cmd.Context(), &r.Servers, (*api.Client).Settings)
			if err != nil {
				return err
			}
			return Printer{env, r.json}.Print(file, func(w io.Writer) error {
				_, err := io.WriteString(w, file.YAML)
				return err
			})
		},
	}
	r.localFlags(c.Flags())
	return c
}

// applyFlags are the flags of `settings apply`.
type applyFlags struct {
	remote
	dryRun, yes bool
}

func settingsApply(env Env) *cobra.Command {
	var f applyFlags
	c := &cobra.Command{
		Use:   "apply FILE",
		Short: "make the cluster match a settings file",
		Long: "Check the whole file, and then save all its changes in one step. A section in the file replaces\n" +
			"the cluster's section, and a section that you leave out stays as it is. Pass - to read the file\n" +
			"from standard input.\n\n" +
			"A change needs --yes if it may delete packages, opens access, moves backups, lowers the replicas,\n" +
			"or removes a trust rule or an upstream.\n\n" +
			"Even with --yes, the command never unpins packages, stops backups, takes over a backup location,\n" +
			"removes the last receiver of alarms or your own access, resumes retention after a restore, or sends\n" +
			"a secret to a new address.",
		Example: "  symkeep settings apply settings.yaml --dry-run\n  symkeep settings apply settings.yaml --yes",
		Args:    Args(1, 1, "one FILE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			text, err := readSettings(args[0], cmd.InOrStdin())
			if err != nil {
				return err
			}
			return f.run(cmd.Context(), env, api.SettingsRequest{YAML: text, Confirmed: f.yes})
		},
	}
	f.localFlags(c.Flags())
	c.Flags().BoolVar(&f.dryRun, "dry-run", false, "only print the differences, and exit with status 6 if there are any")
	c.Flags().BoolVar(&f.yes, "yes", false, "confirm the changes that delete, expose or stop something")
	c.Flags().SetAnnotation("yes", OnlyTyped, nil)
	return c
}

// readSettings returns the text of a settings file. It checks the syntax, because a request cannot carry invalid UTF-8.
func readSettings(path string, stdin io.Reader) (string, error) {
	var data []byte
	var err error
	if path == "-" {
		path = "standard input"
		data, err = textfile.ReadSmallFrom(stdin, path)
	} else {
		data, err = textfile.ReadSmall(path)
	}
	if err != nil {
		return "", err
	}
	if _, err := yamlfile.Parse(data); err != nil {
		return "", fmt.Errorf("%s: %w", path, err)
	}
	return string(data), nil
}

func (f *applyFlags) run(ctx context.Context, env Env, req api.SettingsRequest) error {
	if f.dryRun || !f.yes {
		preview, err := sendLong(ctx, &f.Servers, (*api.Client).PreviewSettings, req)
		switch {
		case err != nil:
			return err
		case len(preview.Changes) == 0:
			return f.print(env, preview, nil)
		case f.dryRun:
			return f.print(env, preview, &ExitError{Code: ExitDrift})
		case preview.NeedConfirmation():
			return f.print(env, preview, ErrNeedsYes)
		}
	}
	applied, err := sendLong(ctx, &f.Servers, (*api.Client).ApplySettings, req)
	if err != nil {
		return err
	}
	return f.print(env, applied, nil)
}

// print writes the changes, and returns outcome unless that fails.
func (f *applyFlags) print(env Env, changes api.SettingsChanges, outcome error) error {
	if err := (Printer{env, f.json}).Print(changes, func(w io.Writer) error { return writeSettingsChanges(w, changes) }); err != nil {
		return err
	}
	render.WriteHints(env.Stderr, changes.LimitHints)
	return outcome
}

func writeSettingsChanges(w io.Writer, changes api.SettingsChanges) error {
	for _, change := range changes.Changes {
		fmt.Fprintf(w, "%s:\n", change.Section)
		for _, line := range change.Removed {
			fmt.Fprintf(w, "  - %s\n", line)
		}
		for _, line := range change.Added {
			fmt.Fprintf(w, "  + %s\n", line)
		}
		for _, effect := range change.Effects {
			render.Wrap(w, "  effect: ", effect)
		}
	}
	sections := render.Count(len(changes.Changes), "section")
	summary := "the file would change " + sections
	switch {
	case len(changes.Changes) == 0:
		summary = "no changes: the cluster already matches the file"
	case changes.Applied:
		summary = "changed " + sections
	}
	_, err := fmt.Fprintln(w, summary)
	return err
}

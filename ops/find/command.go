// Package find holds the command `symkeep find`: it tells who has a key, or why nobody does. It reads
// the keys out of what people have: dumps, crash reports, logs and local files.
package find

import (
	"context"
	"fmt"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"symkeep/internal/api"
	"symkeep/internal/crash/dumps"
	"symkeep/internal/render"
	"symkeep/ops"
)

// Command is `symkeep find`.
func Command(env ops.Env) *cobra.Command {
	f := search{env: env}
	c := &cobra.Command{
		Use:   "find KEY|ID|URL|FILE|DUMP|LOG|FOLDER...",
		Short: "check whether symbols are available, and explain why if they are not",
		Long: "Find out why a debugger cannot load symbols. If the file is available, the command shows which\n" +
			"pinned releases contain it and which package provides it. Otherwise, it explains why and what to\n" +
			"do, and lists near matches such as other builds of the same file.\n\n" +
			"You can look up:\n" +
			"  KEY     the path that a debugger requests, such as app.pdb/ID/app.pdb\n" +
			"  ID      a build ID, UUID, GUID, debug ID, code ID or SHA-256 in hexadecimal\n" +
			"  URL     a URL copied from a debugger log\n" +
			"  FILE    a local binary or symbol file\n" +
			"  DUMP    a minidump, an ELF core dump, or all or part of an Apple crash report (.ips, .crash)\n" +
			"  LOG     output containing keys or build IDs, such as from WinDbg's !sym noisy or eu-unstrip -n\n" +
			"  FOLDER  a directory containing any of these files\n\n" +
			"Files are read locally, and can be compressed or inside archives. Quoted patterns such as\n" +
			"'build/**/*.pdb' also work. With several files, the output has one row per file.\n\n" +
			"For a local binary, the output says whether its code is what was pushed under its ID. A stripped\n" +
			"or signed copy has the same code, and a patched one does not. This doesn't affect the exit status.\n\n" +
			"For a crash dump, the output has one row per module. With --verbose or when piped, it shows the\n" +
			"status of the binary, the debug info and the Breakpad symbols separately. Debuggers need the\n" +
			"first two, and minidump_stackwalk needs the third.\n\n" +
			"The cluster remembers failed and deleted packages for 14 days.\n\n" +
			"The exit status is 0 if everything is available and 1 if something is missing. It is 4 if\n" +
			"something is missing but the result may be out of date, for example because the cluster has no\n" +
			"leader.",
		Example: "  symkeep find app.pdb/3249D99D0C4049318610F4E4FB0B69361/app.pdb\n" +
			"  symkeep find 1a58ff734bb1f734df5c\n" +
			"  symkeep find ./build/app.exe\n" +
			"  symkeep find crash.dmp --missing\n" +
			"  symkeep find core.1234 --json\n" +
			"  symkeep find MyApp.ips --missing\n" +
			"  symkeep find windbg.log --missing",
		Args: ops.Args(1, -1, "one key or ID, or any number of files and directories"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed("as") && f.as == "" { // as from an unset shell variable
				return ops.Usage("--as is empty: expected a token ID or label")
			}
			defer f.servers.KeepConnections()()
			if f.namesFiles(args) {
				return f.runFiles(cmd.Context(), args)
			}
			s, err := subjectOf(args[0])
			if _, local := os.Stat(args[0]); err != nil && local != nil {
				if page := f.buildsOf(cmd.Context(), args[0]); len(page.Builds) > 0 {
					return f.writeBuilds(args[0], page)
				}
			}
			if err != nil {
				return err
			}
			return f.run(cmd.Context(), s)
		},
	}
	f.servers.Add(c.Flags())
	ops.JSONFlag(c.Flags(), &f.json)
	c.Flags().StringVar(&f.as, "as", "", "show what another `TOKEN` would see, given its ID or label; requires the operator role")
	c.Flags().SetAnnotation("as", ops.OnlyTyped, nil)
	c.Flags().BoolVar(&f.missing, "missing", false, "list only keys and modules with missing files")
	c.Flags().BoolVar(&f.verbose, "verbose", false, "for a crash dump, show the key and status of every file")
	return c
}

// A search is one run of the command.
type search struct {
	env                    ops.Env
	servers                ops.Servers
	missing, json, verbose bool
	as                     string
}

// run asks for all keys of a subject, prints the answers, and returns an error that
// says so by its exit status if anything is missing.
func (f *search) run(ctx context.Context, s dumps.Subject) error {
	rep, err := s.Report(func(part []api.FindQuery) ([]api.FindResponse, error) { return f.ask(ctx, part) })
	if err != nil {
		return err
	}
	return f.write(rep)
}

func (f *search) write(rep api.FileReport) error {
	o := overview{rep, f.missing}
	write := o.writeText
	switch {
	case f.json:
		write = o.writeJSON
	case rep.Modules != nil && !f.verbose && render.Columns(f.env.Stdout) > 0:
		write = o.writeDump
	}
	if err := write(f.env.Stdout); err != nil {
		return err
	}
	if advice := f.env.Stderr; !f.json { // scripts rely on the layout in a pipe
		if render.Columns(f.env.Stdout) > 0 {
			advice = f.env.Stdout
		}
		if err := render.WriteNext(advice, render.UpstreamsToAdd(render.NewDump(rep.Modules).Vendor)); err != nil {
			return err
		}
	}
	return f.exit(rep.Summary.IsComplete(), rep.Behind())
}

// exit returns the error with the exit status.
func (f *search) exit(complete bool, behind string) error {
	if behind != "" {
		fmt.Fprintf(f.env.Stderr, "this result may be out of date: %s\n", render.CleanLine(behind))
	}
	switch {
	case complete:
		return nil
	case behind != "":
		return &ops.ExitError{Code: ops.ExitUnavailable}
	}
	return &ops.ExitError{Code: ops.ExitFailure}
}

// ask asks until a server knows of everything, or of all that is asked for. If none
// does, the first that answers is believed.
func (f *search) ask(ctx context.Context, queries []api.FindQuery) (best []api.FindResponse, err error) {
	err = f.servers.Try(ctx, ops.AnswerTimeout, func(ctx context.Context, c *api.Client) (bool, error) {
		part, err := f.findPart(ctx, c, queries)
		if err != nil {
			return false, err
		}
		enough := !slices.ContainsFunc(part, func(a api.FindResponse) bool { return a.Behind != "" && !a.IsServed() })
		if best == nil || enough {
			best = part
		}
		return enough, nil
	})
	if best != nil && ctx.Err() == nil {
		err = nil
	}
	return best, err
}

// findPart asks one server.
func (f *search) findPart(ctx context.Context, c *api.Client, queries []api.FindQuery) ([]api.FindResponse, error) {
	if f.as != "" {
		return c.FindAs(ctx, f.as, queries)
	}
	isPlain := len(queries) == 1 && queries[0].Local == api.LocalFile{}
	if !isPlain {
		return c.FindAll(ctx, queries)
	}
	answer, err := c.Find(ctx, queries[0])
	return []api.FindResponse{answer}, err
}

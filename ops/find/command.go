// Package find holds the command `symkeep find`: it tells who has a key, or why nobody does. It reads
// the keys out of what people have: dumps, crash reports, logs and local files.
package find

import (
	"context"
	"errors"
	"fmt"
	"net/http"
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
		Short: "show which package serves a key, or why none does; exit status 1 if it is not served",
		Long: "Shows which package serves a key, and which members have the file. If the key is not served, the\n" +
			"command says why, and what to do. For example, no package ever had it, or the package failed,\n" +
			"was deleted or has no verdict yet. It also lists similar files: another build of the file,\n" +
			"another age, or the executable without its debug information.\n\n" +
			"KEY is the path that a debugger requests. URL is a URL from the log of a debugger. ID is a build\n" +
			"id, UUID, GUID, debug id or code id in hex. FILE is a local file, whose own keys are looked up.\n" +
			"FILE, DUMP and LOG may be a pattern in quotes, such as 'build/**/*.pdb'. They may be compressed\n" +
			"or in archives. For a folder, an archive or several files, the command prints one row per file.\n\n" +
			"DUMP is a minidump, an ELF core dump, or a crash report of macOS or iOS (.ips, .crash) or a part\n" +
			"of it. The command reads it on this machine. It prints a row for each module, and says which\n" +
			"modules have no symbols. With --verbose or in a pipe, a row says whether image, debug information\n" +
			"and Breakpad text are served. A debugger needs the first two, and minidump_stackwalk the third.\n\n" +
			"LOG is the output of a debugger, such as WinDbg after !sym noisy, or of `eu-unstrip -n`. Each\n" +
			"key and build id in it is looked up.\n\n" +
			"Failed and deleted packages are on record for 14 days.\n\n" +
			"The exit status is 0 if every key is served, or for a dump, everything that its modules need. It\n" +
			"is 4 if something is missing, but the nodes that answered may not know the latest packages, for\n" +
			"example because there is no leader. Otherwise it is 1.",
		Example: "  symkeep find app.pdb/3249D99D0C4049318610F4E4FB0B69361/app.pdb --server https://symbols:8480\n" +
			"  symkeep find 1a58ff734bb1f734df5c --server https://symbols:8480\n" +
			"  symkeep find ./build/app.exe --server https://symbols:8480\n" +
			"  symkeep find crash.dmp --missing --server https://symbols:8480\n" +
			"  symkeep find core.1234 --json --server https://symbols:8480\n" +
			"  symkeep find MyApp.ips --missing --server https://symbols:8480\n" +
			"  symkeep find windbg.log --missing --server https://symbols:8480",
		Args: ops.Args(1, -1, "one key or id, or files, dumps, logs and folders"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed("as") && f.as == "" { // as from an unset shell variable
				return ops.Usage("--as is empty, wanted the id or label of a token")
			}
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
	c.Flags().StringVar(&f.as, "as", "", "answer as for the `TOKEN` with this id or label; only for operators")
	c.Flags().SetAnnotation("as", ops.OnlyTyped, nil)
	c.Flags().BoolVar(&f.missing, "missing", false, "list only keys that are not served, and modules that lack something")
	c.Flags().BoolVar(&f.verbose, "verbose", false, "for a dump, list the keys and the answer for each kind of file, as in a pipe")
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
		fmt.Fprintf(f.env.Stderr, "this answer may be outdated: %s\n", render.CleanLine(behind))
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

// findPart asks one server in one request, or key by key if it is of a release that
// answers no more at a time.
func (f *search) findPart(ctx context.Context, c *api.Client, queries []api.FindQuery) ([]api.FindResponse, error) {
	if f.as != "" {
		return c.FindAs(ctx, f.as, queries)
	}
	if len(queries) > 1 {
		answers, err := c.FindAll(ctx, queries)
		var e *api.Error
		if !errors.As(err, &e) || e.Status != http.StatusNotFound && e.Status != http.StatusMethodNotAllowed {
			return answers, err
		}
	}
	var answers []api.FindResponse
	for _, q := range queries {
		a, err := c.Find(ctx, q)
		if err != nil {
			return nil, err
		}
		answers = append(answers, a)
	}
	return answers, nil
}

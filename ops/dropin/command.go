// Package dropin holds the command `symkeep symstore`, which takes the options of symstore.exe and prints what scripts
// read from it, so that a build only has to call another program.
//
// Sources: "SymStore Command-Line Options" and "SymStore Transactions" of the Windows debugger documentation.
package dropin

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"symkeep/internal/api"
	"symkeep/internal/api/pushinfo"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
	"symkeep/internal/symid"
	"symkeep/internal/sys/localpath"
	"symkeep/ops"
)

// Command is `symkeep symstore`. Packages get the labels, as far as they have none of that name.
func Command(env ops.Env, labels func(context.Context, pushinfo.Push) map[string]string) *cobra.Command {
	var o options
	r := run{env: env, labels: labels}
	c := &cobra.Command{
		Use:   "symstore add|query|del OPTION...",
		Short: "use symkeep as a drop-in replacement for symstore.exe",
		Long: "Push to a cluster from build scripts that were written for symstore.exe. The command accepts the\n" +
			"same options, which are case-insensitive and can start with / or -. If you rename the executable\n" +
			"to symstore.exe, it runs this command automatically.\n\n" +
			"  add   [/r] /f FILE /s STORE /t PRODUCT [/v VERSION] [/c COMMENT] [/o] [/d LOG]\n" +
			"  add   [/r] /f FILE /x INDEX [/g SHARE] [/a]         write an index file\n" +
			"  add   /y INDEX [/g SHARE] /s STORE /t PRODUCT ...   push the files listed in an index file\n" +
			"  query [/r] /f FILE /s STORE                         exit with status 1 if a file is not served\n" +
			"  del   /i ID /s STORE                                delete by transaction ID or package ID\n\n" +
			"FILE can be a file, a directory, a wildcard pattern, or @LIST to read one of these per line from\n" +
			"a file. The command uses the cluster at --server, unless STORE is a URL or --store maps it to\n" +
			"another cluster.\n\n" +
			"The add command ignores everything except symbol files, and extracts archives only if FILE\n" +
			"includes their extension. If a symbol file is corrupt, it stores the others, records a failed\n" +
			"package and exits with status 1.\n\n" +
			"Use /z pub or /z pri to store only public or only private PDBs. With /h pub, a private PDB is\n" +
			"skipped if its public version is already stored.\n\n" +
			"The options /compress, /3, /k, /l, /m, /p, /q, -:MSG, -:REL, -:NOREFS and -:NOFORCECOPY are\n" +
			"accepted but ignored, because the cluster always stores a compressed copy of each file.",
		Example: "  symkeep symstore add /r /f 'build\\*.*' /s '\\\\server\\symbols' /t app /v 1.2.3 /c 'nightly build'\n" +
			"  symkeep symstore del /i 0000000096 /s '\\\\server\\symbols'",
		DisableFlagParsing: true,
		Args: func(cmd *cobra.Command, args []string) (err error) {
			cmd.InheritedFlags() // adds those of the root, as parsing would
			if o, err = parse(args, cmd.Flags()); err != nil || r.help {
				return err
			}
			if err := localpath.Check("a file", append([]string{o.log, o.toIndex, o.fromIndex}, o.files...)...); err != nil {
				return ops.Usage("%w", err)
			}
			return o.check()
		},
		RunE: func(cmd *cobra.Command, _ []string) error {
			if r.help {
				return cmd.Help()
			}
			return r.command(cmd.Context(), cmd.Flags(), o)
		},
	}
	f := c.Flags()
	r.servers.Add(f)
	f.StringArrayVar(&r.stores, "store", nil, "map a /s path such as \\\\server\\symbols to a cluster, as `STORE=URL[,URL]`; may be repeated")
	f.StringArrayVar(&r.labelFlags, "label", nil, "add a `KEY=VALUE` label to the package; tag= keeps the Git tag from pinning it; may be repeated")
	f.BoolVar(&r.json, "json", false, "print one JSON object instead of symstore.exe-style output")
	f.BoolVar(&r.help, "help", false, "help for symstore")
	return c
}

// A run is one call of the command.
type run struct {
	askedFor map[string]bool // extensions in the values of /f, in lower case

	env        ops.Env
	servers    ops.Servers
	stores     []string
	labelFlags []string
	labels     func(context.Context, pushinfo.Push) map[string]string
	client     api.ClientInfo // of the push
	json       bool
	help       bool
	out        io.Writer // of what symstore.exe prints
	notes      []string  // lines that wait for the line with the id of the transaction
}

func (r *run) command(ctx context.Context, f *pflag.FlagSet, o options) error {
	if o.store != "" {
		if err := r.choose(f, o.store); err != nil {
			return err
		}
	}
	r.out = r.env.Stdout
	if o.log != "" {
		log, err := os.OpenFile(here(o.log), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
		if err != nil {
			return err
		}
		defer log.Close()
		r.out = log
	}
	switch {
	case o.verb == "query":
		return r.query(ctx, o)
	case o.verb == "del":
		return r.del(ctx, o)
	case o.toIndex != "":
		return r.index(ctx, o)
	}
	return r.add(ctx, o)
}

// choose sets --server to the cluster that stands for a store.
func (r *run) choose(f *pflag.FlagSet, store string) error {
	urls := ""
	if strings.Contains(store, "://") {
		urls = store
	}
	for _, entry := range r.stores {
		from, to, found := strings.Cut(entry, "=")
		if !found || from == "" || to == "" {
			return ops.Usage("invalid --store %q: expected STORE=URL", entry)
		}
		if folded(from) == folded(store) {
			urls = to
		}
	}
	if urls != "" {
		return f.Lookup("server").Value.(pflag.SliceValue).Replace(strings.Split(urls, ","))
	}
	if r.servers.Given() == 0 {
		return errmsg.New(ops.ErrUsage, remedy.Say("set SYMKEEP_SERVER to the URL of a node, or pass --store '%s=URL'", store), "/s %s is not mapped to a cluster", store)
	}
	return nil
}

// folded is a path in the form in which two spellings of it are equal.
func folded(path string) string {
	return strings.TrimRight(symid.Lower(strings.ReplaceAll(path, `\`, "/")), "/")
}

// counts is what a command did.
type counts struct {
	ID      string `json:"id,omitempty"`      // of the transaction
	Package string `json:"package,omitempty"` // of the cluster
	Stored  int    `json:"stored"`
	Errors  int    `json:"errors"`
	Ignored int    `json:"ignored"`
}

// print writes the lines that scripts look for.
func (r *run) print(o options, c counts) error {
	r.sayNotes()
	if r.json {
		return render.WriteJSON(r.out, c)
	}
	what := "files"
	if o.pointers {
		what = "pointers"
	}
	_, err := fmt.Fprintf(r.out, "\nSYMSTORE: Number of %s stored = %d\nSYMSTORE: Number of errors = %d\nSYMSTORE: Number of %[1]s ignored = %[4]d\n", what, c.Stored, c.Errors, c.Ignored)
	return err
}

// note adds a message to the output.
func (r *run) note(format string, args ...any) {
	r.notes = append(r.notes, "SYMSTORE MESSAGE: "+fmt.Sprintf(format, args...))
}

// sayNotes writes the messages. They follow the id of the transaction, because scripts read that from the first line.
func (r *run) sayNotes() {
	for _, line := range r.notes {
		r.say("%s", line)
	}
	r.notes = nil
}

// say writes a line, unless the output is JSON.
func (r *run) say(format string, args ...any) {
	if !r.json {
		fmt.Fprintln(r.out, render.CleanLine(fmt.Sprintf(format, args...)))
	}
}

// Package fetch holds the command `symkeep fetch`. It downloads the symbols of dumps and programs into a folder that debuggers can
// use without a network, or the packages of a release.
//
// For modules, the command uses the routes for debuggers, so it also gets the files of upstreams. It fetches several at once, and
// the files of one module in order, because each file may name the next one. folder.go describes the folder.
package fetch

import (
	"context"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"symkeep/internal/api"
	"symkeep/internal/render"
	"symkeep/ops"
)

// lanes is how many modules are fetched at once. Most of the time is spent waiting for the network and for upstreams.
const lanes = 16

// Command is `symkeep fetch`.
func Command(env ops.Env) *cobra.Command {
	o := options{env: env}
	c := &cobra.Command{
		Use:   "fetch [FILE|FOLDER|KEY|ID|-]... -o DIR",
		Short: "download the symbols of dumps, profiles or programs into a folder, or a whole version",
		Long: "Downloads symbols into a folder that debuggers and profilers can use without a network. It prints\n" +
			"their settings, and a whole command for each tool that fits. Files of upstreams are included.\n\n" +
			"It takes what find and symbolicate take, also compressed, in archives or from standard input (-):\n" +
			"dumps, crash reports, logs, keys and ids. It also takes perf.data, profiles of pprof, and lists of\n" +
			"build ids. It fetches the image and the debug information of each module, with dwz and .dwp files.\n" +
			"For a program or library it fetches the debug information of this file only. An argument may be a\n" +
			"pattern in quotes, such as 'bin/**/*.dll'. The token may be a token for debuggers.\n\n" +
			"With only --product and --version, it downloads all files of the good packages of that version,\n" +
			"including sources. `symkeep import DIR` reads them again. This needs a token for the API.\n\n" +
			"A second run fetches only what is missing, and continues cut downloads. DIR may hold many builds.\n\n" +
			"The exit status is 0 if all modules or packages are complete. It is 4 if another run may get more.\n" +
			"If the server does not have a file, or an input cannot be read, it is 1.",
		Example: "  symkeep fetch crash.dmp -o symbols --server https://symbols:8480\n" +
			"  symkeep fetch core.1234.zst --sources -o symbols --server https://symbols:8480\n" +
			"  symkeep fetch perf.data -o symbols --server https://symbols:8480\n" +
			"  symkeep fetch /opt/app -o symbols --json --server https://symbols:8480\n" +
			"  symkeep fetch --product app --version 1.2.3 -o release --server https://symbols:8480",
		Args: ops.Args(0, -1, ""),
		RunE: func(cmd *cobra.Command, args []string) error { return o.run(cmd.Context(), args) },
	}
	o.servers.Add(c.Flags())
	o.servers.AllowDebuggerToken()
	ops.JSONFlag(c.Flags(), &o.json)
	c.Flags().StringVarP(&o.dir, "output", "o", "", "folder `DIR` for the symbols; it is created if it does not exist")
	c.Flags().DurationVar(&o.timeout, "timeout", 30*time.Minute, "how long to wait for a file that the server still downloads from an upstream; 0 for no limit")
	c.Flags().BoolVar(&o.sources, "sources", false, "also download the source files that the debug information names")
	c.Flags().StringVar(&o.product, "product", "", "`PRODUCT` to download, or that a backtrace without ids comes from")
	c.Flags().StringVar(&o.version, "version", "", "`VERSION` of that product; * stands for any text")
	for _, name := range []string{"sources", "product", "version"} { // the environment has them for pushes
		c.Flags().SetAnnotation(name, ops.OnlyTyped, []string{"true"})
	}
	return c
}

// options are the flags of one run.
type options struct {
	env     ops.Env
	servers ops.Servers
	dir     string
	timeout time.Duration
	json    bool
	sources bool

	product, version string
}

func (o *options) run(ctx context.Context, args []string) error {
	switch {
	case (o.product == "") != (o.version == ""):
		return ops.Usage("only one of --product and --version, wanted both: --version '*' selects all versions")
	case len(args) == 0 && o.product == "":
		return ops.Usage("nothing to fetch, wanted dumps, profiles, programs, folders or ids, or --product and --version")
	case o.dir == "":
		return ops.Usage("no folder for the symbols, wanted -o DIR")
	case o.timeout < 0:
		return ops.Usage("--timeout %s, wanted 0 or more", o.timeout)
	}
	clients, err := o.servers.Dial()
	if err != nil {
		return err
	}
	for _, c := range clients {
		defer c.Close()
	}
	if len(args) == 0 {
		return o.fetchRelease(ctx, clients)
	}
	in, err := o.readInput(ctx, args)
	if err == nil && o.product != "" {
		in, err = o.identify(ctx, in)
	}
	if err != nil {
		return err
	}
	return o.fetch(ctx, in, clients)
}

func (o *options) fetch(ctx context.Context, in *input, clients []*api.Client) error {
	dir, err := openFolder(o.dir)
	if err != nil {
		return err
	}
	p := &progress{total: len(in.modules), unit: "module"}
	f := newFetcher(dir, newSource(clients, o.timeout, p), p)
	stop := render.ShowProgress(o.env.Stderr, p.text)
	err = f.fetchAll(ctx, in)
	if err == nil && o.sources {
		err = f.fetchAllSources(ctx, in)
	}
	stop()
	if err != nil {
		return err
	}
	return result{in, dir, p, o.sources, f.source.unavailable()}.print(ops.Printer{Env: o.env, JSON: o.json})
}

// fetchAll fetches all modules, and links them for their subjects. It returns an error only if no other file could be fetched either,
// for example because the disk is full. Each module records what it lacks.
func (f *fetcher) fetchAll(ctx context.Context, in *input) error {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(lanes)
	for _, m := range in.modules {
		g.Go(func() error {
			defer f.progress.done.Add(1)
			return f.fetchModule(ctx, m)
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	for _, s := range in.subjects {
		if err := f.folder.linkSubject(s); err != nil {
			return err
		}
	}
	return nil
}

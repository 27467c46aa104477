// Package fetch holds the command `symkeep fetch`. It downloads the symbols of dumps and programs into a folder that debuggers can
// use without a network, or the packages of a release. The files dsym_*.go build `symkeep dsym-for-uuid` on the same downloads,
// and the files debug_*.go and relay*.go build `symkeep debug`.
//
// For modules, the command uses the routes for debuggers, so it also gets the files of upstreams. It fetches several at once, and
// the files of one module in order, because each file may name the next one. folder.go describes the folder.
package fetch

import (
	"cmp"
	"context"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"symkeep/internal/api"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
	"symkeep/ops"
)

// lanes is how many modules are fetched at once. Most of the time is spent waiting for the network and for upstreams.
const lanes = 16

// Command is `symkeep fetch`.
func Command(env ops.Env) *cobra.Command {
	o := options{env: env}
	c := &cobra.Command{
		Use:   "fetch [FILE|FOLDER|KEY|ID|-]... -o DIR",
		Short: "download symbols for offline debugging, or export a release",
		Long: "Download the symbols needed for a crash dump, profile or binary into a directory, so that you can\n" +
			"debug offline. Files from upstream servers are included. The command then prints a command line for\n" +
			"each relevant debugger and profiler. To open a dump right away, use `symkeep debug` instead.\n\n" +
			"You can pass crash dumps, crash reports, logs, keys, IDs, lists of build IDs, and profiles from\n" +
			"perf, pprof, gperftools and jemalloc. Inputs can be compressed, inside archives, or read from\n" +
			"standard input (-). Quoted patterns such as 'bin/**/*.dll' also work.\n\n" +
			"For each module, the command downloads the binary and its debug info, including dwz and .dwp\n" +
			"files. If you pass an executable or library, it downloads only that file's debug info. A debugger\n" +
			"token is sufficient.\n\n" +
			"To export a release, pass --product and --version without any inputs. This downloads every file\n" +
			"in the version's good packages, including sources, and the packages from other builds that the\n" +
			"version needs. It requires API access. Use `symkeep import DIR` to load the result into a cluster.\n\n" +
			"Running the command again skips existing files and resumes interrupted downloads. One directory\n" +
			"can hold symbols for many builds.\n\n" +
			"The exit status is 0 if all of your own files were downloaded, 4 if a retry may help, and 1 if one\n" +
			"of them is not on the server or an input is unreadable. Missing system libraries don't count.",
		Example: "  symkeep fetch crash.dmp -o symbols\n" +
			"  symkeep fetch core.1234.zst --sources -o symbols\n" +
			"  symkeep fetch perf.data -o symbols\n" +
			"  symkeep fetch /opt/app -o symbols --json\n" +
			"  symkeep fetch --product app --version 1.2.3 -o release",
		Args: ops.Args(0, -1, ""),
		RunE: func(cmd *cobra.Command, args []string) error { return o.run(cmd.Context(), args) },
	}
	o.servers.Add(c.Flags())
	o.servers.AllowDebuggerToken()
	ops.JSONFlag(c.Flags(), &o.json)
	c.Flags().StringVarP(&o.dir, "output", "o", "", "save the files in `DIR`, creating it if necessary (required)")
	c.Flags().DurationVar(&o.timeout, "timeout", 30*time.Minute, "how long to wait while the server downloads a file from an upstream; 0 for no limit")
	c.Flags().BoolVar(&o.sources, "sources", false, "also download the source files referenced by the debug info")
	c.Flags().StringVar(&o.product, "product", "", "export this `PRODUCT`, or use it to resolve a stack trace or profile without build IDs")
	c.Flags().StringVar(&o.version, "version", "", "select this `VERSION` of the product; * is a wildcard")
	c.Flags().StringVar(&o.sysroot, "sysroot", "", "copy the binaries that a dump needs from `PATH`, a directory or container image, if it has them (default: this machine's files)")
	c.Flags().BoolVar(&o.noDependencies, "no-dependencies", false, "in an export, only name the needed packages from other builds instead of downloading them")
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
	sysroot string

	product, version string
	noDependencies   bool
}

func (o *options) run(ctx context.Context, args []string) error {
	switch {
	case (o.product == "") != (o.version == ""):
		return errmsg.New(ops.ErrUsage, remedy.Say("pass --version '*' to select all versions"), "--product and --version must be used together")
	case len(args) == 0 && o.product == "":
		return errmsg.New(ops.ErrUsage, remedy.Say("pass crash dumps, profiles, binaries, directories or IDs, or use --product and --version"), "nothing to fetch")
	case len(args) == 0 && o.sysroot != "":
		return errmsg.New(ops.ErrUsage, remedy.Say("pass a crash dump or profile, or remove the flag"), "--sysroot does not apply to an export")
	case len(args) > 0 && o.noDependencies:
		return errmsg.New(ops.ErrUsage, remedy.Say("remove the flag, or the inputs"), "--no-dependencies applies only to an export")
	case o.dir == "":
		return errmsg.New(ops.ErrUsage, remedy.Say("pass -o DIR"), "no output directory given")
	case o.timeout < 0:
		return ops.Usage("invalid --timeout %s: expected 0 or more", o.timeout)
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
		in, err = o.resolveModulesByName(ctx, in)
	}
	if err != nil {
		return err
	}
	return o.fetch(ctx, in, clients)
}

func (o *options) fetch(ctx context.Context, in *input, clients []*api.Client) error {
	sysroot, err := ops.OpenSysroot(ctx, o.sysroot)
	if err != nil {
		return err
	}
	defer sysroot.Close()
	dir, err := openFolder(o.dir)
	if err != nil {
		return err
	}
	p := &progress{total: len(in.modules), unit: "module"}
	f := newFetcher(dir, newSource(clients, o.timeout, p), p)
	if o.sysroot != "" {
		f.sysroot = sysroot
	}
	stop := render.ShowProgress(o.env.Stderr, p.text)
	err = f.fetchAll(ctx, in)
	if err == nil && o.sources {
		err = f.scanAllSources(in.modules)
	}
	if err == nil && o.sources {
		err = f.fetchAllSources(ctx, in)
	}
	if err == nil {
		f.classify(ctx, incomplete(in.modules))
	}
	stop()
	if err := cmp.Or(err, ctx.Err()); err != nil {
		return err
	}
	return result{in, dir, p, o.sources, f.source.unavailable()}.print(ops.Printer{Env: o.env, JSON: o.json})
}

// fetchAll fetches all modules, and links them for their subjects. It returns an error only if no other file could be fetched either,
// for example because the disk is full. Each module records what it lacks.
func (f *fetcher) fetchAll(ctx context.Context, in *input) error {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(f.lanes)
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

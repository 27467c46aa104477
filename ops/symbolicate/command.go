// Package symbolicate has the command `symkeep symbolicate`. It reads a crash on this machine, sends its registers, stacks and
// modules to a node, and prints the stacks that the node returns.
package symbolicate

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/crash/dumps"
	"symkeep/internal/render"
	"symkeep/ops"
)

const (
	answerTimeout = 2 * time.Minute // of one request. The node may have to build indexes first
	maxRequests   = 15              // while an index is pending. The node answers after 40 s, so this is 10 minutes
)

// Command is `symkeep symbolicate`.
func Command(env ops.Env) *cobra.Command {
	o := options{env: env}
	c := &cobra.Command{
		Use:   "symbolicate FILE|-",
		Short: "print the stacks of a crash with functions, files and lines",
		Long: "Prints the stacks of a crash, the crashing thread first, and then the modules without symbols.\n\n" +
			"FILE is a minidump, an ELF core dump, or text: a crash report, an event of Windows, a backtrace of\n" +
			"a debugger, a sanitizer, glibc, systemd or .NET, or lines such as app.dll+0x1234. A dash stands\n" +
			"for standard input. The command reads the file on this machine, and sends only registers, stacks\n" +
			"and the list of modules. If the cluster lacks a library that this machine has, it also sends the\n" +
			"unwind rules for these stacks. Nodes store none of it.\n\n" +
			"A frame marked as scanned or as a guess may be wrong. A folded frame may be any of several\n" +
			"functions with the same code. In JSON, `certain` says that a stack is whole and has no such mark.\n\n" +
			"The exit status is 0 if the modules in the stacks have symbols. Modules of the system count only\n" +
			"if no module has any. It is 4 if symbols are missing, but a retry may help, for example because\n" +
			"there is no leader. Otherwise it is 1.",
		Example: "  symkeep symbolicate crash.dmp --server https://symbols:8480\n" +
			"  symkeep symbolicate core.1234 --json --server https://symbols:8480\n" +
			"  ./app 2>&1 | symkeep symbolicate - --product app --version 1.2.3 --server https://symbols:8480",
		Args: ops.Args(1, 1, "one dump or crash report, or - for standard input"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if _, err := o.servers.Clients(); err != nil { // before the user pastes a text
				return err
			}
			if err := checkSysroot(o.sysroot); err != nil {
				return err
			}
			crash, err := readCrash(cmd.Context(), args[0], dumps.Offsets(o.returnAddresses))
			if err != nil {
				return err
			}
			if lacksStack(crash) {
				fmt.Fprintln(env.Stderr, "the dump lacks the stack of the crashing thread: it may be cut off, for example by `ulimit -c` or a full disk")
			}
			if err := crash.NameModules(o.modules); err != nil {
				return ops.Usage("--%s", strings.TrimSuffix(err.Error(), ": "+catalog.ErrInvalid.Error()))
			}
			crash.Product, crash.Version = o.product, o.version
			return o.run(cmd.Context(), crash)
		},
	}
	f := c.Flags()
	o.servers.Add(f)
	ops.JSONFlag(f, &o.json)
	f.StringVar(&o.product, "product", "", "`NAME` of the product that crashed, for modules without an id")
	f.StringVar(&o.version, "version", "", "`VERSION` that crashed, for modules without an id")
	f.StringArrayVar(&o.modules, "module", nil, "`NAME=FILE`: the module NAME in a crash without ids is the pushed file FILE; may be repeated")
	f.StringVar(&o.sysroot, "sysroot", "", "read the unwind rules that the cluster lacks from libraries below `DIR`; an empty folder means none (default the files of this machine)")
	f.BoolVar(&o.returnAddresses, "return-addresses", false, "lines such as app.dll+0x1234 have return addresses: show the line of the call, not the line after it")
	return c
}

func lacksStack(c api.Crash) bool {
	if c.Info.Thread == nil {
		return false
	}
	t := c.Threads[*c.Info.Thread]
	return len(t.Frames)+len(t.Stack) == 0 && len(t.Registers) > 0
}

// options has the flags of one run.
type options struct {
	env                   ops.Env
	servers               ops.Servers
	sysroot               string
	product, version      string
	modules               []string
	json, returnAddresses bool
}

// run prints the stacks of a crash. The error has the exit status if symbols are missing.
func (o *options) run(ctx context.Context, crash api.Crash) error {
	stacks, err := o.stacks(ctx, crash)
	if err != nil {
		return err
	}
	switch {
	case o.json:
		err = render.WriteJSON(o.env.Stdout, stacks)
	case crash.Trace != nil:
		err = writeTrace(o.env.Stdout, crash.Trace, stacks)
	default:
		err = writeCrash(o.env.Stdout, render.NewCrash(*stacks))
	}
	if err != nil {
		return err
	}
	if stacks.Behind != "" {
		fmt.Fprintf(o.env.Stderr, "this answer may be outdated: %s\n", render.CleanLine(stacks.Behind))
	}
	switch {
	case isComplete(stacks.Modules):
		return nil
	case stacks.Behind != "":
		return &ops.ExitError{Code: ops.ExitUnavailable}
	}
	return &ops.ExitError{Code: ops.ExitFailure}
}

// waitFor asks again while the node builds an index.
func (o *options) waitFor(ctx context.Context, crash api.Crash) (*api.Stacks, error) {
	stacks, err := o.ask(ctx, crash)
	for n := 1; err == nil && stacks.Pending && n < maxRequests; n++ {
		fmt.Fprintf(o.env.Stderr, "waiting for the node: %s\n", render.CleanLine(stacks.Behind))
		stacks, err = o.ask(ctx, crash)
	}
	return stacks, err
}

// ask returns the first answer that is up to date, or else the first answer. It skips nodes that cannot symbolicate.
func (o *options) ask(ctx context.Context, crash api.Crash) (best *api.Stacks, err error) {
	var tooOld error
	err = o.servers.Try(ctx, answerTimeout, func(ctx context.Context, c *api.Client) (bool, error) {
		stacks, err := c.Symbolicate(ctx, crash)
		if e := (*api.Error)(nil); errors.As(err, &e) && e.Status == http.StatusNotFound && e.Node != "" {
			tooOld = fmt.Errorf("%s: node %s runs a version of symkeep that cannot symbolicate: upgrade it, or download the symbols with `symkeep fetch`", c.Base(), e.Node)
			return false, nil
		}
		if err != nil {
			return false, err
		}
		enough := stacks.Behind == "" || stacks.Pending || isComplete(stacks.Modules)
		if best == nil || enough {
			best = &stacks
		}
		return enough, nil
	})
	if best != nil && ctx.Err() == nil {
		return best, nil
	}
	return nil, errors.Join(tooOld, err)
}

// isComplete reports whether some module has symbols, and only modules of the system lack them.
func isComplete(modules []api.StackModule) bool {
	return slices.ContainsFunc(modules, func(m api.StackModule) bool { return m.LoadedSymbols }) &&
		!slices.ContainsFunc(modules, func(m api.StackModule) bool {
			return m.MissingSymbols && (m.Why == nil || !m.Why.System && !m.Why.Vendor)
		})
}

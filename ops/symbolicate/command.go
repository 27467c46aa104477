// Package symbolicate has the command `symkeep symbolicate`. It reads a crash on this machine, sends its registers, stacks and
// modules to a node, and prints the stacks that the node returns.
package symbolicate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"symkeep/internal/api"
	"symkeep/internal/crash/dumps"
	"symkeep/internal/crash/signature"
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
		Use:   "symbolicate FILE|FOLDER|-...",
		Short: "print the stacks of a crash, or group many crashes",
		Long: "Prints the cause of a crash, its stacks with the crashing thread first, and then the modules\n" +
			"without symbols. On a terminal, names are short, and library calls and idle threads are folded.\n\n" +
			"FILE is a minidump, an ELF core dump, or text: a crash report, an event of Windows, a backtrace of\n" +
			"a debugger, a sanitizer, glibc, systemd or .NET, or lines such as app.dll+0x1234. A dash stands\n" +
			"for standard input.\n\n" +
			"The file is read on this machine. The server receives the module list, and the code and stack\n" +
			"addresses in registers and stack memory. Other stack data, environment variables, arguments and\n" +
			"crash messages are not sent. If the cluster lacks a library that this machine has, the command\n" +
			"also sends the unwind rules for these stacks. Nodes store none of it.\n\n" +
			"Files may be compressed or in archives. For several crashes, a folder or a pattern, the command\n" +
			"prints groups by signature: the first three functions of your own code. Each group has its count,\n" +
			"its versions and one stack. A file that cannot be read is named, and makes the exit status 1.\n\n" +
			"A frame marked as scanned or as a guess may be wrong. A folded frame may be any of several\n" +
			"functions with the same code. In JSON, `certain` says that a stack is whole and has no such mark.\n\n" +
			"The exit status is 0 if the modules in the stacks have symbols. Modules of the system count only\n" +
			"if no module has any. It is 4 if symbols are missing, but a retry may help, for example because\n" +
			"there is no leader. Otherwise it is 1.",
		Example: "  symkeep symbolicate crash.dmp --server https://symbols:8480\n" +
			"  symkeep symbolicate dumps/ monday.zip --server https://symbols:8480\n" +
			"  symkeep symbolicate core.1234 --json --server https://symbols:8480\n" +
			"  ./app 2>&1 | symkeep symbolicate - --product app --version 1.2.3 --server https://symbols:8480",
		Args: ops.Args(1, -1, "dumps, crash reports, archives or folders, or - for standard input"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if _, err := o.servers.Clients(); err != nil { // before the user pastes a text
				return err
			}
			if err := checkSysroot(o.sysroot.Dir); err != nil {
				return err
			}
			if o.context < 0 || o.context > api.MaxContext {
				return ops.Usage("--context %d: wanted 0 to %d lines", o.context, api.MaxContext)
			}
			defer o.disconnect()
			return o.runArguments(cmd.Context(), args)
		},
	}
	f := c.Flags()
	o.servers.Add(f)
	ops.JSONFlag(f, &o.json)
	f.StringVar(&o.product, "product", "", "`NAME` of the product that crashed, for modules without an id")
	f.StringVar(&o.version, "version", "", "`VERSION` that crashed, for modules without an id")
	f.StringArrayVar(&o.modules, "module", nil, "`NAME=FILE`: the module NAME in a crash without ids is the pushed file FILE; may be repeated")
	f.StringVar(&o.sysroot.Dir, "sysroot", "", "read the unwind rules and exported names that the cluster lacks from libraries below `DIR`; an empty folder means none (default the files of this machine)")
	f.BoolVar(&o.returnAddresses, "return-addresses", false, "lines such as app.dll+0x1234 have return addresses: show the line of the call, not the line after it")
	f.IntVar(&o.context, "context", 0, "show `N` lines of source before and after the line of each frame, and its link to the repository")
	f.BoolVar(&o.group, "group", false, "print groups even for one file, such as a log with many crashes")
	f.StringVar(&o.rulesFile, "rules", "", "`FILE` that names shared functions and paths, which signatures skip (default "+signature.RulesFile+" among the dumps)")
	f.BoolVar(&o.verbose, "verbose", false, "show all calls with their full names, and every file of each group; in a pipe, add the commit and the system")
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
	sysroot               dumps.Sysroot
	product, version      string
	modules               []string
	json, returnAddresses bool
	verbose, group        bool
	rulesFile             string
	rules                 signature.Rules
	context               int

	client *api.Client // has given the last answer, so many crashes use one connection
}

// runSingle prints the stacks of a crash. The error has the exit status if symbols are missing.
func (o *options) runSingle(ctx context.Context, crash api.Crash) error {
	if lacksStack(crash) {
		fmt.Fprintln(o.env.Stderr, "the dump lacks the stack of the crashing thread: it may be cut off, for example by `ulimit -c` or a full disk")
	}
	if err := crash.NameModules(o.modules); err != nil {
		return moduleError(err)
	}
	stacks, err := o.stacks(ctx, crash)
	if err != nil {
		return err
	}
	if o.json {
		err = render.WriteJSON(o.env.Stdout, stacks)
	} else {
		err = o.writeSingle(crash.Trace, stacks)
	}
	return cmp.Or(err, o.exit(isComplete(stacks.Modules), stacks.Behind))
}

// exit returns the error with the exit status.
func (o *options) exit(complete bool, behind string) error {
	if behind != "" {
		fmt.Fprintf(o.env.Stderr, "this answer may be outdated: %s\n", render.CleanLine(behind))
	}
	switch {
	case complete:
		return nil
	case behind != "":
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
	if o.client != nil {
		limited, cancel := context.WithTimeout(ctx, answerTimeout)
		defer cancel()
		if stacks, err := o.client.Symbolicate(limited, crash); err == nil && isEnough(stacks) {
			return &stacks, nil
		}
		o.disconnect()
	}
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
		enough := isEnough(stacks)
		if enough {
			o.client = c
		}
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

func (o *options) disconnect() {
	if o.client != nil {
		o.client.Close()
		o.client = nil
	}
}

// isEnough reports whether another node would have no better answer.
func isEnough(s api.Stacks) bool { return s.Behind == "" || s.Pending || isComplete(s.Modules) }

// isComplete reports whether some module has symbols, and only modules of the system lack them.
func isComplete(modules []api.StackModule) bool {
	return slices.ContainsFunc(modules, func(m api.StackModule) bool { return m.LoadedSymbols }) &&
		!slices.ContainsFunc(modules, func(m api.StackModule) bool {
			return m.MissingSymbols && (m.Why == nil || !m.Why.System && !m.Why.Vendor)
		})
}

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
	"sync"
	"sync/atomic"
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
		Short: "turn a crash into a readable stack trace, or group similar crashes",
		Long: "Turn a crash into stack traces with function names, source files and line numbers. The output\n" +
			"shows the cause, then the threads, starting with the one that crashed, and finally any modules\n" +
			"without symbols. In a terminal, names are shortened, and library calls and idle threads are\n" +
			"collapsed.\n\n" +
			"FILE can be a minidump, an ELF core dump, a crash report, a Windows event, or a list of offsets\n" +
			"such as app.dll+0x1234. Stack traces from debuggers, sanitizers, glibc, systemd and .NET also\n" +
			"work, as do fault reports from Zephyr and ESP-IDF. Files can be compressed or inside archives.\n" +
			"Use - to read standard input. Instead of a file, you can pass firmware addresses such as\n" +
			"0x08000068.\n\n" +
			"The file is read locally. The server receives only the module list and the code and stack\n" +
			"addresses found in registers and stack memory. Other stack data, environment variables, arguments\n" +
			"and crash messages are not sent. If a library is available locally but not in the cluster, the\n" +
			"relevant unwind rules are sent too. The server stores none of this.\n\n" +
			"If you pass several crashes, a directory or a pattern, crashes are grouped by their top three\n" +
			"application functions. Each group shows its count, the affected versions and an example stack\n" +
			"trace.\n\n" +
			"Frames marked \"scanned\" or \"guess\" may be wrong. A frame marked \"folded\" could be any of several\n" +
			"functions with identical code. In JSON output, `certain` is true if a stack trace is complete and\n" +
			"has none of these marks.\n\n" +
			"The exit status is 0 if all modules in the stack traces have symbols. System modules are ignored\n" +
			"unless no module has symbols at all. The status is 1 if symbols are missing, an address is\n" +
			"outside its binary or a file is unreadable, and 4 if a retry may help, for example because the\n" +
			"cluster has no leader.",
		Example: "  symkeep symbolicate crash.dmp\n" +
			"  symkeep symbolicate dumps/ monday.zip\n" +
			"  symkeep symbolicate core.1234 --json\n" +
			"  symkeep symbolicate 0x08000068 --product sensor --version 2.0\n" +
			"  ./app 2>&1 | symkeep symbolicate - --product app --version 1.2.3",
		Args: ops.Args(1, -1, "crash dumps, crash reports, archives or directories, or - for standard input"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if _, err := o.servers.Clients(); err != nil { // before the user pastes a text
				return err
			}
			if o.context < 0 || o.context > api.MaxContext {
				return ops.Usage("invalid --context %d: expected 0 to %d lines", o.context, api.MaxContext)
			}
			var err error
			if o.sysroot, err = ops.OpenSysroot(cmd.Context(), o.sysrootPath); err != nil {
				return err
			}
			defer o.sysroot.Close()
			defer o.useClient(nil)
			return o.runArguments(cmd.Context(), args)
		},
	}
	f := c.Flags()
	o.servers.Add(f)
	ops.JSONFlag(f, &o.json)
	f.StringVar(&o.product, "product", "", "look up modules without a build ID in the product called `NAME`")
	f.StringVar(&o.version, "version", "", "look up modules without a build ID in this `VERSION`")
	f.StringArrayVar(&o.modules, "module", nil, "map a module without a build ID to a pushed file, as `NAME=FILE`, where FILE is a name or a listed path; may be repeated")
	f.StringVar(&o.sysrootPath, "sysroot", "", "read unwind rules and exported names from the libraries in `PATH`, a directory or container image, if the cluster does not have them; an empty directory disables this (default: this machine's libraries)")
	f.BoolVar(&o.returnAddresses, "return-addresses", false, "treat offsets such as app.dll+0x1234 as return addresses, and show the calling line instead of the next one")
	f.IntVar(&o.context, "context", 0, "show `N` lines of source code around each frame, with a link to the repository")
	f.BoolVar(&o.group, "group", false, "group crashes even for a single file, such as a log containing many crashes")
	f.StringVar(&o.rulesFile, "rules", "", "read the functions and paths to ignore when grouping from `FILE` (default: "+signature.RulesFile+" next to the crash dumps)")
	f.BoolVar(&o.verbose, "verbose", false, "show all frames with full names, and every file in each group; piped output also includes the commit and operating system")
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
	sysrootPath           string
	sysroot               *dumps.Sysroot
	product, version      string
	modules               []string
	json, returnAddresses bool
	verbose, group        bool
	rulesFile             string
	rules                 signature.Rules
	context               int

	// The requests of a batch run concurrently.
	client     atomic.Pointer[api.Client] // has given the last answer, so later crashes reuse its connections
	sysrootMu  sync.Mutex                 // see withSysroot
	noticeMu   sync.Mutex
	lastNotice waitNotice
}

// A waitNotice says why the node could not answer an attempt.
type waitNotice struct {
	reason  string
	attempt int
}

// runSingle prints the stacks of a crash. The error has the exit status if symbols are missing.
func (o *options) runSingle(ctx context.Context, crash api.Crash) error {
	if lacksStack(crash) {
		fmt.Fprintln(o.env.Stderr, "the crashing thread's stack is missing: the dump may have been truncated, for example by `ulimit -c` or a full disk")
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
	return cmp.Or(err, o.exit(isResolved(stacks), stacks.Behind))
}

// exit returns the error with the exit status.
func (o *options) exit(complete bool, behind string) error {
	if behind != "" {
		fmt.Fprintf(o.env.Stderr, "this result may be out of date: %s\n", render.CleanLine(behind))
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
		o.printNotice(waitNotice{stacks.Behind, n})
		stacks, err = o.ask(ctx, crash)
	}
	return stacks, err
}

// printNotice prints one line for all the requests that wait for the same index.
func (o *options) printNotice(n waitNotice) {
	o.noticeMu.Lock()
	defer o.noticeMu.Unlock()
	if n != o.lastNotice {
		o.lastNotice = n
		fmt.Fprintf(o.env.Stderr, "waiting for the node: %s\n", render.CleanLine(n.reason))
	}
}

// ask returns the first answer that is up to date, or else the first answer.
func (o *options) ask(ctx context.Context, crash api.Crash) (best *api.Stacks, err error) {
	if c := o.client.Load(); c != nil {
		limited, cancel := context.WithTimeout(ctx, answerTimeout)
		defer cancel()
		switch stacks, err := c.Symbolicate(limited, crash); {
		case err == nil && isEnough(stacks):
			return &stacks, nil
		case rejectionOf(err) != nil:
			return nil, err
		}
		o.useClient(nil)
	}
	err = o.servers.Try(ctx, answerTimeout, func(ctx context.Context, c *api.Client) (bool, error) {
		stacks, err := c.Symbolicate(ctx, crash)
		if err != nil {
			return false, err
		}
		enough := isEnough(stacks)
		if enough {
			o.useClient(c)
		}
		if best == nil || enough {
			best = &stacks
		}
		return enough, nil
	})
	if best != nil && ctx.Err() == nil {
		return best, nil
	}
	return nil, err
}

// useClient makes c, which may be nil, the client for later requests. It closes the idle connections of the previous one.
func (o *options) useClient(c *api.Client) {
	if previous := o.client.Swap(c); previous != nil {
		previous.Close()
	}
}

// rejectionOf returns the response with which a node has rejected one crash, or nil if err would affect other crashes too.
func rejectionOf(err error) *api.Error {
	e, ok := errors.AsType[*api.Error](err)
	if ok && slices.Contains([]int{http.StatusBadRequest, http.StatusRequestEntityTooLarge, http.StatusInternalServerError}, e.Status) {
		return e
	}
	return nil
}

// isEnough reports whether another node would have no better answer.
func isEnough(s api.Stacks) bool { return s.Behind == "" || s.Pending || isComplete(s.Modules) }

// isResolved reports whether the exit status for a crash is 0.
func isResolved(s *api.Stacks) bool { return isComplete(s.Modules) && s.FirstOutside() == nil }

// isComplete reports whether some module has symbols, and only modules of the system lack them.
func isComplete(modules []api.StackModule) bool {
	return slices.ContainsFunc(modules, func(m api.StackModule) bool { return m.LoadedSymbols }) &&
		!slices.ContainsFunc(modules, func(m api.StackModule) bool {
			return m.MissingSymbols && (m.Why == nil || !m.Why.System && !m.Why.Vendor)
		})
}

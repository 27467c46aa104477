package fetch

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"symkeep/internal/api"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
	"symkeep/internal/render/tools"
	"symkeep/internal/sys/foreground"
	"symkeep/ops"
	"symkeep/ops/fetch/internal/debugenv"
)

const defaultDebugCacheBytes = 10 << 30

// DebugCommand is `symkeep debug`. lookup reads the environment.
func DebugCommand(env ops.Env, lookup func(string) (string, bool)) *cobra.Command {
	o := debugOptions{env: env, getenv: ops.Getenv(lookup), cacheBytes: defaultDebugCacheBytes}
	c := &cobra.Command{
		Use:   "debug [DUMP] [-- COMMAND...]",
		Short: "open a crash dump, or run a debugger, with symbols and sources",
		Long: "Connect a debugger to the server. After `symkeep login`, it needs no settings, token or certificate.\n\n" +
			"With a core dump or minidump, download its binaries and debug files, and open it in the debugger\n" +
			"that fits and is installed: gdb, lldb, Delve for Go programs, cdb or WinDbg. Arguments after -- go\n" +
			"to the debugger. The files are cached, so the same dump opens again without a server.\n\n" +
			"With only a command after --, run it with DEBUGINFOD_URLS, _NT_SYMBOL_PATH and SRCSRV_INI_FILE\n" +
			"pointing at a relay on this machine. The relay forwards downloads with your login until the command\n" +
			"exits.\n\n" +
			"Without arguments, run the relay until you press Ctrl-C, and print the settings for it. They stay\n" +
			"the same, so you can save them in an IDE. Use this form for programs that are already running, and\n" +
			"for launchers that return at once, such as code, devenv and windbgx.\n\n" +
			"When the debugger exits, a few lines say which of your own files were missing or refused, and why.\n" +
			"The exit status is the debugger's.",
		Example: "  symkeep debug core.1234\n" +
			"  symkeep debug core.1234 --with lldb --sysroot image.tar\n" +
			"  symkeep debug core.1234 -- -batch -ex bt\n" +
			"  symkeep debug -- gdb ./app\n" +
			"  symkeep debug",
		Args: ops.Args(0, -1, ""),
		RunE: func(cmd *cobra.Command, args []string) error {
			dash := cmd.ArgsLenAtDash()
			if dash < 0 {
				dash = len(args)
			}
			return o.run(cmd.Context(), args[:dash], args[dash:])
		},
	}
	f := c.Flags()
	o.servers.Add(f)
	o.servers.AllowDebuggerToken()
	f.StringVar(&o.with, "with", "", "open the dump in `DEBUGGER`: gdb, lldb, dlv, cdb, windbg, or the path of one of them")
	f.StringVar(&o.sysroot, "sysroot", "", "copy the binaries that the dump needs from `PATH`, a directory or container image, if it has them (default: this machine's files)")
	f.Var(&ops.SizeFlag{Bytes: &o.cacheBytes}, "debug-cache-bytes", "delete the files of the least recently opened dumps when the cache exceeds `SIZE`")
	for _, name := range []string{"with", "sysroot"} {
		f.SetAnnotation(name, ops.OnlyTyped, []string{"true"})
	}
	return c
}

// debugOptions are the flags of one run.
type debugOptions struct {
	env        ops.Env
	getenv     func(string) string
	servers    ops.Servers
	with       string
	sysroot    string
	cacheBytes int64
}

func (o *debugOptions) run(ctx context.Context, dumps, command []string) error {
	switch {
	case len(dumps) > 1:
		return errmsg.New(ops.ErrUsage, remedy.Say("to run a command, put -- before it"), "got %d arguments, expected one dump", len(dumps))
	case len(dumps) == 0 && o.with+o.sysroot != "":
		return errmsg.New(ops.ErrUsage, remedy.Say("pass a dump, or remove the flag"), "--with and --sysroot apply only to a dump")
	}
	clients, err := o.servers.Clients()
	mayBeCached := len(dumps) == 1 && o.servers.Given() == 0
	if err != nil && !mayBeCached {
		return err
	}
	to := newUplink(ctx, clients, err)
	defer to.close()
	if err := checkEncrypted(clients); err != nil {
		return err
	}
	switch {
	case len(dumps) == 1:
		return o.openDump(ctx, to, dumps[0], command)
	case len(command) > 0:
		return o.runCommand(ctx, to, command)
	}
	return o.serve(ctx, to)
}

// checkEncrypted refuses what other commands allow for a debugger token: sending it, and receiving source code, over plain HTTP.
func checkEncrypted(clients []*api.Client) error {
	for _, c := range clients {
		base, _ := url.Parse(c.Base())
		hasCredentials := c.HasToken() || base != nil && base.User != nil
		if err := c.CheckPrivate(); err != nil && hasCredentials {
			return ops.Usage("%w", err)
		}
	}
	return nil
}

// runCommand runs the user's command with a relay.
func (o *debugOptions) runCommand(ctx context.Context, to *uplink, command []string) error {
	program, err := exec.LookPath(command[0])
	if err != nil {
		return ops.Usage("cannot run %s: %v", command[0], errors.Unwrap(err))
	}
	args := command[1:]
	if tools.DebuggerOf(program) == tools.GDB {
		args = append(tools.EnableDebuginfod(), args...)
	}
	if note := limitationOf(program); note != "" {
		fmt.Fprintln(o.env.Stderr, "note:", note)
	}
	from, err := o.checkServer(ctx, to)
	if err != nil {
		return err
	}
	return o.runWithRelay(ctx, to, session{program: program, args: args, command: command, connected: from})
}

// limitationOf returns what to do instead if a program cannot get everything from the relay, or "". program is empty if it is unknown.
func limitationOf(program string) string {
	debugger := tools.DebuggerOf(program)
	name := filepath.Base(program)
	switch {
	case runtime.GOOS == "darwin" && debugger != tools.GDB:
		return "Apple's tools don't use this relay: set them up with `symkeep dsym-for-uuid --install`"
	case debugger == tools.LLDB:
		return "lldb doesn't download source files: use `symkeep debug DUMP --with lldb` or `symkeep fetch --sources PROGRAM`"
	case name == "perf" || strings.HasPrefix(name, "perf_"):
		return "many builds of perf cannot download symbols: use `symkeep fetch perf.data -o symbols`"
	}
	return ""
}

// checkServer connects before a debugger starts. After a failure it warns and returns nil, because the debugger may not need the
// server, and the relay keeps trying.
func (o *debugOptions) checkServer(ctx context.Context, to *uplink) (*source, error) {
	from, err := to.source(ctx)
	if err != nil && ctx.Err() == nil {
		o.env.PrintError("warning: ", err)
		return nil, nil
	}
	return from, ctx.Err()
}

// A session is one run of a debugger or another tool.
type session struct {
	program string
	args    []string
	env     []string // in addition to the relay's settings

	connected *source   // nil if no server has responded
	command   []string  // see sessionSummary
	modules   []*module // likewise
}

// runWithRelay runs a session, prints its summary, and returns an error with the program's exit status.
func (o *debugOptions) runWithRelay(ctx context.Context, to *uplink, s session) error {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	environment := debugenv.Environment(os.Environ())
	r := newRelay(to, ln.Addr(), rand.Text(), environment.MissCache())
	for _, m := range s.modules {
		r.journal.addKnownMisses(m.missedKeys())
	}
	stop := r.start(ctx, ln)
	settings := environment.Settings(r.url, clusterURLs(ctx, to, s.connected, environment))
	ini, err := o.writeTemporarySourceSettings(environment, s.program, r.url)
	if err == nil {
		defer os.Remove(ini)
		settings = append(settings, debugenv.SourceSettingsVariable+"="+ini)
	} else {
		o.env.PrintError("warning: ", fmt.Errorf("source indexes will not use the relay: %w", err))
	}
	cmd := exec.Command(s.program, s.args...)
	cmd.Env = environment.WithoutSecrets().With(slices.Concat(settings, s.env)...)
	status, err := 0, ctx.Err()
	if err == nil {
		status, err = foreground.Run(cmd)
	}
	stop()
	if err != nil {
		return err
	}
	sessionSummary{o.env, r, s.modules, s.command}.print(context.WithoutCancel(ctx))
	if status != 0 {
		return &ops.ExitError{Code: status}
	}
	return nil
}

// sourceSettings returns the text of srcsrv.ini for a debugger, whose path may be empty.
func (o *debugOptions) sourceSettings(environment debugenv.Environment, debugger, relayURL string) string {
	text, err := environment.SourceSettings(debugger, relayURL)
	if err != nil {
		render.Wrap(o.env.Stderr, "warning: ", "ignoring your srcsrv.ini: "+err.Error())
	}
	return text
}

// writeTemporarySourceSettings writes a srcsrv.ini that only the user can read. The caller deletes it.
func (o *debugOptions) writeTemporarySourceSettings(environment debugenv.Environment, debugger, relayURL string) (path string, _ error) {
	f, err := os.CreateTemp("", "symkeep-srcsrv-*.ini")
	if err != nil {
		return "", err
	}
	_, err = f.WriteString(o.sourceSettings(environment, debugger, relayURL))
	if err = errors.Join(err, f.Close()); err != nil {
		os.Remove(f.Name())
	}
	return f.Name(), err
}

// membersTimeout limits the wait for the list of members, without which a debugger can start too.
const membersTimeout = time.Second

// clusterURLs returns the addresses that the relay replaces. If the user's settings have others, they may be those of further nodes, so
// it asks a connected source for them.
func clusterURLs(ctx context.Context, to *uplink, connected *source, environment debugenv.Environment) (urls debugenv.Cluster) {
	for _, c := range to.clients {
		urls = append(urls, c.Base())
	}
	if connected == nil || !environment.HasOtherServers(urls) {
		return urls
	}
	ctx, cancel := context.WithTimeout(ctx, membersTimeout)
	defer cancel()
	status, _ := connected.clients[connected.current.Load()].Cluster(ctx) // a debugger token gets no list
	for _, node := range status.Nodes {
		urls = append(urls, node.HTTPAddr)
	}
	return urls
}

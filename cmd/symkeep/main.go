// Command symkeep is the whole program: the server, the build-side agent and the
// operator's tool. This package has the command tree, the configuration, and the commands
// node and service. The client commands are in package ops and below it.
package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"symkeep/cmd/symkeep/internal/cmdline"
	"symkeep/internal/api"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/defuse"
	"symkeep/ops"
	"symkeep/ops/push"
)

func main() {
	isChild := len(os.Args) > 1 && os.Args[1] == validateCommandName // it has a memory limit, and tunes the collector itself
	if !isChild {
		postponeFirstCollection()
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // a second signal ends the process at once
	ctx = context.WithValue(ctx, ownsProcessKey{}, true)
	code := run(ctx, arguments(cmdline.Args()), os.Stdout, os.Stderr, lookupEnv)
	stop()
	os.Exit(code)
}

// run executes one command line and returns the exit status. lookup reads the
// environment.
func run(ctx context.Context, args []string, stdout, stderr io.Writer, lookup func(string) (string, bool)) int {
	out := newStreams(stdout, stderr, lookup)
	root := newRootCommand(out, lookup)
	if isCompletion(args) {
		prepareCompletion(root, lookup)
	}
	ctx = api.WithClientInfo(ctx, push.ClientInfo(push.CIJob(lookup)))
	cmd, err := execute(api.WithJobToken(ctx, push.JobToken(lookup)), root, args)
	err = cmp.Or(err, out.flush())
	code := ops.ExitCode(err)
	if err == nil || isSilent(err) {
		return code
	}
	w, prefix := cmd.ErrOrStderr(), cmd.CommandPath()+":"
	if w == out.stderr && hasColour(stderr, lookup) { // a node writes the error to its log
		w, prefix = stderr, render.Alarm(prefix)
	}
	fmt.Fprintf(w, "%s %s\n", prefix, defuse.Text(message(cmd, err, code)))
	return code
}

// execute runs the command that args select, and returns it.
func execute(ctx context.Context, root *cobra.Command, args []string) (*cobra.Command, error) {
	cmd, rest, err := root.Find(args)
	if err == nil && !cmd.Hidden && !isCompletion(args) {
		if err := checkFlagValues(cmd, rest); err != nil {
			return cmd, err
		}
	}
	if err == nil && ctx.Value(ownsProcessKey{}) != nil {
		exitSoonAfterInterrupt(cmd)
	}
	root.SetArgs(args)
	return root.ExecuteContextC(ctx)
}

// isCompletion reports whether a shell is asking for the completions of a command line.
func isCompletion(args []string) bool {
	return len(args) > 0 && strings.HasPrefix(args[0], cobra.ShellCompRequestCmd)
}

// message says what happened, and on another line what to do.
func message(cmd *cobra.Command, err error, code int) string {
	text, hint := err.Error(), errmsg.RemedyOf(err)
	if errors.Is(err, context.Canceled) {
		text = strings.ReplaceAll(text, context.Canceled.Error(), "interrupted")
	}
	if hint.IsZero() && code == ops.ExitUsage {
		hint = remedy.Say("see `%s --help`", cmd.CommandPath())
	}
	if hint.IsZero() {
		return text
	}
	return text + "\nhint: " + hint.Text
}

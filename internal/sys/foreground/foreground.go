// Package foreground runs a program in place of this process, as far as its user can tell: the program gets the terminal and the
// signals, and its exit status is returned. Unlike with exec, this process keeps running.
package foreground

import (
	"errors"
	"os"
	"os/exec"
	"os/signal"
	"sync"
)

// Run starts a command with the standard streams of this process, and waits until it ends. If a signal ends it, the status is 128 plus
// the number of that signal, as in a shell. The caller must not end the process on a signal meanwhile.
func Run(cmd *exec.Cmd) (status int, err error) {
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	signals := make(chan os.Signal, 8)
	for _, s := range handledSignals {
		if !signal.Ignored(s) { // under nohup, the program must ignore SIGHUP too
			signal.Notify(signals, s)
		}
	}
	var forwarding sync.WaitGroup
	defer forwarding.Wait()
	defer close(signals)
	defer signal.Stop(signals)
	if err := cmd.Start(); err != nil {
		return 0, err
	}
	forwarding.Go(func() {
		for s := range signals {
			if !reachesProgram(s) {
				cmd.Process.Signal(s)
			}
		}
	})
	err = cmd.Wait()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return exitStatus(exit.ProcessState), nil
	}
	return 0, err
}

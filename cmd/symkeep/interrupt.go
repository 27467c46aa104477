package main

import (
	"fmt"
	"os"
	"os/signal"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"symkeep/ops"
)

// interruptGrace is how long a command may clean up after Ctrl-C. Work that ignores its context, such as a read from a file server that
// hangs, ends with the process. That is safe, because every command can be run again after it was killed.
const interruptGrace = 700 * time.Millisecond

// ownsProcessKey marks the context of main, unlike that of a test or of the Windows service.
type ownsProcessKey struct{}

// exitSoonAfterInterrupt ends the process shortly after Ctrl-C, unless the command needs time to stop.
func exitSoonAfterInterrupt(cmd *cobra.Command) {
	interrupts := make(chan os.Signal, 1)
	signal.Notify(interrupts, os.Interrupt)
	go func() {
		<-interrupts
		signal.Stop(interrupts) // the next one ends the process at once
		if stopsSlowly(cmd) {
			return
		}
		time.Sleep(interruptGrace)
		fmt.Fprintf(os.Stderr, "%s: interrupted\n", cmd.CommandPath())
		os.Exit(ops.ExitFailure)
	}()
}

// stopsSlowly reports whether Ctrl-C is the regular way to end a command that then has work to do: a node hands over its duties, and
// `import --follow` checks the store once more. For `debug`, Ctrl-C usually only interrupts the debugger.
func stopsSlowly(cmd *cobra.Command) bool {
	follows, _ := cmd.Flags().GetBool("follow") // false without the flag
	name := strings.TrimPrefix(cmd.CommandPath(), cmd.Root().Name()+" ")
	return follows || name == "node" || name == "debug"
}

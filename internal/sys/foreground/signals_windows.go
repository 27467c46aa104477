package foreground

import (
	"os"
	"syscall"
)

var handledSignals = []os.Signal{os.Interrupt, syscall.SIGTERM}

// reachesProgram is always true, because Windows sends its events to all processes of a console.
func reachesProgram(os.Signal) bool { return true }

func exitStatus(state *os.ProcessState) int { return state.ExitCode() }

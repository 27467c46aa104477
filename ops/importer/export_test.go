package importer

import (
	"time"

	"github.com/spf13/cobra"

	"symkeep/ops"
)

// CommandWith is Command with other periods: see timing.
func CommandWith(env ops.Env, poll, abandoned time.Duration) *cobra.Command {
	return command(env, timing{poll, abandoned, time.Now})
}

// CommandWithClock is Command with short polling intervals and a replaceable clock.
func CommandWithClock(env ops.Env, now func() time.Time) *cobra.Command {
	return command(env, timing{time.Millisecond, time.Millisecond, now})
}

package importer

import (
	"time"

	"github.com/spf13/cobra"

	"symkeep/ops"
)

// CommandWith is Command with other periods: see timing.
func CommandWith(env ops.Env, poll, abandoned time.Duration) *cobra.Command {
	return command(env, timing{poll, abandoned})
}

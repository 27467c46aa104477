// Package cluster implements the command `symkeep cluster`, which shows and changes the members, the layout and the settings
// of a cluster. `cluster recover` works on the data directory of a stopped node. All other subcommands send requests to
// servers.
package cluster

import (
	"github.com/spf13/cobra"

	"symkeep/ops"
)

// Command is `symkeep cluster`.
func Command(env ops.Env) *cobra.Command {
	return ops.Group("cluster", "monitor and manage the cluster",
		statusCommand(env),
		membersCommand(env),
		checkCommand(env),
		waitCommand(env),
		joinCommand(env),
		leaveCommand(env),
		drainCommand(env),
		undrainCommand(env),
		removeCommand(env),
		maintenanceCommand(env),
		transferLeaderCommand(env),
		layoutCommand(env),
		replCommand(env),
		accessCommand(env),
		featureCommand(env),
		secureCommand(env),
		keyCommand(env),
		policyCommand(env),
		mailCommand(env),
		urlCommand(env),
		trustCommand(env),
		alarmsCommand(env),
		auditCommand(env),
		recoverCommand(env),
	)
}

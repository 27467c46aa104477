package cluster

import (
	"github.com/spf13/cobra"

	"symkeep/internal/api"
	"symkeep/ops"
)

func keyCommand(env ops.Env) *cobra.Command {
	return ops.Group("key", "manage the key that nodes use to authenticate each other", keyRotate(env))
}

func keyRotate(env ops.Env) *cobra.Command {
	var r remote
	var timeout ops.Timeout
	c := &cobra.Command{
		Use:   "rotate",
		Short: "replace the cluster key on every node",
		Long: "Replace the cluster key, for example after removing a node that you no longer trust. The new key\n" +
			"is distributed over the existing connections, and the old key remains valid until every member\n" +
			"has switched.\n\n" +
			"The cluster's CA certificate changes too. HTTPS clients that use a copy of security/ca.crt need\n" +
			"the new file, and users must run `symkeep login` again.\n\n" +
			"You can run the command against any node. Each step waits for all members. If the command is\n" +
			"interrupted, run it again to resume.",
		Example: "  symkeep cluster key rotate",
		Args:    ops.Args(0, 0, ""),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return r.changeKeys(cmd.Context(), env, &timeout, api.KeysRotate, "every member has the new key; update your copies of security/cluster.key (for new nodes) and security/ca.crt (for clients), then run `symkeep login` again")
		},
	}
	r.flags(c.Flags())
	timeout.Add(c.Flags(), secureTimeout)
	ops.AcceptYes(c.Flags())
	return c
}

package cluster

import (
	"github.com/spf13/cobra"

	"symkeep/internal/api"
	"symkeep/ops"
)

func keyCommand(env ops.Env) *cobra.Command {
	return ops.Group("key", "manage the key that nodes use to authenticate each other", keyRotate(env))
}

var rotationPlan = []string{
	"replace the cluster key and the CA certificate on every node, which cannot be undone",
	"CI jobs, debuggers and saved logins that trust the old ca.crt fail until they get the new one, unless the nodes use --tls-cert",
	"everyone is logged out of the web interface, and new nodes cannot join with a copy of the old key",
	"tokens stay valid: to replace one, use `symkeep token create` and `symkeep token revoke` instead",
}

func keyRotate(env ops.Env) *cobra.Command {
	var r remote
	var timeout ops.Timeout
	var yes bool
	c := &cobra.Command{
		Use:   "rotate",
		Short: "replace the cluster key on every node",
		Long: "Replace the cluster key, for example after removing a node that you no longer trust. The new key\n" +
			"is distributed over the existing connections, and the old key remains valid until every member\n" +
			"has switched.\n\n" +
			"The cluster's CA certificate changes too. HTTPS clients that use a copy of security/ca.crt need\n" +
			"the new file, and users must log in again. Without --yes, the command only shows what will break.\n\n" +
			"You can run the command against any node. Each step waits for all members. If the command is\n" +
			"interrupted, run it again to resume.",
		Example: "  symkeep cluster key rotate --yes",
		Args:    ops.Args(0, 0, ""),
		RunE: func(cmd *cobra.Command, _ []string) error {
			env.PrintPlan(rotationPlan...)
			if !yes {
				return ops.ErrNeedsYes
			}
			return r.changeKeys(cmd.Context(), env, &timeout, api.KeysRotate, "every member has the new key; update your copies of security/cluster.key (for new nodes) and security/ca.crt (for clients), then run `symkeep login` again")
		},
	}
	r.flags(c.Flags())
	timeout.Add(c.Flags(), secureTimeout)
	ops.YesFlag(c.Flags(), &yes)
	c.Flags().SetAnnotation("yes", ops.OnlyTyped, nil)
	return c
}

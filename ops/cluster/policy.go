package cluster

import (
	"context"

	"github.com/spf13/cobra"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/ops"
)

func policyCommand(env ops.Env) *cobra.Command {
	c := ops.Group("policy", "manage which validation findings fail a push",
		policyShow(env), policySet(env), policyClear(env))
	c.Long = "Set validation rules for the whole cluster. Allowing a finding code turns its errors into\n" +
		"warnings, and denying a code turns its warnings into errors. Run `symkeep findings` for a list of\n" +
		"codes.\n\n" +
		"A push can deny a code that the cluster allows, but it cannot allow a code that the cluster\n" +
		"denies."
	return c
}

func policyShow(env ops.Env) *cobra.Command {
	var r remote
	c := &cobra.Command{
		Use:     "show",
		Short:   "show the finding codes that the cluster allows and denies",
		Example: "  symkeep cluster policy show",
		Args:    ops.Args(0, 0, ""),
		RunE: func(cmd *cobra.Command, _ []string) error {
			p, err := r.policy(cmd.Context())
			if err != nil {
				return err
			}
			return r.printPolicy(env, p)
		},
	}
	r.flags(c.Flags())
	return c
}

func policySet(env ops.Env) *cobra.Command {
	var r remote
	var flags ops.PolicyFlags
	c := &cobra.Command{
		Use:   "set",
		Short: "allow or deny finding codes for future pushes",
		Long: "Replace the list of allowed codes, the list of denied codes, or both. Existing verdicts do not\n" +
			"change. To validate failed packages against the new policy, run `symkeep package retry`.",
		Example: "  symkeep cluster policy set --deny PDB-STRIPPED,PDB-NOLINES\n" +
			"  symkeep cluster policy set --allow ELF-DWO --deny ''",
		Args: ops.Args(0, 0, ""),
		RunE: func(cmd *cobra.Command, _ []string) error {
			p, err := flags.Policy()
			if err != nil {
				return err
			}
			named, req := api.NewClusterPolicy(p), api.PolicyRequest{}
			if cmd.Flags().Changed("allow") {
				req.Allow = &named.Allow
			}
			if cmd.Flags().Changed("deny") {
				req.Deny = &named.Deny
			}
			if req.Allow == nil && req.Deny == nil {
				return errmsg.New(ops.ErrUsage, remedy.Say("pass --allow or --deny, or run `symkeep cluster policy clear` to remove the policy"), "nothing to set")
			}
			return r.setPolicy(cmd.Context(), env, req)
		},
	}
	r.flags(c.Flags())
	flags.Add(c.Flags())
	ops.AcceptYes(c.Flags())
	return c
}

func policyClear(env ops.Env) *cobra.Command {
	var r remote
	c := &cobra.Command{
		Use:     "clear",
		Short:   "restore the default severity of all findings",
		Example: "  symkeep cluster policy clear",
		Args:    ops.Args(0, 0, ""),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return r.setPolicy(cmd.Context(), env, api.PolicyRequest{Allow: &[]string{}, Deny: &[]string{}})
		},
	}
	r.flags(c.Flags())
	ops.AcceptYes(c.Flags())
	return c
}

func (r *remote) policy(ctx context.Context) (p api.ClusterPolicy, err error) {
	return ops.Ask(ctx, &r.Servers, (*api.Client).Policy)
}

// setPolicy prints the old and the new policy, and changes it. It does not need --yes, because no data is lost.
func (r *remote) setPolicy(ctx context.Context, env ops.Env, req api.PolicyRequest) error {
	old, err := r.policy(ctx)
	if err != nil {
		return err
	}
	next := old
	if req.Allow != nil {
		next.Allow = *req.Allow
	}
	if req.Deny != nil {
		next.Deny = *req.Deny
	}
	env.PrintPlan("change the policy for every package", "from: "+policyText(old.Policy()), "to: "+policyText(next.Policy()))
	p, err := ops.Send(ctx, &r.Servers, (*api.Client).SetPolicy, req)
	if err != nil {
		return err
	}
	return r.printPolicy(env, p)
}

func (r *remote) printPolicy(env ops.Env, p api.ClusterPolicy) error {
	return r.printer(env).Line(p, "every package: %s", policyText(p.Policy()))
}

func policyText(p catalog.Policy) string {
	if p.IsZero() {
		return "no policy, so findings have their default severity (see `symkeep findings`)"
	}
	return p.String()
}

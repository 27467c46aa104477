package cluster

import (
	"context"

	"github.com/spf13/cobra"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/ops"
)

func policyCommand(env ops.Env) *cobra.Command {
	c := ops.Group("policy", "show and change the severity of findings in all packages",
		policyShow(env), policySet(env), policyClear(env))
	c.Long = "The policy of the cluster changes the severity of findings in all packages. If it allows a code,\n" +
		"errors with this code become warnings. If it denies a code, warnings with this code become\n" +
		"errors. A push cannot allow a code that the cluster denies, but it can deny a code that the\n" +
		"cluster allows. `symkeep findings` lists the codes."
	return c
}

func policyShow(env ops.Env) *cobra.Command {
	var r remote
	c := &cobra.Command{
		Use:     "show",
		Short:   "show which codes are allowed and denied in every package",
		Example: "  symkeep cluster policy show --server https://symbols:8480",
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
		Short: "set which codes are allowed and denied in every package from now on",
		Long: "Replaces the list of allowed codes, the list of denied codes, or both. Packages that already\n" +
			"have a verdict keep it. `symkeep package retry` validates failed packages again by the new\n" +
			"policy.",
		Example: "  symkeep cluster policy set --deny PDB-STRIPPED,PDB-NOLINES --server https://symbols:8480\n" +
			"  symkeep cluster policy set --allow ELF-DWO --deny '' --server https://symbols:8480",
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
				return ops.Usage("nothing to set: pass --allow or --deny; `symkeep cluster policy clear` removes the policy")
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
		Short:   "remove the policy, so that findings have their default severity from now on",
		Example: "  symkeep cluster policy clear --server https://symbols:8480",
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
		return "no policy, findings have the severity that `symkeep findings` lists"
	}
	return p.String()
}

package cluster

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"symkeep/internal/api"
	"symkeep/internal/render"
	"symkeep/ops"
)

func recoverCommand(env ops.Env) *cobra.Command {
	var dir string
	var yes, json bool
	c := &cobra.Command{
		Use:   "recover",
		Short: "make one node the only voter, after a majority of the voters is lost for good",
		Long: "Use this command if a majority of the voters is lost for good. It makes one surviving node the\n" +
			"only voter, so that the cluster can continue. It works on the data directory of this node, which\n" +
			"must not run. Without --yes, the command only prints the plan.\n\n" +
			"Everything that the lost voters committed and this node did not receive is lost. So run the\n" +
			"command on every surviving node first, without --yes. Then choose the node with the highest\n" +
			"term. If several nodes have this term, choose the one with the highest index.\n\n" +
			"Afterwards start this node as usual, then the other surviving nodes. They receive its catalog,\n" +
			"and get their votes back by themselves. Lost members stay in the list of members until you run\n" +
			"`symkeep cluster remove`. Never start a lost voter on its old data directory again, because\n" +
			"several of them could form the old majority.",
		Example: "  symkeep cluster recover --data-dir /var/lib/symkeep\n" +
			"  symkeep cluster recover --data-dir /var/lib/symkeep --yes",
		Args: ops.Args(0, 0, ""),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := ops.NeedDataDir(dir); err != nil {
				return err
			}
			p, err := env.Offline.PlanRecovery(cmd.Context(), dir)
			if err != nil {
				return err
			}
			env.PrintPlan(recoveryText(p)...)
			if !yes {
				if json {
					if err := (ops.Printer{Env: env, JSON: true}).Print(p, nil); err != nil {
						return err
					}
				}
				return ops.ErrNeedsYes
			}
			if p, err = env.Offline.Recover(cmd.Context(), dir); err != nil {
				return err
			}
			return ops.Printer{Env: env, JSON: json}.Line(p, "%s is the only voter of cluster %s now; start it, then the other surviving nodes", p.Node, p.ClusterID)
		},
	}
	ops.DataDirFlag(c.Flags(), &dir)
	ops.JSONFlag(c.Flags(), &json)
	ops.YesFlag(c.Flags(), &yes)
	return c
}

// recoveryText says what a recovery would do.
func recoveryText(p api.RecoverPlan) []string {
	name := string(p.Node)
	if p.Name != "" {
		name = fmt.Sprintf("%s (%s)", p.Name, p.Node)
	}
	var lost []string
	for _, s := range p.Voters {
		if s.Self {
			continue
		}
		what := s.Name
		if what == "" {
			what = string(s.ID)
		}
		if !s.Voter {
			what += ", no voter before"
		}
		lost = append(lost, fmt.Sprintf("%s (%s)", what, s.Addr))
	}
	lines := []string{fmt.Sprintf("make %s the only voter of cluster %s", name, p.ClusterID)}
	if len(lost) > 0 {
		lines = append(lines, "the other members have no vote then: "+strings.Join(lost, "; ")+"; they stay members, and get a vote again if they return")
	}
	return append(lines,
		fmt.Sprintf("its log ends at term %d, index %d: compare this with every other surviving node, and choose the node with the highest term, then the highest index", p.LastTerm, p.LastIndex),
		fmt.Sprintf("its catalog is at index %d, and its newest snapshot at %d; %s after them will count as committed",
			p.Applied, p.Snapshot, render.Count(int64(p.Pending), "log entry")),
		"LOST: everything that the other members committed after that, and blobs that only they have")
}

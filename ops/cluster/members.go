package cluster

import (
	"context"
	"io"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"symkeep/internal/api"
	"symkeep/internal/render"
	"symkeep/ops"
)

func membersCommand(env ops.Env) *cobra.Command {
	var r remote
	c := &cobra.Command{
		Use:   "members",
		Short: "list the members with ids and addresses",
		Long: "Lists the members of the cluster. ADDRESS is the host with the ports for HTTP, peers and gossip.\n" +
			"FEATURE is the highest feature level that the version of a node understands, or - if the node\n" +
			"does not answer.",
		Example: "  symkeep cluster members --server https://symbols:8480\n" +
			"  symkeep cluster members --server https://symbols:8480 --json | jq -r .gossip_addr",
		Args: ops.Args(0, 0, ""),
		RunE: func(cmd *cobra.Command, _ []string) error {
			v, err := r.cluster(cmd.Context())
			if err != nil {
				return err
			}
			if !r.json {
				return writeMembers(env.Stdout, v)
			}
			for _, n := range v.Nodes {
				if err := render.WriteJSON(env.Stdout, n); err != nil {
					return err
				}
			}
			return nil
		},
	}
	r.flags(c.Flags())
	return c
}

func writeMembers(w io.Writer, v view) error {
	rows := [][]string{{"NAME", "ID", "ZONE", "WEIGHT", "FEATURE", "JOINED", "ADDRESS"}}
	for _, n := range v.Nodes {
		feature, joined := "-", "-"
		if n.Feature > 0 {
			feature = strconv.Itoa(n.Feature)
		}
		if !n.JoinedAt.IsZero() {
			joined = n.JoinedAt.UTC().Format(time.DateOnly)
		}
		rows = append(rows, []string{n.Name, string(n.ID), render.Short(render.OrDash(n.Zone), 12), strconv.Itoa(n.Weight), feature, joined, addresses(n)})
	}
	return render.Table(w, rows, "JOINED", "FEATURE", "WEIGHT")
}

// addresses formats the three addresses of a node. It writes the host only once if all have the same, as nearly always.
func addresses(n api.NodeStatus) string {
	host, ports := "", []string{}
	for _, addr := range []string{n.HTTPAddr, n.PeerAddr, n.GossipAddr} {
		h, p, err := net.SplitHostPort(addr)
		if err != nil || host != "" && h != host {
			return strings.Join([]string{render.OrDash(n.HTTPAddr), render.OrDash(n.PeerAddr), render.OrDash(n.GossipAddr)}, " ")
		}
		host, ports = h, append(ports, p)
	}
	return net.JoinHostPort(host, strings.Join(ports, "/"))
}

func joinCommand(env ops.Env) *cobra.Command {
	var r remote
	c := &cobra.Command{
		Use:     "join ADDR[,ADDR]",
		Short:   "make the new node at --server join the cluster with these gossip addresses",
		Example: "  symkeep cluster join 10.0.0.1:8482,10.0.0.2:8482 --server http://new-node:8480",
		Args:    ops.Args(1, -1, "gossip addresses"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := r.one("joins"); err != nil {
				return err
			}
			var addrs []string
			for _, a := range args {
				addrs = append(addrs, strings.FieldsFunc(a, func(r rune) bool { return r == ',' })...)
			}
			done := "the node has joined; `symkeep cluster wait --healthy` waits until it has its copies, and a vote if the cluster needs one"
			return r.change(cmd.Context(), env, done, func(ctx context.Context, c *api.Client) error {
				return c.ClusterJoin(ctx, api.ClusterJoinRequest{Addrs: addrs})
			})
		},
	}
	r.flags(c.Flags())
	ops.AcceptYes(c.Flags())
	return c
}

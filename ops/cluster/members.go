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
		Short: "list the members with their IDs and addresses",
		Long: "List the members of the cluster. The ADDRESS column shows each host with its HTTP, peer and\n" +
			"gossip ports. FEATURE is the highest feature level that the node supports, or a dash if the node\n" +
			"is not responding.",
		Example: "  symkeep cluster members\n  symkeep cluster members --json | jq -r .gossip_addr",
		Args:    ops.Args(0, 0, ""),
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
		Use:   "join ADDR[,ADDR]",
		Short: "add the node at --server to an existing cluster",
		Long: "Tell a new node to join a cluster. Pass the new node's URL as --server, and the gossip addresses\n" +
			"of one or more existing members as ADDR. The new node must have been started with\n" +
			"--new-cluster=false.",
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
			done := "the node has joined; run `symkeep cluster wait --healthy` to wait until it has received its replicas and its final role"
			return r.change(cmd.Context(), env, done, func(ctx context.Context, c *api.Client) error {
				return c.ClusterJoin(ctx, api.ClusterJoinRequest{Addrs: addrs})
			})
		},
	}
	r.flags(c.Flags())
	ops.AcceptYes(c.Flags())
	return c
}

package cluster

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/ops"
)

// secureTimeout is how long a change of the cluster key waits for missing members by default.
const secureTimeout = 10 * time.Minute

func secureCommand(env ops.Env) *cobra.Command {
	var r remote
	var timeout ops.Timeout
	var undo bool
	c := &cobra.Command{
		Use:   "secure",
		Short: "enable mutual TLS between the nodes of a running cluster",
		Long: "Encrypt and authenticate the traffic between nodes without downtime. The command creates a\n" +
			"cluster key and distributes it to every member. The nodes then switch to TLS with certificates\n" +
			"signed by that key, and reject all other peer connections. Finally, the command replaces the key,\n" +
			"because it was sent unencrypted.\n\n" +
			"You can run the command against any node. Each step waits for all members. If the command is\n" +
			"interrupted, run it again to resume, or use --undo to roll back. You can only roll back while\n" +
			"every member still accepts unauthenticated connections.",
		Example: "  symkeep cluster secure\n  symkeep cluster secure --undo",
		Args:    ops.Args(0, 0, ""),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if undo {
				return r.changeKeys(cmd.Context(), env, &timeout, api.KeysUndo, "nodes connect without a key")
			}
			return r.changeKeys(cmd.Context(), env, &timeout, api.KeysSecure, "nodes authenticate each other; a new node needs --cluster-key-file with a copy of security/cluster.key from a member's data directory")
		},
	}
	r.flags(c.Flags())
	timeout.Add(c.Flags(), secureTimeout)
	ops.AcceptYes(c.Flags())
	c.Flags().BoolVar(&undo, "undo", false, "roll back to unauthenticated connections")
	return c
}

// changeKeys requests one step after the other until the goal is reached, and prints for which members it waits.
func (r *remote) changeKeys(ctx context.Context, env ops.Env, timeout *ops.Timeout, goal, done string) error {
	if err := timeout.Check(); err != nil {
		return err
	}
	var last api.KeysProgress
	exposed := false // the key may have crossed the network unencrypted
	said := ""
	say := func(text string) {
		if text != said {
			fmt.Fprintln(env.Stderr, render.CleanLine(text))
			said = text
		}
	}
	err := timeout.Wait(ctx, func(ctx context.Context) (bool, string, error) {
		var err error
		last, err = ops.Send(ctx, &r.Servers, (*api.Client).ChangeKeys, api.KeysRequest{Goal: goal})
		if err != nil {
			if ops.IsTemporary(err) && ctx.Err() == nil {
				say("retrying: " + errmsg.Line(err))
			}
			return false, "", err
		}
		text := "connections between nodes: " + last.Links
		if len(last.Missing) > 0 {
			text = "waiting: " + strings.Join(last.Missing, "; ")
		} else if goal == api.KeysRotate {
			goal = api.KeysFinish // every member has the new key now; KeysRotate would start another change
		}
		say(text)
		exposed = exposed || last.WasPlain
		if goal == api.KeysSecure && last.Done && exposed {
			say("replacing the first key, which was sent unencrypted; if this is interrupted, run `symkeep cluster key rotate --yes`")
			goal = api.KeysRotate
			return false, said, nil
		}
		return last.Done, text, nil
	})
	if err != nil {
		return err
	}
	return r.printer(env).Print(last, func(w io.Writer) error {
		render.Wrap(w, "", done)
		return nil
	})
}

// linksText describes how nodes connect to each other. It is empty unless a change of the cluster key is not complete, or
// other hosts can connect without a key.
func linksText(nodes []api.NodeStatus) string {
	by := map[string][]string{}
	open := false
	for _, n := range nodes {
		if n.Links != "" {
			by[n.Links] = append(by[n.Links], n.Name)
		}
		host, _, err := net.SplitHostPort(n.PeerAddr)
		open = open || n.Links == "plain" && err == nil && !catalog.IsLoopback(host)
	}
	var parts []string
	for _, links := range slices.Sorted(maps.Keys(by)) {
		parts = append(parts, fmt.Sprintf("%s (%s)", links, strings.Join(by[links], ", ")))
	}
	switch {
	case len(by) > 1 || strings.Contains(strings.Join(parts, ""), "accepts"):
		return "a cluster key change is unfinished: run `symkeep cluster secure` to complete it; connections between nodes: " + strings.Join(parts, "; ")
	case open:
		return "nodes do not authenticate each other: run `symkeep cluster secure` to enable authentication"
	}
	return ""
}

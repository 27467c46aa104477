package cluster

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/pflag"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
	"symkeep/ops"
)

// A remote has the values of the flags that say how to reach a cluster, and whether to print JSON.
type remote struct {
	ops.Servers
	json bool
}

func (r *remote) flags(f *pflag.FlagSet) {
	r.Add(f)
	ops.JSONFlag(f, &r.json)
}

func (r *remote) printer(env ops.Env) ops.Printer { return ops.Printer{Env: env, JSON: r.json} }

// one returns a usage error if --server has several nodes. It is for commands that change the node at --server.
func (r *remote) one(what string) error {
	if r.Given() > 1 {
		return errmsg.New(ops.ErrUsage, remedy.Say("pass only the node that %s", what), "%d servers given", r.Given())
	}
	return nil
}

// A view is the state of the cluster that one server reports.
type view struct {
	api.ClusterStatus
	from string // URL of the server
}

func (r *remote) cluster(ctx context.Context) (view, error) {
	st, from, err := r.ClusterState(ctx, ops.HasLeader)
	return view{st, from}, err
}

// node returns the member with a name or id.
func (v view) node(name string) (api.NodeStatus, error) {
	for _, n := range v.Nodes {
		if n.Name == name || string(n.ID) == name {
			return n, nil
		}
	}
	return api.NodeStatus{}, errmsg.New(nil, remedy.Say("see `symkeep cluster members`"), "node %q: not a member of cluster %s", name, v.ClusterID)
}

// name returns the name of a member, or the id if the node is not a member any more.
func (v view) name(id catalog.NodeID) string {
	for _, n := range v.Nodes {
		if n.ID == id {
			return n.Name
		}
	}
	return string(id)
}

// change requests a change by calling f. Then it prints the text done and the new state of the cluster.
func (r *remote) change(ctx context.Context, env ops.Env, done string, f func(context.Context, *api.Client) error) error {
	if err := r.Do(ctx, f); err != nil {
		return err
	}
	v, err := r.cluster(ctx)
	if err != nil {
		return fmt.Errorf("%s, but the state of the cluster is unknown: %w", done, err)
	}
	return r.tell(env, v, done)
}

// tell prints the text done and the state of the cluster.
func (r *remote) tell(env ops.Env, v view, done string) error {
	return r.printer(env).Print(v.ClusterStatus, func(w io.Writer) error {
		if _, err := fmt.Fprintf(w, "%s\n\n", render.Clean(done)); err != nil {
			return err
		}
		return writeStatus(w, v)
	})
}

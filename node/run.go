package node

import (
	"context"
	"errors"
	"net"
	"time"

	"golang.org/x/sync/errgroup"
)

// Run serves until ctx ends, a part fails or the node has left its cluster. The edge
// closes first: readiness, leadership and requests; then the workers stop, then raft
// and the stores. A requested stop returns nil.
//
// When a disk hangs Run returns although goroutines are left that wait for it: the
// process is to end.
func (n *Node) Run(ctx context.Context) error {
	ended := make(chan error, 1)
	n.stragglers.Go(func() { ended <- n.run(ctx) })
	select {
	case err := <-ended:
		return err
	case <-n.end.hung:
	}
	select {
	case <-ended: //nolint:errcheck // the hanging disk is the cause to report
	case <-time.After(hangPatience):
	}
	<-n.end.set
	return n.end.err
}

func (n *Node) run(ctx context.Context) (err error) {
	defer func() { err = adviseRepair(n.cfg.DataDir, n.joinCause(err, n.Close())) }()
	if err := n.begin(ctx); err != nil {
		return err
	}
	servers, err := n.newServers()
	if err != nil {
		return err
	}
	coreCtx, stopCore := context.WithCancel(context.WithoutCancel(ctx))
	defer stopCore()
	core, coreCtx := errgroup.WithContext(coreCtx)
	edgeCtx, stopEdge := context.WithCancel(ctx)
	defer stopEdge()
	context.AfterFunc(coreCtx, stopEdge) // a failed worker closes the edge too
	defer n.locator.Close()

	for _, work := range n.workers(servers, stopEdge) {
		core.Go(func() error { return work(coreCtx) })
	}
	core.Go(func() error {
		defer stopCore()
		edge, edgeRun := errgroup.WithContext(edgeCtx)
		edge.Go(func() error { return servers.public.Run(edgeRun, n.httpLn) })
		edge.Go(func() error {
			<-edgeRun.Done()
			n.withdraw()
			return nil
		})
		return edge.Wait()
	})
	n.warnOfLocalPorts()
	n.log.Info("node runs", "node", n.name, "http", n.httpAdvertised, "peer", n.peerAdvertised, "gossip", n.gossip.Addr())
	n.logWebAddress()
	return core.Wait()
}

// withdraw fails readiness and hands leadership over. Gossip is not told: this
// node comes back, or is found dead.
func (n *Node) withdraw() {
	n.stopping.Store(true)
	c := n.consensus()
	if c == nil || n.end.failed() != nil {
		return
	}
	if n.leader.Leads() && len(n.members.All()) > 1 {
		_ = n.memberChanges.GiveUpLeadership(context.Background()) // else the others elect one
	}
}

// Close releases everything, once; later calls do nothing. Run calls it. A request
// that is still held somewhere finds raft and the stores closed, which they say.
func (n *Node) Close() error {
	n.mu.Lock()
	c, closed := n.consensus(), n.closed
	n.closed = true
	n.mu.Unlock()
	if closed {
		return nil
	}
	var errs []error
	if n.locator != nil {
		errs = append(errs, n.locator.Close())
	}
	if c != nil {
		errs = append(errs, c.Close())
	}
	if n.gossip != nil {
		errs = append(errs, n.gossip.Close())
	}
	if n.peers != nil {
		n.peers.Close()
	}
	n.backupFiles.Close()
	n.examiner.Close()
	for _, ln := range []net.Listener{n.httpLn, n.peerLn} {
		if ln != nil {
			if err := ln.Close(); !errors.Is(err, net.ErrClosed) {
				errs = append(errs, err)
			}
		}
	}
	if n.fsm != nil {
		errs = append(errs, n.fsm.Close())
	}
	if n.cache != nil {
		n.cache.Close()
	}
	if n.blobs != nil {
		errs = append(errs, n.blobs.Close())
	}
	return errors.Join(errs...)
}

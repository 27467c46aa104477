package gossip

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/nodeauth"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

const surveyTimeout = 3 * time.Second // for one connection

// stateRequest is a memberlist v0.6.0 push/pull message (net.go, pushPullHeader) with an empty header, and so without nodes. The other
// node responds with its state, and learns nothing.
var stateRequest = []byte{pushPullMsg, 0x80}

// A Response is what the node at one gossip address says about itself.
type Response struct {
	Addr    string
	Node    Meta              // zero for a node with another cluster key
	Cluster catalog.ClusterID // that the node belongs to, or is in contact with; empty if there is none
	Err     error
}

// Seeds returns the configured join addresses. The caller must not change them.
func (g *Gossip) Seeds() []string { return g.cfg.Seeds }

// Survey asks the nodes at the seeds which cluster they belong to, without joining them. For each seed, it returns one response per IP
// address. It blocks for a few seconds if an address doesn't respond.
func (g *Gossip) Survey(ctx context.Context, seeds []string) map[string][]Response {
	var mu sync.Mutex
	var asking sync.WaitGroup
	responses := map[string][]Response{}
	for _, seed := range seeds {
		asking.Go(func() {
			for _, addr := range resolveAll(ctx, seed) {
				asking.Go(func() {
					r := g.identify(ctx, addr)
					r.Addr = addr
					mu.Lock()
					defer mu.Unlock()
					responses[seed] = append(responses[seed], r)
				})
			}
		})
	}
	asking.Wait()
	return responses
}

// identify asks one node. Only a node with the same cluster key can say that it is empty, but any node can say that it has a cluster.
func (g *Gossip) identify(ctx context.Context, addr string) Response {
	if addr == g.Addr() { // a port mapping may not work from the inside
		return Response{Node: g.Self(), Cluster: g.Self().ClusterID}
	}
	connected := false
	authenticated := withConn(ctx, g.dial, addr, func(conn net.Conn) Response {
		connected = true
		conn, err := g.cfg.Keys.Dial(ctx, conn, "")
		if err != nil {
			return Response{Err: err}
		}
		return requestState(conn)
	})
	if authenticated.Err == nil || !connected {
		return authenticated
	}
	if claimed := claimedCluster(ctx, g.dial, addr, g.Self().ClusterID); claimed != "" {
		return Response{Cluster: claimed}
	}
	return authenticated
}

func (g *Gossip) dial(_ context.Context, _, addr string) (net.Conn, error) {
	return g.current.Load().cfg.Transport.(*transport).Sockets.DialTimeout(addr, surveyTimeout)
}

// claimedCluster returns the cluster to which the node at addr says it belongs, or "". It needs no key.
func claimedCluster(ctx context.Context, dial api.DialFunc, addr string, own catalog.ClusterID) catalog.ClusterID {
	readCertificate := func(conn net.Conn) Response {
		return Response{Cluster: nodeauth.ClaimedCluster(ctx, conn, own)}
	}
	for _, ask := range []func(net.Conn) Response{readCertificate, requestState} {
		claimed := withConn(ctx, dial, addr, ask).Cluster
		if _, err := parseUUID(string(claimed)); err == nil {
			return claimed
		}
	}
	return ""
}

// CheckSeeds returns an OtherCluster error if a seed belongs to another cluster than own. Unlike Survey, it works before the node has
// opened its keys and sockets. A nil dial means TCP.
func CheckSeeds(ctx context.Context, dial api.DialFunc, seeds []string, own catalog.ClusterID) error {
	if dial == nil {
		dial = (&net.Dialer{Timeout: surveyTimeout}).DialContext
	}
	for _, seed := range seeds {
		if claimed := claimedCluster(ctx, dial, seed, own); claimed != "" && claimed != own {
			return OtherCluster(seed, claimed, own)
		}
	}
	return nil
}

// OtherCluster returns the error of a node that has data, and a seed in another cluster. It wraps catalog.ErrInvalid.
func OtherCluster(seed string, theirs, own catalog.ClusterID) error {
	return errmsg.New(catalog.ErrInvalid, remedy.Say("to join that cluster, start the node with an empty --data-dir"),
		"the data directory belongs to cluster %s, but --join %s leads to cluster %s", own, seed, theirs)
}

// withConn calls ask with a new, unauthenticated connection.
func withConn(ctx context.Context, dial api.DialFunc, addr string, ask func(net.Conn) Response) Response {
	if ctx.Err() != nil {
		return Response{Err: ctx.Err()}
	}
	deadline := time.Now().Add(surveyTimeout)
	conn, err := dial(ctx, "tcp", addr)
	if err != nil {
		return Response{Err: err}
	}
	defer conn.Close()
	conn.SetDeadline(deadline)
	return ask(conn)
}

func requestState(conn net.Conn) Response {
	if _, err := conn.Write(stateRequest); err != nil {
		return Response{Err: err}
	}
	r, err := readState(bufio.NewReader(conn))
	if err != nil {
		return Response{Err: err}
	}
	return r
}

// readState parses a push/pull message: a header, the nodes that the sender knows, and the result of its LocalState.
func readState(conn io.Reader) (r Response, err error) {
	message, err := readStream(conn)
	if err != nil {
		return r, err
	}
	s := newScanner(bytes.NewReader(message[1:]), len(message)-1)
	header := map[string]value{}
	err = s.object(func(field string, v value) error {
		header[field] = v
		return nil
	})
	if err != nil {
		return r, err
	}
	if message[0] != pushPullMsg || header["Nodes"].n == 0 {
		return r, fmt.Errorf("the node did not send its state: %.300q", header["Error"].text)
	}
	for range header["Nodes"].n {
		err := s.object(func(field string, v value) error {
			if field != "Meta" {
				return nil
			}
			known, err := DecodeMeta(v.text)
			r.Cluster = cmp.Or(r.Cluster, known.ClusterID)
			return err
		})
		if err != nil {
			return r, err
		}
	}
	encoded, err := s.take(header["UserStateLen"].n)
	if err != nil || len(encoded) == 0 {
		return r, err
	}
	self, err := DecodeMeta(encoded)
	return Response{Node: self, Cluster: cmp.Or(self.ClusterID, r.Cluster)}, err
}

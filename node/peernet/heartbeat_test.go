package peernet_test

import (
	"io"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"symkeep/node/peernet"
)

func TestHeartbeatsReachTheMainLoop(t *testing.T) {
	t.Parallel()
	tcp, err := raft.NewTCPTransport("127.0.0.1:0", nil, 1, time.Minute, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	defer tcp.Close()
	transport := peernet.Transport{NetworkTransport: tcp}
	transport.SetHeartbeatHandler(func(rpc raft.RPC) { rpc.Respond(&raft.AppendEntriesResponse{}, nil) })
	go func() {
		select {
		case rpc := <-transport.Consumer():
			rpc.Respond(&raft.AppendEntriesResponse{Success: true}, nil)
		case <-t.Context().Done():
		}
	}()
	heartbeat := raft.AppendEntriesRequest{RPCHeader: raft.RPCHeader{Addr: []byte("leader")}, Term: 2}
	var answer raft.AppendEntriesResponse
	if err := tcp.AppendEntries("follower", tcp.LocalAddr(), &heartbeat, &answer); err != nil {
		t.Fatal(err)
	}
	if !answer.Success {
		t.Error("the fast path answered a heartbeat, want the main loop")
	}
}

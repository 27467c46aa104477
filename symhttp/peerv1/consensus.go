package peerv1

import (
	"context"
	"encoding/json"
	"net/http"

	"symkeep/internal/peerapi"
	"symkeep/symhttp"
)

// A Leader answers questions about the Raft log. Its methods return api.ErrNotLeader if this node does not lead.
type Leader interface {
	// Propose appends an encoded command to the log, and returns its encoded result. It does not forward the command to the leader.
	Propose(ctx context.Context, command []byte) ([]byte, error)
	ReadIndex(ctx context.Context) (uint64, error)
}

// Consensus returns the routes that only the leader answers for the Raft log.
func Consensus(node Leader) symhttp.Group {
	h := consensus{node}
	return group(
		route("POST", "/peer/v1/propose", symhttp.Answer(h.propose), "commit a command"),
		route("POST", "/peer/v1/read-index", symhttp.Show(h.readIndex), "return the log index that a node must have applied to be up to date"),
	)
}

type consensus struct{ node Leader }

func (h consensus) propose(rq *symhttp.Request) (json.RawMessage, error) {
	cmd, err := rq.ReadBody(rq.Server.Config().CommandBytes)
	if err != nil {
		return nil, err
	}
	if len(cmd) == 0 {
		return nil, symhttp.Refuse(http.StatusBadRequest, "the request body is empty: expected an encoded command")
	}
	ctx, cancel := rq.Call()
	defer cancel()
	result, err := h.node.Propose(ctx, cmd)
	if len(result) == 0 {
		result = []byte("null")
	}
	return result, err
}

func (h consensus) readIndex(ctx context.Context) (peerapi.ReadIndexResponse, error) {
	index, err := h.node.ReadIndex(ctx)
	return peerapi.ReadIndexResponse{Index: index}, err
}

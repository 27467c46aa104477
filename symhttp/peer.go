package symhttp

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"strconv"

	"github.com/valyala/fasthttp"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/deliver"
	"symkeep/internal/peerapi"
	"symkeep/internal/symid"
)

const (
	maxLookupKeys = 64
	maxIndexKey   = 1024 // bytes
)

// peers answers /peer/v1.
type peers struct {
	*Server
	node Member
}

// NewPeer returns the server of /peer/v1 for connections that showed this
// cluster's id. They must be bare *net.TCPConn for sendfile to work.
func NewPeer(cfg Config, log *slog.Logger, node Member) (*Server, error) {
	s, err := newServer(cfg, log, node)
	if err != nil {
		return nil, err
	}
	t := (&peers{s, node}).routes()
	s.handle(func(rc *fasthttp.RequestCtx) { s.serve(rc, t, rawPath(rc)) })
	return s, nil
}

func (h *peers) routes() table {
	s := h.Server
	return newTable(
		internal("POST", "/peer/v1/propose", handler{handle: h.propose}),
		internal("POST", "/peer/v1/read-index", show(s, h.readIndex)),
		internal("GET", "/peer/v1/lookup", handler{handle: h.lookupKeys}),
		internal("GET", "/peer/v1/status", show(s, h.node.PeerStatus)),
		internal("GET", "/peer/v1/missing", show(s, h.node.PeerMisses)),
		internal("POST", "/peer/v1/leave", handler{handle: h.leave}),
		internal("POST", "/peer/v1/have", change(s, h.have)),
		internal("GET", "/peer/v1/blobs/*", handler{handle: h.blob}),
		internal("POST", "/peer/v1/blobs/*/fetch", handler{handle: h.fetch}),
		internal("GET", "/peer/v1/check", handler{handle: h.checkNode}),
		internal("GET", "/peer/v1/audit", query(s, h.auditLog)),
		internal("GET", "/peer/v1/debugger-requests", query(s, h.debuggerRequests)),
		internal("POST", "/peer/v1/scrub", show(s, h.scrubNow)),
		internal("POST", "/peer/v1/transfer-leader", handler{handle: h.handOver}),
		internal("POST", "/peer/v1/feature", change(s, withoutResult(h.raiseLevel))),
		internal("POST", "/peer/v1/keys", change(s, withoutResult(h.node.TakeKeys))),
		internal("POST", "/peer/v1/keys/step", change(s, h.node.StepKeys)),
		s.joinRoute(h.node),
	)
}

// NewJoin returns the server for connections without a cluster id: they may call
// the join route and nothing else.
func NewJoin(cfg Config, log *slog.Logger, node Member) (*Server, error) {
	s, err := newServer(cfg, log, node)
	if err != nil {
		return nil, err
	}
	t := newTable(s.joinRoute(node))
	s.handle(func(rc *fasthttp.RequestCtx) { s.serve(rc, t, rawPath(rc)) })
	return s, nil
}

func (s *Server) joinRoute(node Member) route {
	return internal("POST", "/peer/v1/join", change(s, node.AdmitMember))
}

// internal returns a route between members, which the API description leaves out.
func internal(method, path string, h handler) route {
	return route{method: method, path: path, role: member, handler: h}
}

func (h *peers) propose(rc *fasthttp.RequestCtx, _ []string) {
	cmd, err := readBody(rc, h.cfg.CommandBytes)
	if err == nil && len(cmd) == 0 {
		err = refuse(http.StatusBadRequest, "body is empty, wanted an encoded command")
	}
	if err != nil {
		h.fail(rc, err)
		return
	}
	ctx, cancel := h.call(rc)
	defer cancel()
	v, err := h.node.Propose(ctx, cmd)
	if len(v) == 0 {
		v = []byte("null")
	}
	h.result(rc, json.RawMessage(v), err)
}

func (h *peers) readIndex(ctx context.Context) (peerapi.ReadIndexResponse, error) {
	index, err := h.node.ReadIndex(ctx)
	return peerapi.ReadIndexResponse{Index: index}, err
}

func (h *peers) lookupKeys(rc *fasthttp.RequestCtx, _ []string) {
	keys, err := indexKeys(rc)
	if err != nil {
		h.fail(rc, err)
		return
	}
	ctx, cancel := context.WithTimeout(h.base, lookupTimeout)
	defer cancel()
	v, err := h.node.LookupKeys(ctx, keys)
	h.result(rc, v, err)
}

func indexKeys(rc *fasthttp.RequestCtx) ([]symid.IndexKey, error) {
	texts := rc.QueryArgs().PeekMulti("key")
	if len(texts) == 0 || len(texts) > maxLookupKeys {
		return nil, refuse(http.StatusBadRequest, "%d keys, wanted 1 to %d", len(texts), maxLookupKeys)
	}
	keys := make([]symid.IndexKey, 0, len(texts))
	for _, t := range texts {
		b, err := hex.DecodeString(string(t))
		if err != nil || len(b) == 0 || len(b) > maxIndexKey {
			return nil, refuse(http.StatusBadRequest, "key %q: wanted 1 to %d bytes in hex", clip(string(t)), maxIndexKey)
		}
		keys = append(keys, symid.IndexKey(b))
	}
	return keys, nil
}

func (h *peers) leave(rc *fasthttp.RequestCtx, _ []string) {
	id := string(rc.QueryArgs().Peek("node"))
	if len(id) != 36 {
		h.fail(rc, refuse(http.StatusBadRequest, "node %q: wanted the 36 characters of a node id", clip(id)))
		return
	}
	d := peerapi.Departure{Node: catalog.NodeID(id), UnlessNeeded: string(rc.QueryArgs().Peek("unless")) == "needed"}
	ctx, cancel := h.call(rc)
	defer cancel()
	h.result(rc, done{}, h.node.MemberLeaves(ctx, d))
}

func (h *peers) have(ctx context.Context, r peerapi.HaveRequest) (peerapi.HaveResponse, error) {
	if len(r.Digests) > api.MaxHave {
		return peerapi.HaveResponse{}, refuse(http.StatusBadRequest, "%d digests, at most %d are accepted", len(r.Digests), api.MaxHave)
	}
	v, err := h.node.HaveCopies(ctx, r.Digests)
	return peerapi.HaveResponse{Have: v}, err
}

func (h *peers) fetch(rc *fasthttp.RequestCtx, args []string) {
	d, err := digest(args[0])
	var r peerapi.FetchRequest
	if err == nil {
		err = h.read(rc, &r)
	}
	if err == nil && (r.Packed.Size <= 0 || r.RawSize <= 0 || r.Source == "") {
		err = refuse(http.StatusBadRequest, "fetch of blob %s: wanted a source, a raw size and a packed size", d)
	}
	if err != nil {
		h.fail(rc, err)
		return
	}
	ctx, cancel := context.WithTimeout(h.base, callTimeout+h.cfg.pace().SendTime(r.Packed.Size))
	defer cancel()
	h.result(rc, done{}, h.node.FetchCopy(ctx, d, r))
}

// blob sends the packed file of a blob, whole or a range, by sendfile. The other
// side knows its hash and checks it.
func (h *peers) blob(rc *fasthttp.RequestCtx, args []string) {
	d, err := digest(args[0])
	if err != nil {
		h.fail(rc, err)
		return
	}
	ctx, cancel := h.call(rc)
	defer cancel()
	b, err := h.node.OpenCopy(ctx, d)
	if err != nil {
		h.fail(rc, err)
		return
	}
	part, result := deliver.Span{N: b.Size()}, deliver.RangeWhole
	if lines := rc.Request.Header.PeekAll("Range"); len(lines) == 1 {
		part, result = deliver.ParseRange(string(lines[0]), b.Size())
	}
	if result == deliver.RangeOut {
		rc.Response.Header.Set("Content-Range", "bytes */"+strconv.FormatInt(b.Size(), 10))
		h.fail(rc, refuse(http.StatusRequestedRangeNotSatisfiable, "blob %s: range %q of %d bytes", d, rc.Request.Header.Peek("Range"), b.Size()))
		b.Close()
		return
	}
	h.sendPacked(rc, b, part)
	rc.Response.Header.Set("Accept-Ranges", "bytes")
	if result == deliver.RangePart {
		rc.SetStatusCode(http.StatusPartialContent)
		rc.Response.Header.Set("Content-Range", fmt.Sprintf("bytes %d-%d/%d", part.Off, part.End()-1, b.Size()))
	}
}

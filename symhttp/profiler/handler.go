// Package profiler answers the requests of the Firefox Profiler and of other clients of Mozilla's symbolication service:
// POST /symbolicate/v5 for functions and lines, and POST /source/v1 for source files. Package debugger passes the requests on, after
// it has checked their tokens. A Handler is safe for concurrent use.
//
// Sources: API.md of mstange/samply, and the documentation of mozilla-services/eliot.
package profiler

import (
	"context"
	"fmt"
	"strings"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/crash/addrmap"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/symid"
	"symkeep/internal/sys/admission"
	"symkeep/symhttp"
	"symkeep/symhttp/internal/admitted"
)

const (
	symbolicatePath = "/symbolicate/v5"
	sourcePath      = "/source/v1"

	waitTime = 5 * time.Minute // for the indexes of one request; they are still built after that
)

var errBusy = errmsg.New(catalog.ErrUnavailable, remedy.Say("try again later"), "this node is busy with other symbolication requests")

// A Module has the symbols of a program or library. It is not safe for concurrent use. node/internal/crash/symbolicate describes the methods.
type Module interface {
	Found() bool
	Problem() string
	Lookup(ctx context.Context, offset uint64) (addrmap.Location, error)
	Source(ctx context.Context, path string) ([]byte, error)
	Close()
}

// An Opener opens the module with a debug file and a debug id. It returns a module even if the cluster has no symbols for it, and an
// error if the node cannot know.
type Opener func(ctx context.Context, name string, id symid.DebugID) (Module, error)

// A Handler answers both routes.
type Handler struct {
	open    Opener
	limiter *admission.Limiter
}

// New returns a Handler.
func New(open Opener) *Handler {
	return &Handler{open: open, limiter: admission.New(errBusy)}
}

// HasPath reports whether a path ends in one of the routes. Like debuggers, clients may put a token or /symbols in front.
func HasPath(path string) bool {
	return strings.HasSuffix(path, symbolicatePath) || strings.HasSuffix(path, sourcePath)
}

// Answer answers a POST for a path of HasPath. If it returns an error, the caller answers with the error.
func (h *Handler) Answer(rq *symhttp.Request, path string) error {
	ctx, cancel := context.WithTimeout(rq.Context(), waitTime)
	defer cancel()
	return admitted.Answer(ctx, rq, h.limiter, func(ctx context.Context, t *admission.Ticket) error {
		if strings.HasSuffix(path, sourcePath) {
			return h.source(ctx, rq, t)
		}
		return h.symbolicate(ctx, rq, t)
	})
}

// openModule returns nil if the id is not a debug id. Clients send empty ids for modules without one.
func (h *Handler) openModule(ctx context.Context, name, id string) (Module, error) {
	parsed, err := symid.ParseDebugID(id)
	if err != nil {
		return nil, nil
	}
	m, err := h.open(ctx, name, parsed)
	if err != nil {
		return nil, fmt.Errorf("module %s/%s: %w", symhttp.Clip(name), id, err)
	}
	return m, nil
}

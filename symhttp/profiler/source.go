package profiler

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/crash/addrmap"
	"symkeep/internal/errmsg"
	"symkeep/internal/sys/admission"
	"symkeep/symhttp"
)

// A sourceRequest is the body of POST /source/v1.
type sourceRequest struct {
	DebugName    string  `json:"debugName"`
	DebugID      string  `json:"debugId"`
	ModuleOffset api.Hex `json:"moduleOffset"`
	File         string  `json:"file"`
}

// A sourceAnswer has a source file. The protocol requires the times, but allows null.
type sourceAnswer struct {
	SymbolsLastModified *time.Time `json:"symbolsLastModified"`
	SourceLastModified  *time.Time `json:"sourceLastModified"`
	File                string     `json:"file"`
	Source              string     `json:"source"`
}

// A sourceFailure says why there is no source file. The Profiler shows the text only if the status is 200.
type sourceFailure struct {
	Error string `json:"error"`
}

// source answers POST /source/v1.
func (h *Handler) source(ctx context.Context, rq *symhttp.Request, t *admission.Ticket) error {
	var r sourceRequest
	var text []byte
	err := rq.ReadJSON(&r)
	if err == nil {
		text, err = h.readSource(ctx, t, r)
	}
	switch {
	case errors.Is(err, catalog.ErrUnavailable):
		return err
	case err != nil:
		rq.Reply(sourceFailure{errmsg.Line(err)})
	default:
		rq.Reply(sourceAnswer{File: r.File, Source: string(text)})
	}
	return nil
}

// readSource returns a source file, if the frames at the offset name it.
func (h *Handler) readSource(ctx context.Context, t *admission.Ticket, r sourceRequest) ([]byte, error) {
	m, err := h.openModule(ctx, r.DebugName, r.DebugID)
	if err != nil {
		return nil, err
	}
	if m != nil {
		defer m.Close()
	}
	if m == nil || !m.Found() {
		return nil, fmt.Errorf("module %s/%s: the server has no symbols for it", symhttp.Clip(r.DebugName), symhttp.Clip(r.DebugID))
	}
	l, err := m.Lookup(ctx, uint64(r.ModuleOffset))
	if err != nil {
		return nil, err
	}
	if r.File == "" || l.File != r.File && !slices.ContainsFunc(l.Inlines, func(in addrmap.Inline) bool { return in.File == r.File }) {
		return nil, fmt.Errorf("file %.200q: the code at offset %s was not compiled from this file", r.File, r.ModuleOffset)
	}
	if err := t.Compute(false); err != nil {
		return nil, err
	}
	return m.Source(ctx, r.File)
}

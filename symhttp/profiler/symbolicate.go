package profiler

import (
	"context"
	"errors"
	"io"
	"net/http"

	"golang.org/x/sync/errgroup"

	"symkeep/internal/sys/admission"
	"symkeep/symhttp"
	"symkeep/symhttp/internal/admitted"
)

const (
	parallelOpens = 8       // modules of one request
	smallAnswer   = 1 << 20 // bytes of frames up to which an answer is not streamed
)

// symbolicate answers POST /symbolicate/v5.
func (h *Handler) symbolicate(ctx context.Context, rq *symhttp.Request, t *admission.Ticket) error {
	body, err := admitted.ReadBody(rq, t, maxBody)
	if err != nil {
		return err
	}
	r, err := parseRequest(body)
	if err != nil {
		return symhttp.Refuse(http.StatusBadRequest, "invalid request body for %s: %v", symbolicatePath, err)
	}
	rq.AfterAnswer(r.closeModules)
	t.Bytes = r.memoryBytes()
	if err := admission.Wait(ctx, func() error { return h.openModules(ctx, r) }); err != nil {
		return err
	}
	a := &answer{r, batch{room: maxBatchBytes}}
	if err := a.batch.fill(ctx, r, 0); err != nil { // after the header, an error can only break the connection
		return err
	}
	rq.Server.Stamp(rq.RequestCtx)
	rq.SetContentType("application/json")
	rq.Response.Header.Set("Cache-Control", "no-store")
	if a.batch.end == len(r.frames) && a.batch.bytes() <= smallAnswer {
		return a.writeTo(ctx, rq.RequestCtx)
	}
	server, conn := rq.Server, rq.Conn()
	t.Bytes += maxBatchBytes
	rq.SetBodyStream(stream(func(w io.Writer) error {
		return a.writeTo(server.Context(), server.Config().Pace().Writer(w, conn))
	}), -1)
	return nil
}

// openModules opens the modules that frames refer to.
func (h *Handler) openModules(ctx context.Context, r *request) error {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(parallelOpens)
	for _, m := range r.modules {
		g.Go(func() (err error) {
			if err = ctx.Err(); err == nil {
				m.symbols, err = h.openModule(ctx, m.name, m.id)
			}
			return err
		})
	}
	return g.Wait()
}

func (r *request) closeModules() {
	for _, m := range r.modules {
		if m.symbols != nil {
			m.symbols.Close()
		}
	}
}

// A stream is a body of unknown length. It implements fasthttp.BodyWriterTo, so that large parts need no copy.
type stream func(io.Writer) error

func (stream) SupportsBodyWriteTo() bool            { return true }
func (stream) Read([]byte) (int, error)             { return 0, errors.ErrUnsupported }
func (s stream) WriteTo(w io.Writer) (int64, error) { return 0, s(w) }

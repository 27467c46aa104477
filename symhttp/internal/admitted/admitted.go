// Package admitted applies package admission to requests whose bodies and answers are in memory.
package admitted

import (
	"context"
	"errors"
	"io"
	"net/http"

	"symkeep/internal/catalog"
	"symkeep/internal/sys/admission"
	"symkeep/symhttp"
)

// Answer calls handle with a ticket. While the client reads the answer, the ticket pauses with the size of the answer. If handle
// answers with a stream, it sets the Bytes of the ticket itself.
func Answer(ctx context.Context, rq *symhttp.Request, l *admission.Limiter, handle func(context.Context, *admission.Ticket) error) error {
	ctx, t := l.Begin(ctx)
	rq.AfterAnswer(t.Release)
	if err := handle(ctx, t); err != nil {
		t.Release() // the server may still wait for the rest of the body
		return err
	}
	if !rq.Response.IsBodyStream() {
		t.Bytes = len(rq.Response.Body())
	}
	return t.Pause()
}

// ReadBody returns a body of at most limit bytes. The ticket then has a slot.
func ReadBody(rq *symhttp.Request, t *admission.Ticket, limit int) ([]byte, error) {
	size := max(-1, rq.Request.Header.ContentLength())
	if size > limit {
		return nil, symhttp.Refuse(http.StatusRequestEntityTooLarge, "the request body is too large: %d bytes, the limit is %d", size, limit)
	}
	body, err := symhttp.ReceiveUnlimited(rq, int64(size), func(r io.Reader) ([]byte, error) { return t.Receive(r, limit) })
	switch {
	case errors.Is(err, admission.ErrTooLong):
		return nil, symhttp.Refuse(http.StatusRequestEntityTooLarge, "the request body exceeds the limit of %d bytes", limit)
	case err != nil && !errors.Is(err, catalog.ErrUnavailable):
		return nil, symhttp.Refuse(http.StatusBadRequest, "the request body is incomplete: %v", err)
	}
	return body, err
}

package symhttp

import (
	"context"
	"errors"
	"time"

	"symkeep/internal/sys/sleep"
	"symkeep/symhttp/conns"
)

// leavePoll is how often a request checks whether its client is still there. fasthttp doesn't read from a connection during a request.
const leavePoll = 200 * time.Millisecond

var errClientLeft = errors.New("the client has closed the connection")

// WhileClientWaits returns a context that ends when the client closes its connection. It is for long work whose only result is the
// response. The caller must call stop before the handler returns.
func (rq *Request) WhileClientWaits(parent context.Context) (_ context.Context, stop func()) {
	conn := rq.Conn()
	if inside, ok := conn.(insideConn); ok {
		conn = inside.browser
	}
	ctx, cancel := context.WithCancelCause(parent)
	go func() {
		for sleep.For(ctx, leavePoll) {
			if conns.ClientHasLeft(conn) {
				cancel(errClientLeft)
			}
		}
	}()
	return ctx, func() { cancel(nil) }
}

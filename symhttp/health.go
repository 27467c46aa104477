package symhttp

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"symkeep/internal/api/health"
	"symkeep/internal/errmsg"
)

// probeTimeout bounds a health check: a node that cannot say is not well.
const probeTimeout = 5 * time.Second

var errDraining = errors.New("the server is stopping")

// Health reports whether the node works. Both methods return the result of each check, and must not block for long.
type Health interface {
	Live(ctx context.Context) []health.Check
	Ready(ctx context.Context, p health.Purpose) []health.Check
}

func (s *Server) livez(rc *fasthttp.RequestCtx) {
	ctx, cancel := context.WithTimeout(s.base, probeTimeout)
	defer cancel()
	report(rc, s.public.health.Live(ctx))
}

func (s *Server) readyz(rc *fasthttp.RequestCtx) {
	purpose := health.Purpose(rc.QueryArgs().Peek("for"))
	switch purpose {
	case "":
		purpose = health.ForServe
	case health.ForServe, health.ForIngest, health.ForRollout:
	default:
		Text(rc, http.StatusBadRequest, fmt.Sprintf("invalid parameter for=%q: expected %s, %s or %s\n", Clip(string(purpose)), health.ForRollout, health.ForServe, health.ForIngest))
		return
	}
	s.probed.Store(time.Now().UnixNano())
	ctx, cancel := context.WithTimeout(s.base, probeTimeout)
	defer cancel()
	checks := s.public.health.Ready(ctx, purpose)
	if s.waits.Err() != nil {
		checks = append(checks, health.Check{Name: "drain", Err: errDraining})
	}
	report(rc, checks)
}

// report writes one line per check and a last one: 200 when all passed, else 503.
func report(rc *fasthttp.RequestCtx, checks []health.Check) {
	var b strings.Builder
	status := http.StatusOK
	for _, c := range checks {
		if c.Err == nil {
			fmt.Fprintf(&b, "[+] %s ok\n", c.Name)
			continue
		}
		status = http.StatusServiceUnavailable
		fmt.Fprintf(&b, "[-] %s: %s\n", c.Name, strings.ReplaceAll(errmsg.Line(c.Err), "\n", "; "))
	}
	if status == http.StatusOK {
		b.WriteString("ok\n")
	} else {
		b.WriteString("not ok\n")
		rc.Response.Header.Set("Retry-After", "1")
	}
	Text(rc, status, b.String())
}

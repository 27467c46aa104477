package apiv1

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"runtime/pprof"
	"sync"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/sleep"
	"symkeep/symhttp"
	"symkeep/symhttp/openapi"
)

const (
	profileKinds      = "cpu, heap, allocs or goroutine"
	defaultCPUSeconds = 10
	maxCPUSeconds     = 60
)

// GoProfiles returns the route from which an operator downloads a Go profile of this process. It does not use net/http/pprof,
// whose import would add unauthenticated routes to the default server of a program that embeds a node.
func GoProfiles() symhttp.Group {
	h := download(new(goProfiles).send, openapi.InPath[string]("kind", profileKinds),
		openapi.InQuery[int]("seconds", fmt.Sprintf("duration of a CPU profile: %d by default, %d at most", defaultCPUSeconds, maxCPUSeconds)))
	return group(symhttp.Route{
		Method: "GET", Path: "/api/v1/pprof/*", Role: operator, Audit: symhttp.AuditRequest, Handler: h,
		Summary: "download a profile of this node for go tool pprof",
	})
}

type goProfiles struct {
	snapshot sync.Mutex // allows one snapshot at a time, because each one copies all stack traces
}

// send responds with this node's CPU, heap, allocs or goroutine profile, as selected by the request path.
func (p *goProfiles) send(rq *symhttp.Request) (err error) {
	var profile bytes.Buffer
	switch kind := rq.Args[0]; kind {
	case "cpu":
		err = writeCPUProfile(&profile, rq)
	case "heap", "allocs", "goroutine":
		if rq.Query("seconds") != "" {
			return symhttp.RefuseWith(http.StatusBadRequest, remedy.Say("compare two %s profiles with `go tool pprof -base`", kind),
				"the seconds parameter only applies to CPU profiles")
		}
		p.snapshot.Lock()
		err = pprof.Lookup(kind).WriteTo(&profile, 0)
		p.snapshot.Unlock()
	default:
		err = symhttp.Refuse(http.StatusBadRequest, "unknown profile %q: expected %s", symhttp.Clip(kind), profileKinds)
	}
	if err != nil {
		return err
	}
	rq.Server.Stamp(rq.RequestCtx)
	rq.SetContentType("application/octet-stream")
	rq.Response.Header.Set("Cache-Control", "no-store")
	rq.SetBody(profile.Bytes())
	return nil
}

// writeCPUProfile profiles the process for the duration in the request's seconds parameter. It fails if a CPU profile is already
// running.
func writeCPUProfile(w io.Writer, rq *symhttp.Request) error {
	seconds, err := rq.Number("seconds", defaultCPUSeconds, 1, maxCPUSeconds)
	if err != nil {
		return err
	}
	if err := pprof.StartCPUProfile(w); err != nil {
		return errmsg.New(catalog.ErrConflict, remedy.Say("retry in %d seconds", maxCPUSeconds), "%v", err)
	}
	defer pprof.StopCPUProfile()
	finished := sleep.For(rq.WaitContext(), time.Duration(seconds)*time.Second)
	if !finished {
		return errmsg.Errorf(catalog.ErrUnavailable, "this node is stopping, so the profile is incomplete")
	}
	return nil
}

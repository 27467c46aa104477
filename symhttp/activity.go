package symhttp

import (
	"bytes"

	"github.com/valyala/fasthttp"
)

// monitoringPaths are the prefixes of the requests with which probes and operators watch a repair or a backup.
var monitoringPaths = [][]byte{
	[]byte("/livez"), []byte("/readyz"), []byte("/metrics"), []byte("/api/v1/cluster"), []byte("/api/v1/bucket"), []byte("/api/v1/pprof"),
}

// TakeActivity reports whether a client has sent a request to the public server since the last call. Monitoring doesn't count.
func (s *Server) TakeActivity() bool { return s.active.Swap(false) }

// noteActivity costs a busy server one atomic load per request.
func (s *Server) noteActivity(rc *fasthttp.RequestCtx) {
	if s.active.Load() {
		return
	}
	for _, prefix := range monitoringPaths {
		if bytes.HasPrefix(rc.Request.Header.RequestURI(), prefix) {
			return
		}
	}
	s.active.Store(true)
}

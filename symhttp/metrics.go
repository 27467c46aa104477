package symhttp

import (
	"strconv"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/valyala/fasthttp"

	"symkeep/internal/catalog"
	"symkeep/internal/serve/deliver"
	"symkeep/symhttp/gate"
)

// metrics counts uploads, broken downloads and the requests of routes. Label sets are small and fixed.
type metrics struct {
	uploads     prometheus.Gauge
	uploadTotal prometheus.Counter
	uploadBytes prometheus.Counter
	calls       *prometheus.CounterVec
	broken      *prometheus.CounterVec
}

func newMetrics() *metrics {
	return &metrics{
		uploads:     prometheus.NewGauge(prometheus.GaugeOpts{Name: "symkeep_http_uploads", Help: "Uploads in progress."}),
		uploadTotal: prometheus.NewCounter(prometheus.CounterOpts{Name: "symkeep_http_uploads_total", Help: "Uploads started."}),
		uploadBytes: prometheus.NewCounter(prometheus.CounterOpts{Name: "symkeep_http_upload_bytes_total", Help: "Upload bytes received, before any decompression."}),
		calls: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "symkeep_http_calls_total", Help: "Requests to /api/v1 by method and status."}, []string{"method", "status"}),
		broken: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "symkeep_http_broken_downloads_total",
			Help: "Downloads that were not finished, by cause: client, stalled, connections, replica, memory, purge or shutdown.",
		}, []string{"cause"}),
	}
}

func (m *metrics) register(reg *prometheus.Registry) {
	reg.MustRegister(m.uploads, m.uploadTotal, m.uploadBytes, m.calls, m.broken)
	for _, cause := range deliver.Causes {
		m.broken.WithLabelValues(string(cause)) // rate() misses the first increase of a new series
	}
}

// call counts one request for a group.
func (m *metrics) call(method string, status int) {
	m.calls.WithLabelValues(method, strconv.Itoa(status)).Inc()
}

func (m *metrics) uploadBegins() { m.uploads.Inc(); m.uploadTotal.Inc() }

func (m *metrics) uploadEnds(read int64) { m.uploads.Dec(); m.uploadBytes.Add(float64(read)) }

// MethodLabel returns the method of a request, or "other" if it is unusual, because clients may send any word.
func MethodLabel(rc *fasthttp.RequestCtx) string {
	switch m := string(rc.Method()); m {
	case "GET", "HEAD", "POST", "PUT", "DELETE":
		return m
	}
	return "other"
}

// metricsRoute describes /metrics for the audit log.
var metricsRoute = Route{Method: "GET", Path: "/metrics", Role: catalog.RoleReader, Audit: AuditRefusal}

func (s *Server) showMetrics(rc *fasthttp.RequestCtx, secret string) {
	err := gate.ErrSecretInPath
	if secret == "" {
		err = s.public.gate.Authorize(rc, metricsRoute.Role, gate.HeaderSecret)
	}
	if err != nil {
		s.refuse(rc, err, &metricsRoute, nil)
		return
	}
	s.public.scrape(rc)
	rc.Response.Header.Set("Cache-Control", "no-store")
}

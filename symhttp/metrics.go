package symhttp

import (
	"strconv"

	"github.com/prometheus/client_golang/prometheus"
)

// metrics counts what the public server does. Label sets are small and fixed.
type metrics struct {
	sentBytes   prometheus.Counter
	uploads     prometheus.Gauge
	uploadTotal prometheus.Counter
	uploadBytes prometheus.Counter
	calls       *prometheus.CounterVec
	lookups     lookupCounts
}

// newMetrics registers the series of the public server.
func newMetrics(reg *prometheus.Registry) *metrics {
	counter := func(name, help string) prometheus.Counter {
		return prometheus.NewCounter(prometheus.CounterOpts{Name: name, Help: help})
	}
	m := &metrics{
		sentBytes:   counter("symkeep_http_sent_bytes_total", "Bytes of files announced to debuggers."),
		uploads:     prometheus.NewGauge(prometheus.GaugeOpts{Name: "symkeep_http_uploads", Help: "Uploads running."}),
		uploadTotal: counter("symkeep_http_uploads_total", "Uploads begun."),
		uploadBytes: counter("symkeep_http_upload_bytes_total", "Bytes of uploads as they were sent, packed or raw."),
		calls: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "symkeep_http_calls_total", Help: "Requests of /api/v1 by method and status."}, []string{"method", "status"}),
	}
	reg.MustRegister(m.sentBytes, m.uploads, m.uploadTotal, m.uploadBytes, &m.lookups, m.calls)
	return m
}

// call counts one request of /api/v1.
func (m *metrics) call(method string, status int) {
	m.calls.WithLabelValues(method, strconv.Itoa(status)).Inc()
}

// sent counts the bytes of an answer, when its header goes out.
func (m *metrics) sent(n int64) { m.sentBytes.Add(float64(n)) }

func (m *metrics) uploadBegins() { m.uploads.Inc(); m.uploadTotal.Inc() }

func (m *metrics) uploadEnds(read int64) { m.uploads.Dec(); m.uploadBytes.Add(float64(read)) }

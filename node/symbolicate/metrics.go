package symbolicate

import "github.com/prometheus/client_golang/prometheus"

// Values of the label result.
const (
	resultBuilt   = "built"
	resultCopied  = "copied"
	resultFailed  = "failed"
	resultDamaged = "damaged"
)

type metrics struct {
	results      *prometheus.CounterVec
	seconds      prometheus.Counter
	files, bytes prometheus.GaugeFunc
}

func newMetrics(c *cache) metrics {
	m := metrics{
		results: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "symkeep_indexes_total", Help: "Indexes for symbolication, by result: built, copied from another node, failed to build, or damaged on the disk.",
		}, []string{"result"}),
		seconds: prometheus.NewCounter(prometheus.CounterOpts{Name: "symkeep_index_build_seconds_total", Help: "Time that this node needed for the indexes that it built."}),
		files: prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "symkeep_index_cache_files", Help: "Indexes in the cache of this node."},
			func() float64 { return float64(c.Usage(currentFolder).Files) }),
		bytes: prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "symkeep_index_cache_bytes", Help: "Bytes of the indexes in the cache of this node."},
			func() float64 { return float64(c.Bytes()) }),
	}
	for _, result := range []string{resultBuilt, resultCopied, resultFailed, resultDamaged} {
		m.results.WithLabelValues(result)
	}
	return m
}

func (m metrics) count(result string) { m.results.WithLabelValues(result).Inc() }

// RegisterMetrics adds the metrics of the indexes to a registry.
func (s *Service) RegisterMetrics(r prometheus.Registerer) {
	r.MustRegister(s.metrics.results, s.metrics.seconds, s.metrics.files, s.metrics.bytes)
}

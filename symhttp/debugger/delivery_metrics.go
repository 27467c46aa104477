package debugger

import (
	"github.com/prometheus/client_golang/prometheus"

	"symkeep/internal/serve/deliver"
	"symkeep/internal/store/blobstore"
)

var (
	cacheRequests = prometheus.NewDesc("symkeep_cache_requests_total",
		"Downloads that can use the disk cache, by result: hit, miss, or no_room for a miss that did not fit into the cache.", []string{"result"}, nil)
	cacheEvicted = prometheus.NewDesc("symkeep_cache_evicted_bytes_total",
		"Size of the files that were evicted from the disk cache to make room for others, in bytes.", nil, nil)
	memoryWaits = prometheus.NewDesc("symkeep_download_memory_waits_total",
		"Times that a download had to wait because all download buffers were in use.", nil, nil)
	memoryWaitSeconds = prometheus.NewDesc("symkeep_download_memory_wait_seconds_total",
		"Time that downloads have spent waiting for a buffer.", nil, nil)
)

// deliveryMetrics shows how downloads use the disk cache and the memory.
type deliveryMetrics struct {
	store *deliver.Store
	cache *blobstore.Cache // may be nil
}

// Describe implements prometheus.Collector.
func (m deliveryMetrics) Describe(out chan<- *prometheus.Desc) {
	out <- cacheRequests
	out <- cacheEvicted
	out <- memoryWaits
	out <- memoryWaitSeconds
}

// Collect implements prometheus.Collector.
func (m deliveryMetrics) Collect(out chan<- prometheus.Metric) {
	counter := func(desc *prometheus.Desc, value float64, labels ...string) {
		out <- prometheus.MustNewConstMetric(desc, prometheus.CounterValue, value, labels...)
	}
	stats := m.store.Stats()
	counter(cacheRequests, float64(stats.CacheHits), "hit")
	counter(cacheRequests, float64(stats.CacheMisses), "miss")
	counter(cacheRequests, float64(stats.CacheNoRoom), "no_room")
	counter(memoryWaits, float64(stats.MemoryWaits))
	counter(memoryWaitSeconds, stats.MemoryWaitTime.Seconds())
	if m.cache != nil {
		counter(cacheEvicted, float64(m.cache.Evicted()))
	}
}

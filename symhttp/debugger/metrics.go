package debugger

import (
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// A lookupRoute is the kind of path that a debugger requested.
type lookupRoute uint8

const (
	routeNone lookupRoute = iota
	routeStore
	routePacked
	routeBreakpad
	routeDebuginfo
	routeExecutable
	routeSection
	routeSource
	routeMetadata
)

var lookupRoutes = [...]string{"none", "store", "packed", "breakpad", "debuginfo", "executable", "section", "source", "metadata"}

// A lookupResult is how the server answered a debugger.
type lookupResult uint8

const (
	resultHit lookupResult = iota
	resultMiss
	resultPartial
	resultNotModified
	resultNotAcceptable
	resultRefused
	resultUnanswered
	resultUnreached
	resultPending
)

var lookupResults = [...]string{"hit", "miss", "partial", "not_modified", "not_acceptable", "refused", "unanswered", "unreached", "pending"}

// lookupLimits are the upper bounds of the buckets of a lookupCount.
var lookupLimits = [...]time.Duration{
	500 * time.Microsecond, time.Millisecond, 2500 * time.Microsecond, 5 * time.Millisecond, 10 * time.Millisecond, 25 * time.Millisecond,
	100 * time.Millisecond, 250 * time.Millisecond, time.Second, 2500 * time.Millisecond, 10 * time.Second,
}

// A lookupCount counts requests by the time until the header of the answer.
type lookupCount struct {
	total   atomic.Int64 // time of all requests, ns
	buckets [len(lookupLimits) + 1]atomic.Uint64
}

// lookupCounts are the series of requests of debuggers. Each request changes two numbers, where a counter and a histogram of the
// Prometheus library would change five.
type lookupCounts [len(lookupRoutes)][len(lookupResults)]lookupCount

// add counts a request that came at start.
func (c *lookupCounts) add(route lookupRoute, result lookupResult, start time.Time) {
	took := time.Since(start)
	bucket := 0
	for bucket < len(lookupLimits) && took > lookupLimits[bucket] {
		bucket++
	}
	n := &c[route][result]
	n.total.Add(int64(took))
	n.buckets[bucket].Add(1)
}

var (
	lookupsTotal  = prometheus.NewDesc("symkeep_http_lookups_total", "Debugger requests by route and result.", []string{"route", "result"}, nil)
	lookupSeconds = prometheus.NewDesc("symkeep_http_lookup_seconds", "Time from receiving a debugger's request headers to sending the response headers.", []string{"route"}, nil)
)

// Describe implements prometheus.Collector.
func (c *lookupCounts) Describe(out chan<- *prometheus.Desc) {
	out <- lookupsTotal
	out <- lookupSeconds
}

// Collect implements prometheus.Collector. It omits routes and results that no request had.
func (c *lookupCounts) Collect(out chan<- prometheus.Metric) {
	for route := range c {
		var sum time.Duration
		var buckets [len(lookupLimits) + 1]uint64
		var all uint64
		for result := range c[route] {
			n, count := &c[route][result], uint64(0)
			for i := range n.buckets {
				k := n.buckets[i].Load()
				buckets[i] += k
				count += k
			}
			if count > 0 {
				out <- prometheus.MustNewConstMetric(lookupsTotal, prometheus.CounterValue, float64(count), lookupRoutes[route], lookupResults[result])
			}
			sum += time.Duration(n.total.Load())
			all += count
		}
		if all == 0 {
			continue
		}
		upTo, below := uint64(0), map[float64]uint64{}
		for i, limit := range lookupLimits {
			upTo += buckets[i]
			below[limit.Seconds()] = upTo
		}
		out <- prometheus.MustNewConstHistogram(lookupSeconds, all, sum.Seconds(), below, lookupRoutes[route])
	}
}

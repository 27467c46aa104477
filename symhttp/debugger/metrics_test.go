package debugger

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// TestLookupSeconds expects each request in all buckets with a higher limit, whatever its result was.
func TestLookupSeconds(t *testing.T) {
	c := &lookupCounts{}
	synctest.Test(t, func(*testing.T) {
		for i, took := range []time.Duration{0, 3 * time.Millisecond, 3 * time.Millisecond, time.Minute} {
			c.add(routeStore, []lookupResult{resultHit, resultMiss}[i%2], time.Now().Add(-took))
		}
	})
	reg := prometheus.NewRegistry()
	reg.MustRegister(c)
	all, err := reg.Gather()
	if err != nil || len(all) != 2 {
		t.Fatalf("%d metrics, %v, want 2", len(all), err)
	}
	h := all[0].GetMetric()[0].GetHistogram()
	counts := map[float64]uint64{}
	for _, b := range h.GetBucket() {
		counts[b.GetUpperBound()] = b.GetCumulativeCount()
	}
	if counts[0.0005] != 1 || counts[0.0025] != 1 || counts[0.005] != 3 || counts[10] != 3 || h.GetSampleCount() != 4 || h.GetSampleSum() < 60 || h.GetSampleSum() > 70 {
		t.Errorf("histogram = %v, want requests of 0 s, 3 ms, 3 ms and 60 s", h)
	}
}

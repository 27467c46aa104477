//go:build linux

package main

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

// times returns 20 times from a machine that gets much slower during the run. They are multiplied by the factors in turn.
func times(factors ...float64) (seconds []float64) {
	for i := range 20 {
		seconds = append(seconds, float64(1+i)*factors[i%len(factors)])
	}
	return seconds
}

func TestVerdict(t *testing.T) {
	quiet, noisy := times(0.98, 1.02), times(0.8, 1.25)
	for _, tt := range []struct {
		name             string
		current, control []float64
		want             verdict
	}{
		{"equal", quiet, quiet, notSlower},
		{"faster", times(0.5), quiet, notSlower},
		{"within the tolerance", times(1.09), quiet, notSlower},
		{"a few outliers", times(1, 1, 1, 1, 9), quiet, notSlower},
		{"only the median is past the tolerance", times(1.05, 1.4), quiet, unclear},
		{"the whole interval is past the tolerance", times(1.11, 1.15), quiet, slower},
		{"equal with noise", quiet, noisy, tooNoisy},
		{"a loss within the noise", times(1.2), noisy, tooNoisy},
		{"a loss beyond the noise", times(1.4, 1.6), noisy, slower},
		{"the control is as slow", times(1.5), times(1.5), tooNoisy},
		{"the control is faster", quiet, times(0.8), tooNoisy},
	} {
		c := change{"time", tt.current, times(1), tt.control}
		tab := table{lines: []line{{changes: []change{c}}}}
		if got, err := c.verdict(), tab.err(); got != tt.want || (err != nil) != (tt.want == slower) {
			t.Errorf("%s: %s, error %v, want %q", tt.name, c, err, tt.want)
		}
	}
}

// TestVerdictWithRandomNoise lets each time vary by about 10 %.
func TestVerdictWithRandomNoise(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	measure := func(factor float64) []float64 {
		seconds := times(factor)
		for i := range seconds {
			seconds[i] *= math.Exp(0.1 * random.NormFloat64())
		}
		return seconds
	}
	for range 500 {
		for _, factor := range []float64{1, 1.5} {
			if c := (change{"time", measure(factor), measure(1), measure(1)}); (c.verdict() == slower) != (factor > 1) {
				t.Fatalf("true ratio %v: %s", factor, c)
			}
		}
	}
}

func TestSummarize(t *testing.T) {
	values := [minPairs]float64{6, 1, 5, 2, 4, 3}
	if got, want := summarize(values[:]).String(), "3.50 [1.00, 6.00]"; got != want {
		t.Errorf("summarize = %s, want %s", got, want)
	}
	if slices.IsSorted(values[:]) {
		t.Error("summarize has sorted its argument, which separates the pairs")
	}
	if got := median([]float64{7}); got != 7 {
		t.Errorf("median of one round = %v, want 7", got)
	}
}

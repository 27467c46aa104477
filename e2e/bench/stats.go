//go:build linux

package main

import (
	"fmt"
	"slices"

	"golang.org/x/perf/benchmath"
)

const (
	confidence = 0.95
	minPairs   = 6 // with fewer, the interval of a median is infinite
	tolerance  = 1.10
)

// An interval is a median with its confidence interval.
type interval struct{ median, low, high float64 }

func summarize(values []float64) interval {
	s := benchmath.AssumeNothing.Summary(benchmath.NewSample(slices.Clone(values), &benchmath.DefaultThresholds), confidence)
	return interval{s.Center, s.Lo, s.Hi}
}

func (i interval) String() string { return fmt.Sprintf("%.2f [%.2f, %.2f]", i.median, i.low, i.high) }

func median(values []float64) float64 { return summarize(values).median }

// quotients divides pair by pair, which cancels slow changes in the speed of the machine.
func quotients(a, b []float64) []float64 {
	q := make([]float64, len(a))
	for i := range q {
		q[i] = a[i] / b[i]
	}
	return q
}

// A change compares one timing of a benchmark step between the current binary and an earlier one, the base. The control is a second
// run of the base, so it differs only by noise.
type change struct {
	what                   string
	current, base, control []float64 // seconds, by pair
}

// A verdict judges a change. Only slower fails the benchmark.
type verdict string

const (
	notSlower verdict = "ok"
	unclear   verdict = "unclear"
	tooNoisy  verdict = "too noisy"
	slower    verdict = "SLOWER"
)

// againstBase returns the ratio of the current time to the base time. Above 1, the current binary is slower.
func (c change) againstBase() interval { return summarize(quotients(c.current, c.base)) }

// noise returns the ratio between two runs of the base binary, which would be 1 without measurement noise.
func (c change) noise() interval { return summarize(quotients(c.control, c.base)) }

// verdict classifies the confidence interval of the ratio to the base. The result is slower if the whole interval exceeds both the
// tolerance and the noise. Otherwise it is tooNoisy if the noise exceeds the tolerance, notSlower if the interval does not, and
// unclear if the interval includes the tolerance.
func (c change) verdict() verdict {
	got, noise := c.againstBase(), c.noise()
	switch {
	case got.low > max(tolerance, noise.high): // noise does not excuse a loss that exceeds it
		return slower
	case noise.high > tolerance || noise.low < 1/tolerance:
		return tooNoisy
	case got.high <= tolerance:
		return notSlower
	}
	return unclear
}

func (c change) String() string {
	return fmt.Sprintf("%-14s %5s ms, base %5s ms   ratio %s   base to itself %s   %s",
		c.what, number(1000*median(c.current)), number(1000*median(c.base)), c.againstBase(), c.noise(), c.verdict())
}

//go:build linux

package main

import (
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"time"
)

// A table collects what was measured.
type table struct {
	begun time.Time
	lines []line
}

// A line is one kind of work.
type line struct {
	work    string
	values  []value
	ratios  []ratio
	checks  []check
	changes []change
}

// A value is the median of some rounds, for one server.
type value struct {
	who  string
	n    float64
	unit string
}

// A ratio compares a speed with a peer. It has no verdict, because it depends on the machine and its load.
type ratio struct {
	what         string    // such as "the rate of nginx"
	ours, theirs []float64 // by pair
}

func (r ratio) String() string {
	q := quotients(r.ours, r.theirs)
	return fmt.Sprintf("%s x %s (%s to %s in %d pairs)", number(median(q)), r.what, number(slices.Min(q)), number(slices.Max(q)), len(q))
}

// A check compares a stable figure with its limit. Times and rates are not stable.
type check struct {
	what   string // the unit
	got    float64
	bound  float64
	atMost bool
}

func atMost(what string, got, bound float64) []check { return []check{{what, got, bound, true}} }

func atLeast(what string, got, bound float64) []check { return []check{{what, got, bound, false}} }

func (c check) met() bool {
	if c.atMost {
		return c.got <= c.bound
	}
	return c.got >= c.bound
}

func (c check) String() string {
	got, op, state := number(c.got), ">=", "met"
	if c.atMost {
		op = "<="
	}
	if !c.met() {
		state = "MISSED"
		if got == number(c.bound) { // rounding would hide the miss
			got = fmt.Sprintf("%.5g", c.got)
		}
	}
	return fmt.Sprintf("%s %s (wanted %s %s) %s", got, c.what, op, number(c.bound), state)
}

func newTable() *table { return &table{begun: time.Now()} }

func (t *table) add(l line) { t.lines = append(t.lines, l) }

// String is the table as text, one line for each work and one for each check.
func (t *table) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s, %d processors, %s, %.0f s\n\n",
		t.begun.UTC().Format(time.RFC3339), runtime.NumCPU(), runtime.Version(), time.Since(t.begun).Seconds())
	for _, l := range t.lines {
		fmt.Fprintf(&b, "%s\n", l.work)
		for _, v := range l.values {
			fmt.Fprintf(&b, "    %-12s %10s %s\n", v.who, number(v.n), v.unit)
		}
		for _, r := range l.ratios {
			fmt.Fprintf(&b, "    -> %s\n", r)
		}
		for _, c := range l.checks {
			fmt.Fprintf(&b, "    -> %s\n", c)
		}
		for _, c := range l.changes {
			fmt.Fprintf(&b, "    %s\n", c)
		}
	}
	return b.String()
}

// err names the figures that are past their limits, and the steps that are slower than in the base.
func (t *table) err() error {
	var errs []error
	for _, l := range t.lines {
		for _, c := range l.checks {
			if !c.met() {
				errs = append(errs, fmt.Errorf("%s: %s", l.work, c))
			}
		}
		for _, c := range l.changes {
			if c.verdict() == slower {
				errs = append(errs, fmt.Errorf("%s: the %s is %s times the base", l.work, c.what, c.againstBase()))
			}
		}
	}
	return errors.Join(errs...)
}

// number prints three significant digits or all before the point.
func number(n float64) string {
	switch {
	case n >= 100:
		return fmt.Sprintf("%.0f", n)
	case n >= 10:
		return fmt.Sprintf("%.1f", n)
	}
	return fmt.Sprintf("%.2f", n)
}

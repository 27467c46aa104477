package report

import (
	"context"
	"sync"
	"time"
)

// redBuilds provides the number of builds that need action for the metrics. It is safe for concurrent use.
type redBuilds struct {
	count func(context.Context) (int, error)

	mu      sync.Mutex
	latest  int
	isKnown bool
	next    time.Time // of the next count; in the future while one runs
}

// value returns the current number, or an earlier one if counting is slow. In a large catalog, scrapes use at most a tenth of a CPU for it.
func (r *redBuilds) value() (builds int, isKnown bool) {
	const limit, pauseFactor = 3 * time.Second, 10
	began := time.Now()
	if r.claim(began.Add(pauseFactor * limit)) {
		ctx, cancel := context.WithTimeout(context.Background(), limit)
		defer cancel()
		builds, err := r.count(ctx)
		r.finish(builds, err, began.Add(pauseFactor*time.Since(began)))
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.latest, r.isKnown
}

// claim reports whether a count is due, and postpones the next one.
func (r *redBuilds) claim(until time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	isDue := !time.Now().Before(r.next)
	if isDue {
		r.next = until
	}
	return isDue
}

func (r *redBuilds) finish(builds int, err error, next time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.next = next
	if err == nil {
		r.latest, r.isKnown = builds, true
	}
}

package api

import (
	"context"
	"sync"
	"time"
)

// liveTimeout is how long FirstLive waits for the servers.
const liveTimeout = time.Second

// FirstLive returns the index of the first server in the list that answers within a second. It calls Live on
// all servers at the same time. Live changes nothing, so the caller can then send a request to only one
// server.
func FirstLive[S interface {
	Live(context.Context) error
}](ctx context.Context, servers []S) (first int, found bool) {
	var asking sync.WaitGroup
	defer asking.Wait()
	ctx, cancel := context.WithTimeout(ctx, liveTimeout)
	defer cancel() // runs before the wait, because other answers are not needed
	answers := make([]chan error, len(servers))
	for i, s := range servers {
		answers[i] = make(chan error, 1)
		asking.Go(func() { answers[i] <- s.Live(ctx) })
	}
	for i := range servers {
		if <-answers[i] == nil {
			return i, true
		}
	}
	return 0, false
}

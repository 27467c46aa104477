// Package slowlog logs what a program is doing, but only if it takes long enough for an operator to wonder.
package slowlog

import (
	"log/slog"
	"sync"
	"time"
)

const (
	firstAfter = time.Second
	every      = 10 * time.Second
)

// Step logs message after a second, and then every ten seconds, until done is called.
func Step(log *slog.Logger, message string) (done func()) {
	began, stop := time.Now(), make(chan struct{})
	var logging sync.WaitGroup
	logging.Go(func() {
		for pause := firstAfter; ; pause = every {
			select {
			case <-stop:
				return
			case <-time.After(pause):
				log.Info(message, "took", time.Since(began).Round(time.Second))
			}
		}
	})
	return func() {
		close(stop)
		logging.Wait()
	}
}

package symhttp

import (
	"context"

	"symkeep/internal/api/upload"
)

// uploadSlots limits the uploads in progress. Further uploads wait in order of arrival. Their bodies are not read in the meantime,
// so TCP flow control pauses the clients.
type uploadSlots struct {
	running chan struct{}
	waiting chan struct{} // bounded, so that waiting uploads leave most connections to debuggers
}

func newUploadSlots(cfg Config) uploadSlots {
	return uploadSlots{running: make(chan struct{}, cfg.MaxUploads), waiting: make(chan struct{}, cfg.MaxConns/4)}
}

// acquire takes a slot. It returns false if the queue is full, or if ctx or upload.MaxQueueWait ends the wait.
func (u uploadSlots) acquire(ctx context.Context) bool {
	select {
	case u.running <- struct{}{}:
		return true
	default:
	}
	select {
	case u.waiting <- struct{}{}:
		defer func() { <-u.waiting }()
	default:
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, upload.MaxQueueWait)
	defer cancel()
	select {
	case u.running <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

func (u uploadSlots) release() { <-u.running }

package symbolicate

import "sync"

// Limits of a window.
const (
	windowRequests = 32
	windowBytes    = 8 << 20 // of their crashes
)

// A window sends several requests at once, so that a distant server does not cost a round trip for each crash. It records their
// results in the order of the input. Only the send functions run in other goroutines.
type window struct {
	steps           []step // oldest first
	requests, bytes int    // of steps
	hasAnswer       bool   // the first request is sent alone: it selects the server, and fails only once if the token is wrong
	sending         sync.WaitGroup
}

type step struct {
	done   chan struct{} // nil if the step has no request
	bytes  int
	record func() error
}

// add starts send, and queues record to run after it. It returns when there is room for another request. bytes is the memory that the
// request holds. After an error, which comes from a record function, the later steps are dropped.
func (w *window) add(bytes int, send func(), record func() error) error {
	done := make(chan struct{})
	w.sending.Go(func() {
		defer close(done)
		send()
	})
	w.steps = append(w.steps, step{done, bytes, record})
	w.requests++
	w.bytes += bytes
	for !w.hasAnswer || w.requests >= windowRequests || w.bytes >= windowBytes {
		if err := w.recordOldest(); err != nil {
			return err
		}
	}
	return nil
}

// then queues a result that needs no request.
func (w *window) then(record func()) {
	w.steps = append(w.steps, step{record: func() error { record(); return nil }})
}

// finish records all queued results.
func (w *window) finish() error {
	for len(w.steps) > 0 {
		if err := w.recordOldest(); err != nil {
			return err
		}
	}
	return nil
}

// wait waits for the requests of dropped steps, which the caller has canceled.
func (w *window) wait() { w.sending.Wait() }

func (w *window) recordOldest() error {
	s := w.steps[0]
	w.steps[0] = step{} // frees its crash
	w.steps = w.steps[1:]
	if s.done != nil {
		<-s.done
		w.hasAnswer = true
		w.requests--
		w.bytes -= s.bytes
	}
	err := s.record()
	if err != nil {
		w.steps, w.requests, w.bytes = nil, 0, 0
	}
	return err
}

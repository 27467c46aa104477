package child

import "context"

// A session is a child that answers one request after another, each with one line. If the child ends, earlier requests may have used
// up its limits, so repeat the request in a new child. It is not safe for concurrent use.
type session struct {
	requests chan requestLine
	answers  chan answerLine
	ended    chan struct{} // closed when the child has ended
	err      error         // why it has ended
	cancel   context.CancelFunc
}

// startSession starts a child with the limits of j. The caller closes the session.
func (r Runner) startSession(ctx context.Context, j job) *session {
	ctx, cancel := context.WithCancel(ctx)
	s := &session{requests: make(chan requestLine, 1), answers: make(chan answerLine), ended: make(chan struct{}), cancel: cancel}
	j.more = s.requests
	j.receive = func(l answerLine) error {
		if l.Content == nil && l.Index == nil && l.Examined == nil && l.Block == nil {
			return nil
		}
		select {
		case s.answers <- l:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	go func() {
		defer close(s.ended)
		if j.share != nil {
			defer j.share.Finish()
		}
		_, s.err = r.run(ctx, j)
	}()
	return s
}

// withoutAlarms returns a runner for a session whose failed requests are repeated in a child of their own, which reports a lack of memory.
func (r Runner) withoutAlarms() Runner {
	r.OverMemory = nil
	return r
}

// isRunning reports whether the session can take a request. s may be nil.
func (s *session) isRunning() bool {
	if s == nil {
		return false
	}
	select {
	case <-s.ended:
		return false
	default:
		return true
	}
}

// ask sends a request and waits for its answer. If the child or ctx ends first, the answer is empty, and the caller closes the session.
func (s *session) ask(ctx context.Context, l requestLine) answerLine {
	select {
	case s.requests <- l:
	case <-s.ended:
	}
	select {
	case answer := <-s.answers:
		return answer
	case <-s.ended:
	case <-ctx.Done():
	}
	return answerLine{}
}

// close kills the child, and waits until it has ended. s may be nil.
func (s *session) close() {
	if s != nil {
		s.cancel()
		<-s.ended
	}
}

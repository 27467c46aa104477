package child

import "context"

// A session is a child that answers one request after another, each with one line. It does not say why the child has ended, because
// earlier requests may have used up its limits. To find out, repeat the request in a new child. It is not safe for concurrent use.
type session struct {
	requests chan requestLine
	answers  chan answerLine
	ended    chan struct{} // closed when the child has ended
	cancel   context.CancelFunc
}

// startSession starts a child with the limits of j. The caller closes the session.
func (r Runner) startSession(ctx context.Context, j job) *session {
	ctx, cancel := context.WithCancel(ctx)
	s := &session{requests: make(chan requestLine, 1), answers: make(chan answerLine), ended: make(chan struct{}), cancel: cancel}
	j.more = s.requests
	j.receive = func(l answerLine) error {
		if l.Content == nil && l.Index == nil {
			return nil
		}
		select {
		case s.answers <- l:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	r.OverMemory = nil // the repeated request reports it
	go func() {
		defer close(s.ended)
		if j.share != nil {
			defer j.share.Finish()
		}
		_, _ = r.run(ctx, j)
	}()
	return s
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

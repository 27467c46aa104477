package child

import (
	"cmp"
	"context"
	"errors"
	"io"
	"sync"
	"time"

	"symkeep/internal/files/embedded"
	"symkeep/internal/symfile/fingerprint"
)

const (
	// examinerIdleTime is how long a child waits for another file. A debugger reads each file before it requests the next one.
	examinerIdleTime = 2 * time.Second
	// examinerLifetime is only a backstop, because each file has its own time limit.
	examinerLifetime = 24 * time.Hour
)

// An Examiner runs the jobs that read a nodeFile. A debugger requests many files in a row, and starting a child costs ten times as
// much as examining a small file, so one child takes the jobs that follow each other. It is safe for concurrent use.
type Examiner struct {
	runner Runner

	mu     sync.Mutex
	idle   *session // the child of the last job, which may have ended since; nil if there is none
	closed bool
}

// NewExaminer returns an Examiner, which starts its children when it needs them. The caller closes it.
func (r Runner) NewExaminer() *Examiner { return &Examiner{runner: r} }

// Close ends the waiting child. The others end with their jobs. e may be nil.
func (e *Examiner) Close() {
	if e == nil {
		return
	}
	e.mu.Lock()
	e.closed = true
	e.mu.Unlock()
	e.takeIdle().close()
}

// An examination is the result of a job that reads a nodeFile.
type examination struct {
	Embeds      bool                    `json:"embeds,omitempty"`
	Fingerprint fingerprint.Fingerprint `json:"fingerprint,omitempty"`
}

// EmbedsSource reports whether a file contains source code: see embedded.HasSource.
func (e *Examiner) EmbedsSource(ctx context.Context, file io.ReaderAt, size int64) (bool, error) {
	result, err := e.examine(ctx, requestLine{Embedded: &nodeFileRequest{size}}, file, size)
	return result.Embeds, err
}

// Fingerprint returns the fingerprint of a file. It is empty if the file has no code, or its headers are malformed.
func (e *Examiner) Fingerprint(ctx context.Context, file io.ReaderAt, size int64) (fingerprint.Fingerprint, error) {
	result, err := e.examine(ctx, requestLine{Fingerprint: &nodeFileRequest{size}}, file, size)
	return result.Fingerprint, err
}

// examine runs a job in the waiting child. It starts another if that has stopped waiting, or dies, which an earlier file may have caused.
func (e *Examiner) examine(ctx context.Context, request requestLine, file io.ReaderAt, size int64) (examination, error) {
	ctx, cancel := context.WithTimeout(ctx, timeBase+time.Duration(size>>20)*timePerMiB)
	defer cancel()
	request.End = true
	if s := e.takeIdle(); s != nil {
		result, err := e.examineIn(ctx, s, request, file, size)
		if !errors.Is(err, ErrDied) && !errors.Is(err, errNoResult) {
			return result, err
		}
	}
	j := job{subject: "examining a stored file", timeout: examinerLifetime, maxAnswer: answerBase}
	return e.examineIn(ctx, e.runner.startSession(context.WithoutCancel(ctx), j), request, file, size)
}

// examineIn sends a request to a child, and then the blocks that it asks for. The child waits for the next job, unless this one fails.
func (e *Examiner) examineIn(ctx context.Context, s *session, request requestLine, file io.ReaderAt, size int64) (examination, error) {
	answer := s.ask(ctx, request)
	for answer.Block != nil {
		block, err := readBlock(file, size, *answer.Block)
		if err != nil {
			s.close()
			return examination{}, err
		}
		answer = s.ask(ctx, requestLine{Block: block})
	}
	if answer.Examined == nil {
		s.close()
		return examination{}, cmp.Or(ctx.Err(), s.err, errNoResult)
	}
	e.keepIdle(s)
	return *answer.Examined, nil
}

// takeIdle returns the waiting child, or nil.
func (e *Examiner) takeIdle() *session {
	e.mu.Lock()
	defer e.mu.Unlock()
	s := e.idle
	e.idle = nil
	return s
}

// keepIdle lets a child wait for the next job, or ends it if another one is waiting.
func (e *Examiner) keepIdle(s *session) {
	e.mu.Lock()
	needed := e.idle == nil && !e.closed
	if needed {
		e.idle = s
	}
	e.mu.Unlock()
	if !needed {
		s.close()
	}
}

// answerExaminations answers each job of an Examiner with a line, until no job has come for examinerIdleTime.
func answerExaminations(ctx context.Context, l requestLine, r request, a *answer) (lastAnswer, error) {
	for {
		var result examination
		var err error
		switch {
		case l.Embedded != nil:
			size := l.Embedded.Size
			result.Embeds, err = embedded.HasSource(ctx, &nodeFile{size: size, request: r, answer: a}, size)
		case l.Fingerprint != nil:
			size := l.Fingerprint.Size
			result.Fingerprint, _ = fingerprint.Read(&nodeFile{size: size, request: r, answer: a}, size) // the node notices if it could not send a block
		default:
			err = errors.New("expected a file to examine")
		}
		if err != nil {
			return lastAnswer{}, err
		}
		if err := errors.Join(a.write(answerLine{Examined: &result}), a.flush()); err != nil {
			return lastAnswer{}, err
		}
		arrived := make(chan error, 1)
		go func() {
			var err error
			l, err = r.next()
			arrived <- err
		}()
		select {
		case err := <-arrived:
			if err != nil {
				return lastAnswer{}, err
			}
		case <-time.After(examinerIdleTime):
			return lastAnswer{}, nil
		}
	}
}

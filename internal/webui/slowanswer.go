package webui

import (
	"context"
	"sync/atomic"
	"time"
)

// maxAnswerAge bounds the age of an answer that is shown while the next one takes long.
const maxAnswerAge = time.Minute

// A slowAnswer stores the latest answer to a request that may take long, because it asks other nodes or
// counts many rows. All visitors of a page see the same answer. The zero value is ready for use.
type slowAnswer[T any] struct {
	latest atomic.Pointer[timedAnswer[T]]
}

type timedAnswer[T any] struct {
	value T
	err   error
	at    time.Time
}

// request calls f in the background. The returned function waits for the answer until its context ends, and
// then returns the latest stored answer, or nil if there is none. f continues in this case, so that the next
// page has its answer. The API limits its time.
func (m *slowAnswer[T]) request(ctx context.Context, f func(context.Context) (T, error)) func(waitCtx context.Context) (*T, error) {
	answer := make(chan *timedAnswer[T], 1)
	go func() {
		value, err := f(context.WithoutCancel(ctx))
		a := &timedAnswer[T]{value, err, time.Now()}
		if err == nil {
			m.latest.Store(a)
		}
		answer <- a
	}()
	return func(waitCtx context.Context) (*T, error) {
		select {
		case a := <-answer:
			if a.err != nil {
				return nil, a.err
			}
			return &a.value, nil
		case <-waitCtx.Done():
			if a := m.latest.Load(); a != nil && time.Since(a.at) < maxAnswerAge {
				return &a.value, nil
			}
			return nil, nil
		}
	}
}

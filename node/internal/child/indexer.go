package child

import (
	"context"
	"errors"
	"time"
)

const (
	// indexerLifetime limits how long a file that hangs the child delays the others.
	indexerLifetime = 15 * time.Second
	// indexerIdleTime is how long the child waits for another job. The unwinder opens the modules of a dump one after another.
	indexerIdleTime = 250 * time.Millisecond
)

// ErrInterrupted means that the child of an Indexer ended before it had finished a job. An earlier job may be the reason, so the caller
// repeats this one with Runner.BuildIndex.
var ErrInterrupted = errors.New("the shared indexing process has ended")

// An Indexer builds many small indexes in one child process, because starting a child costs several times as much as such a build. It
// is not safe for concurrent use.
type Indexer struct {
	runner   Runner
	lifetime time.Duration
	session  *session // nil before the first job
}

// NewIndexer returns an Indexer, which starts its children when it needs them. The caller closes it.
func (r Runner) NewIndexer() *Indexer { return &Indexer{runner: r, lifetime: indexerLifetime} }

// BuildIndex is like Runner.BuildIndex, but it returns ErrInterrupted for any failure other than a refusal.
func (i *Indexer) BuildIndex(ctx context.Context, x Index) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if !i.session.isRunning() {
		i.Close()
		i.start(context.WithoutCancel(ctx))
	}
	switch answer := i.session.ask(ctx, requestLine{Index: &x}).Index; {
	case answer == nil:
		i.Close()
		return ErrInterrupted
	case answer.Refusal != nil:
		return answer.Refusal
	}
	return nil
}

// Close ends the child, if one is running.
func (i *Indexer) Close() { i.session.close() }

func (i *Indexer) start(ctx context.Context) {
	j := job{timeout: i.lifetime, maxAnswer: answerBase}
	if i.runner.Budget != nil {
		j.share = i.runner.Budget.Start()
	}
	i.session = i.runner.withoutAlarms().startSession(ctx, j)
}

// answerIndexes answers each job of an Indexer with a line. It returns when no job has arrived for a while, so an idle node has no child.
func answerIndexes(ctx context.Context, x Index, r request, a *answer) (lastAnswer, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	jobs := make(chan Index, 1)
	go func() { // ends with the process at the latest
		defer cancel()
		for l, err := r.next(); err == nil && l.Index != nil; l, err = r.next() {
			jobs <- *l.Index
		}
	}()
	for {
		result, err := x.answer(ctx)
		if err != nil {
			return lastAnswer{}, err
		}
		if err := errors.Join(a.write(answerLine{Index: result}), a.flush()); err != nil {
			return lastAnswer{}, err
		}
		select {
		case x = <-jobs:
		case <-time.After(indexerIdleTime):
			return lastAnswer{}, nil
		case <-ctx.Done():
			return lastAnswer{}, nil
		}
	}
}

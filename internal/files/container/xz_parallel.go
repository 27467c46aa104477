package container

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"runtime"
	"sync/atomic"

	"github.com/therootcompany/xz"
	"golang.org/x/sync/semaphore"
)

// maxXZAhead limits the memory that all streams of the process together use for decoding ahead, including the dictionaries.
const maxXZAhead = 384 << 20

var xzAheadMemory = semaphore.NewWeighted(maxXZAhead)

// A parallelXZ reads the runs of an xz stream in order, while other processors decode the following ones into memory. It never waits
// for memory: a run that was not decoded ahead is streamed when its turn comes. Only the caller's goroutine reads the input.
type parallelXZ struct {
	runs    []xzRun    // that have not been started
	ahead   []*xzAhead // started, in order
	current io.Reader  // nil between two runs
	held    *xzAhead   // the owner of current, if that is in memory
	closed  atomic.Bool
}

// An xzAhead is a run that is being decoded into memory. content and err are valid when done is closed.
type xzAhead struct {
	memory  int64
	done    chan struct{}
	content bytes.Buffer
	err     error
}

// Read implements io.Reader.
func (z *parallelXZ) Read(p []byte) (int, error) {
	for {
		if z.current == nil {
			if err := z.advance(); err != nil {
				return 0, err
			}
		}
		n, err := z.current.Read(p)
		if !errors.Is(err, io.EOF) {
			return n, err
		}
		z.finishRun()
		if n > 0 {
			return n, nil
		}
	}
}

// advance makes the next run the current one. It returns io.EOF after the last.
func (z *parallelXZ) advance() error {
	switch {
	case len(z.ahead) > 0:
		z.decodeAhead(runtime.GOMAXPROCS(0))
		z.held, z.ahead = z.ahead[0], z.ahead[1:]
		<-z.held.done
		z.current = z.held
	case len(z.runs) > 0:
		d, err := xz.NewReader(bufio.NewReaderSize(z.runs[0].stream(), 64<<10), xzWindow)
		if err != nil {
			return xzError(err)
		}
		z.current, z.runs = xzStream{d}, z.runs[1:]
		z.decodeAhead(runtime.GOMAXPROCS(0) - 1)
	default:
		return io.EOF
	}
	return nil
}

// decodeAhead starts runs until limit of them are ahead, or the memory is used up.
func (z *parallelXZ) decodeAhead(limit int) {
	for len(z.runs) > 0 && len(z.ahead) < limit {
		run := z.runs[0]
		a := &xzAhead{memory: run.data.Size() + run.decoded + xzWindow, done: make(chan struct{})}
		if !xzAheadMemory.TryAcquire(a.memory) {
			return
		}
		z.ahead, z.runs = append(z.ahead, a), z.runs[1:]
		packed, err := io.ReadAll(run.stream())
		go func() {
			defer close(a.done)
			if a.err = err; err == nil {
				a.err = a.decode(packed, run.decoded, &z.closed)
			}
		}()
	}
}

// decode fills content with the size bytes of a stream, unless stop is set first.
func (a *xzAhead) decode(packed []byte, size int64, stop *atomic.Bool) error {
	const step = 1 << 20
	d, err := xz.NewReader(bytes.NewReader(packed), xzWindow)
	if err != nil {
		return xzError(err)
	}
	a.content.Grow(int(size) + 1 + bytes.MinRead)
	in := io.LimitReader(xzStream{d}, size+1)
	for err == nil && !stop.Load() {
		_, err = io.CopyN(&a.content, in, step)
	}
	switch {
	case int64(a.content.Len()) > size:
		return damaged("an xz block is larger than the index declares")
	case errors.Is(err, io.EOF):
		return nil
	}
	return err
}

// Read returns the content, and then the error that ended it.
func (a *xzAhead) Read(p []byte) (int, error) {
	if a.content.Len() == 0 && a.err != nil {
		return 0, a.err
	}
	return a.content.Read(p)
}

// finishRun releases the memory of the current run.
func (z *parallelXZ) finishRun() {
	if z.held != nil {
		xzAheadMemory.Release(z.held.memory)
	}
	z.current, z.held = nil, nil
}

// close stops the decoders, and releases their memory.
func (z *parallelXZ) close() {
	z.closed.Store(true)
	z.finishRun()
	for _, a := range z.ahead {
		<-a.done
		xzAheadMemory.Release(a.memory)
	}
	z.ahead, z.runs = nil, nil
}

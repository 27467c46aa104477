package directory

import (
	"context"
	"errors"
	"os/exec"
	"sync"
	"time"

	"symkeep/internal/sys/watchdog"
)

// A system call on a hung mount can't be canceled, and occupies a thread. These constants bound the number of such calls.
const (
	hungAfter = 32          // abandoned requests since the last one that has ended; further requests fail at once
	retryHung = time.Minute // but one is sent this often, because the mount may have been replaced
	maxStuck  = 1024
)

// ErrHung says that a request was not sent, because many earlier ones are still waiting for the file system.
var ErrHung = errors.New("earlier requests are still waiting")

var errClosed = errors.New("the node is stopping")

// A Client runs requests. It is safe for concurrent use. The zero value runs them in this process.
type Client struct {
	// Command returns a process that calls Serve. The client starts it for the first request, and again if it has ended.
	Command func() *exec.Cmd

	starting sync.Mutex
	process  *process
	closed   bool

	mu         sync.Mutex
	stuck      int // abandoned requests that have not ended
	unanswered int // those of them since a request last ended
	lastSent   time.Time
}

// Do runs a request. The error is that of ctx, wraps watchdog.ErrStalled or ErrHung, or says why the child process has failed.
// After an error, the request may still run, so the caller must not change r.Data.
func (c *Client) Do(ctx context.Context, r Request) (Response, error) {
	if err := ctx.Err(); err != nil {
		return Response{}, err
	}
	if !c.admit() {
		return Response{}, ErrHung
	}
	ctx, dog := watchdog.Start(ctx, r.Limit)
	defer dog.Stop()
	var resp Response
	var err error
	done := make(chan struct{})
	go func() {
		defer close(done)
		resp, err = c.send(r)
	}()
	select {
	case <-done:
		c.noteEnded(0)
		return resp, err
	case <-ctx.Done():
		c.noteAbandoned()
		go func() {
			<-done
			c.noteEnded(1)
		}()
		return Response{}, dog.Explain(ctx.Err())
	}
}

// Close ends the child process. Later requests fail.
func (c *Client) Close() {
	c.starting.Lock()
	defer c.starting.Unlock()
	c.closed = true
	if c.process != nil {
		c.process.stop()
	}
}

func (c *Client) send(r Request) (Response, error) {
	if c.Command == nil {
		return run(r, nil), nil
	}
	p, err := c.running()
	if err != nil {
		return Response{}, err
	}
	return p.send(r)
}

func (c *Client) running() (_ *process, err error) {
	c.starting.Lock()
	defer c.starting.Unlock()
	if c.closed {
		return nil, errClosed
	}
	if c.process == nil || c.process.hasEnded() {
		c.process, err = start(c.Command())
	}
	return c.process, err
}

func (c *Client) admit() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	isHung := c.unanswered >= hungAfter && time.Since(c.lastSent) < retryHung
	if isHung || c.stuck >= maxStuck {
		return false
	}
	c.lastSent = time.Now()
	return true
}

func (c *Client) noteAbandoned() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stuck++
	c.unanswered++
}

func (c *Client) noteEnded(abandoned int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stuck -= abandoned
	c.unanswered = 0
}

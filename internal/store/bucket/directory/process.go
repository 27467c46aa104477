package directory

import (
	"bufio"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"sync"
	"time"

	"symkeep/internal/sys/durable"
)

// exitTime is how long a client waits for its child to exit. A process with a call on a hung mount may be unable to.
const exitTime = time.Second

// A message precedes the Data of a request or response, which gob would copy twice. Both ends are the same program.
type message[T Request | Response] struct {
	ID       uint64
	Body     T
	DataSize int
}

// A sender writes messages to a pipe. It is safe for concurrent use.
type sender[T Request | Response] struct {
	mu      sync.Mutex
	pipe    *bufio.Writer
	encoder *gob.Encoder
}

func newSender[T Request | Response](w io.Writer) *sender[T] {
	pipe := bufio.NewWriterSize(w, 64<<10)
	return &sender[T]{pipe: pipe, encoder: gob.NewEncoder(pipe)}
}

func (s *sender[T]) send(id uint64, body T, data []byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.encoder.Encode(message[T]{id, body, len(data)}); err != nil {
		return err
	}
	_, _ = s.pipe.Write(data) // Flush returns the error
	return s.pipe.Flush()
}

// receive calls handle for each message in a pipe. It returns the error that ends the pipe.
func receive[T Request | Response](r io.Reader, handle func(id uint64, body T, data []byte)) error {
	pipe := bufio.NewReaderSize(r, 64<<10) // gob doesn't read ahead of a message in this
	for decoder := gob.NewDecoder(pipe); ; {
		var m message[T]
		if err := decoder.Decode(&m); err != nil {
			return err
		}
		data := make([]byte, m.DataSize)
		if _, err := io.ReadFull(pipe, data); err != nil {
			return err
		}
		handle(m.ID, m.Body, data)
	}
}

// Serve is the main function of the child process. It runs requests concurrently, and returns without waiting for them when in ends.
func Serve(in io.Reader, out io.Writer) error {
	var files durable.Syncer
	responses := newSender[Response](out)
	err := receive(in, func(id uint64, r Request, data []byte) {
		r.Data = data
		go func() {
			resp := run(r, &files)
			data := resp.Data
			resp.Data = nil
			_ = responses.send(id, resp, data) // fails only if the node has ended, and then so does in
		}()
	})
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

// A process is a running child.
type process struct {
	stdin    io.Closer
	requests *sender[Request]
	ended    chan struct{}
	err      error // set before ended is closed

	mu      sync.Mutex
	lastID  uint64
	waiting map[uint64]chan Response
}

func start(cmd *exec.Cmd) (*process, error) {
	stdin, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("start the process for the backup directory: %w", err)
	}
	p := &process{stdin: stdin, requests: newSender[Request](stdin), ended: make(chan struct{}), waiting: map[uint64]chan Response{}}
	go func() {
		defer close(p.ended)
		readErr := receive(stdout, p.deliver)
		stdin.Close()
		p.err = fmt.Errorf("the process for the backup directory has ended: %w", errors.Join(cmd.Wait(), readErr))
	}()
	return p, nil
}

// send waits without a time limit.
func (p *process) send(r Request) (Response, error) {
	answer := make(chan Response, 1)
	p.mu.Lock()
	p.lastID++
	id := p.lastID
	p.waiting[id] = answer
	p.mu.Unlock()

	data := r.Data
	r.Data = nil
	if err := p.requests.send(id, r, data); err != nil {
		return Response{}, fmt.Errorf("the process for the backup directory has ended: %w", err)
	}
	select {
	case resp := <-answer:
		return resp, nil
	case <-p.ended:
		return Response{}, p.err
	}
}

func (p *process) deliver(id uint64, resp Response, data []byte) {
	p.mu.Lock()
	answer := p.waiting[id]
	delete(p.waiting, id)
	p.mu.Unlock()
	resp.Data = data
	answer <- resp
}

func (p *process) hasEnded() bool {
	select {
	case <-p.ended:
		return true
	default:
		return false
	}
}

func (p *process) stop() {
	p.stdin.Close()
	select {
	case <-p.ended:
	case <-time.After(exitTime):
	}
}

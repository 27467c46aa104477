package child

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync"
	"time"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// runningProgram leads to the program of the process that opens it, even if the file of the program was moved or removed. It
// exists only on Linux.
const runningProgram = "/proc/self/exe"

// startedFrom is the file from which this process was started. Later calls of os.Executable may return another path if the
// file was moved.
var startedFrom, _ = os.Executable()

// memoryEnv is the environment variable with the number of bytes that a child may use.
const memoryEnv = "SYMKEEP_VALIDATOR_MEMORY"

// answerBase is the number of bytes that every job may answer with.
const answerBase = 16 << 20

// ErrDied says that a child crashed, used too much memory or time, or gave no valid answer. A file may be the cause.
var ErrDied = errors.New("validator died")

// A Runner runs each job in a new child process. It is safe for concurrent use.
type Runner struct {
	Command []string // starts a process that calls Main
	Memory  int64    // bytes of resident memory that each process may use
	TempDir string   // for temporary files; "" is the directory of the system

	// ContainerMemory is the memory limit of the node's container or service, if Memory was derived from it.
	ContainerMemory int64

	// Budget is the memory that validations and index builds share. If it is nil, only Memory applies.
	Budget *Budget

	// OverMemory is called with a text for operators when a process has exceeded Memory. It may be nil.
	OverMemory func(text string)

	capped bool // see forUploads
}

// A job has the request to one child, and the limits for its answer.
type job struct {
	subject   string // for operators; empty for a check
	request   []requestLine
	more      <-chan requestLine // lines that follow request while the child answers; may be nil
	timeout   time.Duration
	maxAnswer int64                  // bytes
	receive   func(answerLine) error // called with each line before the last; after an error the child is killed
	share     *Share                 // nil unless the job counts toward Runner.Budget
}

// run starts a child, and returns the last line of its answer when it has ended.
func (r Runner) run(ctx context.Context, j job) (*lastAnswer, error) {
	if len(r.Command) == 0 {
		return nil, errors.New("no validator command is configured")
	}
	ctx, cancel := context.WithTimeout(ctx, j.timeout)
	defer cancel()
	cmd := r.prepare(exec.CommandContext(ctx, r.Command[0], r.Command[1:]...))
	cmd.WaitDelay = 5 * time.Second
	var stderr tailBuffer
	cmd.Stderr = &stderr
	stdin, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	// A process that the child started may still have the pipe open.
	defer context.AfterFunc(ctx, func() { stdout.Close() })()
	var background sync.WaitGroup
	var killed, preempted bool
	mayUse := func(resident int64) bool {
		if resident > r.Memory {
			return false
		}
		if j.share != nil {
			preempted = !j.share.Use(resident)
		}
		return !preempted
	}
	watch, stopWatch := context.WithCancel(ctx)
	background.Go(func() { killed = killOverMemory(watch, cmd.Process, r.Memory, mayUse) })
	background.Go(func() { j.writeRequest(stdin); j.writeMore(watch, stdin) })
	last, readErr := j.readAnswer(stdout)
	stdin.Close()
	if last == nil {
		cmd.Process.Kill()
	}
	waitErr := cmd.Wait()
	stopWatch()
	background.Wait()
	switch {
	case last != nil && last.Error != "":
		return nil, fmt.Errorf("validator: %s", last.Error)
	case last != nil && waitErr == nil:
		return last, nil
	case killed && preempted:
		return nil, errPreempted
	case killed:
		return nil, r.memoryError(j)
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		return nil, &death{how: fmt.Sprintf("timed out after %s", j.timeout)}
	case ctx.Err() != nil:
		return nil, ctx.Err()
	}
	err = &death{how: fmt.Sprintf("%v (reading its output: %v)", waitErr, readErr), stderr: stderr.String()}
	if cmd.ProcessState.ExitCode() < 0 {
		return nil, signalError{err}
	}
	return nil, err
}

// prepare sets the program and the environment of a child.
func (r Runner) prepare(cmd *exec.Cmd) *exec.Cmd {
	if cmd.Path == startedFrom && runtime.GOOS == "linux" {
		cmd.Path = runningProgram // an upgrade may have moved or replaced the file
	}
	cmd.Env = r.environment()
	return cmd
}

// forUploads returns a runner for the dumps and logs of readers. No setting raises its limit above keysMemory.
func (r Runner) forUploads() Runner {
	r.Memory, r.capped = min(r.Memory, keysMemory), r.Memory >= keysMemory
	return r
}

// memoryError returns the error for a job that has exceeded the limit, and tells the operators if they can raise it.
func (r Runner) memoryError(j job) error {
	used := fmt.Sprintf("used more than %d MiB of memory", r.Memory>>20)
	if r.capped {
		return &death{how: "it " + used}
	}
	limit := "--validator-memory"
	if r.ContainerMemory > 0 {
		limit = fmt.Sprintf("the %d MiB memory limit of the node's container or service", r.ContainerMemory>>20)
	}
	if r.OverMemory != nil {
		r.OverMemory(fmt.Sprintf("%s %s: raise %s, and restart the node", cmp.Or(j.subject, "validating a file"), used, limit))
	}
	return errmsg.Advise(&death{how: "it " + used}, remedy.Say("an operator can raise %s", limit))
}

// A death says how a child has ended. It wraps ErrDied.
type death struct{ how, stderr string }

// Error implements error.
func (d *death) Error() string {
	if d.stderr == "" {
		return fmt.Sprintf("%v: %s", ErrDied, d.how)
	}
	return fmt.Sprintf("%v: %s: %s", ErrDied, d.how, d.stderr)
}

// Unwrap returns ErrDied.
func (d *death) Unwrap() error { return ErrDied }

// summary returns the cause without a stack trace.
func (d *death) summary() string {
	if first, _, _ := strings.Cut(d.stderr, "\n"); first != "" {
		return d.how + ": " + first
	}
	return d.how
}

// A signalError says that a signal has ended a child that was within its limits.
type signalError struct{ error }

// Unwrap returns the error, which wraps ErrDied.
func (e signalError) Unwrap() error { return e.error }

// writeRequest returns no error: if the child does not read the request, its answer or its exit status has the reason.
func (j job) writeRequest(stdin io.Writer) {
	for _, l := range j.request {
		if l.write(stdin) != nil {
			return
		}
	}
}

func (j job) writeMore(ctx context.Context, stdin io.Writer) {
	for {
		select {
		case l := <-j.more:
			if l.write(stdin) != nil {
				return
			}
		case <-ctx.Done():
			return
		}
	}
}

// readAnswer reads the answer and returns its last line. If the child has not sent a last line, it returns nil and an error.
func (j job) readAnswer(stdout io.Reader) (*lastAnswer, error) {
	dec := json.NewDecoder(bufio.NewReaderSize(io.LimitReader(stdout, j.maxAnswer), 1<<16))
	for {
		var l answerLine
		if err := dec.Decode(&l); err != nil {
			return nil, err
		}
		if l.Done != nil {
			return l.Done, nil
		}
		if err := j.receive(l); err != nil {
			return nil, err
		}
	}
}

// A tailBuffer contains the last 4 KiB that were written to it.
type tailBuffer struct{ b []byte }

func (t *tailBuffer) Write(p []byte) (int, error) {
	t.b = append(t.b, p...)
	if len(t.b) > 4096 {
		t.b = append(t.b[:0], t.b[len(t.b)-4096:]...)
	}
	return len(p), nil
}

func (t *tailBuffer) String() string { return strings.TrimSpace(string(t.b)) }

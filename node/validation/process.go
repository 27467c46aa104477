package validation

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/sleep"
	"symkeep/internal/validate"
)

// runningProgram leads to the program of the process that opens it, even if the file of the program was moved or removed. It
// exists only on Linux.
const runningProgram = "/proc/self/exe"

// startedFrom is the file from which this process was started. Later calls of os.Executable may return another path if the
// file was moved.
var startedFrom, _ = os.Executable()

// memoryEnv is the environment variable with the number of bytes that a child may use.
const memoryEnv = "SYMKEEP_VALIDATOR_MEMORY"

// errChildDied says that a child ended without an answer. A file of the package may be the cause.
var errChildDied = errors.New("validator died")

// Limits of a child.
const (
	timeBase      = 5 * time.Minute
	timePerMiB    = 100 * time.Millisecond
	answerBase    = 16 << 20
	answerPerFile = 256 << 10
)

// timeLimit returns how long a child may take to check files.
func timeLimit(files []requestLine) time.Duration {
	var bytes int64
	for i := range files {
		bytes += files[i].Size
	}
	return timeBase + time.Duration(bytes>>20)*timePerMiB
}

// A process is one run of the child process.
type process struct {
	command []string
	memory  int64 // maximum resident memory in bytes
	limit   time.Duration

	remember func(storedResult) // called with each result that should be stored; may be nil
	progress func(files int)    // called with the number of checked files; may be nil
}

// run checks files in a child process.
func (v *Validator) run(ctx context.Context, p process, files []requestLine, policy catalog.Policy) (validate.Report, error) {
	p.command, p.memory, p.limit = v.cfg.Command, v.cfg.Memory, timeLimit(files)
	return p.run(ctx, files, policy)
}

// run starts the child and returns its report when it has ended.
func (p process) run(ctx context.Context, files []requestLine, policy catalog.Policy) (validate.Report, error) {
	var report validate.Report
	last, err := p.ask(ctx, func(stdin io.Writer) { writeRequest(stdin, files, policy) }, func(stdout io.Reader) (*lastAnswer, error) {
		return p.readAnswer(io.LimitReader(stdout, answerBase+answerPerFile*int64(len(files))), &report, len(files))
	})
	if err == nil {
		report.Findings, report.Needs = last.Findings, last.Needs
	}
	return report, err
}

// ask starts the child, and returns the last line of its answer when it has ended. Errors wrap errChildDied if the child
// crashed, used too much memory or time, or gave no valid answer.
func (p process) ask(ctx context.Context, write func(stdin io.Writer), read func(stdout io.Reader) (*lastAnswer, error)) (*lastAnswer, error) {
	if len(p.command) == 0 {
		return nil, errors.New("no command to validate with is configured")
	}
	ctx, cancel := context.WithTimeout(ctx, p.limit)
	defer cancel()
	cmd := exec.CommandContext(ctx, p.command[0], p.command[1:]...)
	if cmd.Path == startedFrom && runtime.GOOS == "linux" {
		cmd.Path = runningProgram // an upgrade may have moved or replaced the file
	}
	cmd.Env = append(os.Environ(), memoryEnv+"="+strconv.FormatInt(p.memory, 10))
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
	overMemory := false
	watch, stopWatch := context.WithCancel(ctx)
	background.Go(func() { overMemory = killOverMemory(watch, cmd.Process, p.memory) })
	background.Go(func() { write(stdin) })
	last, readErr := read(stdout)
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
	case overMemory:
		return nil, fmt.Errorf("%w: it used more than %d bytes of memory", errChildDied, p.memory)
	case ctx.Err() == context.DeadlineExceeded:
		return nil, fmt.Errorf("%w: no answer after %s", errChildDied, p.limit)
	case ctx.Err() != nil:
		return nil, ctx.Err()
	}
	return nil, fmt.Errorf("%w: %v, its answer: %v: %s", errChildDied, waitErr, readErr, stderr.String())
}

// writeRequest writes the list of files. It returns no error: if the child does not read the list, its answer or its exit
// status has the reason.
func writeRequest(stdin io.Writer, files []requestLine, policy catalog.Policy) {
	enc := json.NewEncoder(stdin)
	for i := range files {
		if enc.Encode(files[i]) != nil {
			return
		}
	}
	_ = enc.Encode(requestLine{End: true, Policy: policy})
}

// readAnswer reads reports on at most the given number of files, and returns the last line. If the child has not sent a last
// line, it returns nil and an error.
func (p process) readAnswer(r io.Reader, report *validate.Report, files int) (*lastAnswer, error) {
	dec := json.NewDecoder(bufio.NewReaderSize(r, 1<<16))
	for {
		var l answerLine
		if err := dec.Decode(&l); err != nil {
			return nil, err
		}
		switch {
		case l.Done != nil:
			return l.Done, nil
		case l.Keep != nil && p.remember != nil:
			p.remember(*l.Keep)
		case l.Checked > 0 && p.progress != nil:
			p.progress(l.Checked)
		case l.File == nil:
		case len(report.Files) == files:
			return nil, fmt.Errorf("more than %d reports", files)
		default:
			report.Files = append(report.Files, *l.File)
		}
	}
}

// killOverMemory kills a child that uses more resident memory than the limit, and reports whether it did. On systems other
// than Linux only the limit of the Go runtime in the child applies.
func killOverMemory(ctx context.Context, p *os.Process, limit int64) bool {
	for sleep.For(ctx, 200*time.Millisecond) {
		b, err := os.ReadFile(fmt.Sprintf("/proc/%d/statm", p.Pid))
		if err != nil {
			return false
		}
		fields := strings.Fields(string(b))
		if len(fields) < 2 {
			return false
		}
		pages, err := strconv.ParseInt(fields[1], 10, 64)
		if err == nil && pages*int64(os.Getpagesize()) > limit {
			return p.Kill() == nil
		}
	}
	return false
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

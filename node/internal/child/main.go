package child

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime/debug"
	"strconv"

	"symkeep/internal/errmsg"
	"symkeep/internal/store/bucket/directory"
)

// Main is the main function of the child process. It reads a request from in, runs the job, and writes the answer to out. If
// the job fails, Main writes the reason and returns it.
func Main(ctx context.Context, in io.Reader, out io.Writer) error {
	if limit, err := strconv.ParseInt(os.Getenv(memoryEnv), 10, 64); err == nil {
		debug.SetMemoryLimit(limit * 3 / 4) // the node kills the child at the limit
	}
	_ = os.WriteFile("/proc/self/comm", []byte(filepath.Base(os.Args[0])), 0) // otherwise top shows "exe", because the child is started from runningProgram
	if os.Getenv(directoryEnv) != "" {
		return directory.Serve(in, out)
	}
	a := newAnswer(out)
	last, err := runJob(ctx, newRequest(in), a)
	if err != nil {
		last = lastAnswer{Error: errmsg.Line(err)}
	}
	return errors.Join(err, a.write(answerLine{Done: &last}), a.flush())
}

// runJob runs the job that the first line of the request selects.
func runJob(ctx context.Context, r request, a *answer) (lastAnswer, error) {
	switch first, err := r.next(); {
	case err != nil:
		return lastAnswer{}, err
	case first.Keys != nil:
		return answerKeys(*first.Keys)
	case first.Crash != nil:
		return answerCrashes(first, r, a)
	case first.Fetched != nil:
		return answerFetched(ctx, *first.Fetched, r)
	case first.Index != nil:
		return answerIndex(ctx, first, r, a)
	case first.Embedded != nil, first.Fingerprint != nil:
		return answerExaminations(ctx, first, r, a)
	default:
		return answerValidation(ctx, first, r, a)
	}
}

// A request reads the input of a child.
type request struct {
	pipe *bufio.Reader
}

func newRequest(in io.Reader) request { return request{bufio.NewReader(in)} }

func (r request) next() (requestLine, error) {
	var l requestLine
	line, err := r.pipe.ReadBytes('\n') // a json.Decoder would also consume the block that may follow
	if len(line) > 0 {
		err = json.Unmarshal(line, &l)
	}
	if err != nil {
		return l, fmt.Errorf("read the list of files: %w", err)
	}
	return l, nil
}

// untilClosed returns a context that ends when the node closes the pipe. Call it after the last line.
func (r request) untilClosed(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	go func() { // ends with the process at the latest
		_, _ = io.Copy(io.Discard, r.pipe)
		cancel()
	}()
	return ctx, cancel
}

// An answer writes the output of a child.
type answer struct {
	w   *bufio.Writer
	enc *json.Encoder
}

func newAnswer(out io.Writer) *answer {
	w := bufio.NewWriter(out)
	return &answer{w: w, enc: json.NewEncoder(w)}
}

func (a *answer) write(l answerLine) error { return a.enc.Encode(l) }
func (a *answer) flush() error             { return a.w.Flush() }

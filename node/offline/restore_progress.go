package offline

import (
	"context"
	"fmt"
	"io"

	"symkeep/internal/render"
)

// report tells the caller what the restore is doing.
func (r *restore) report(format string, args ...any) {
	if r.cfg.Progress != nil {
		r.reporting.Lock()
		defer r.reporting.Unlock()
		r.cfg.Progress(fmt.Sprintf(format, args...))
	}
}

// watch returns a reader that reports how many of the size bytes have been read, and fails when ctx ends.
func (r *restore) watch(ctx context.Context, step string, from io.Reader, size int64) io.Reader {
	var done int64
	return readFunc(func(p []byte) (int, error) {
		if err := ctx.Err(); err != nil {
			return 0, err
		}
		r.report("%s: %s of %s", step, render.Size(done), render.Size(size))
		n, err := from.Read(p)
		done += int64(n)
		return n, err
	})
}

type readFunc func([]byte) (int, error)

// Read implements io.Reader.
func (f readFunc) Read(p []byte) (int, error) { return f(p) }

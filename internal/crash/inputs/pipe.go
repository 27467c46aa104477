package inputs

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"
	"os"

	"symkeep/internal/crash/texts"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// OpenPipe makes a pipe, a device or standard input ("-") seekable by copying it to a temporary file. The caller must call ClosePipe.
func OpenPipe(ctx context.Context, path string) File {
	pipe, f := os.Stdin, File{Name: "standard input", Named: true}
	if path != "-" {
		f.Name = path
		pipe, f.Err = os.Open(path)
		if f.Err != nil {
			return f
		}
		defer pipe.Close()
	} else if info, err := pipe.Stat(); err == nil && info.Mode().IsRegular() {
		f.Content, f.Size = pipe, info.Size()
		return f
	}
	f.Content, f.Err = os.CreateTemp("", "symkeep-crash-") // a dump may not fit in memory
	if f.Err != nil {
		return f
	}
	// Unlink the file now, so that no copy of the dump remains if the process is killed. This fails on Windows, where ClosePipe removes it.
	_ = os.Remove(f.Content.Name())
	f.Size, f.Err = readPiped(ctx, pipe, f.Content)
	return f
}

// ClosePipe removes the copy that OpenPipe has made.
func ClosePipe(f File) {
	if f.Content != nil && f.Content != os.Stdin {
		f.Content.Close()
		os.Remove(f.Content.Name())
	}
}

// readPiped copies a crash from a pipe or terminal to tmp, and returns its size. It fails if the input is empty or ctx is canceled.
func readPiped(ctx context.Context, pipe io.Reader, tmp io.Writer) (int64, error) {
	var size int64
	done := make(chan error, 1)
	go func() { // nothing can interrupt a read from a terminal, so this ends with the process at the latest
		var err error
		size, err = copyCrash(tmp, pipe)
		done <- err
	}()
	select {
	case <-ctx.Done():
		return 0, ctx.Err()
	case err := <-done:
		if err != nil {
			return 0, err
		}
	}
	if size == 0 {
		return 0, errmsg.New(nil, remedy.Say("if the program prints the crash to stderr, add 2>&1 before the pipe"), "no input, expected a crash dump or crash report")
	}
	return size, nil
}

// copyCrash copies a dump, perf recording or archive completely. Other input may be endless, so it stops just past the size limit for
// text, which makes dumps.ReadCrash reject it.
func copyCrash(w io.Writer, pipe io.Reader) (int64, error) {
	r := bufio.NewReader(pipe)
	magic, err := r.Peek(1024)
	switch {
	case errors.Is(err, io.EOF): // a terminal would wait for more input after it
		return io.CopyN(w, r, int64(len(magic)))
	case IsDump(magic) || bytes.HasPrefix(magic, []byte("PERFILE2")) || IsPacked(bytes.NewReader(magic), int64(len(magic))):
		return io.Copy(w, r)
	}
	return io.Copy(w, io.LimitReader(r, texts.MaxSize+1))
}

package symbolicate

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"symkeep/internal/api"
	"symkeep/internal/crash/dumps"
	"symkeep/ops"
)

// readCrash reads the crash in a file, or on standard input if path is a dash.
func readCrash(ctx context.Context, path string, offsets dumps.Offsets) (api.Crash, error) {
	f, name := os.Stdin, "standard input"
	if path != "-" {
		file, err := os.Open(path)
		if errors.Is(err, fs.ErrNotExist) {
			return api.Crash{}, ops.Usage("%s: no such file, wanted a dump or a crash report, or - for standard input", path)
		}
		if err != nil {
			return api.Crash{}, err
		}
		defer file.Close()
		f, name = file, path
	}
	info, err := f.Stat()
	switch {
	case err != nil:
		return api.Crash{}, err
	case info.IsDir():
		return api.Crash{}, ops.Usage("%s: a folder, wanted a dump or a crash report", name)
	case info.Mode().IsRegular():
		return dumps.ReadCrash(f, info.Size(), name, offsets)
	}
	return readPiped(ctx, f, name, offsets)
}

// readPiped reads a crash from a pipe or a terminal. It uses a temporary file, because a dump may be larger than the memory.
func readPiped(ctx context.Context, pipe io.Reader, name string, offsets dumps.Offsets) (api.Crash, error) {
	tmp, err := os.CreateTemp("", "symkeep-crash-")
	if err != nil {
		return api.Crash{}, err
	}
	if os.Remove(tmp.Name()) != nil { // at once, so that no copy of the dump remains after a kill. Windows refuses this
		defer os.Remove(tmp.Name())
	}
	defer tmp.Close()
	var size int64
	done := make(chan error, 1)
	go func() { // nothing can interrupt a read from a terminal, so this ends with the process at the latest
		var err error
		size, err = copyCrash(tmp, pipe)
		done <- err
	}()
	select {
	case <-ctx.Done():
		return api.Crash{}, ctx.Err()
	case err := <-done:
		if err != nil {
			return api.Crash{}, fmt.Errorf("%s: %w", name, err)
		}
	}
	if size == 0 {
		return api.Crash{}, fmt.Errorf("%s: empty, wanted a dump or a crash report: if a program prints the crash, add 2>&1 in front of the pipe", name)
	}
	return dumps.ReadCrash(tmp, size, name, offsets)
}

// copyCrash copies a whole dump. Of other input, which may be endless, it copies only enough for dumps.ReadCrash to refuse it.
func copyCrash(w io.Writer, pipe io.Reader) (int64, error) {
	r := bufio.NewReader(pipe)
	magic, err := r.Peek(4)
	switch {
	case errors.Is(err, io.EOF): // a terminal would wait for more input after it
		return io.CopyN(w, r, int64(len(magic)))
	case string(magic) == "MDMP" || string(magic) == "\x7fELF":
		return io.Copy(w, r)
	}
	return io.Copy(w, io.LimitReader(r, dumps.MaxText+1))
}

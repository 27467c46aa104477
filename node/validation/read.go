package validation

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/subject"
	"symkeep/internal/validate"
)

// Limits of a child that reads the keys of a file. The largest log needs half of this memory.
const (
	readMemory = 1 << 30
	readTime   = 2 * time.Minute
)

// ReadSubject reads the keys in an uploaded file, in a child process. The error wraps catalog.ErrInvalid if the file has no
// keys, or if the child process crashes.
func (v *Validator) ReadSubject(ctx context.Context, path string, size int64, name string) (subject.Subject, error) {
	p := process{command: v.cfg.Command, memory: min(v.cfg.Memory, readMemory), limit: readTime}
	last, err := p.ask(ctx,
		func(stdin io.Writer) {
			_ = json.NewEncoder(stdin).Encode(requestLine{Read: &readRequest{Path: path, Size: size, Name: name}}) // see writeRequest
		},
		func(stdout io.Reader) (*lastAnswer, error) {
			return p.readAnswer(io.LimitReader(stdout, answerBase), &validate.Report{}, 0)
		})
	switch {
	case errors.Is(err, errChildDied):
		v.log.Warn("uploaded file not read", "file", name, "bytes", size, "err", err)
		return subject.Subject{}, fmt.Errorf("%s: the server cannot read it: `symkeep find FILE` reads it on your machine: %w", name, catalog.ErrInvalid)
	case err != nil:
		return subject.Subject{}, err
	case last.Subject == nil:
		return subject.Subject{}, fmt.Errorf("%s: %w", last.Useless, catalog.ErrInvalid)
	}
	return *last.Subject, nil
}

// readSubject answers a readRequest in the child.
func readSubject(r readRequest, a *answer) error {
	f, err := os.Open(r.Path)
	if err != nil {
		return err
	}
	defer f.Close()
	s, err := subject.Read(f, r.Size, r.Name)
	var disk *fs.PathError
	switch {
	case errors.As(err, &disk):
		return err
	case err != nil:
		return a.write(answerLine{Done: &lastAnswer{Useless: err.Error()}})
	}
	return a.write(answerLine{Done: &lastAnswer{Subject: &s}})
}

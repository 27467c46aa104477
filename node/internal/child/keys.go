package child

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/crash/dumps"
	"symkeep/internal/errmsg"
)

// Limits of a child that reads the keys of a file. The largest log needs half of this memory.
const (
	keysMemory = 1 << 30
	keysTime   = 2 * time.Minute
)

// A keysRequest names an uploaded file whose keys the child should read.
type keysRequest struct {
	Path string `json:"path"`
	Size int64  `json:"size"`
	Name string `json:"name"` // name of the file on the user's machine
}

// readKeys reads the keys in a file, in a child process. The error wraps catalog.ErrInvalid if the file has no keys, and
// ErrDied if the process gave no valid answer.
func (r Runner) readKeys(ctx context.Context, k keysRequest) (dumps.Subject, error) {
	r = r.forUploads()
	last, err := r.run(ctx, k.job())
	switch {
	case err != nil:
		return dumps.Subject{}, err
	case last.Subject == nil:
		return dumps.Subject{}, errmsg.New(catalog.ErrInvalid, last.Remedy, "%s", last.NoKeys)
	}
	return *last.Subject, nil
}

func (k keysRequest) job() job {
	return job{request: []requestLine{{Keys: &k}}, timeout: keysTime, maxAnswer: answerBase, receive: func(l answerLine) error {
		if l.File != nil {
			return errors.New("received a validation report instead of lookup keys")
		}
		return nil
	}}
}

// answerKeys answers a keysRequest in the child.
func answerKeys(k keysRequest) (lastAnswer, error) {
	f, err := os.Open(k.Path)
	if err != nil {
		return lastAnswer{}, err
	}
	defer f.Close()
	s, err := dumps.ReadToCompare(f, k.Size, k.Name)
	switch {
	case errors.As(err, new(*fs.PathError)): // the disk has failed, not the file
		return lastAnswer{}, err
	case err != nil:
		return lastAnswer{NoKeys: err.Error(), Remedy: errmsg.RemedyOf(err)}, nil
	}
	return lastAnswer{Subject: &s}, nil
}

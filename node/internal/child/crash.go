package child

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"runtime/debug"

	"symkeep/internal/api"
	"symkeep/internal/crash/dumps"
	"symkeep/internal/crash/texts"
	"symkeep/internal/sys/durable"
)

// A crashRequest names an uploaded file whose stacks the child should read.
type crashRequest struct {
	File            keysRequest `json:"file"`
	ReturnAddresses bool        `json:"return_addresses,omitempty"` // as in api.CrashFile
	Keys            bool        `json:"keys,omitempty"`             // also read the keys
}

// readCrash reads the stacks in a file, in a child process. The error wraps ErrDied if the process gave no valid answer.
func (r Runner) readCrash(ctx context.Context, c crashRequest) (dumps.Content, error) {
	r = r.forUploads()
	j := c.File.job()
	j.request, j.maxAnswer = []requestLine{{Crash: &c, End: true}}, answerBase+api.MaxCrashBody
	last, err := r.run(ctx, j)
	switch {
	case err != nil:
		return dumps.Content{}, err
	case last.Content == nil:
		return dumps.Content{}, fmt.Errorf("%w: its output contains no stack traces", ErrDied)
	}
	return *last.Content, nil
}

// answerCrash answers a crashRequest in the child.
func answerCrash(c crashRequest) (lastAnswer, error) {
	f, err := durable.Open(c.File.Path)
	if err != nil {
		return lastAnswer{}, err
	}
	defer f.Close()
	if c.File.Size > 4<<20 { // otherwise the garbage of a long text or of many threads doubles the peak memory
		defer debug.SetGCPercent(debug.SetGCPercent(30))
	}
	var out dumps.Content
	switch crash, err := dumps.ReadCrash(f, c.File.Size, c.File.Name, texts.Offsets(c.ReturnAddresses)); {
	case errors.As(err, new(*fs.PathError)): // the disk has failed, not the file
		return lastAnswer{}, err
	case err != nil:
		out = dumps.Unread(err)
	default:
		out.Crash = &crash
	}
	if !c.Keys {
		return lastAnswer{Content: &out}, nil
	}
	keys, err := answerKeys(c.File)
	out.Keys, out.NoKeys, out.KeysRemedy = keys.Subject, keys.NoKeys, keys.Remedy
	return lastAnswer{Content: &out}, err
}

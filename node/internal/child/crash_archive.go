package child

import (
	"context"
	"errors"
	"io"
	"os"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/api/upload"
	"symkeep/internal/catalog"
	"symkeep/internal/crash/dumps"
	"symkeep/internal/crash/inputs"
	"symkeep/internal/errmsg"
	"symkeep/internal/files/extract"
	"symkeep/internal/render/remedy"
)

// Limits of an uploaded archive.
const (
	maxMembers  = 10_000
	archiveTime = 10 * time.Minute
)

// EachCrash receives a file, which may be an archive or be compressed, and reads its crashes. It calls visit for each plain file, also if
// that cannot be read or has no stacks. If the request asks for keys, it reads them up to the first crash.
func (r *KeyReader) EachCrash(ctx context.Context, f api.CrashFile, body io.Reader, visit func(name string, c dumps.Content) error) error {
	var plain *dumps.Content
	err := r.keep(upload.File{Name: f.Name, Size: f.Size}, body, "symbolicate", func(dir *extract.Dir, k keysRequest) error {
		file, err := os.Open(k.Path)
		if err != nil {
			return err
		}
		defer file.Close()
		if inputs.IsPacked(file, k.Size) {
			return r.inSlot(ctx, r.archives, k, "symbolicate", func() error {
				return r.eachMember(ctx, dir, f, inputs.File{Name: f.Name, Content: file, Size: k.Size, Named: true}, visit)
			})
		}
		return r.inSlot(ctx, r.slots, k, "symbolicate", func() error {
			c, err := r.runner.readCrash(ctx, crashRequest{File: k, ReturnAddresses: f.ReturnAddresses, Keys: f.Find})
			plain = &c
			return err
		})
	})
	if err != nil || plain == nil {
		return err
	}
	return visit(f.Name, *plain) // without the slot and the file, because it may wait for an upstream
}

func (r *KeyReader) eachMember(ctx context.Context, dir *extract.Dir, f api.CrashFile, archive inputs.File, visit func(string, dumps.Content) error) error {
	tooLarge := errmsg.New(nil, remedy.Say("run `symkeep symbolicate FILE` to process all of them"),
		"the remaining files were skipped, because the server stops after %d files or %s", maxMembers, archiveTime)
	ctx, cancel := context.WithTimeoutCause(ctx, archiveTime, tooLarge)
	defer cancel()
	s, members := crashSession{runner: r.runner}, 0
	defer s.close()
	err := inputs.Unpack(ctx, dir, archive, func(m inputs.File) error {
		switch members++; {
		case members > maxMembers:
			return tooLarge
		case errors.Is(m.Err, catalog.ErrFull):
			return m.Err
		case m.Err != nil:
			return visit(m.Name, dumps.Unread(m.Err))
		case !m.Named && dumps.IsLongText(m.Content, m.Size):
			return visit(m.Name, dumps.Unread(dumps.ErrLongText))
		}
		c, err := s.read(ctx, crashRequest{File: keysRequest{Path: m.Content.Name(), Size: m.Size, Name: m.Name}, ReturnAddresses: f.ReturnAddresses, Keys: f.Find})
		if errors.Is(err, ErrDied) {
			c.NoCrash, c.CrashRemedy = "the server cannot read this file", remedy.Say("run `symkeep symbolicate FILE` to read it locally")
		} else if err != nil {
			return err
		}
		f.Find = f.Find && c.Crash == nil
		if c.Crash == nil && m.Named { // the keys of a symbol file would have the name of the compressed file
			c.Keys = nil
		}
		return visit(m.Name, c)
	})
	if errors.Is(err, tooLarge) || err != nil && errors.Is(context.Cause(ctx), tooLarge) {
		return visit(archive.Name, dumps.Unread(tooLarge))
	}
	return err
}

// A crashSession lets one child read many files, because starting a child takes longer than reading ten dumps.
type crashSession struct {
	runner  Runner
	session *session // nil before the first file
}

// read is Runner.readCrash.
func (s *crashSession) read(ctx context.Context, c crashRequest) (dumps.Content, error) {
	if !s.session.isRunning() {
		s.close()
		s.session = s.runner.forUploads().withoutAlarms().startSession(ctx, job{timeout: keysTime, maxAnswer: answerBase + api.MaxCrashBody})
	}
	if content := s.session.ask(ctx, requestLine{Crash: &c}).Content; content != nil {
		return *content, nil
	}
	s.close()
	return s.runner.readCrash(ctx, c)
}

func (s *crashSession) close() { s.session.close() }

// answerCrashes answers each request of a crashSession with a line, and a request with End with the last line.
func answerCrashes(l requestLine, r request, a *answer) (lastAnswer, error) {
	for l.Crash != nil {
		last, err := answerCrash(*l.Crash)
		if err != nil || l.End {
			return last, err
		}
		if err := errors.Join(a.write(answerLine{Content: last.Content}), a.flush()); err != nil {
			return lastAnswer{}, err
		}
		if l, err = r.next(); err != nil {
			return lastAnswer{}, err
		}
	}
	return lastAnswer{}, nil
}

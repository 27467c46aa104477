package agent

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	blob "symkeep/internal/api/upload"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/store/cab"
	"symkeep/internal/store/packing"
	"symkeep/internal/sys/sleep"
)

// typicalCompressionRatio estimates a symbol file's size divided by its compressed size.
const typicalCompressionRatio = 4

// stallTimeout is how long an upload may make no progress before it counts as stalled.
const stallTimeout = 45 * time.Second

// errSmallerParts ends an attempt whose parts were too large for a proxy.
var errSmallerParts = errors.New("the parts are too large")

// errOtherSender ends an attempt because another push is uploading the same file.
var errOtherSender = errors.New("another push is uploading the file")

// A partSender holds the limits that are shared by all uploads in a push.
type partSender struct {
	*push
	window *window
	limit  *partLimit
}

// uploadInParts uploads files while it compresses them.
func (p *push) uploadInParts(ctx context.Context, files []*File) error {
	sender := &partSender{
		push:   p,
		window: newWindow(p.cfg.Uploads, p.roundTrip),
		limit:  newPartLimit(),
	}
	var pending []*partUpload
	for _, f := range files {
		pending = append(pending, &partUpload{partSender: sender, file: f, encoding: p.encodingFor(f)})
	}
	large, batches := planBatches(pending)
	g, gctx := errgroup.WithContext(ctx)
	g.Go(func() error { return sender.uploadSingly(gctx, large) })
	g.Go(func() error { return sender.uploadSingly(gctx, sender.uploadBatches(gctx, batches)) })
	return g.Wait()
}

// encodingFor returns the encoding in which a file is uploaded, unless a node rejects that.
func (p *push) encodingFor(f *File) blob.Encoding {
	switch {
	case p.cfg.Raw:
		return blob.Raw
	case p.acceptsZstd && f.suitsZstd():
		return blob.Zstd
	}
	return blob.MSZIP
}

func (f *File) suitsZstd() bool {
	if f.Size < packing.MinZstdSize {
		return false
	}
	src, err := f.open()
	if err != nil {
		return false // the upload reports the error
	}
	defer src.Close()
	return packing.SuitsZstd(src, f.Size)
}

// uploadSingly uploads each file in requests of its own. It defers files that another push is sending, and polls them after the rest,
// until they are stored or the node lets this push take over.
func (s *partSender) uploadSingly(ctx context.Context, pending []*partUpload) error {
	for polls := 0; ; polls++ {
		if err := s.uploadOrDefer(ctx, pending); err != nil {
			return err
		}
		pending = slices.DeleteFunc(pending, func(u *partUpload) bool { return !u.deferred })
		if len(pending) == 0 {
			return nil
		}
		if !sleep.For(ctx, pollDelay(polls)) {
			return ctx.Err()
		}
	}
}

// pollDelay returns the pause after a number of polls. It is random, so that every waiting push has a chance to be next.
func pollDelay(polls int) time.Duration {
	delay := min(time.Duration(polls+1)*firstWait, time.Second)
	return delay/2 + rand.N(delay/2)
}

// uploadOrDefer runs each upload until it is stored or deferred. It works on Config.Uploads large files at a time, or on enough
// small files to fill the window.
func (s *partSender) uploadOrDefer(ctx context.Context, uploads []*partUpload) error {
	w := s.window
	room := semaphore.NewWeighted(w.maxSize)
	g, gctx := errgroup.WithContext(ctx)
	g.SetLimit(w.maxRunning)
	for _, u := range uploads {
		weight := min(max(u.file.Size/typicalCompressionRatio, minWeight), w.maxSize/int64(s.cfg.Uploads))
		if err := room.Acquire(gctx, weight); err != nil {
			break
		}
		g.Go(func() error {
			defer room.Release(weight)
			err := s.retryUpload(gctx, u.file, u.attempt)
			if err == nil && !u.deferred {
				s.reportStored(u.file)
			}
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	return ctx.Err()
}

// A partUpload sends one file in parts.
type partUpload struct {
	*partSender
	file       *File
	encoding   blob.Encoding
	retrying   bool // an earlier attempt failed or was deferred
	rejections int  // how often a node has rejected the data as corrupt

	storedInBatch bool
	deferred      bool      // the last attempt left the file to another push
	waitingSince  time.Time // when the other push last made progress; zero unless this one is waiting
	waitedTooLong bool      // other senders are ignored from now on
}

// attempt sends the file through one server, or defers it. If the node rejects the data although the file has not changed, another
// push may have contributed corrupt parts, so attempt starts over. After a second rejection it sends the file uncompressed.
func (u *partUpload) attempt(ctx context.Context, s Server) error {
	for {
		err := u.send(ctx, s)
		u.retrying = true
		u.deferred = errors.Is(err, errOtherSender)
		if u.deferred {
			return nil
		}
		if errors.Is(err, errSmallerParts) {
			continue
		}
		if !errors.Is(err, catalog.ErrInvalid) {
			return err
		}
		if err := u.file.verifyUnchanged(ctx); err != nil {
			return err
		}
		u.rejections++
		if u.rejections == 1 {
			continue
		}
		if u.encoding == blob.Raw {
			return err
		}
		u.encoding = blob.Raw
		u.report.Report(Event{Event: EventSentRaw, Path: u.file.Path, Server: s.Base(), Message: errmsg.Line(err)})
	}
}

// send sends the bytes that no node has yet. A file that fits into one part usually needs only one request.
func (u *partUpload) send(ctx context.Context, s Server) error {
	start := blob.Part{Package: u.id, Digest: u.file.SHA256, Encoding: u.encoding}
	severalParts := cab.MaxPacked(u.file.Size) > u.limit.current()
	if u.retrying || severalParts || u.contention.shouldAskFirst(u.file) {
		found, err := u.findStart(ctx, s, start)
		switch {
		case err != nil:
			return err
		case found.Stored:
			u.reportSent(u.file, u.file.Size)
			return nil
		case found.Offset < 0 || found.Offset >= u.file.Size:
			return errmsg.Errorf(catalog.ErrUnavailable, "%s: the server reported the invalid upload offset %d for the %d-byte file %s", s.Base(), found.Offset, u.file.Size, u.file.Path)
		case found.OtherSender:
			u.recordWait(found.Offset)
			if !u.waitedTooLong {
				return errOtherSender
			}
		}
		start.Node, start.Offset = found.Node, found.Offset
	}
	u.waitingSince = time.Time{}
	return (&pipeline{partUpload: u, server: s, start: start}).run(ctx)
}

// findStart asks where to continue the upload. If the node is busy, it keeps asking for a while, and then returns an error so that
// another server can be tried.
func (u *partUpload) findStart(ctx context.Context, s Server, start blob.Part) (blob.Progress, error) {
	deadline := time.Now().Add(min(requestTimeout, u.cfg.Timeout))
	for polls := 0; time.Now().Before(deadline); polls++ {
		rctx, cancel := context.WithTimeout(ctx, requestTimeout)
		found, err := s.FindParts(rctx, start)
		err = late(ctx, rctx, s, err)
		cancel()
		if err != nil || !found.Busy {
			return found, err
		}
		if !sleep.For(ctx, pollDelay(polls)) {
			return found, ctx.Err()
		}
	}
	return blob.Progress{}, errmsg.Errorf(catalog.ErrUnavailable, "%s: the node is busy with other uploads", s.Base())
}

// recordWait records that another push has uploaded the file up to offset. The node replaces a stalled sender by itself, but the
// next one may stall too. So if the offset stands still for too long, this push sends the file regardless.
func (u *partUpload) recordWait(offset int64) {
	if u.waitingSince.IsZero() || offset > u.uploads.offset(u.file) {
		u.waitingSince = time.Now()
	}
	if time.Since(u.waitingSince) >= min(stallTimeout, u.cfg.Timeout/2) {
		u.waitedTooLong = true
	}
	u.reportSent(u.file, offset)
}

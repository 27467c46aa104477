package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/sys/watchdog"
)

const (
	// resumeFrom is the size from which a first attempt asks how much a server has
	// already: below it, sending again costs no more than asking.
	resumeFrom = 4 << 20
	// stallTimeout ends an attempt that sends nothing. Once all is sent, the server
	// packs the rest and copies the blob to other members: every settleRate bytes
	// of it add a second.
	stallTimeout = 45 * time.Second
	settleRate   = 8 << 20
	// smallFile is the size up to which smallLanes files are sent where one larger one
	// would be: what they take is not bandwidth but the time until each is durable, and
	// servers make many durable as fast as one. It makes no more than mostLanes of them.
	smallFile  = 256 << 10
	smallLanes = 4
	mostLanes  = 16
	// conflictRounds is how often one server may move its offset under us.
	conflictRounds = 4
)

// A transfer counts the bytes of the blobs that are sent.
type transfer struct {
	mu     sync.Mutex
	pos    map[catalog.Digest]int64 // highest offset reached
	total  int64
	done   int64
	stored int64 // of whole blobs: a part is known only to the server that has it
}

func (t *transfer) add(files []*File) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.pos == nil {
		t.pos = map[catalog.Digest]int64{}
	}
	for _, f := range files {
		t.done -= t.pos[f.SHA256]
		if _, again := t.pos[f.SHA256]; again {
			t.stored -= f.Size
		} else {
			t.total += f.Size
		}
		t.pos[f.SHA256] = 0
	}
}

// reach records that f came to pos, and whether it had never been there.
func (t *transfer) reach(f *File, pos int64) (done, total int64, advanced bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if advanced = pos > t.pos[f.SHA256]; advanced {
		t.done += pos - t.pos[f.SHA256]
		t.pos[f.SHA256] = pos
	}
	return t.done, t.total, advanced
}

// offset returns the highest offset that the upload of f has reached.
func (t *transfer) offset(f *File) int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.pos[f.SHA256]
}

func (t *transfer) totals() (done, total int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.done, t.total
}

// store records that the cluster has the whole of f.
func (t *transfer) store(f *File) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.stored += f.Size
}

// upload sends each lacking blob once, large ones first, a few at a time, and small ones
// more at a time.
func (p *push) upload(ctx context.Context, lacking []catalog.Digest) error {
	files, err := p.sources(lacking)
	if err != nil {
		return err
	}
	p.uploads.add(files)
	e := Event{Event: EventLacking, Package: p.id, Blobs: len(files), Files: len(p.files)}
	for _, f := range files {
		e.Bytes += f.Size
	}
	p.report.Report(e)
	send := p.uploadAll
	if p.parts {
		send = p.uploadInParts
	}
	if err := send(ctx, files); err != nil {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		return err
	}
	for _, f := range files {
		p.sent[f.SHA256] = true
	}
	return nil
}

// uploadAll sends each file in one request, for a cluster that accepts no parts. It shares lanes out:
// a small file takes one, a larger one its share of all.
func (p *push) uploadAll(ctx context.Context, files []*File) error {
	share := max(1, min(smallLanes, mostLanes/p.cfg.Uploads))
	lanes := semaphore.NewWeighted(int64(share * p.cfg.Uploads))
	g, gctx := errgroup.WithContext(ctx)
	for _, f := range files {
		n := int64(1)
		if f.Size > smallFile {
			n = int64(share)
		}
		if lanes.Acquire(gctx, n) != nil {
			break
		}
		g.Go(func() error {
			defer lanes.Release(n)
			return p.uploadFile(gctx, f)
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	return ctx.Err()
}

// sources picks one local file for each digest.
func (p *push) sources(lacking []catalog.Digest) ([]*File, error) {
	byDigest := make(map[catalog.Digest]*File, len(p.files))
	for _, f := range slices.Backward(p.files) {
		byDigest[f.SHA256] = f // the first file of a digest wins
	}
	var files []*File
	for _, d := range lacking {
		f, ok := byDigest[d]
		if !ok {
			return nil, fmt.Errorf("package %s: the server requested blob %s, which is not part of this push", p.id, d)
		}
		files = append(files, f)
	}
	slices.SortFunc(files, func(a, b *File) int {
		return cmp.Or(cmp.Compare(b.Size, a.Size), cmp.Compare(a.Path, b.Path))
	})
	return slices.Compact(files), nil
}

func (p *push) uploadFile(ctx context.Context, f *File) error {
	u := &upload{push: p, file: f, resume: f.Size >= resumeFrom}
	defer u.close()
	if err := u.prepare(ctx); err != nil {
		return err
	}
	if err := p.retryUpload(ctx, f, u.attempt); err != nil {
		return err
	}
	p.reportStored(f)
	return nil
}

// reportSent reports that the upload of f has reached a raw offset.
func (p *push) reportSent(f *File, offset int64) {
	done, total, advanced := p.uploads.reach(f, offset)
	if advanced {
		p.servers.advanced()
	}
	p.report.Report(Event{Event: EventUploading, Path: f.Path, FileDone: offset, FileSize: f.Size, Done: done, Total: total})
}

// retryUpload calls attempt until it succeeds.
func (p *push) retryUpload(ctx context.Context, f *File, attempt func(context.Context, Server) error) error {
	offset := func() int64 { return p.uploads.offset(f) }
	return p.servers.doResumable(ctx, "upload "+f.Path, offset, attempt)
}

// reportStored reports that the cluster has stored f.
func (p *push) reportStored(f *File) {
	p.uploads.store(f)
	p.report.Report(Event{Event: EventUploaded, Path: f.Path, FileSize: f.Size, FileDone: f.Size})
}

// An upload is one file on its way.
type upload struct {
	*push
	file   *File
	resume bool    // ask a server what it has before sending
	anew   bool    // send everything, whatever it has
	joined bool    // the server had bytes from before, maybe of another push
	packed *packed // nil when the raw bytes are sent
}

// attempt sends the file to one server. One that refuses the packed file gets the raw
// bytes: it may be an older one behind the same URL, or the file was damaged on the way.
func (u *upload) attempt(ctx context.Context, s Server) error {
	err := u.send(ctx, s)
	if u.packed != nil && errors.Is(err, catalog.ErrInvalid) {
		u.report.Report(Event{Event: EventSentRaw, Path: u.file.Path, Server: s.Base(), Message: err.Error()})
		u.close()
		u.resume = true
		err = u.send(ctx, s)
	}
	if u.joined && errors.Is(err, catalog.ErrInvalid) { // the server has dropped them by now
		err = u.send(ctx, s)
	}
	u.resume = true
	return err
}

// send uploads the file from the offset that the server acknowledges. If it refuses that although
// nothing has moved it, each question comes to another node, behind a balancer: then all is sent,
// which any of them takes.
func (u *upload) send(ctx context.Context, s Server) error {
	for round, last := 1, int64(-1); ; round++ {
		var st api.UploadState
		u.anew = false
		if u.resume {
			var err error
			if st, err = u.state(ctx, s, u.sending()); err != nil {
				return err
			}
			if u.anew = !st.Complete && round > conflictRounds/2 && st.Offset <= last; u.anew {
				st.Offset = 0
			}
			last = st.Offset
		}
		u.joined = st.Offset > 0 || u.anew
		err := u.put(ctx, s, st.Offset)
		var answer *api.Error
		switch {
		case !errors.As(err, &answer) || answer.Code != api.CodeConflict:
			return err
		case st.Complete:
			return nil // it takes no more of what it holds; the commit will tell
		case round == conflictRounds: // another push sends the same file
			return fmt.Errorf("%s: %v: %w", u.file.Path, err, catalog.ErrUnavailable)
		}
		u.resume = true
	}
}

// sending says which bytes stand for the file.
func (u *upload) sending() api.Sending {
	s := api.Sending{Package: u.id, Digest: u.file.SHA256, Size: u.file.Size, Anew: u.anew}
	if u.packed != nil {
		s.Packed, s.Size = catalog.Digest(u.packed.info.PackedSHA256), u.packed.info.PackedSize
	}
	return s
}

// state asks one server what it has. The answer's offset is one of what is asked about.
func (u *upload) state(ctx context.Context, s Server, what api.Sending) (api.UploadState, error) {
	rctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	st, err := s.UploadState(rctx, what)
	if err != nil {
		return st, late(ctx, rctx, s, err)
	}
	if st.Complete {
		st.Offset = what.Size
	}
	if st.Offset < 0 || st.Offset > what.Size {
		return st, fmt.Errorf("%s: the server reported the invalid upload offset %d for %s (%d bytes): %w", s.Base(), st.Offset, u.file.Path, what.Size, catalog.ErrUnavailable)
	}
	return st, nil
}

// put makes one attempt. It ends early when nothing moves.
func (u *upload) put(ctx context.Context, s Server, offset int64) error {
	attempt, dog := watchdog.Start(ctx, min(stallTimeout, u.cfg.Timeout))
	defer dog.Stop()
	f, what := u.file, u.sending()
	sending := false // the bytes before offset are only read
	moved := func(pos int64) {
		if sending {
			u.servers.moves(s)
		}
		patience := stallTimeout
		if pos == what.Size {
			patience += time.Duration(f.Size/settleRate) * time.Second
		}
		dog.Reset(min(patience, u.cfg.Timeout))
		u.reportSent(f, scale(pos, what.Size, f.Size))
	}
	b, err := u.open(ctx, offset, moved)
	if err != nil {
		return err
	}
	defer b.Close()
	if what.Size == 0 {
		moved(0)
	}
	sending = true
	_, err = s.Send(attempt, what, offset, b)
	if broken := b.failure(); broken != nil {
		return broken
	}
	return late(ctx, attempt, s, err)
}

// scale turns a position within size bytes into one within others.
func scale(pos, size, others int64) int64 {
	if pos >= size {
		return others
	}
	return int64(float64(pos) / float64(size) * float64(others))
}

// A source is the bytes of an upload, from an offset on.
type source interface {
	io.ReadCloser
	// failure returns what was wrong with the local file, whatever the transport made
	// of it.
	failure() error
}

// open opens what is sent, at an offset.
func (u *upload) open(ctx context.Context, offset int64, moved func(pos int64)) (source, error) {
	if u.packed != nil {
		return u.packed.open(offset, moved)
	}
	return openBody(ctx, u.file, offset, moved)
}

package agent

import (
	"context"
	"io"
	"sync"

	blob "symkeep/internal/api/upload"
	"symkeep/internal/store/cab"
)

// maxPackers limits the groups that a push packs at the same time. A node cannot hash the output of more.
const maxPackers = 32

// A part contains the raw bytes of a file from one offset up to another.
type part struct {
	from, to int64
	body     []byte
}

// A group is cab.GroupSize bytes of a file, in the encoding of the upload.
type group struct {
	bytes []byte
	err   error
	done  chan struct{}
}

var groups = sync.Pool{New: func() any { return new(group) }}

// split reads the file from an offset on, and calls send with each part in order. It does not hash the bytes, because the node
// compares them with the digest of the scan.
func (u *partUpload) split(ctx context.Context, offset int64, send func(part) error) error {
	next := part{from: offset, to: offset}
	err := u.eachGroup(ctx, offset, func(pos int64, rest []byte) error {
		for len(rest) > 0 {
			size, raw, err := u.firstPiece(rest, offset-pos)
			if err != nil {
				return err
			}
			piece := rest[:size]
			if rest, pos = rest[size:], pos+int64(raw); pos <= offset {
				continue
			}
			limit := u.limit.current()
			if int64(len(next.body)+size) > limit || pos-next.from > blob.MaxPartRaw {
				if err := send(next); err != nil {
					return err
				}
				next = part{from: next.to}
			}
			if next.body == nil {
				next.body = make([]byte, 0, min(limit, cab.MaxPacked(u.file.Size-next.from)))
			}
			next.body, next.to = append(next.body, piece...), pos
		}
		return nil
	})
	if err != nil {
		return err
	}
	return send(next)
}

// firstPiece returns the encoded and the raw size of the first bytes after which a part may end. If skip is positive, the node
// already has that many raw bytes of p.
func (u *partUpload) firstPiece(p []byte, skip int64) (size, raw int, err error) {
	if u.encoding == blob.MSZIP {
		return cab.FirstBlock(p)
	}
	if size = min(len(p), leastPartLimit); skip > 0 {
		size = int(skip)
	}
	return size, size, nil
}

// eachGroup calls use in order with each group and its position, beginning with the group that contains offset. Meanwhile it reads
// and packs the following groups. The bytes are valid until use returns.
func (u *partUpload) eachGroup(ctx context.Context, offset int64, use func(pos int64, bytes []byte) error) error {
	f := u.file
	src, err := f.content()
	if err != nil {
		return f.readError(0, err)
	}
	defer src.Close()
	var workers sync.WaitGroup
	defer workers.Wait()
	var queue []*group
	first := offset - offset%cab.GroupSize
	for pos, ahead := first, first; pos < f.Size; pos += cab.GroupSize {
		for ; ahead < f.Size && len(queue) < 2*cap(u.packers); ahead += cab.GroupSize {
			select {
			case u.packers <- struct{}{}:
			case <-ctx.Done():
				return ctx.Err()
			}
			g, at := groups.Get().(*group), ahead
			g.done = make(chan struct{})
			queue = append(queue, g)
			workers.Go(func() {
				g.bytes, g.err = u.appendGroup(g.bytes[:0], src, at)
				<-u.packers
				close(g.done)
			})
		}
		g := queue[0]
		queue = queue[1:]
		if <-g.done; g.err != nil {
			return g.err
		}
		if u.encoding == blob.MSZIP {
			done, total := u.uploads.totals()
			u.report.Report(Event{Event: EventPacking, Path: f.Path, FileDone: min(pos+cab.GroupSize, f.Size), FileSize: f.Size, Done: done, Total: total})
		}
		if err := use(pos, g.bytes); err != nil {
			return err
		}
		groups.Put(g)
	}
	return nil
}

func (u *partUpload) appendGroup(dst []byte, src io.ReaderAt, pos int64) ([]byte, error) {
	buf := hashBuffers.Get().(*[cab.GroupSize]byte)
	defer hashBuffers.Put(buf)
	raw := buf[:min(cab.GroupSize, u.file.Size-pos)]
	if n, err := src.ReadAt(raw, pos); err != nil {
		return nil, u.file.readError(pos+int64(n), err)
	}
	if u.encoding == blob.Raw {
		return append(dst, raw...), nil
	}
	return cab.AppendBlocks(dst, raw), nil
}

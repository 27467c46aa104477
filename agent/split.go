package agent

import (
	"context"
	"io"
	"sync"

	blob "symkeep/internal/api/upload"
	"symkeep/internal/store/cab"
)

// maxCompressors limits the groups that a push compresses in parallel. More would produce data faster than a node can hash it.
const maxCompressors = 32

// A part is the encoded content of a range of a file. The offsets count uncompressed bytes, and to is exclusive.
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
			rest = rest[size:]
			pos += int64(raw)
			if pos <= offset {
				continue // the node already has this piece
			}
			limit := u.limit.current()
			partIsFull := int64(len(next.body)+size) > limit || pos-next.from > blob.MaxPartRaw
			if partIsFull && len(next.body) > 0 { // a zstd block is too large if the limit has shrunk since it was compressed
				if err := send(next); err != nil {
					return err
				}
				next = part{from: next.to}
			}
			if next.body == nil {
				next.body = make([]byte, 0, min(limit, cab.MaxPacked(u.file.Size-next.from)))
			}
			next.body = append(next.body, piece...)
			next.to = pos
		}
		return nil
	})
	if err != nil {
		return err
	}
	return send(next)
}

// firstPiece returns the encoded and uncompressed size of the first piece of p. Parts are split only between pieces. If skip is
// positive, the node already has that many uncompressed bytes of p.
func (u *partUpload) firstPiece(p []byte, skip int64) (size, raw int, err error) {
	if u.encoding != blob.Raw {
		return cab.FirstBlock(p)
	}
	size = min(len(p), minPartLimit)
	if skip > 0 {
		size = int(skip)
	}
	return size, size, nil
}

// eachGroup calls use in order with each group and its position, beginning with the group that contains offset. Meanwhile it reads
// and compresses the following groups. The bytes are valid until use returns.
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
		for ; ahead < f.Size && len(queue) < 2*cap(u.compressors); ahead += cab.GroupSize {
			select {
			case u.compressors <- struct{}{}:
			case <-ctx.Done():
				return ctx.Err()
			}
			at := ahead
			g := groups.Get().(*group)
			g.done = make(chan struct{})
			queue = append(queue, g)
			workers.Go(func() {
				g.bytes, g.err = u.appendGroup(g.bytes[:0], src, at, offset)
				<-u.compressors
				close(g.done)
			})
		}
		g := queue[0]
		queue = queue[1:]
		<-g.done
		if g.err != nil {
			return g.err
		}
		if u.encoding != blob.Raw {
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

// appendGroup reads the group at pos, and appends its encoded form to dst. The upload starts at offset.
//
// A zstd block cannot be split. So a group of a zstd upload is sent in MSZIP blocks if it would not fit into a part, or if the node
// already has its beginning.
func (u *partUpload) appendGroup(dst []byte, src io.ReaderAt, pos, offset int64) ([]byte, error) {
	buf := hashBuffers.Get().(*[cab.GroupSize]byte)
	defer hashBuffers.Put(buf)
	raw := buf[:min(cab.GroupSize, u.file.Size-pos)]
	if n, err := src.ReadAt(raw, pos); err != nil {
		return nil, u.file.readError(pos+int64(n), err)
	}
	if u.encoding == blob.Raw {
		return append(dst, raw...), nil
	}
	if u.encoding == blob.Zstd && pos >= offset {
		withBlock := cab.AppendZstdBlock(dst, raw)
		if int64(len(withBlock)-len(dst)) <= u.limit.current() {
			return withBlock, nil
		}
		dst = withBlock[:len(dst)]
	}
	return cab.AppendBlocks(dst, raw), nil
}

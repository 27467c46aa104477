package deliver

import (
	"context"
	"io"
	"net"
	"os"
	"sync"
)

// A Socket sends a body without blocking, so that a download pins no block and uses no file while it waits for its client.
type Socket interface {
	// TryWrite sends as much of p as there is room for, which may be nothing.
	TryWrite(p []byte) (int, error)
	// TrySendFile is TryWrite for n bytes of a file. If the file cannot be read or is too short, the error is an *fs.PathError, and
	// the connection is still usable.
	TrySendFile(f *os.File, off int64, n int) (int, error)
	// AwaitRoom blocks until the socket accepts more bytes.
	AwaitRoom() error
}

// An aborter is a connection whose download any goroutine can end. Its writes then fail, even those that are waiting for the client.
type aborter interface{ Abort(Cause) }

// pieceSize is the size of the private buffer of a download that has no Socket, for example because it uses TLS.
const pieceSize = 64 << 10

var pieces = sync.Pool{New: func() any { return new([pieceSize]byte) }}

// A Download is the body of a response with a part of an Answer. It sets no deadlines, because a client may pause or be slow. If it
// cannot be finished, it aborts the connection. Fasthttp closes it.
type Download struct {
	r         *reader
	conn      net.Conn
	stopWatch func() bool
	release   func() // closes or keeps r
	once      sync.Once
}

// abortWhenStopped aborts a connection if the source is purged or the node stops, because a download that is waiting for its client
// would not notice that. The caller must call stop before it leaves the source.
func (s *source) abortWhenStopped(conn net.Conn) (stop func() bool) {
	c, ok := conn.(aborter)
	if !ok {
		return func() bool { return false }
	}
	return context.AfterFunc(s.ctx, func() { c.Abort(CauseOf(s.stopped())) })
}

// WriteTo implements io.WriterTo, which fasthttp uses for every body. It bypasses w if the connection offers a Socket.
func (d *Download) WriteTo(w io.Writer) (int64, error) {
	size := d.r.left
	var socket Socket
	if c, ok := d.conn.(interface{ Socket() Socket }); ok {
		socket = c.Socket()
	}
	var err error
	if socket != nil {
		err = d.send(socket)
	} else {
		err = d.copyTo(w)
	}
	if err != nil {
		BreakOff(d.conn, err)
	}
	return size - d.r.left, err
}

func (d *Download) send(socket Socket) error {
	for d.r.left > 0 {
		full, err := d.sendSome(socket)
		if err == nil && full {
			err = socket.AwaitRoom()
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// sendSome sends the head, or the rest of the current block with those that follow it in a file. It reports whether the socket had
// no room for all of that.
func (d *Download) sendSome(socket Socket) (full bool, err error) {
	r := d.r
	if len(r.head) > 0 {
		n, err := socket.TryWrite(r.head)
		r.consumeHead(n)
		return len(r.head) > 0, err
	}
	e, err := r.current(midResponse)
	if err != nil {
		return false, err
	}
	if e.block != nil {
		n, err := socket.TryWrite(e.bytes())
		r.consume(e, n)
		return n < e.size, err
	}
	size := int(min(int64(e.size+e.file.More), r.left))
	n, err := socket.TrySendFile(e.file.File, e.off, size)
	r.consume(e, min(n, e.size))
	if isFileError(err) {
		r.discard(e.disk)
		return false, nil // the next call loads the rest of the block
	}
	if err == nil {
		err = r.pass(n - e.size)
	}
	return n < size, err
}

func (d *Download) copyTo(w io.Writer) error {
	defer fillPackets(d.conn)()
	piece := pieces.Get().(*[pieceSize]byte)
	defer pieces.Put(piece)
	_, err := io.CopyBuffer(struct{ io.Writer }{w}, d.r, piece[:]) // the struct hides ReadFrom, which has a smaller buffer
	return err
}

// Read implements io.Reader for callers that do not use io.WriterTo.
func (d *Download) Read(p []byte) (int, error) {
	n, err := d.r.Read(p)
	if err != nil && d.r.left > 0 {
		BreakOff(d.conn, err)
	}
	return n, err
}

// Close implements io.Closer.
func (d *Download) Close() error {
	d.once.Do(func() {
		d.stopWatch()
		d.release()
	})
	return nil
}

package deliver

import (
	"io"
	"net"
	"time"
)

// A Pace defines how slowly a client may read.
type Pace struct {
	// Stall is how long a client may read nothing.
	Stall time.Duration
	// MinRate is the lowest rate at which a client may read, in bytes per second.
	MinRate int64
}

// SendTime returns the time that the slowest client needs for n bytes.
func (p Pace) SendTime(n int64) time.Duration {
	return time.Duration(float64(n) / float64(p.MinRate) * float64(time.Second))
}

// Writer returns a writer for an answer of unknown length, which disconnects a client that reads too slowly. w ends in conn.
func (p Pace) Writer(w io.Writer, conn net.Conn) io.Writer { return &pacedWriter{w, conn, p, p.Stall} }

// fileChunk is the number of bytes of a file that share one deadline.
const fileChunk = 1 << 20

// A pacedWriter writes to the connection of a client. Each write has its own deadline, so a client that stops
// reading or reads too slowly is disconnected soon, even during a large answer.
type pacedWriter struct {
	io.Writer // ends in conn
	conn      net.Conn
	pace      Pace
	left      time.Duration // time that writes may take in addition to SendTime
}

// begin sets the deadline for a write of n bytes. A client that was faster than necessary gets at most Stall
// in addition.
func (p *pacedWriter) begin(n int64) (begun time.Time, err error) {
	p.left = min(p.left, p.pace.Stall) + p.pace.SendTime(n)
	begun = time.Now()
	return begun, p.conn.SetWriteDeadline(begun.Add(p.left))
}

// end subtracts the time of a write. The time between two writes does not count, because the server uses it
// to create the next bytes.
func (p *pacedWriter) end(begun time.Time) { p.left -= time.Since(begun) }

// Write implements io.Writer.
func (p *pacedWriter) Write(b []byte) (int, error) {
	begun, err := p.begin(int64(len(b)))
	if err != nil {
		return 0, err
	}
	defer p.end(begun)
	return p.Writer.Write(b)
}

// ReadFrom implements io.ReaderFrom, so that a connection can send a file with sendfile.
func (p *pacedWriter) ReadFrom(r io.Reader) (sent int64, err error) {
	part, limited := r.(*io.LimitedReader)
	if !limited {
		return io.Copy(struct{ io.Writer }{p}, r)
	}
	chunk := &io.LimitedReader{R: part.R}
	for part.N > 0 {
		chunk.N = min(part.N, fileChunk)
		begun, err := p.begin(chunk.N)
		if err != nil {
			return sent, err
		}
		n, err := io.Copy(p.Writer, chunk)
		p.end(begun)
		sent += n
		part.N -= n
		if err != nil || chunk.N > 0 { // error, or end of the file
			return sent, err
		}
	}
	return sent, nil
}

package conns

import (
	"bytes"
	"errors"
	"io"
)

// dotnet-symbol, SOS and dotnet-dump append the checksum of each portable PDB to the header SymbolChecksum, and never remove one.
// Only the last one belongs to the request. A connection drops the others while it reads, so it needs no larger buffer.
// Source: dotnet/diagnostics, HttpSymbolStore.cs.
const (
	checksumHeader = "SymbolChecksum:"
	maxDropped     = 1 << 20 // bytes of one head, enough for 14,000 assemblies
	minDropped     = 1 << 10 // bytes at a time, which limits how often a head is scanned
)

// beginsLongHead reports whether b, the result of a read, begins a GET or HEAD of a public client, and may lack the end of the head.
func (c *Conn) beginsLongHead(b []byte) bool {
	if len(b) == 0 || bytes.HasSuffix(b, []byte("\r\n\r\n")) || b[0] != 'G' && b[0] != 'H' || c.server.tls == nil {
		return false
	}
	p := moment(c.entered.Load()).phase()
	return p == connected || p == idle
}

// readLongHead reads the rest of a head whose first n bytes are in p. Between two requests, p is the whole buffer of fasthttp.
func (c *Conn) readLongHead(p []byte, n int) (int, error) {
	c.enter(reading)
	n, err := completeHead(c.read, p, n)
	if err != nil && !errors.Is(err, io.EOF) {
		c.broken.Store(true) // debuggers would remember a status or an orderly end as a miss
		return 0, io.EOF
	}
	return n, err
}

// completeHead reads into p[n:] until p has the end of the head, or is full and cannot be shortened. It returns the new n.
func completeHead(read func([]byte) (int, error), p []byte, n int) (int, error) {
	for from, dropped := 0, 0; !bytes.Contains(p[from:n], []byte("\n\r\n")) && !bytes.Contains(p[from:n], []byte("\n\n")); {
		if n == len(p) {
			n = len(dropOldChecksums(p))
			if dropped += len(p) - n; len(p)-n < minDropped || dropped > maxDropped {
				break
			}
		}
		from = max(n-len("\n\r"), 0)
		more, err := read(p[n:])
		if n += more; err != nil {
			return n, err
		}
	}
	return n, nil
}

// dropOldChecksums shortens the beginning of a head in place. It removes each checksum that is followed by a comma, or by another
// line of checksums.
func dropOldChecksums(head []byte) []byte {
	kept, rest := head[:0], head
	for line := range bytes.Lines(head) {
		rest = rest[len(line):]
		switch comma := bytes.LastIndexByte(line, ','); {
		case isChecksumLine(line) && isChecksumLine(rest):
		case isChecksumLine(line) && comma >= 0:
			kept = append(append(kept, checksumHeader...), line[comma+1:]...)
		default:
			kept = append(kept, line...)
		}
	}
	return kept
}

func isChecksumLine(b []byte) bool {
	return len(b) >= len(checksumHeader) && bytes.EqualFold(b[:len(checksumHeader)], []byte(checksumHeader))
}

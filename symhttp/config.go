package symhttp

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"time"

	"symkeep/internal/auth/audit"
	"symkeep/internal/serve/deliver"
	"symkeep/symhttp/conns"
	"symkeep/symhttp/gate"
)

// Time limits of calls into the node.
const (
	LookupTimeout = 5 * time.Second  // for one key
	CallTimeout   = 30 * time.Second // for one request of a route, except for uploads, fetches and waits
)

const defaultStallTimeout = 24 * time.Hour

// headerBytes bounds the head of a request, without the old checksums that package conns drops.
const headerBytes = 16 << 10

// Config holds what may differ between servers. DefaultConfig fills it.
type Config struct {
	// Node is the name of this node, as answers and errors carry it. Required.
	Node string
	// IsOnlyNode reports whether the cluster has no other member. Default nil: it may have.
	IsOnlyNode func() bool
	// Version of the program, shown at "/".
	Version string

	// Certificate returns the certificate of the public server, which takes HTTP and HTTPS on
	// one port. Default nil: TLS handshakes are refused.
	Certificate func(*tls.ClientHelloInfo) (*tls.Certificate, error)

	// Proxies are trusted to say who a client is and whether it uses TLS. Default none.
	Proxies gate.Proxies

	// Hosts are the public names under which a browser without a token may change something, and say whether other machines
	// always need a token. Default none.
	Hosts gate.Hosts

	// Admit returns why the node cannot serve clients yet. The server calls it before each request, except for probes, metrics and
	// requests of peers. It may wait for a few seconds. Default nil: the node always can.
	Admit func(context.Context) error

	// Audit gets a line per change and refused request of a route. Default nil: there is no audit log.
	Audit *audit.Log

	// MaxConns is the number of open connections, 16 to 65536; more wait in the
	// kernel's queue. Default 4096, or fewer if the process may open only a few files.
	MaxConns int
	// JSONBytes bounds a JSON body, 64 KiB to 64 MiB. Default 1 MiB.
	JSONBytes int64
	// CommandBytes bounds a proposed command. Default 512 KiB.
	CommandBytes int64

	// MaxUploads is the number of uploads at a time, 1 to 4096; more wait for
	// their turn. Default 64.
	MaxUploads int

	// ReadTimeout limits how long the server waits for the first byte of a client, for the head of a request, and for a body that is
	// no upload. Default 30 s.
	ReadTimeout time.Duration
	// HandshakeTimeout limits the time from the first byte of a TLS client to the end of the handshake. Default 5 s.
	HandshakeTimeout time.Duration
	// ChunkTimeout limits how long a client may take for 64 KiB of an upload, and how long a response for a peer or a backup may stand
	// still. One from a file on this node may stand still for longer, by its size divided by MinRate. Default 30 s.
	ChunkTimeout time.Duration
	// StallTimeout limits how long the client of a symbol file may read nothing, unless MaxConns are open. It is long, because a
	// suspended debugger may corrupt its cache if it is cut off. Default 24 h; 0 means the default.
	StallTimeout time.Duration
	// IdleTimeout is how long a connection may wait for its next request, unless
	// MaxConns are open. It is longer than clients keep an idle one, so that they are
	// not cut while they begin the next. Default 2 min.
	IdleTimeout time.Duration
	// WriteTimeout limits how long a client may take to receive an answer without a file. For answers over 64 KiB, the time that
	// they take at MinRate is added. Default 30 s.
	WriteTimeout time.Duration
	// MinRate is the lowest rate at which a client may read a response other than a symbol file, in bytes per second.
	// Default 64 KiB/s.
	MinRate int64
	// ReachTimeout is how long a known key is retried while its bytes cannot be
	// reached, before the connection is reset. Default 8 s.
	ReachTimeout time.Duration
	// StreamBytes is the memory that all downloads may use together for their buffers, 16 MiB to 1 TiB. Small answers that are kept
	// for later requests come on top. Default 288 MiB.
	StreamBytes int64
	// NoticeTime is how long a stopping server that is asked for its readiness goes
	// on accepting, so that load balancers hear of it first. Default 2 s; 0: not at
	// all.
	NoticeTime time.Duration
	// DrainTimeout is how long running requests may go on after a stop, before
	// they are cut. Default 30 s.
	DrainTimeout time.Duration
}

// DefaultConfig returns the defaults for a node of that name.
func DefaultConfig(node string) Config {
	return Config{
		Node:         node,
		MaxConns:     conns.DefaultMaxOpen(),
		JSONBytes:    1 << 20,
		CommandBytes: 512 << 10,
		MaxUploads:   64,
		ReadTimeout:  30 * time.Second,
		ChunkTimeout: 30 * time.Second,
		StallTimeout: defaultStallTimeout,
		IdleTimeout:  2 * time.Minute,
		WriteTimeout: 30 * time.Second,
		MinRate:      64 << 10,
		ReachTimeout: 8 * time.Second,
		StreamBytes:  288 << 20,
		NoticeTime:   2 * time.Second,
		DrainTimeout: 30 * time.Second,

		HandshakeTimeout: 5 * time.Second,
	}
}

// Validate reports every value out of range.
func (c Config) Validate() error {
	var errs []error
	if c.Node == "" {
		errs = append(errs, errors.New("node name is empty"))
	}
	for _, n := range []struct {
		name         string
		got, min, mx int64
	}{
		{"connections", int64(c.MaxConns), conns.MinOpen, 65536},
		{"json bytes", c.JSONBytes, 64 << 10, 64 << 20},
		{"command bytes", c.CommandBytes, 64 << 10, 64 << 20},
		{"uploads", int64(c.MaxUploads), 1, 4096},
		{"minimum rate", c.MinRate, 1, 1 << 30},
		{"stream bytes", c.StreamBytes, 16 << 20, 1 << 40},
	} {
		if n.got < n.min || n.got > n.mx {
			errs = append(errs, fmt.Errorf("%s: %d is out of range, expected %d to %d", n.name, n.got, n.min, n.mx))
		}
	}
	for _, d := range []struct {
		name string
		got  time.Duration
	}{
		{"read timeout", c.ReadTimeout}, {"chunk timeout", c.ChunkTimeout}, {"idle timeout", c.IdleTimeout},
		{"write timeout", c.WriteTimeout}, {"reach timeout", c.ReachTimeout},
		{"drain timeout", c.DrainTimeout}, {"handshake timeout", c.HandshakeTimeout},
	} {
		if d.got <= 0 {
			errs = append(errs, fmt.Errorf("%s is %v, but must be positive", d.name, d.got))
		}
	}
	if c.StallTimeout < 0 {
		errs = append(errs, fmt.Errorf("stall timeout is %v, but must not be negative", c.StallTimeout))
	}
	if c.NoticeTime < 0 {
		errs = append(errs, fmt.Errorf("notice time is %v, but must not be negative", c.NoticeTime))
	}
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("http server: %w", err)
	}
	return nil
}

// Pace returns how fast a client has to read a response other than a symbol file.
func (c Config) Pace() deliver.Pace { return deliver.Pace{Stall: c.ChunkTimeout, MinRate: c.MinRate} }

package nodeauth

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"

	"symkeep/internal/catalog"
	"symkeep/internal/sys/durable"
)

// Files in the directory of a Keys.
const (
	KeyFile       = "cluster.key" // the ring, see ReadRing; absent while the node has no key
	AuthorityFile = "ca.crt"      // PEM, for HTTPS clients that are to trust the nodes
)

// Keys are the ring of one node, kept in a directory that only its owner can read, and what the node derives
// from it.
type Keys struct {
	dir     string
	node    catalog.NodeID
	cluster func() catalog.ClusterID
	leaf    ed25519.PrivateKey // of this process

	current atomic.Pointer[material]
	change  sync.Mutex // one change at a time
	guests  guests
}

// material is a ring and what is derived from it. It does not change, except for the cache of certificates.
type material struct {
	ring        Ring
	inUse       string            // name of the key in use
	authorities []*authority      // of the keys without Plain, the one in use first
	public      *authority        // signs for HTTPS clients; it belongs to the older key, which they trust until a change has ended
	browser     *browserAuthority // of the same key as public
	bundle      []byte            // content of AuthorityFile
	gossip      []sealer          // in the order of authorities

	mu    sync.Mutex
	certs map[string]*tls.Certificate // by authority, cluster and hosts
}

// Load reads the keys of a node from dir, which need not exist. cluster returns the id of its cluster, empty
// while it has none; it is called for each connection.
func Load(dir string, node catalog.NodeID, cluster func() catalog.ClusterID) (*Keys, error) {
	_, leaf, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return nil, err
	}
	k := &Keys{dir: dir, node: node, cluster: cluster, leaf: leaf, guests: newGuests()}
	ring := Single(Plain)
	f, err := os.Open(filepath.Join(dir, KeyFile))
	switch {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		return nil, err
	default:
		defer f.Close()
		if ring, err = ReadRing(f); err != nil {
			return nil, fmt.Errorf("%s: %w", f.Name(), err)
		}
	}
	m, err := newMaterial(ring)
	k.current.Store(m)
	return k, err
}

func newMaterial(r Ring) (*material, error) {
	m := &material{ring: r, inUse: r.inUse().String(), certs: map[string]*tls.Certificate{}}
	for _, k := range r.secrets() {
		a, err := k.authority()
		if err != nil {
			return nil, err
		}
		b, err := k.browserAuthority()
		if err != nil {
			return nil, err
		}
		s, err := k.sealer()
		if err != nil {
			return nil, err
		}
		m.authorities, m.gossip = append(m.authorities, a), append(m.gossip, s)
		m.bundle = slices.Concat(m.bundle, PEM(b.cert), PEM(a.cert)) // Windows and browsers may import only the first one
		if m.public == nil || k == r.keys[0] {
			m.public, m.browser = a, b
		}
	}
	return m, nil
}

// Ring returns the present ring. A nil Keys has no key.
func (k *Keys) Ring() Ring {
	if k == nil {
		return Single(Plain)
	}
	return k.current.Load().ring
}

// InUse names the key for connections that this node opens, see Key.String.
func (k *Keys) InUse() string {
	if k == nil {
		return Plain.String()
	}
	return k.current.Load().inUse
}

// Path returns the file that holds the ring.
func (k *Keys) Path() string { return filepath.Join(k.dir, KeyFile) }

// Change replaces the ring, on the disk first. Connections that were accepted with a key that is not in the new
// ring are closed a little later, when requests under way have ended.
func (k *Keys) Change(r Ring) error {
	k.change.Lock()
	defer k.change.Unlock()
	m, err := newMaterial(r)
	if err != nil {
		return err
	}
	if err := k.save(m); err != nil {
		return fmt.Errorf("cluster key: %w", err)
	}
	k.current.Store(m)
	k.guests.dismissLater(func(g guest) bool { return !k.Ring().accepts(g.key) })
	return nil
}

func (k *Keys) save(m *material) error {
	if len(m.authorities) == 0 {
		err := errors.Join(remove(filepath.Join(k.dir, KeyFile)), remove(filepath.Join(k.dir, AuthorityFile)))
		return err
	}
	if err := os.MkdirAll(k.dir, 0o700); err != nil {
		return err
	}
	return errors.Join(durable.WriteFile(k.dir, AuthorityFile, m.bundle), durable.WriteFile(k.dir, KeyFile, []byte(m.ring.Secret())))
}

// UpdateAuthorityFile writes AuthorityFile if it does not fit the ring. Earlier versions wrote one authority per key,
// and an operator may have copied only KeyFile.
func (k *Keys) UpdateAuthorityFile() error {
	k.change.Lock()
	defer k.change.Unlock()
	m := k.current.Load()
	if len(m.authorities) == 0 {
		return nil
	}
	if stored, err := os.ReadFile(filepath.Join(k.dir, AuthorityFile)); err == nil && bytes.Equal(stored, m.bundle) {
		return nil
	}
	return durable.WriteFile(k.dir, AuthorityFile, m.bundle)
}

func remove(path string) error {
	if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// maxCerts bounds the certificates that are kept; another one costs a signature.
const maxCerts = 64

// certificate returns the certificate of this node for the hosts, signed by an authority of m.
func (k *Keys) certificate(m *material, by *authority, hosts []string) (*tls.Certificate, error) {
	cluster := k.cluster()
	return m.cached(fmt.Sprint(by.of, cluster, hosts), func() (*tls.Certificate, error) { return by.sign(k.leaf, cluster, k.node, hosts) })
}

// cached returns the certificate with an id. It calls sign if the cache does not have it.
func (m *material) cached(id string, sign func() (*tls.Certificate, error)) (*tls.Certificate, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if c := m.certs[id]; c != nil {
		return c, nil
	}
	c, err := sign()
	if err != nil {
		return nil, err
	}
	if len(m.certs) >= maxCerts {
		clear(m.certs)
	}
	m.certs[id] = c
	return c, nil
}

// Certificate returns the certificate of this node for an HTTPS client, or nil if the node has no key. It is valid
// for hosts, and for the name or address that the client has used: all clients that trust AuthorityFile
// trust every node of the cluster, under any name that leads to it.
//
// A client that offers Ed25519 gets that kind, because its copy of AuthorityFile may come from an earlier version.
// Other clients get ECDSA.
func (k *Keys) Certificate(hello *tls.ClientHelloInfo, hosts ...string) (*tls.Certificate, error) {
	m := k.current.Load()
	if len(m.authorities) == 0 {
		return nil, nil
	}
	asked := hello.ServerName
	if asked == "" && hello.Conn != nil {
		asked = hostOf(hello.Conn.LocalAddr())
	}
	if asked != "" && len(asked) < 256 && !slices.Contains(hosts, asked) {
		hosts = append(slices.Clone(hosts), asked)
	}
	if slices.Contains(hello.SignatureSchemes, tls.Ed25519) {
		return k.certificate(m, m.public, hosts)
	}
	return m.cached(fmt.Sprint("browser", hosts), func() (*tls.Certificate, error) { return m.browser.sign(k.node, hosts) })
}

package nodeauth

import (
	"bytes"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"hash/crc32"
	"io"
	"slices"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/textfile"
)

// A Key is the secret that the nodes of a cluster share. Format and log it with String, which does not reveal it.
type Key [32]byte

// Plain is the absence of a key: connections are neither encrypted nor authenticated.
var Plain Key

// keyPrefix marks the text of a key, so that people and scanners for leaked secrets recognise it.
const keyPrefix = "skc_"

// ErrBadKey is wrapped by errors about text that holds no cluster key. It wraps catalog.ErrInvalid.
var ErrBadKey = errmsg.New(catalog.ErrInvalid,
	remedy.Say("use a copy of security/cluster.key from a member's data directory, or generate a key for a new cluster with `openssl rand -hex 32`"),
	"invalid cluster key")

// NewKey returns a random key.
func NewKey() Key {
	var k Key
	_, _ = rand.Read(k[:]) // crypto/rand ends the process if it has no randomness
	return k
}

// String identifies the key without revealing it: 8 hex digits, or "plain".
func (k Key) String() string {
	if k == Plain {
		return "plain"
	}
	return hex.EncodeToString(k.derive("symkeep key name", 4))
}

// text is the secret itself: the prefix, 64 hex digits, and the CRC-32 of both in 8 more.
func (k Key) text() string {
	if k == Plain {
		return "plain"
	}
	s := keyPrefix + hex.EncodeToString(k[:])
	return fmt.Sprintf("%s%08x", s, crc32.ChecksumIEEE([]byte(s)))
}

// parseKey reads what text returns. People who make a key before there is a cluster write 64 hex digits alone.
func parseKey(s string) (Key, error) {
	s = strings.ToLower(s)
	if s == "plain" {
		return Plain, nil
	}
	if b, err := hex.DecodeString(s); err == nil && len(b) == len(Key{}) && Key(b) != Plain {
		return Key(b), nil
	}
	digits, ok := strings.CutPrefix(s, keyPrefix)
	if !ok {
		return Plain, errmsg.Errorf(ErrBadKey, "cluster key: does not begin with %s", keyPrefix)
	}
	b, err := hex.DecodeString(digits)
	if err != nil || len(b) != len(Key{})+4 {
		return Plain, errmsg.Errorf(ErrBadKey, "cluster key: %d characters after %s, expected 72 hex digits", len(digits), keyPrefix)
	}
	k := Key(b[:len(Key{})])
	if k == Plain || k.text() != s {
		return Plain, errmsg.Errorf(ErrBadKey, "cluster key: checksum mismatch, probably from a typo")
	}
	return k, nil
}

// derive returns n bytes for one purpose. They reveal nothing of the key or of those for other purposes.
func (k Key) derive(label string, n int) []byte {
	b, err := hkdf.Key(sha256.New, k[:], nil, label, n)
	if err != nil {
		panic(fmt.Sprintf("trust: derive %d bytes: %v", n, err)) // n is a constant below the limit of 8160
	}
	return b
}

// A Ring is what one node authenticates with. Copies are independent; the zero Ring is not valid.
type Ring struct {
	keys []Key // accepted from others: one, or two with the older first
	use  int   // index of the key for connections that this node opens
}

// Single returns the ring of a node whose cluster has one key, or Plain.
func Single(k Key) Ring { return Ring{keys: []Key{k}} }

// Newest returns a ring with only the newest key of r.
func (r Ring) Newest() Ring { return Single(r.keys[len(r.keys)-1]) }

// Joining returns the ring for a node that joins a cluster with a copy of r. The copy may come from the middle of a change
// of the key, and the change may end before the node starts. So the node uses the newest key and also accepts the older
// one, but no plain connections.
func (r Ring) Joining() Ring {
	if r.keys[0] == Plain {
		return r.Newest()
	}
	return Ring{keys: r.keys, use: len(r.keys) - 1}
}

// accepted marks a key in the text of a ring that is accepted and not in use.
const accepted = "accept"

// maxRing bounds the text of a ring, in bytes.
const maxRing = 4 << 10

// ReadRing reads the text of a ring: one line per key, the older one first. Line ends, blanks, empty lines, letter
// case, a byte order mark and UTF-16 do not matter. Errors wrap ErrBadKey and never quote the text.
func ReadRing(r io.Reader) (Ring, error) {
	b, err := io.ReadAll(io.LimitReader(textfile.NewReader(r), maxRing+1))
	if err != nil {
		return Ring{}, err
	}
	if len(b) > maxRing {
		return Ring{}, errmsg.Errorf(ErrBadKey, "cluster key: more than %d bytes", maxRing)
	}
	ring := Ring{use: -1}
	for line := range bytes.Lines(bytes.ReplaceAll(b, []byte("\r"), []byte("\n"))) {
		words := strings.Fields(string(line))
		if len(words) == 0 {
			continue
		}
		k, err := parseKey(words[0])
		if err != nil {
			return Ring{}, err
		}
		spare := len(words) == 2 && strings.EqualFold(words[1], accepted)
		if len(words) > 1 && !spare {
			return Ring{}, errmsg.Errorf(ErrBadKey, "cluster key: unexpected text after the key")
		}
		if !spare && ring.use >= 0 {
			return Ring{}, errmsg.Errorf(ErrBadKey, "cluster key: two keys in use")
		}
		if !spare {
			ring.use = len(ring.keys)
		}
		ring.keys = append(ring.keys, k)
	}
	if ring.use < 0 || len(ring.keys) > 2 || len(ring.keys) == 2 && ring.keys[0] == ring.keys[1] {
		return Ring{}, errmsg.Errorf(ErrBadKey, "cluster key: found %d keys, expected one", len(ring.keys))
	}
	return ring, nil
}

// ParseRing is ReadRing of a string.
func ParseRing(s string) (Ring, error) { return ReadRing(strings.NewReader(s)) }

// Secret returns the text that ReadRing reads. It holds the keys.
func (r Ring) Secret() string {
	var b strings.Builder
	for i, k := range r.keys {
		b.WriteString(k.text())
		if i != r.use {
			b.WriteString(" " + accepted)
		}
		b.WriteString("\n")
	}
	return b.String()
}

// Secure reports whether connections that this node opens are authenticated.
func (r Ring) Secure() bool { return r.inUse() != Plain }

// Strict reports whether this node refuses connections without a key.
func (r Ring) Strict() bool { return !r.accepts(Plain) }

// Settled reports whether the ring has one key, as it does before and after a change.
func (r Ring) Settled() bool { return len(r.keys) == 1 }

func (r Ring) inUse() Key { return r.keys[r.use] }

func (r Ring) accepts(k Key) bool { return slices.Contains(r.keys, k) }

// secrets returns the accepted keys without Plain, the one in use first.
func (r Ring) secrets() []Key {
	keys := slices.Clone(r.keys)
	if r.use == 1 {
		slices.Reverse(keys)
	}
	return slices.DeleteFunc(keys, func(k Key) bool { return k == Plain })
}

// String describes the ring without revealing a key.
func (r Ring) String() string { return r.State().String() }

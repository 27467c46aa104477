package nodeauth

import (
	"crypto/cipher"
	"crypto/rand"
	"errors"

	"golang.org/x/crypto/chacha20poly1305"
)

// sealedPacket is the first byte of an encrypted packet; gossip in the clear never begins with it. A nonce of 24
// random bytes follows, then the packet as XChaCha20-Poly1305 seals it.
const sealedPacket = 0xb5

// Overhead is how much longer an encrypted packet is than its content, in bytes.
const Overhead = 1 + chacha20poly1305.NonceSizeX + chacha20poly1305.Overhead

// ErrPacket says that a packet is not of a node with an accepted key.
var ErrPacket = errors.New("packet is not encrypted with a key of this cluster")

type sealer struct{ cipher.AEAD }

func (k Key) sealer() (sealer, error) {
	aead, err := chacha20poly1305.NewX(k.derive("symkeep gossip", chacha20poly1305.KeySize))
	return sealer{aead}, err
}

// Seal encrypts a packet if this node uses a key. It does not change b.
func (k *Keys) Seal(b []byte) []byte {
	if k == nil {
		return b
	}
	m := k.current.Load()
	if !m.ring.Secure() {
		return b
	}
	out := make([]byte, 1+chacha20poly1305.NonceSizeX, len(b)+Overhead)
	out[0] = sealedPacket
	nonce := out[1:]
	_, _ = rand.Read(nonce)
	return m.gossip[0].Seal(out, nonce, b, nil)
}

// Open returns the content of a packet. Packets in the clear are accepted as plain connections are. Errors are
// ErrPacket.
func (k *Keys) Open(b []byte) ([]byte, error) {
	if len(b) == 0 || b[0] != sealedPacket {
		if k.Ring().Strict() {
			return nil, ErrPacket
		}
		return b, nil
	}
	if k != nil && len(b) >= Overhead {
		nonce, sealed := b[1:1+chacha20poly1305.NonceSizeX], b[1+chacha20poly1305.NonceSizeX:]
		for _, s := range k.current.Load().gossip {
			if out, err := s.Open(nil, nonce, sealed, nil); err == nil {
				return out, nil
			}
		}
	}
	return nil, ErrPacket
}

package nodeauth

import (
	"bytes"
	"strings"
	"testing"

	"golang.org/x/crypto/chacha20poly1305"
)

// TestFrozenGossipLabel pins the label from which all versions derive the gossip key. TestAuthoritiesNeverChange covers the other labels.
func TestFrozenGossipLabel(t *testing.T) {
	key := NewKey()
	current, err := key.sealer()
	if err != nil {
		t.Fatal(err)
	}
	released, err := chacha20poly1305.NewX(key.derive("symkeep gossip", chacha20poly1305.KeySize))
	if err != nil {
		t.Fatal(err)
	}
	nonce, packet := make([]byte, chacha20poly1305.NonceSizeX), []byte("ping")
	if got, want := current.Seal(nil, nonce, packet, nil), released.Seal(nil, nonce, packet, nil); !bytes.Equal(got, want) {
		t.Errorf("encrypted packet = %x, want %x", got, want)
	}
}

// TestFrozenKeyState pins the word by which released clients recognize an unfinished key change.
func TestFrozenKeyState(t *testing.T) {
	for _, ring := range []Ring{Single(Plain), Single(NewKey()), {keys: []Key{NewKey(), NewKey()}}} {
		if changing := !ring.Settled(); strings.Contains(ring.String(), "accepts") != changing {
			t.Errorf(`state = %q, want "accepts" in it: %t`, ring, changing)
		}
	}
}

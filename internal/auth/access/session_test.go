package access

import (
	"encoding/binary"
	"slices"
	"strings"
	"testing"
	"time"
)

var clusterKey = []byte("the key of one cluster")

func TestSession(t *testing.T) {
	secret, expires := NewSecret(API), time.Unix(1_800_000_000, 0)
	cookie := SealSession(clusterKey, secret, expires)
	sealed, _ := ParseSession(cookie)
	s, ok := sealed.Open(clusterKey, Hash(secret))
	if !ok || s.Secret != secret || !s.Expires.Equal(expires) {
		t.Fatalf("Open = %+v, %t, want the secret and the expiry", s, ok)
	}
	if IsSecret(cookie) || strings.Contains(cookie+string(sealed[:]), secret[4:12]) {
		t.Errorf("the cookie %s looks like a token, or reveals it", cookie)
	}
	second, _ := ParseSession(SealSession(clusterKey, secret, expires))
	if other, _ := second.Open(clusterKey, Hash(secret)); other.ID == s.ID {
		t.Error("two logins have the same ID")
	}
	if _, ok := sealed.Open([]byte("another key"), Hash(secret)); ok {
		t.Error("the session opens with another cluster's key")
	}
	for i := range sealed {
		changed := sealed
		changed[i] ^= 1
		if _, ok := changed.Open(clusterKey, Hash(secret)); ok {
			t.Errorf("the session opens after a change of byte %d", i)
		}
	}
}

// TestSessionNeedsSecret seals a session with only the token's hash, which is in every backup.
func TestSessionNeedsSecret(t *testing.T) {
	hash := Hash(NewSecret(API))
	header := append([]byte{sessionVersion}, hash[:sessionHeader-1]...)
	plaintext := append(binary.BigEndian.AppendUint64(nil, 1<<40), NewSecret(API)...)
	sealed := SealedSession(slices.Concat(header, sessionCipher(clusterKey, hash).Seal(nil, nil, plaintext, header)))
	if _, ok := sealed.Open(clusterKey, hash); ok {
		t.Error("a session without the token's secret opens")
	}
}

// FuzzSession expects that a changed cookie never opens as another session, which would survive the logout of the original.
func FuzzSession(f *testing.F) {
	secret := NewSecret(API)
	cookie := SealSession(clusterKey, secret, time.Unix(1, 0))
	original, _ := ParseSession(cookie)
	want, _ := original.Open(clusterKey, Hash(secret))
	f.Add(uint8(5), uint8(0), "\n")
	f.Add(uint8(len(cookie)-1), uint8(1), "B")
	f.Fuzz(func(t *testing.T, at, removed uint8, inserted string) {
		changed := cookie[:min(int(at), len(cookie))] + inserted + cookie[min(int(at)+int(removed), len(cookie)):]
		sealed, _ := ParseSession(changed)
		if got, ok := sealed.Open(clusterKey, Hash(secret)); ok && got != want {
			t.Errorf("%q opens as %+v, want %+v", changed, got, want)
		}
	})
}

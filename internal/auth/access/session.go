package access

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"symkeep/internal/catalog"
)

// A Session is the login of a browser. Nodes store nothing while it lasts: its cookie contains the token, encrypted together with the
// expiry. The key is derived from a key of the cluster and the token's hash. So a cluster without a key has sessions too, and the hashes
// in a backup are not enough to forge one.
//
// A cookie is the unpadded base64url encoding of a version byte, the token's ID, and the output of AES-256-GCM with a random nonce. The
// plaintext is the expiry in Unix seconds, as 8 big-endian bytes, followed by the secret.
type Session struct {
	ID      catalog.Digest // a hash of the decoded cookie
	Secret  string         // of the token
	Expires time.Time
}

const (
	sessionVersion = 1
	sessionHeader  = 1 + catalog.TokenIDLen/2             // bytes before the ciphertext
	sessionSize    = sessionHeader + 12 + 8 + length + 16 // with the nonce, the expiry, the secret and the tag
)

// SealSession returns the cookie of a new session for a token.
func SealSession(clusterKey []byte, secret string, expires time.Time) string {
	hash := Hash(secret)
	header := append([]byte{sessionVersion}, hash[:sessionHeader-1]...)
	plaintext := append(binary.BigEndian.AppendUint64(nil, uint64(expires.Unix())), secret...)
	ciphertext := sessionCipher(clusterKey, hash).Seal(nil, nil, plaintext, header)
	return base64.RawURLEncoding.EncodeToString(slices.Concat(header, ciphertext))
}

// A SealedSession is a cookie that has the right form, but was not verified yet.
type SealedSession [sessionSize]byte

// ParseSession decodes a cookie.
func ParseSession(cookie string) (s SealedSession, ok bool) {
	b, err := base64.RawURLEncoding.DecodeString(cookie)
	if err != nil || len(b) != len(s) || b[0] != sessionVersion {
		return s, false
	}
	return SealedSession(b), true
}

// HashPrefix returns the first bytes of the token's hash, which are its public ID.
func (s SealedSession) HashPrefix() []byte { return s[1:sessionHeader] }

// Open decrypts a session of the token with a hash. The session may have expired.
func (s SealedSession) Open(clusterKey []byte, token catalog.Digest) (_ Session, ok bool) {
	plaintext, err := sessionCipher(clusterKey, token).Open(nil, nil, s[sessionHeader:], s[:sessionHeader])
	if err != nil {
		return Session{}, false
	}
	expires, secret := int64(binary.BigEndian.Uint64(plaintext)), string(plaintext[8:])
	if Hash(secret) != token { // the cookie was made by someone who knows only the hash
		return Session{}, false
	}
	return Session{ID: sha256.Sum256(s[:]), Secret: secret, Expires: time.Unix(expires, 0)}, true
}

func sessionCipher(clusterKey []byte, token catalog.Digest) cipher.AEAD {
	key := must(hkdf.Key(sha256.New, token[:], clusterKey, "symkeep session", 32))
	return must(cipher.NewGCMWithRandomNonce(must(aes.NewCipher(key))))
}

// must is for calls that fail only for a wrong key size, which is a constant.
func must[T any](value T, err error) T {
	if err != nil {
		panic(fmt.Sprintf("access: session cipher: %v", err))
	}
	return value
}

// Package access has the secrets that let people, builds and debuggers in, and says who sent a request. The
// catalog keeps only hashes of secrets; the rules for what a token allows are in package catalog.
package access

import (
	"crypto/rand"
	"crypto/sha256"
	"hash/crc32"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// A Kind is the prefix of a secret. It tells people and secret scanners what the text is.
type Kind string

// Kinds of secret.
const (
	API      Kind = "skt_" // for /api/v1
	Debugger Kind = "skd_" // for debuggers: reads symbols and nothing else
)

const (
	digits      = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
	lowerDigits = "0123456789abcdefghijklmnopqrstuvwxyz"
	randoms     = 32 // characters: 190 bits, or 160 of lowerDigits
	checksum    = 6  // characters of a CRC-32
	length      = 4 + randoms + checksum
)

// NewSecret returns a random secret: the prefix, 32 characters of base 62, and 6 with the CRC-32 of what is
// before them. A secret for debuggers has no capital letters, so that Canonical can restore it after a debugger has changed the
// case of its URL.
func NewSecret(k Kind) string {
	if k != Debugger {
		return newSecret(k, digits)
	}
	for { // about one checksum in 20 has no capital letter
		if s := newSecret(k, lowerDigits); s == strings.ToLower(s) {
			return s
		}
	}
}

func newSecret(k Kind, alphabet string) string {
	b := []byte(k)
	for len(b) < len(k)+randoms {
		var c [1]byte
		rand.Read(c[:])                                // never fails
		if n := int(c[0]); n < 256-256%len(alphabet) { // all digits are equally likely
			b = append(b, alphabet[n%len(alphabet)])
		}
	}
	return string(b) + sum(string(b))
}

// Canonical returns a secret for debuggers in lower case, if it is valid that way. It returns any other text unchanged.
func Canonical(secret string) string {
	if lower := strings.ToLower(secret); lower != secret && strings.HasPrefix(lower, string(Debugger)) && len(lower) == length && hasChecksum(lower) {
		return lower
	}
	return secret
}

func hasChecksum(s string) bool { return sum(s[:length-checksum]) == s[length-checksum:] }

func sum(s string) string {
	var b [checksum]byte
	for n, i := crc32.ChecksumIEEE([]byte(s)), len(b)-1; i >= 0; i-- {
		b[i] = digits[n%uint32(len(digits))]
		n /= uint32(len(digits))
	}
	return string(b[:])
}

// IsSecret reports whether a text is meant to be a secret, even if a part of it is missing or its case was changed.
func IsSecret(text string) bool {
	prefix := text[:min(len(text), len(API))]
	return strings.EqualFold(prefix, string(API)) || strings.EqualFold(prefix, string(Debugger))
}

// ParseSecret returns the kind of a secret. The error wraps catalog.ErrInvalid, says what is wrong with the
// text, and does not quote it.
func ParseSecret(s string) (Kind, error) {
	k := Kind(s[:min(len(s), 4)])
	switch {
	case k != API && k != Debugger:
		return "", errmsg.Errorf(catalog.ErrInvalid, "token: must start with %s or %s", API, Debugger)
	case len(s) != length:
		return "", errmsg.New(catalog.ErrInvalid, remedy.Say("make sure that you copied the whole token"),
			"the token has %d characters, expected %d", len(s), length)
	case strings.Trim(s[4:], digits) != "" || !hasChecksum(s):
		return "", errmsg.New(catalog.ErrInvalid, remedy.Say("check it for typos"), "the token has a wrong checksum")
	}
	return k, nil
}

// Hash is what the catalog keeps of a secret.
func Hash(secret string) catalog.Digest { return sha256.Sum256([]byte(secret)) }

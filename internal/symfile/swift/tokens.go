package swift

import (
	"strconv"
	"strings"

	"symkeep/internal/sys/lazyre"
)

// A token is either an identifier or an operator of the mangling grammar.
type token struct{ identifier, operator string }

type tokens []token

// at returns the zero token if i is out of range.
func (t tokens) at(i int) token {
	if i < 0 || i >= len(t) {
		return token{}
	}
	return t[i]
}

// genericParameter matches a reference to a generic parameter, by its depth and index.
const genericParameter = `(?:z|d\d*_\d*_|\d*_)`

var (
	// operator matches one operator with its arguments, so that their digits aren't mistaken for the length of an identifier.
	operator = lazyre.New(`^(?s:A\d*_|A[a-z\d]*[A-Z]|Sc.|S\d*.|(?:f[UuA]|L|Q[oR]|B[ifv])\d*_|Rl` + genericParameter + `.|` +
		`(?:q|Q[yY]|R[a-zA-Z]??)` + genericParameter + `|r(?:z|\d*_)*|I[a-zA-Z]*_|[BLQRXYfiov].|.)`)
	// word matches the parts of an identifier that later identifiers can refer to.
	word = lazyre.New(`[A-Z]+[^A-Z_]*|[^A-Z_\d][^A-Z_]*`)
)

// tokenize splits a symbol up to the suffixes that describe specializations and thunks. It returns nil for malformed symbols, and for
// protocol witnesses, metadata accessors and outlined code, which have no function in the source.
func tokenize(mangled string) tokens {
	var all tokens
	s := scanner{rest: mangled}
	for s.rest != "" {
		switch c := s.rest[0]; {
		case c == 'M' || c == 'W' || strings.HasPrefix(s.rest, "TW"):
			return nil
		case c == 'T' || c == '.':
			return all
		case c >= '0' && c <= '9':
			name := s.identifier()
			if name == "" {
				return nil
			}
			all = append(all, token{identifier: name})
		default:
			op := operator().FindString(s.rest)
			s.rest = s.rest[len(op):]
			all = append(all, token{operator: op})
		}
	}
	return all
}

// A scanner reads identifiers.
type scanner struct {
	rest     string
	words    []string // of the identifiers so far
	expanded int      // bytes that references to words have produced
}

// identifier consumes an identifier, and expands its references to earlier words. It returns "" for a malformed identifier, and for a
// non-ASCII one, which is encoded in Punycode.
func (s *scanner) identifier() string {
	if !s.skipZero() {
		return s.literal()
	}
	// Letters refer to earlier words. The last reference is in upper case, and is followed by a literal or a zero.
	name := ""
	for s.rest != "" {
		var part string
		c := s.rest[0]
		isLast := c >= 'A' && c <= 'Z'
		switch {
		case isLast:
			part = s.reference(c - 'A')
		case c >= 'a' && c <= 'z':
			part = s.reference(c - 'a')
		default:
			part = s.literal()
		}
		if part == "" {
			return ""
		}
		name += part
		if !isLast {
			continue
		}
		if s.skipZero() {
			return name
		}
		return name + s.literal()
	}
	return ""
}

// skipZero consumes a leading 0, and reports whether there was one.
func (s *scanner) skipZero() (found bool) {
	s.rest, found = strings.CutPrefix(s.rest, "0")
	return found
}

// reference consumes a one-letter reference, and returns the earlier word with that index. It returns "" if the reference is invalid.
func (s *scanner) reference(index byte) string {
	if int(index) >= len(s.words) || s.expanded > maxSymbol {
		return ""
	}
	s.rest = s.rest[1:]
	s.expanded += len(s.words[index])
	return s.words[index]
}

// literal consumes a length-prefixed string, and remembers its words for later references. It returns "" if the string is malformed.
func (s *scanner) literal() string {
	text := strings.TrimLeft(s.rest, "0123456789")
	size, err := strconv.Atoi(s.rest[:len(s.rest)-len(text)])
	if err != nil || size > len(text) || s.rest[0] == '0' {
		return ""
	}
	s.rest = text[size:]
	for _, w := range word().FindAllString(text[:size], -1) {
		if len(w) > 1 {
			s.words = append(s.words, w)
		}
	}
	return text[:size]
}

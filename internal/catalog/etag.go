package catalog

import "strings"

// DigestOfETag returns the file digest at the start of an ETag that symkeep sent. It returns the zero Digest for an ETag from
// another server or a proxy.
func DigestOfETag(tag string) Digest {
	tag = strings.TrimPrefix(tag, "W/")
	text, _, _ := strings.Cut(strings.Trim(tag, `"`), ".")
	d, err := ParseDigest(text)
	if err != nil {
		return Digest{}
	}
	return d
}

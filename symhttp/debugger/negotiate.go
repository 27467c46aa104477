package debugger

import (
	"bytes"
	"slices"
	"strings"

	"github.com/valyala/fasthttp"

	"symkeep/internal/serve/deliver"
	"symkeep/internal/symid"
)

// acceptedEncodings returns the encodings in which a lookup may be answered.
func acceptedEncodings(rc *fasthttp.RequestCtx, l symid.Lookup) deliver.Form {
	offered := header(rc, "Accept-Encoding")
	var form deliver.Form
	if accepts(offered, "gzip", "x-gzip") {
		form |= deliver.Gzip
	}
	isOwnClient := bytes.HasSuffix(rc.UserAgent(), []byte("symkeep")) // it also exports releases through the API
	mayGetZstd := isOwnClient || fromDebuginfod(l) && readsAllFrames(rc.UserAgent(), offered)
	if mayGetZstd && accepts(offered, "zstd") {
		form |= deliver.Zstd
	}
	return form
}

// readsAllFrames reports whether a client is known to decode a zstd response of several frames. Some HTTP libraries silently stop
// after the first one. LLVM sends no User-Agent, and neither do some of those libraries, so it is recognized by the way that libcurl
// lists its encodings. deploy/nginx/symkeep.conf repeats this rule for its cache key.
func readsAllFrames(agent []byte, offered string) bool {
	if len(agent) == 0 {
		return offered == "deflate, gzip, br, zstd" || offered == "deflate, gzip, zstd"
	}
	return bytes.Contains(agent, []byte("elfutils/")) || bytes.HasPrefix(agent, []byte("curl/"))
}

// accepts reports whether an Accept-Encoding header (RFC 9110 section 12.5.3)
// has one of the names of an encoding, with a weight above zero and not below that of identity. A bare *
// does not count: clients exist that send it and decode nothing.
func accepts(header string, names ...string) bool {
	wanted, identity := -1, -1 // thousandths; -1 is not named
	for item := range strings.SplitSeq(header, ",") {
		coding, params, _ := strings.Cut(item, ";")
		switch coding = strings.ToLower(strings.TrimSpace(coding)); {
		case slices.Contains(names, coding):
			wanted = max(wanted, weight(params))
		case coding == "identity":
			identity = weight(params)
		}
	}
	return wanted > 0 && wanted >= identity
}

// weight returns the q parameter in thousandths, 1000 without one, 0 when it is
// malformed.
func weight(params string) int {
	for p := range strings.SplitSeq(params, ";") {
		name, value, _ := strings.Cut(p, "=")
		if strings.EqualFold(strings.TrimSpace(name), "q") {
			return qvalue(strings.TrimSpace(value))
		}
	}
	return 1000
}

// qvalue reads 0, 1 or either with up to three decimals.
func qvalue(s string) int {
	if len(s) == 0 || len(s) > 5 || (s[0] != '0' && s[0] != '1') || (len(s) > 1 && s[1] != '.') {
		return 0
	}
	v, unit := int(s[0]-'0')*1000, 100
	for i := 2; i < len(s); i, unit = i+1, unit/10 {
		if s[i] < '0' || s[i] > '9' {
			return 0
		}
		v += int(s[i]-'0') * unit
	}
	if v > 1000 {
		return 0
	}
	return v
}

// matchesETag reports whether an If-None-Match header lists the entity tag, by
// weak comparison, or is a star.
func matchesETag(header, etag string) bool {
	return listsETag(header, etag) || listsETag(header, "W/"+etag)
}

// listsETag is matchesETag for If-Match, by strong comparison (RFC 9110 section 8.8.3.2).
func listsETag(header, etag string) bool {
	if strings.TrimSpace(header) == "*" {
		return true
	}
	for item := range strings.SplitSeq(header, ",") { // our tags hold no comma
		if strings.TrimSpace(item) == etag {
			return true
		}
	}
	return false
}

// header returns all lines of a request header as one list.
func header(rc *fasthttp.RequestCtx, name string) string {
	lines := rc.Request.Header.PeekAll(name)
	if len(lines) == 1 {
		return string(lines[0])
	}
	parts := make([]string, len(lines))
	for i, l := range lines {
		parts[i] = string(l)
	}
	return strings.Join(parts, ",")
}

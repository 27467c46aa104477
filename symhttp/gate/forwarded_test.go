package gate

import (
	"bufio"
	"net"
	"strings"
	"testing"

	"github.com/valyala/fasthttp"
)

// parseHeader returns the header of a request with a protocol version and additional lines.
func parseHeader(version, lines string) (*fasthttp.RequestHeader, error) {
	h := new(fasthttp.RequestHeader)
	text := strings.TrimSpace("GET / "+version+"\nHost: localhost\n"+lines) + "\n\n"
	return h, h.Read(bufio.NewReader(strings.NewReader(strings.ReplaceAll(text, "\n", "\r\n"))))
}

func TestIsForwarded(t *testing.T) {
	for _, tt := range []struct {
		version, lines string
		want           bool
	}{
		{"HTTP/1.1", "", false},
		{"HTTP/1.0", "", true}, // nginx with nothing but proxy_pass
		{"HTTP/1.0", "Connection: keep-alive", true},
		{"HTTP/1.1", "Via: 1.1 proxy", true},
	} {
		h, err := parseHeader(tt.version, tt.lines)
		if err != nil || isForwarded(h) != tt.want {
			t.Errorf("isForwarded(%s, %q) = %t, %v, want %t", tt.version, tt.lines, isForwarded(h), err, tt.want)
		}
	}
}

// TestProxyOnThisMachine expects the same result whether or not the node trusts the proxy.
func TestProxyOnThisMachine(t *testing.T) {
	trusted, _ := ParseProxies([]string{"127.0.0.1"})
	for _, tt := range []struct {
		private bool
		lines   string
	}{
		{true, ""},
		{true, "X-Forwarded-For: 192.0.2.7\nX-Forwarded-Proto: https"},
		{true, "X-Forwarded-For: 127.0.0.1\nX-Forwarded-Proto: http"},
		{true, "X-Forwarded-For: ::1\nX-Forwarded-Proto: http"},
		{true, `Forwarded: for="[::1]:4711";proto=http`},
		{true, "Forwarded: for=192.0.2.7;proto=https"},
		{false, "X-Forwarded-For: 192.0.2.7\nX-Forwarded-Proto: http"},
		{false, "X-Forwarded-Proto: HTTP"},
		{false, "X-Forwarded-For: unknown\nX-Forwarded-Proto: http"},
		{false, "X-Forwarded-For: 127.0.0.1, 192.0.2.7\nX-Forwarded-Proto: http"},
		{false, "X-Forwarded-For: 192.0.2.7, 127.0.0.1\nX-Forwarded-Proto: http"},
		{false, "X-Forwarded-For: 192.0.2.7\nX-Forwarded-Proto: http, https"},
		{false, "X-Forwarded-For: 192.0.2.7\nX-Forwarded-Proto: http\nX-Forwarded-Proto: https"},
		{false, `Forwarded: for=192.0.2.7; Proto="http", for=127.0.0.1;proto=https`},
	} {
		h, err := parseHeader("HTTP/1.1", tt.lines)
		if err != nil {
			t.Fatal(err)
		}
		for _, proxies := range []Proxies{nil, trusted} {
			var rc fasthttp.RequestCtx
			rc.Init(&fasthttp.Request{}, &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}, nil)
			h.CopyTo(&rc.Request.Header)
			if _, private := proxies.Client(&rc); private != tt.private {
				t.Errorf("a request with %q, trusting %v, is private: %t, want %t", tt.lines, proxies, private, tt.private)
			}
		}
	}
}

// FuzzForwarded expects that a client's own headers cannot cancel what a proxy appends.
func FuzzForwarded(f *testing.F) {
	f.Add(`for="[::1]";proto=https`, "127.0.0.1", "https")
	f.Fuzz(func(t *testing.T, forwarded, clients, schemes string) {
		var h fasthttp.RequestHeader
		h.Add("Forwarded", forwarded)
		h.Add("X-Forwarded-For", clients+", 192.0.2.7")
		h.Add("X-Forwarded-Proto", schemes+", http")
		if !reachedProxyInClear(&h) {
			t.Errorf("reachedProxyInClear(%q) = false, want true", h.String())
		}
	})
}

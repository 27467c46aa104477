package gate

import (
	"net"
	"strings"
	"testing"

	"github.com/valyala/fasthttp"

	"symkeep/internal/auth/access"
	"symkeep/internal/errmsg"
)

// TestUntrustedProxy expects that the error first names the proxy and the flag, because a new token would be rejected too.
func TestUntrustedProxy(t *testing.T) {
	var rc fasthttp.RequestCtx
	rc.Init(&fasthttp.Request{}, &net.TCPAddr{IP: net.ParseIP("192.0.2.7")}, nil)
	rc.Request.Header.Set("X-Forwarded-Proto", "https")
	_, err := new(Gate).login(&rc, access.NewSecret(access.API), nil)
	if err == nil {
		t.Fatal("the token was accepted")
	}
	first, _, _ := strings.Cut(errmsg.Line(err), "replace")
	if !strings.Contains(first, "192.0.2.7") || !strings.Contains(first, "--trust-proxy") {
		t.Errorf("error = %v, want the proxy's address and --trust-proxy first", err)
	}
}

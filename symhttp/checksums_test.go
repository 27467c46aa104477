package symhttp_test

import (
	"io"
	"strings"
	"testing"
)

// TestCollectedChecksums sends the growing header of dotnet-symbol on one connection, with and without TLS.
func TestCollectedChecksums(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.add(t, "foo.pdb", noise(100, 1), pdbKey)
	addr := start(t, withCertificate(t, testConfig()), w.public(t))
	withChecksums := func(n int) string {
		return request("GET", pdbPath, "SymbolChecksum: "+strings.Repeat("SHA256:"+strings.Repeat("0", 64)+", ", n)+"SHA256:ab", "Range: bytes=0-9")
	}
	for _, c := range []*conn{dial(t, addr), dialTLS(t, addr)} {
		for _, n := range []int{1000, 0, 221, 222, 223, 224, 14000} {
			c.send(t, withChecksums(n))
			if a, err := c.receive("GET"); err != nil || len(a.body) != 10 {
				t.Fatalf("GET with %d checksums = %v, %v, want 10 bytes", n, a.Response, err)
			}
		}
		io.WriteString(c.Conn, withChecksums(16000)) // the server may close the connection first
		if a, err := c.receive("GET"); err == nil && a.StatusCode != 431 {
			t.Errorf("GET with too many checksums = %v, want 431", a.Response)
		}
	}
}

package upstream_test

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/testenv/tooltest"
	"symkeep/internal/upstream"
)

// TestRenegotiation downloads from a server that asks for an optional client certificate after the request, as IIS does with TLS 1.2.
// Go's server cannot renegotiate, so the test types OpenSSL's command R and then the response.
func TestRenegotiation(t *testing.T) {
	tooltest.Need(t, "openssl")
	key := filepath.Join(t.TempDir(), "key.pem")
	pem := filepath.Join(t.TempDir(), "cert.pem")
	err := exec.Command("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", key, "-out", pem,
		"-subj", "/CN=old", "-addext", "subjectAltName=IP:127.0.0.1").Run()
	cert, readErr := os.ReadFile(pem)
	if err := errors.Join(err, readErr); err != nil {
		t.Fatal(err)
	}
	server := exec.CommandContext(t.Context(), "openssl", "s_server", "-accept", "127.0.0.1:0", "-tls1_2", "-cert", pem, "-key", key, "-state", "-naccept", "1")
	keyboard, inErr := server.StdinPipe()
	screen, outErr := server.StdoutPipe()
	server.Stderr = server.Stdout
	if err := errors.Join(inErr, outErr, server.Start()); err != nil {
		t.Fatal(err)
	}
	lines := bufio.NewScanner(screen)
	await := func(prefix string) string {
		for lines.Scan() {
			if rest, found := strings.CutPrefix(lines.Text(), prefix); found {
				return rest
			}
		}
		return ""
	}
	address := await("ACCEPT ")
	done := make(chan struct{})
	go func() {
		defer close(done)
		await("GET ")
		fmt.Fprint(keyboard, "R\n")
		await("SSL_accept:SSLv3/TLS write finished")
		fmt.Fprint(keyboard, "HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\nfile")
		await("CONNECTION CLOSED")
		_ = server.Wait() // the end of the test kills it
	}()
	t.Cleanup(func() { <-done })
	u := catalog.Upstream{URL: "https://" + address, Authority: string(cert)}
	if got, _ := get(t, u, upstream.Environment{}, pdbPath, ""); got != "file" {
		t.Errorf("Get = %q, want the file", got)
	}
}

package upstream_test

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"symkeep/internal/auth/access"
	"symkeep/internal/auth/nodeauth"
	"symkeep/internal/catalog"
	"symkeep/internal/testenv/memnet"
	"symkeep/internal/testenv/tooltest"
	"symkeep/node/nodetest/partstest"
	"symkeep/raftfsm"
)

// addPreset adds the preset fedora, and leads its connections through a proxy to a local server with the files of v.
func addPreset(t *testing.T, n *partstest.Server, v *partstest.Vendor) {
	keys, err := nodeauth.Load(t.TempDir(), "preset", func() catalog.ClusterID { return "preset" })
	if err == nil {
		err = keys.Change(nodeauth.Single(nodeauth.NewKey()))
	}
	if err != nil {
		t.Fatal(err)
	}
	serve := func(h http.Handler, wrap func(net.Listener) net.Listener) net.Addr {
		ln, err := partstest.Network.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		s := &httptest.Server{Listener: wrap(ln), Config: &http.Server{Handler: h}}
		s.Start()
		t.Cleanup(s.Close)
		return ln.Addr()
	}
	certificate := func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) { return keys.Certificate(hello) }
	target := serve(v, func(ln net.Listener) net.Listener {
		return tls.NewListener(ln, &tls.Config{GetCertificate: certificate})
	})
	tunnel := func(w http.ResponseWriter, r *http.Request) {
		server, err := partstest.Network.DialContext(r.Context(), "tcp", target.String())
		if err != nil {
			t.Error(err)
			return
		}
		defer server.Close()
		client, _, _ := http.NewResponseController(w).Hijack()
		io.WriteString(client, "HTTP/1.1 200 OK\r\n\r\n")
		go func() {
			io.Copy(client, server)
			client.Close()
		}()
		io.Copy(server, client)
	}
	proxy := serve(http.HandlerFunc(tunnel), func(ln net.Listener) net.Listener { return ln })
	u, err := catalog.Upstream{Name: "fedora", Proxy: "http://" + proxy.String(), Authority: keys.Authorities()}.Complete()
	if err != nil {
		t.Fatal(err)
	}
	n.Cluster.Apply(raftfsm.AddUpstream{Upstream: u})
}

// TestOnlyPresetSourcesAreOpen requests source files without a token, also after a request with one has cached them.
func TestOnlyPresetSourcesAreOpen(t *testing.T) {
	var libraries [][]byte
	for _, path := range buildLibraries(t, 2) {
		b, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		libraries = append(libraries, b)
	}
	memnet.Simulate(t, func(t *testing.T) {
		n := partstest.Start(t)
		n.Cluster.Apply(raftfsm.ChangeSettings{Access: &catalog.Access{API: true}})
		secret, _ := n.AddToken(access.Debugger, catalog.Grant{Role: catalog.RoleReader})
		public, removePublic := n.AddVendor(catalog.Upstream{Name: "files", Protocol: catalog.ProtocolDebuginfod})
		removePublic() // only its files are needed
		addPreset(t, n, public)
		partner, removePartner := n.AddVendor(catalog.Upstream{Name: "partner", Protocol: catalog.ProtocolDebuginfod})
		defer removePartner()
		for i, v := range []*partstest.Vendor{public, partner} {
			v.Offer(modulePath(i)+"debuginfo", libraries[i])
			v.Offer(modulePath(i)+"source/f.c", []byte("int f;"))
		}
		for _, r := range []struct {
			path string
			want int
		}{
			{modulePath(0) + "source/f.c", http.StatusOK},
			{modulePath(0) + "source/absent.c", http.StatusUnauthorized},
			{modulePath(1) + "source/f.c", http.StatusUnauthorized},
			{"/t/" + secret + modulePath(1) + "source/f.c", http.StatusOK},
			{modulePath(1) + "source/f.c", http.StatusUnauthorized},
		} {
			if got, _ := n.Get(r.path); got != r.want {
				t.Errorf("GET %s = %d, want %d", r.path, got, r.want)
			}
		}
		public.WantRequests(modulePath(1)+"source", 0)
	})
}

func buildIDOf(module int) string { return fmt.Sprintf("%040x", 0xabc0+module) }

func modulePath(module int) string { return "/buildid/" + buildIDOf(module) + "/" }

// buildLibraries returns the paths of libraries with debug information.
func buildLibraries(t *testing.T, count int) (paths []string) {
	dir := t.TempDir()
	for i := range count {
		path := filepath.Join(dir, buildIDOf(i))
		cmd := exec.Command(tooltest.Need(t, "clang-19"), "--target=x86_64-linux-gnu", "-g", "-shared", "-nostdlib", "-fuse-ld=lld",
			"-Wl,--build-id=0x"+buildIDOf(i), "-xc", "-", "-o", path)
		cmd.Stdin = strings.NewReader("int f(void) { return 1; }")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		paths = append(paths, path)
	}
	return paths
}

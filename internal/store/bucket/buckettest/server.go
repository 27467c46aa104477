// Package buckettest gives tests a bucket on loopback: a stand-in in memory, or real SeaweedFS or Azurite, behind a proxy that
// counts requests and makes them fail. `scripts/need.sh buckets` installs the real servers.
package buckettest

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"symkeep/internal/store/bucket"
)

// The names and keys of every Server.
const (
	Name       = "symbols"
	Prefix     = "cluster"
	AccessKey  = "testkey"
	SecretKey  = "testsecret"
	Account    = "test"
	AccountKey = "dGVzdHNlY3JldA=="

	// S3Credentials is the text of a credentials file.
	S3Credentials = "[default]\naws_access_key_id = " + AccessKey + "\naws_secret_access_key = " + SecretKey + "\n"
)

// A Server has one bucket, which is empty at first.
type Server struct {
	URL             string // of the bucket, through Proxy
	DirectURL       string // of the bucket, without Proxy
	ProxyEndpoint   string // http://HOST:PORT
	DirectEndpoint  string
	CredentialsFile string
	Proxy           *Proxy
	// EnableVersioning fails for Azurite, which has no versioning.
	EnableVersioning func() error

	front   *httptest.Server
	stop    func()
	sockets []string // that the server leaves outside of its folder
}

// S3URL returns the URL of the bucket for an endpoint.
func S3URL(endpoint string) string { return "s3://" + Name + "/" + Prefix + "?endpoint=" + endpoint }

// AzureURL returns the URL of the container for an endpoint.
func AzureURL(endpoint string) string {
	return "azure://" + Account + "/" + Name + "/" + Prefix + "?endpoint=" + endpoint + "/" + Account
}

// startProxy puts the proxy in front of next, and sets the URLs.
func (s *Server) startProxy(next http.Handler, url func(endpoint string) string) {
	s.Proxy = NewProxy(next)
	s.front = httptest.NewServer(s.Proxy)
	s.ProxyEndpoint, s.URL, s.DirectURL = s.front.URL, url(s.front.URL), url(s.DirectEndpoint)
}

// Close stops the server. The functions that take a test call it at the end of the test.
func (s *Server) Close() {
	s.Proxy.Set(Faults{Down: true})
	s.front.CloseClientConnections()
	s.stop()
	s.front.Close()
}

// Client returns a client that bypasses the proxy. The caller closes it.
func (s *Server) Client() (*bucket.Bucket, error) {
	u, err := bucket.Parse(s.DirectURL)
	if err != nil {
		return nil, err
	}
	return bucket.Open(u, bucket.Access{CredentialsFile: s.CredentialsFile})
}

// Open is Client for a test.
func (s *Server) Open(t testing.TB) *bucket.Bucket {
	t.Helper()
	b, err := s.Client()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.Close)
	return b
}

// Credentials returns the path of a file with S3Credentials.
func Credentials(t testing.TB) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "credentials")
	if err := os.WriteFile(file, []byte(S3Credentials), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// Double serves a Memory.
func Double(t testing.TB) *Server {
	m := NewMemory()
	direct := httptest.NewServer(m)
	s := &Server{DirectEndpoint: direct.URL, CredentialsFile: Credentials(t), stop: direct.Close}
	s.EnableVersioning = func() error {
		m.Versioning.Store(true)
		return nil
	}
	s.startProxy(m, S3URL)
	t.Cleanup(s.Close)
	return s
}

// SeaweedFS is StartSeaweedFS for a test with the tag slow.
func SeaweedFS(t testing.TB) *Server { return startReal(t, StartSeaweedFS, weed) }

// Azurite is StartAzurite for a test with the tag slow.
func Azurite(t testing.TB) *Server { return startReal(t, StartAzurite, azurite) }

// EachReal runs a subtest with each real server.
func EachReal(t *testing.T, test func(t *testing.T, s *Server)) {
	t.Run("SeaweedFS", func(t *testing.T) { test(t, SeaweedFS(t)) })
	t.Run("Azurite", func(t *testing.T) { test(t, Azurite(t)) })
}

func startReal(t testing.TB, start func(dir string) (*Server, error), programs ...string) *Server {
	t.Helper()
	for _, program := range programs {
		if _, err := os.Stat(installed(program)); err != nil {
			t.Skipf("%v: `scripts/need.sh buckets` installs it, if micromamba is on the PATH", err)
		}
	}
	s, err := start(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	return s
}

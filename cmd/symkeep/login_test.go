package main

import (
	"bytes"
	"crypto/tls"
	"encoding/json"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/auth/nodeauth"
	"symkeep/internal/catalog"
	"symkeep/node/nodetest/realnode"
	"symkeep/ops"
)

// A guardedServer has the certificates of a node, accepts one token, and records the tokens that it gets.
type guardedServer struct {
	*httptest.Server
	keys  *nodeauth.Keys
	token string

	mu  sync.Mutex
	got []string

	singleSignOn atomic.Bool

	logins atomic.Int32 // requests that a node would record as a login
}

func newGuardedServer(t *testing.T, ring nodeauth.Ring) *guardedServer {
	t.Helper()
	keys, err := nodeauth.Load(t.TempDir(), "n1", func() catalog.ClusterID { return "c1" })
	if err == nil {
		err = keys.Change(ring)
	}
	if err != nil {
		t.Fatal(err)
	}
	s := &guardedServer{keys: keys, token: access.NewSecret(access.API)}
	s.Server = httptest.NewUnstartedServer(s)
	s.Config.ErrorLog = log.New(io.Discard, "", 0)
	s.Listener = tls.NewListener(s.Listener, &tls.Config{GetCertificate: func(h *tls.ClientHelloInfo) (*tls.Certificate, error) { return keys.Certificate(h) }})
	s.Start()
	s.URL = strings.Replace(s.URL, "http:", "https:", 1)
	t.Cleanup(s.Close)
	return s
}

func (s *guardedServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	token := strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
	s.mu.Lock()
	s.got = append(s.got, token)
	s.mu.Unlock()
	w.Header().Set(api.HeaderNode, "n1")
	if r.URL.Path == "/api/v1/connect" {
		json.NewEncoder(w).Encode(api.ClientSettings{SingleSignOn: s.singleSignOn.Load()})
		return
	}
	if token != s.token {
		w.WriteHeader(http.StatusUnauthorized)
		json.NewEncoder(w).Encode(api.ErrorBody{Error: &api.Error{Code: api.CodeRefused, Message: "wrong token"}})
		return
	}
	if r.FormValue("login") == "true" {
		s.logins.Add(1)
	}
	json.NewEncoder(w).Encode(api.Identity{Role: catalog.RoleOperator, Label: "admin"})
}

func (s *guardedServer) hasSeen(token string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Contains(s.got, token)
}

func (s *guardedServer) caFile() string {
	return filepath.Join(filepath.Dir(s.keys.Path()), nodeauth.AuthorityFile)
}

// A person runs commands with a configuration folder of their own.
type person struct {
	t   *testing.T
	dir string
}

func newPerson(t *testing.T) person { return person{t, filepath.Join(t.TempDir(), "config")} }

func (p person) file() string { return filepath.Join(p.dir, "login.json") }

// run expects an exit status and a text in the output. Words before the command, such as A=b, are variables.
func (p person) run(status int, text string, args ...string) {
	p.t.Helper()
	env := map[string]string{"SYMKEEP_CONFIG_DIR": p.dir}
	for strings.Contains(args[0], "=") {
		name, value, _ := strings.Cut(args[0], "=")
		env[name], args = value, args[1:]
	}
	var out bytes.Buffer
	got := run(p.t.Context(), args, &out, &out, func(name string) (string, bool) { v, ok := env[name]; return v, ok })
	if got != status || !strings.Contains(out.String(), text) || strings.Contains(out.String(), string(access.API)) {
		p.t.Errorf("symkeep %q = exit status %d, %q, want %d, %q and no token", args, got, &out, status, text)
	}
}

func (p person) logIn(s *guardedServer) {
	p.t.Helper()
	p.run(0, "logged in to "+s.URL+" as admin (operator)", "SYMKEEP_TOKEN="+s.token, "login", s.URL, "--fingerprint", s.keys.Fingerprint())
}

func TestLoginAndLogout(t *testing.T) {
	s, p := newGuardedServer(t, nodeauth.Single(nodeauth.NewKey())), newPerson(t)
	p.run(ops.ExitUsage, "symkeep login URL", "token", "list")
	p.logIn(s)
	for path, want := range map[string]os.FileMode{p.dir: 0o700, p.file(): 0o600} {
		if fi, err := os.Stat(path); err != nil || runtime.GOOS != "windows" && fi.Mode().Perm() != want {
			t.Errorf("%s: %v, %v, want mode %v", path, fi, err, want)
		}
	}
	p.run(0, "there are no tokens", "token", "list")
	p.run(0, "there are no tokens", "token", "list", "--server", s.URL+"/")
	p.run(0, "there are no tokens", "token", "list", "--server", s.URL+"/ui/packages?product=app")
	p.run(ops.ExitUsage, "no server given", "token", "list", "--server", "")
	p.run(0, "logged out", "logout")
	p.run(0, "not logged in", "logout")
	p.run(ops.ExitUsage, "no server given", "token", "list")
	if left, err := os.ReadDir(p.dir); err != nil || len(left) > 0 {
		t.Errorf("after logout the folder has %v, %v, want nothing", left, err)
	}
}

func TestLoginIsRecordedOnce(t *testing.T) {
	s, p := newGuardedServer(t, nodeauth.Single(nodeauth.NewKey())), newPerson(t)
	p.run(0, "logged in", "SYMKEEP_TOKEN="+s.token, "login", s.URL, "--ca", s.caFile())
	p.run(0, "admin", "whoami")
	if got := s.logins.Load(); got != 1 {
		t.Errorf("the server has recorded %d logins, want 1", got)
	}
}

// TestLoginRefused expects that a failed login stores nothing, and that an authority that nobody has confirmed gets no token.
func TestLoginRefused(t *testing.T) {
	s, p := newGuardedServer(t, nodeauth.Single(nodeauth.NewKey())), newPerson(t)
	other := newGuardedServer(t, nodeauth.Single(nodeauth.NewKey()))
	token := "SYMKEEP_TOKEN=" + s.token
	p.run(ops.ExitUsage, "no URL given", "login")
	p.run(ops.ExitUsage, "run the command again with --fingerprint "+s.keys.Fingerprint(), token, "login", s.URL)
	p.run(ops.ExitUsage, "expected 64 hex digits", token, "login", s.URL, "--fingerprint", "abc")
	p.run(ops.ExitRefused, "has the fingerprint "+s.keys.Fingerprint(), token, "login", s.URL, "--fingerprint", other.keys.Fingerprint())
	p.run(ops.ExitFailure, "not trusted", token, "login", s.URL, "--ca", other.caFile())
	p.run(ops.ExitUnavailable, deadServer, token, "login", deadServer)
	p.run(ops.ExitFailure, "set SYMKEEP_CONFIG_DIR", "SYMKEEP_CONFIG_DIR=", token, "login", s.URL)
	if s.hasSeen(s.token) {
		t.Error("the server got the token")
	}
	p.run(ops.ExitRefused, "wrong token", "SYMKEEP_TOKEN="+other.token, "login", s.URL, "--ca", s.caFile())
	if _, err := os.Stat(p.dir); err == nil {
		t.Error("a failed login has stored something")
	}
}

func TestLoginNamesTokenPage(t *testing.T) {
	s, p := newGuardedServer(t, nodeauth.Single(nodeauth.NewKey())), newPerson(t)
	for _, singleSignOn := range []bool{false, true} {
		s.singleSignOn.Store(singleSignOn)
		out, _ := program(t, t.TempDir(), []string{"SYMKEEP_CONFIG_DIR=" + p.dir}, "login", s.URL, "--ca", s.caFile()).CombinedOutput()
		if strings.Contains(string(out), s.URL+"/ui/connect") != singleSignOn || strings.Contains(string(out), "ask an operator") == singleSignOn {
			t.Errorf("single sign-on: %t: login prints %q", singleSignOn, out)
		}
	}
}

// TestLoginForSourcesOnly has an open API, so only `symkeep debug` needs the token.
func TestLoginForSourcesOnly(t *testing.T) {
	t.Parallel()
	n, p := realnode.Start(t), newPerson(t)
	logIn := func(stdin, want string) {
		t.Helper()
		cmd := program(t, t.TempDir(), []string{"SYMKEEP_CONFIG_DIR=" + p.dir}, "login", n.URL)
		cmd.Stdin = strings.NewReader(stdin)
		if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), want) {
			t.Errorf("login = %v, want %q:\n%s", err, want, out)
		}
	}
	reader, err := n.Client.CreateToken(t.Context(), api.TokenRequest{Label: "ann", Role: catalog.RoleReader})
	if err != nil {
		t.Fatal(err)
	}
	logIn(reader.Secret, "without a token")
	if _, err := n.Client.SetAccess(t.Context(), api.AccessRequest{Sources: api.AccessToken}); err != nil {
		t.Fatal(err)
	}
	logIn("", "`symkeep debug` needs a token")
	logIn(reader.Secret, "as ann")
	logIn("", "as ann")
}

// TestLoginStaysWithItsServer uses a second server with the same authority, so that only the URL protects the token.
func TestLoginStaysWithItsServer(t *testing.T) {
	ring := nodeauth.Single(nodeauth.NewKey())
	s, other, p := newGuardedServer(t, ring), newGuardedServer(t, ring), newPerson(t)
	p.logIn(s)
	p.run(ops.ExitFailure, "not trusted", "token", "list", "--server", other.URL)
	p.run(ops.ExitRefused, "symkeep login", "SYMKEEP_SERVER="+other.URL, "token", "list", "--ca", s.caFile())
	p.run(ops.ExitRefused, "", "symstore", "del", "/i", "1", "/s", other.URL, "--ca", s.caFile())
	p.run(0, "there are no tokens", "token", "list", "--server", other.URL+","+s.URL, "--ca", s.caFile())
	if out, _ := program(t, t.TempDir(), []string{"SYMKEEP_CONFIG_DIR=" + p.dir}, "login", other.URL, "--ca", s.caFile()).CombinedOutput(); !bytes.Contains(out, []byte("no token given")) {
		t.Errorf("login at another server without a token: %s, want a refusal", out)
	}
	if other.hasSeen(s.token) {
		t.Error("the other server got the stored token")
	}
}

func TestPrecedenceOverLogin(t *testing.T) {
	s, p := newGuardedServer(t, nodeauth.Single(nodeauth.NewKey())), newPerson(t)
	other := newGuardedServer(t, nodeauth.Single(nodeauth.NewKey()))
	p.logIn(s)
	config := filepath.Join(t.TempDir(), "symkeep.yaml")
	if err := os.WriteFile(config, []byte("server: "+deadServer), 0o600); err != nil {
		t.Fatal(err)
	}
	p.run(ops.ExitUnavailable, deadServer, "token", "list", "--config", config)
	p.run(ops.ExitRefused, "wrong token", "SYMKEEP_TOKEN="+other.token, "token", "list")
	p.run(ops.ExitRefused, "cannot authenticate this CI job", "SYMKEEP_ID_TOKEN=a.b.c", "token", "list")
	p.run(ops.ExitFailure, "not trusted", "token", "list", "--ca", other.caFile())
	p.run(ops.ExitFailure, "data directory", "token", "list", "--data-dir", t.TempDir())
	p.run(0, "takes precedence over this login", "SYMKEEP_SERVER="+deadServer, "SYMKEEP_TOKEN="+s.token, "login", s.URL)
}

// TestLoginAgain has the cluster change its key, and the user pipe in a token as PowerShell does.
func TestLoginAgain(t *testing.T) {
	s, p := newGuardedServer(t, nodeauth.Single(nodeauth.NewKey())), newPerson(t)
	logIn := func(stdin string) {
		t.Helper()
		cmd := program(t, t.TempDir(), []string{"SYMKEEP_CONFIG_DIR=" + p.dir}, "login", s.URL+"/ui/", "--fingerprint", s.keys.Fingerprint())
		cmd.Stdin = strings.NewReader(stdin)
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("login: %v: %s", err, out)
		}
		p.run(0, "there are no tokens", "token", "list")
	}
	logIn("\ufeff" + s.token + "\r\n")
	if err := s.keys.Change(nodeauth.Single(nodeauth.NewKey())); err != nil {
		t.Fatal(err)
	}
	p.run(ops.ExitFailure, "symkeep login", "token", "list")
	p.run(ops.ExitUsage, "run the command again with --fingerprint", "login")
	logIn("") // keeps the token
}

func TestDamagedLogin(t *testing.T) {
	s, p := newGuardedServer(t, nodeauth.Single(nodeauth.NewKey())), newPerson(t)
	damage := func() {
		t.Helper()
		p.logIn(s)
		if err := os.Truncate(p.file(), 20); err != nil {
			t.Fatal(err)
		}
	}
	damage()
	p.run(ops.ExitUsage, "login.json is corrupt", "token", "list")
	p.run(0, "there are no tokens", "SYMKEEP_TOKEN="+s.token, "token", "list", "--server", s.URL, "--ca", s.caFile())
	damage()
	p.run(0, `"servers":[]`, "logout", "--json")
}

// TestLoginFile compares with the folder that the standard library chooses.
func TestLoginFile(t *testing.T) {
	for _, name := range []string{"XDG_CONFIG_HOME", "SYMKEEP_CONFIG_DIR"} {
		t.Setenv(name, "")
	}
	for _, name := range []string{"HOME", "AppData", "XDG_CONFIG_HOME"} {
		t.Setenv(name, t.TempDir())
		if dir, err := os.UserConfigDir(); err == nil && loginFile(os.LookupEnv) != filepath.Join(dir, "symkeep", "login.json") {
			t.Errorf("with %s: loginFile = %s, want a file in %s", name, loginFile(os.LookupEnv), dir)
		}
	}
}

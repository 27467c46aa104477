package ops

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/pflag"

	"symkeep/agent"
	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/textfile"
)

// Servers are the flags by which a command finds a cluster and is let in.
type Servers struct {
	urls  []string
	token TokenFlag
	ca    string

	serverSet bool // --server was set, even if it is empty
	debugger  bool // the command uses only the routes for debuggers

	local   bool   // there is a flag --data-dir
	dataDir string // of a node on this machine, instead of all others

	login    Login // stored by `symkeep login`; the flags take precedence
	loginErr error // why it could not be read

	first *atomic.Pointer[answering] // shared by copies
	dial  api.DialFunc               // nil except in tests

	keeps bool          // see KeepConnections
	kept  []*api.Client // nil until the first request
}

// InsteadOf annotates a flag with those that it takes the place of: environment and config file set it only if none
// of them has a value.
const InsteadOf = "symkeep_instead_of"

// Add adds --server, --token-file and --ca.
func (s *Servers) Add(f *pflag.FlagSet) {
	s.first = &atomic.Pointer[answering]{}
	f.StringSliceVar(&s.urls, "server", nil, "connect to the node at `URL`, such as https://symbols:8480; multiple URLs are tried in order (default: your saved login)")
	server := f.Lookup("server")
	server.Value, server.DefValue = serverFlag{server.Value.(listValue), s}, ""
	f.Var(&s.token, "token-file", "read the access token from `FILE` (or set SYMKEEP_TOKEN)")
	f.StringVar(&s.ca, "ca", "", "also trust the CA certificate in `FILE`, such as security/ca.crt from a node's data directory")
}

// A serverFlag is the value of --server. Through it, ServersOf finds the Servers of a command.
type serverFlag struct {
	listValue
	servers *Servers
}

type listValue interface {
	pflag.Value
	pflag.SliceValue
}

// ServersOf returns the servers of the command with these flags. If it has no --server, the result has no server.
func ServersOf(f *pflag.FlagSet) *Servers {
	if server := f.Lookup("server"); server != nil {
		return server.Value.(serverFlag).servers
	}
	return &Servers{}
}

// UseLogin gives a command the login that read returns, if the command has --server. Call it after all flags are set. An
// error of read is reported only if the command needs a server and has none.
func UseLogin(f *pflag.FlagSet, read func() (Login, error)) {
	s := ServersOf(f)
	if f.Lookup("server") == nil || s.dataDir != "" {
		return
	}
	s.login, s.loginErr = read()
	s.serverSet = f.Changed("server")
	if !s.serverSet { // an empty --server, as from an unset shell variable, stays an error
		s.urls = s.login.Servers
	}
}

// AddDataDir adds --data-dir, for the owner of a running node's data directory, who needs no token. Add comes first.
func (s *Servers) AddDataDir(f *pflag.FlagSet) {
	s.local = true
	f.StringVar(&s.dataDir, "data-dir", "", "connect without a token to the local node whose data directory is `DIR`, instead of using --server")
	f.SetAnnotation("data-dir", InsteadOf, []string{"server"})
	f.SetAnnotation("server", InsteadOf, []string{"data-dir"})
}

// FallBackToNode makes a command use the node that runs on dataDir, if it has no server, login or token. Call it after UseLogin.
func (s *Servers) FallBackToNode(dataDir string) {
	hasServer := s.serverSet || len(s.urls) > 0 || s.dataDir != "" || s.loginErr != nil
	if !hasServer && s.token == (TokenFlag{}) {
		s.dataDir = dataDir
	}
}

// AllowDebuggerToken lets a command that uses only the routes for debuggers log in as they do: with a token for debuggers, which
// may also end the URL.
func (s *Servers) AllowDebuggerToken() { s.debugger = true }

// UseDialer makes the clients open their connections with dial. Tests in virtual time need it.
func (s *Servers) UseDialer(dial api.DialFunc) { s.dial = dial }

// Given returns how many URLs --server or the login names.
func (s *Servers) Given() int { return len(s.urls) }

// Dial is Clients, beginning with a server that answers within a second.
func (s *Servers) Dial() ([]*api.Client, error) {
	if s.kept != nil {
		return s.firstToAnswer(s.kept), nil
	}
	clients, err := s.Clients()
	if err != nil {
		return nil, err
	}
	if s.keeps {
		s.kept = clients
	}
	return s.firstToAnswer(clients), nil
}

// KeepConnections makes a series of requests reuse their connections until release is called. The requests must not be concurrent.
func (s *Servers) KeepConnections() (release func()) {
	s.keeps = true
	return func() {
		for _, c := range s.kept {
			c.Close()
		}
		s.keeps, s.kept = false, nil
	}
}

// Clients returns a client for each URL of --server. A wrong token or
// file is found here, before any request.
func (s *Servers) Clients() ([]*api.Client, error) {
	if s.dataDir != "" {
		return s.dialLocal()
	}
	switch {
	case len(s.urls) > 0:
	case s.loginErr != nil:
		return nil, Usage("no server given, and the login cannot be read: %w", s.loginErr)
	case s.local:
		return nil, errmsg.New(ErrUsage, remedy.Say("set --server or SYMKEEP_SERVER, or --data-dir on a node, or run `symkeep login URL`"), "no server given")
	default:
		return nil, errmsg.New(ErrUsage, remedy.Say("set --server or SYMKEEP_SERVER, or run `symkeep login URL`"), "no server given")
	}
	token, authority, err := s.credentials()
	if err != nil {
		return nil, err
	}
	var clients []*api.Client
	for _, server := range distinct(s.urls) {
		c, err := s.client(server, token, authority)
		if err != nil {
			return nil, &ExitError{ExitUsage, err}
		}
		clients = append(clients, c)
	}
	return clients, nil
}

// credentials returns the token and the PEM text of the authority that the flags name. Either may be empty.
func (s *Servers) credentials() (token, authority string, err error) {
	if token, err = s.token.read(); err != nil {
		return "", "", &ExitError{ExitUsage, err}
	}
	if s.ca == "" {
		return token, "", nil
	}
	pem, err := textfile.ReadCertificates(s.ca)
	if err == nil && !x509.NewCertPool().AppendCertsFromPEM(pem) {
		err = fmt.Errorf("%s: no certificate found, expected PEM (-----BEGIN CERTIFICATE-----) or DER format", s.ca)
	}
	if err != nil {
		return "", "", Usage("ca: %w", err)
	}
	return token, string(pem), nil
}

// client returns a client for a server. If the login is for this server, it replaces an empty token or authority.
func (s *Servers) client(server, token, authority string) (*api.Client, error) {
	if base, secret, ok := strings.Cut(server, "/t/"); ok && s.debugger && access.IsSecret(secret) {
		server, token = base, secret
	}
	c, err := api.NewClient(server)
	if err != nil {
		return nil, err
	}
	if s.dial != nil {
		c.UseDialer(s.dial)
	}
	if s.login.covers(server) {
		token, authority = cmp.Or(token, s.login.Token), cmp.Or(authority, s.login.Authority)
	}
	use := c.UseToken
	if s.debugger {
		use = c.UseDebuggerToken
	}
	if token != "" {
		if err := use(token); err != nil {
			return nil, err
		}
	}
	if authority != "" {
		if err := c.TrustCA([]byte(authority)); err != nil {
			return nil, fmt.Errorf("CA certificate in the saved login: %w", err)
		}
	}
	return c, nil
}

// PushServers returns the servers for agent.Push, which chooses one that answers.
func (s *Servers) PushServers() (list []agent.Server, err error) {
	clients, err := s.Clients()
	for _, c := range clients {
		list = append(list, c)
	}
	return list, err
}

// answeredFor is how long a server that has answered is not asked again whether it does.
const answeredFor = 30 * time.Second

// An answering server is the one to ask first.
type answering struct {
	url  string
	last time.Time
}

// firstToAnswer puts the first server that answers within a second in front, and moves those before it to the end.
func (s *Servers) firstToAnswer(clients []*api.Client) []*api.Client {
	if len(clients) < 2 {
		return clients
	}
	front := func(i int) []*api.Client { return append(slices.Clone(clients[i:]), clients[:i]...) }
	if a := s.first.Load(); a != nil && time.Since(a.last) < answeredFor {
		if i := slices.IndexFunc(clients, func(c *api.Client) bool { return c.Base() == a.url }); i >= 0 {
			return front(i)
		}
	}
	i, found := api.FirstLive(context.Background(), clients)
	if found {
		s.first.Store(&answering{clients[i].Base(), time.Now()})
	}
	return front(i)
}

func (s *Servers) dialLocal() ([]*api.Client, error) {
	if len(s.urls) > 0 {
		return nil, Usage("--data-dir and --server cannot be used together")
	}
	for began := time.Now(); ; time.Sleep(startPoll) {
		c, err := api.NewLocalClient(s.dataDir)
		if err == nil {
			return []*api.Client{c}, nil
		}
		mayBeStarting := errors.Is(err, catalog.ErrUnavailable) || errors.Is(err, catalog.ErrNotFound)
		if !mayBeStarting || time.Since(began) >= startPatience {
			return nil, err
		}
	}
}

// A command may directly follow `docker run -d` or `systemctl start`, which return before the node has opened its socket.
const (
	startPatience = 3 * time.Second
	startPoll     = 50 * time.Millisecond
)

// A TokenFlag is the value of --token-file. The secret itself is no flag, because every user of a machine sees the
// flags of its processes.
type TokenFlag struct{ file, secret string }

// Set implements pflag.Value.
func (t *TokenFlag) Set(file string) error {
	*t = TokenFlag{file: file}
	return nil
}

// String implements pflag.Value.
func (t *TokenFlag) String() string { return t.file }

// Type implements pflag.Value.
func (t *TokenFlag) Type() string { return "string" }

// SetSecret takes the place of a file.
func (t *TokenFlag) SetSecret(secret string) { *t = TokenFlag{secret: secret} }

// read returns the secret, or "" if there is none. It reads the file once, which may be a pipe.
func (t *TokenFlag) read() (string, error) {
	if t.file == "" {
		return t.secret, nil
	}
	b, err := textfile.ReadSmall(t.file)
	if err != nil {
		return "", fmt.Errorf("token-file: %w", err)
	}
	secret := strings.TrimSpace(string(b))
	if secret == "" {
		return "", fmt.Errorf("token-file: %s is empty, expected a token", t.file)
	}
	t.SetSecret(secret)
	return secret, nil
}

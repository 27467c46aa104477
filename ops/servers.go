package ops

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/pflag"

	"symkeep/agent"
	"symkeep/internal/api"
	"symkeep/internal/symfile"
)

// Servers are the flags by which a command finds a cluster and is let in.
type Servers struct {
	urls  []string
	token TokenFlag
	ca    string

	local   bool   // there is a flag --data-dir
	dataDir string // of a node on this machine, instead of all others

	first *atomic.Pointer[answering] // shared by copies
}

// InsteadOf annotates a flag with those that it takes the place of: environment and config file set it only if none
// of them has a value.
const InsteadOf = "symkeep_instead_of"

// Add adds --server, --token-file and --ca.
func (s *Servers) Add(f *pflag.FlagSet) {
	s.first = &atomic.Pointer[answering]{}
	f.StringSliceVar(&s.urls, "server", nil, "`URL` of a node, such as https://symbols:8480; if you pass several, the command tries one after the other (required)")
	f.Var(&s.token, "token-file", "`FILE` with your access token; SYMKEEP_TOKEN may contain the token itself")
	f.StringVar(&s.ca, "ca", "", "`FILE` with a CA certificate to trust in addition to the system's; the data directory of a node has it in security/ca.crt")
}

// AddDataDir adds --data-dir, for the owner of a running node's data directory, who needs no token. Add comes first.
func (s *Servers) AddDataDir(f *pflag.FlagSet) {
	s.local = true
	f.StringVar(&s.dataDir, "data-dir", "", "data directory `DIR` of a node that runs on this machine, instead of --server and a token")
	f.SetAnnotation("data-dir", InsteadOf, []string{"server"})
	f.SetAnnotation("server", InsteadOf, []string{"data-dir"})
}

// Given returns how many URLs --server names.
func (s *Servers) Given() int { return len(s.urls) }

// Dial is Clients, beginning with a server that answers within a second.
func (s *Servers) Dial() ([]*api.Client, error) {
	clients, err := s.Clients()
	if err != nil {
		return nil, err
	}
	return s.firstToAnswer(clients), nil
}

// Clients returns a client for each URL of --server. A wrong token or
// file is found here, before any request.
func (s *Servers) Clients() ([]*api.Client, error) {
	if s.dataDir != "" {
		return s.dialLocal()
	}
	if len(s.urls) == 0 && s.local {
		return nil, Usage("no server given: set --server or SYMKEEP_SERVER, or --data-dir on a node")
	}
	clients, err := Dial(s.urls)
	if err != nil {
		return nil, err
	}
	secret, err := s.token.read()
	if err != nil {
		return nil, &ExitError{ExitUsage, err}
	}
	var ca []byte
	if s.ca != "" {
		if ca, err = symfile.ReadSmallText(s.ca); err != nil {
			return nil, &ExitError{ExitUsage, fmt.Errorf("ca: %w", err)}
		}
	}
	for _, c := range clients {
		if secret != "" {
			err = c.UseToken(secret)
		}
		if err == nil && ca != nil {
			if err = c.TrustCA(ca); err != nil {
				err = fmt.Errorf("ca: %s: %w", s.ca, err)
			}
		}
		if err != nil {
			return nil, &ExitError{ExitUsage, err}
		}
	}
	return clients, nil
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
		return nil, Usage("--data-dir and --server: wanted only one of them")
	}
	c, err := api.NewLocalClient(s.dataDir)
	if err != nil {
		return nil, err
	}
	return []*api.Client{c}, nil
}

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
	b, err := symfile.ReadSmallText(t.file)
	if err != nil {
		return "", fmt.Errorf("token-file: %w", err)
	}
	secret := strings.TrimSpace(string(b))
	if secret == "" {
		return "", fmt.Errorf("token-file: %s is empty, wanted a token", t.file)
	}
	t.SetSecret(secret)
	return secret, nil
}

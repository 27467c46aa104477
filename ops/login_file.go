package ops

import (
	"cmp"
	"encoding/json"
	"errors"
	"io/fs"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"

	"symkeep/internal/api"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/durable"
	"symkeep/internal/sys/textfile"
)

// A Login is what `symkeep login` stores. The zero value means that the user is not logged in.
type Login struct {
	Servers   []string `json:"servers"`
	Authority string   `json:"authority,omitempty"` // PEM; trusted only for Servers
	Token     string   `json:"token,omitempty"`     // sent only to Servers
}

// ReadLogin reads the file of a login. If path is empty or the file does not exist, it returns the zero value.
func ReadLogin(path string) (Login, error) {
	b, err := textfile.ReadSmall(path)
	switch {
	case path == "" || errors.Is(err, fs.ErrNotExist):
		return Login{}, nil
	case err != nil:
		return Login{}, err
	}
	var l Login
	if json.Unmarshal(b, &l) != nil || len(l.Servers) == 0 { // the error could quote the token
		return Login{}, errmsg.New(nil, remedy.Say("run `symkeep login URL` again"), "%s is corrupt", path)
	}
	return l, nil
}

// write replaces the file of a login. Only its owner can read it; on Windows it inherits that from the user's profile.
func (l Login) write(path string) error {
	b, err := json.MarshalIndent(l, "", "  ")
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	return durable.WriteFile(filepath.Dir(path), filepath.Base(path), append(b, '\n'))
}

// covers reports whether the login was stored for a server.
func (l Login) covers(server string) bool {
	want, ok := canonical(server)
	return ok && slices.ContainsFunc(l.Servers, func(s string) bool {
		got, _ := canonical(s)
		return got == want
	})
}

// canonical returns a form in which two spellings of a server's URL are equal. Scheme, user, port and path count,
// because each of them may lead to another server.
func canonical(server string) (text string, ok bool) {
	u, err := url.Parse(serverURL(server))
	if err != nil || u.Host == "" {
		return "", false
	}
	u.Host = net.JoinHostPort(strings.ToLower(u.Hostname()), cmp.Or(u.Port(), map[string]string{"http": "80", "https": "443"}[u.Scheme]))
	return u.String(), true
}

// servers returns the servers of the login, without any flags.
func (l Login) servers(dial api.DialFunc) *Servers {
	return &Servers{urls: l.Servers, login: l, debugger: true, dial: dial, first: &atomic.Pointer[answering]{}}
}

// shown returns the servers for people, without passwords.
func (l Login) shown() []string {
	var urls []string
	clients, _ := Login{Servers: l.Servers}.servers(nil).Clients()
	for _, c := range clients {
		urls = append(urls, c.Base())
	}
	return urls
}

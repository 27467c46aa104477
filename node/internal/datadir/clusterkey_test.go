package datadir_test

import (
	"bytes"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"symkeep/internal/auth/nodeauth"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/node/internal/datadir"
)

// newKeyFile writes a file that contains a key, with text before and after it.
func newKeyFile(t *testing.T, before, after string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "cluster.key")
	if err := os.WriteFile(path, []byte(before+strings.TrimSpace(nodeauth.Single(nodeauth.NewKey()).Secret())+after+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// TestFirstStart expects that a node without a cluster starts with the configured key, with a new one, or with none.
func TestFirstStart(t *testing.T) {
	key := newKeyFile(t, "", "")
	changing := newKeyFile(t, "plain\n", " accept") // as copied while the cluster was changing from no key to this key
	local := datadir.KeyConfig{PeerAddr: "127.0.0.1:1", GossipAddr: "127.0.0.1:2"}
	public := datadir.KeyConfig{PeerAddr: "0.0.0.0:1", GossipAddr: "127.0.0.1:2"}
	for _, tt := range []struct {
		name   string
		on     datadir.KeyConfig
		edit   func(*datadir.KeyConfig)
		secure bool
		says   string // part of the error or the log
	}{
		{"loopback", local, func(c *datadir.KeyConfig) { c.Founds = true }, false, ""},
		{"loopback, secure", local, func(c *datadir.KeyConfig) { c.Founds, c.Secure = true, true }, true, "created a cluster key"},
		{"public HTTP", local, func(c *datadir.KeyConfig) { c.Founds, c.HTTPAddr = true, ":3" }, true, "created a cluster key"},
		{"public HTTP, insecure", local, func(c *datadir.KeyConfig) { c.Founds, c.HTTPAddr, c.Insecure = true, ":3", true }, false, ""},
		{"public HTTP, joins a cluster without a key", local, func(c *datadir.KeyConfig) { c.HTTPAddr = ":3" }, false, ""},
		{"public", public, func(c *datadir.KeyConfig) { c.Founds = true }, true, "security/cluster.key"},
		{"public, with a key", public, func(c *datadir.KeyConfig) { c.Founds, c.File = true, key }, true, ""},
		{"public, with a key that was new", public, func(c *datadir.KeyConfig) { c.Founds, c.File = true, changing }, true, ""},
		{"public, insecure", public, func(c *datadir.KeyConfig) { c.Founds, c.Insecure = true, true }, false, "symkeep cluster secure"},
		{"join with a key", local, func(c *datadir.KeyConfig) { c.File = key }, true, ""},
		{"join, public, without a key", public, func(*datadir.KeyConfig) {}, false, "--cluster-key-file"},
		{"join, secure, without a key", local, func(c *datadir.KeyConfig) { c.Secure = true }, false, "--cluster-key-file"},
		{"no key in the file", local, func(c *datadir.KeyConfig) { c.File = os.Args[0] }, false, "cluster-key-file"},
		{"no file", local, func(c *datadir.KeyConfig) { c.File = key + ".gone" }, false, "cluster-key-file"},
		{"wrong variable", local, func(c *datadir.KeyConfig) { c.Text = "secret" }, false, "SYMKEEP_CLUSTER_KEY"},
		{"no key in the variable", local, func(c *datadir.KeyConfig) { c.Text = "plain" }, false, "SYMKEEP_CLUSTER_KEY"},
	} {
		c := tt.on
		c.DataDir = filepath.Join(t.TempDir(), "data")
		tt.edit(&c)
		if err := c.Check(); err != nil {
			if !errors.Is(err, catalog.ErrInvalid) || tt.says == "" || !strings.Contains(errmsg.Line(err), tt.says) {
				t.Errorf("%s: Check = %v, want %q", tt.name, err, tt.says)
			}
			if _, err := os.Stat(c.DataDir); err == nil {
				t.Errorf("%s: Check created the data directory", tt.name)
			}
			continue
		}
		secure, text := openKeys(t, c, false)
		if secure != tt.secure || !strings.Contains(text, tt.says) {
			t.Errorf("%s: with a key %t, want %t; the log wants %q: %s", tt.name, secure, tt.secure, tt.says, text)
		}
	}
}

// openKeys calls datadir.OpenKeys. It returns whether the node has a key, and the log.
func openKeys(t *testing.T, c datadir.KeyConfig, member bool) (secure bool, log string) {
	t.Helper()
	var out bytes.Buffer
	node := datadir.KeyUser{ID: "6f2b1c1e-54a8-4b7c-9d0e-3a5f7c9b1d2e", Cluster: func() catalog.ClusterID { return "" }, Member: member}
	keys, _, err := datadir.OpenKeys(c, node, slog.New(slog.NewTextHandler(&out, nil)))
	if err != nil {
		return false, errmsg.Line(err)
	}
	return keys.Ring().Secure(), out.String()
}

// TestConfinementOutlastsKey expects that a single node that gets its key stays closed to other machines, also after a restart, until
// it requires tokens. An operator can then open the API.
func TestConfinementOutlastsKey(t *testing.T) {
	c := datadir.KeyConfig{DataDir: t.TempDir(), HTTPAddr: ":1", PeerAddr: "127.0.0.1:2", GossipAddr: "127.0.0.1:3"}
	start := func(apiNeedsToken bool) *datadir.Confinement {
		t.Helper()
		single := datadir.KeyUser{Cluster: func() catalog.ClusterID { return "" }, Member: true, Single: true}
		keys, confinement, err := datadir.OpenKeys(c, single, slog.New(slog.DiscardHandler))
		if err != nil || !keys.Ring().Secure() {
			t.Fatalf("Open = %v, want a key", err)
		}
		if err := confinement.Update(apiNeedsToken); err != nil {
			t.Fatal(err)
		}
		return confinement
	}
	for _, step := range []struct{ apiNeedsToken, confined bool }{{false, true}, {false, true}, {true, false}, {false, false}} {
		if got := start(step.apiNeedsToken).Applies(); got != step.confined {
			t.Fatalf("%+v: confined = %t", step, got)
		}
	}
}

// TestMember expects that flags do not change the key of a member of a larger cluster.
func TestMember(t *testing.T) {
	c := datadir.KeyConfig{DataDir: t.TempDir(), PeerAddr: "127.0.0.1:1", GossipAddr: "127.0.0.1:2", File: newKeyFile(t, "", "")}
	if secure, log := openKeys(t, c, true); secure || !strings.Contains(log, "ignoring --secure and --cluster-key-file") {
		t.Errorf("a member without a key and --cluster-key-file: with a key %t, want false; the log: %s", secure, log)
	}
	c.PeerAddr = "0.0.0.0:1"
	if _, log := openKeys(t, c, true); !strings.Contains(log, "--insecure-cluster") {
		t.Errorf("a member without a key that others reach: %s, want --insecure-cluster demanded", log)
	}
	c.Insecure = true
	if secure, _ := openKeys(t, c, false); !secure {
		t.Error("a node that was in no cluster does not take the key")
	}
	if secure, log := openKeys(t, c, true); !secure || !strings.Contains(log, "ignoring --insecure-cluster") {
		t.Errorf("a member with a key and --insecure-cluster: with a key %t, want true; the log: %s", secure, log)
	}
	c.Insecure = false
	os.Remove(filepath.Join(c.DataDir, "security", nodeauth.KeyFile))
	if _, log := openKeys(t, c, true); !strings.HasSuffix(log, "is missing; copy it from another member") {
		t.Errorf("a member that has lost its key: %s, want only the advice to copy it", log)
	}
}

// TestOutdatedAuthorityFile starts a member whose ca.crt is missing, or has only the authority that earlier versions wrote.
func TestOutdatedAuthorityFile(t *testing.T) {
	c := datadir.KeyConfig{DataDir: t.TempDir(), Secure: true, Founds: true}
	path := filepath.Join(c.DataDir, "security", nodeauth.AuthorityFile)
	start := func(n datadir.KeyUser) []byte {
		t.Helper()
		n.Cluster = func() catalog.ClusterID { return "" }
		_, _, err := datadir.OpenKeys(c, n, slog.New(slog.DiscardHandler))
		b, readErr := os.ReadFile(path)
		if err := errors.Join(err, readErr); err != nil {
			t.Fatal(err)
		}
		return b
	}
	want := start(datadir.KeyUser{})
	for name, outdate := range map[string]func() error{
		"missing":         func() error { return os.Remove(path) },
		"earlier version": func() error { return os.WriteFile(path, want[bytes.LastIndex(want, []byte("-----BEGIN")):], 0o600) },
	} {
		if err := outdate(); err != nil {
			t.Fatal(err)
		}
		if got := start(datadir.KeyUser{Member: true}); !bytes.Equal(got, want) {
			t.Errorf("%s: ca.crt after a start:\n%s\nwant:\n%s", name, got, want)
		}
	}
}

func TestNextStepOutOfConfinement(t *testing.T) {
	c := datadir.KeyConfig{DataDir: t.TempDir(), HTTPAddr: "127.0.0.1:1", PeerAddr: "127.0.0.1:2", GossipAddr: "127.0.0.1:3"}
	member := datadir.KeyUser{Cluster: func() catalog.ClusterID { return "" }, Member: true}
	keys, confinement, err := datadir.OpenKeys(c, member, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	wantOnly := func(members int, want string) {
		t.Helper()
		got := confinement.NextStep(members).Text
		for _, step := range []string{"--secure", "cluster secure", "cluster access"} {
			if strings.Contains(got, step) != (step == want) {
				t.Errorf("NextStep(%d) = %q, want only %q", members, got, want)
			}
		}
	}
	wantOnly(1, "--secure")
	wantOnly(3, "cluster secure")
	if err := keys.Change(nodeauth.Single(nodeauth.NewKey())); err != nil {
		t.Fatal(err)
	}
	wantOnly(3, "cluster access")
}

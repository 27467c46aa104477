package node

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/testenv/memnet"
)

func TestConfigValidate(t *testing.T) {
	for _, tt := range []struct {
		name string
		edit func(*Config)
		want string // part of the error; empty: valid
	}{
		{"defaults", func(*Config) {}, ""},
		{"wildcard without advertise", func(c *Config) { c.HTTPAddr = ":8480" }, "--advertise"},
		{"peer beyond loopback", func(c *Config) { c.PeerAddr = "10.0.0.1:8481" }, "--insecure-cluster"},
		{"gossip wildcard", func(c *Config) { c.GossipAddr, c.Advertise = "0.0.0.0:8482", "h" }, "--insecure-cluster"},
		{"insecure said", func(c *Config) { c.PeerAddr, c.GossipAddr, c.InsecureCluster = "10.0.0.1:1", "10.0.0.1:2", true }, ""},
		{"key and insecure", func(c *Config) { c.ClusterKey, c.InsecureCluster = "x", true }, "cannot be combined"},
		{"no key to join", func(c *Config) { c.Join, c.Secure = []string{"127.0.0.1:1"}, true }, "--cluster-key-file"},
		{"no file", func(c *Config) { c.ClusterKeyFile = "no/such/file" }, "cluster-key-file"},
		{"public http", func(c *Config) { c.HTTPAddr, c.Advertise = ":8480", "h" }, ""},
		{"loopback for other hosts", func(c *Config) { c.PeerAddr, c.Advertise, c.InsecureCluster = ":8481", "localhost", true }, "loopback address"},
		{"loopback in other words", func(c *Config) { c.GossipAddr, c.Advertise, c.InsecureCluster = ":8482", "[::1]", true }, "loopback address"},
		{"loopback for this host", func(c *Config) { c.HTTPAddr, c.Advertise = ":8480", "localhost" }, ""},
		{"join and found", func(c *Config) { c.Join, c.NewCluster = []string{"a:1"}, Yes }, "cannot be combined"},
		{"join without port", func(c *Config) { c.Join = []string{"host"} }, "host:port"},
		{"replicas", func(c *Config) { c.Settings.Replicas = 0 }, "replicas 0"},
		{"mail without sender", func(c *Config) { c.Settings.MailTo = []string{"a@b"} }, "sender address"},
		{"mail to a list with semicolons", func(c *Config) { c.Settings.MailFrom, c.Settings.MailTo = "a@b", []string{"a@b; c@d"} }, "with commas"},
		{"mail to no address", func(c *Config) { c.Settings.MailFrom, c.Settings.MailTo = "a@b", []string{"a@b", "dev at corp"} }, `"dev at corp"`},
		{"mail from no address", func(c *Config) { c.Settings.MailFrom = "symkeep" }, `"symkeep"`},
		{"name with a blank", func(c *Config) { c.Name = "a b" }, "name"},
	} {
		c := DefaultConfig()
		tt.edit(&c)
		err := c.Validate()
		if tt.want == "" && err != nil || tt.want != "" && (err == nil || !strings.Contains(errmsg.Line(err), tt.want) || !errors.Is(err, catalog.ErrInvalid)) {
			t.Errorf("%s: Validate() = %v, want an ErrInvalid about %q", tt.name, err, tt.want)
		}
	}
}

func TestNewNeedsValidatorCommand(t *testing.T) {
	cfg := DefaultConfig()
	cfg.DataDir = filepath.Join(t.TempDir(), "data")
	if _, err := New(cfg); !errors.Is(err, catalog.ErrInvalid) || !strings.Contains(err.Error(), "ValidatorCommand") {
		t.Errorf("New(DefaultConfig()) = %v, want an ErrInvalid that names ValidatorCommand", err)
	}
	if _, err := os.Stat(cfg.DataDir); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("Stat(data directory) = %v, want that it does not exist", err)
	}
}

func TestFoundsCluster(t *testing.T) {
	for _, tt := range []struct {
		name string
		edit func(*Config)
		want bool
	}{
		{"loopback", func(*Config) {}, true},
		{"join", func(c *Config) { c.Join = []string{"a:1"} }, false},
		{"told not to", func(c *Config) { c.NewCluster = No }, false},
		{"public address", func(c *Config) { c.HTTPAddr = ":8480" }, true},
		{"public peer address", func(c *Config) { c.PeerAddr = ":8481" }, false},
		{"public address, told to", func(c *Config) { c.PeerAddr, c.NewCluster = ":8481", Yes }, true},
	} {
		c := DefaultConfig()
		tt.edit(&c)
		if got := c.foundsCluster(); got != tt.want {
			t.Errorf("%s: foundsCluster() = %v, want %v", tt.name, got, tt.want)
		}
	}
}

// TestFailedNodeConfirmsNothing: a node that stops itself may be wrong about all it
// knows, so it grants itself no lease while its requests end.
func TestFailedNodeConfirmsNothing(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n, _ := newLedgerNode(t)
		n.fail(errors.New("catalog diverged"))
		err := n.leader.ConfirmApplied(t.Context())
		if !errors.Is(err, catalog.ErrUnavailable) || !strings.Contains(err.Error(), "catalog diverged") {
			t.Errorf("confirmApplied of a node that stops = %v, want ErrUnavailable that says why", err)
		}
	})
}

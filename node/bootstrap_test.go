package node

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/testenv/memnet"
)

// TestCheckFindsOtherCluster joins clusters to each other, with every combination of cluster keys.
func TestCheckFindsOtherCluster(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		var nodes []*testNode
		addrs := []string{deadAddr(t)}
		for i, key := range []string{"", "", "17", "17", "42"} {
			n := newTestNode(t, fmt.Sprint("n", i))
			n.cfg.ClusterKey = strings.Repeat(key, 32)
			n.start()
			awaitHealthy(t, n)
			n.stay()
			n.halt()
			nodes, addrs = append(nodes, n), append(addrs, n.cfg.GossipAddr)
		}
		for _, n := range nodes {
			n.cfg.Join = addrs
			n.start()
		}
		time.Sleep(time.Second)
		for _, n := range nodes {
			report, err := n.reporter.CheckCluster(t.Context())
			found := slices.DeleteFunc(report.Checks, func(c api.CheckResult) bool { return c.Check != "join" || c.Level != api.CheckError })
			if err != nil || len(found) != len(nodes)-1 {
				t.Errorf("%s: join errors = %+v, %v, want one for each other cluster", n.cfg.Name, found, err)
			}
			if log := n.log.tail(1 << 20); !strings.Contains(log, "start the node with an empty --data-dir") {
				t.Errorf("%s: log = %s, want the reason why it does not join", n.cfg.Name, log)
			}
		}

		keyless := nodes[0]
		keyless.halt()
		keyless.cfg.Join, keyless.cfg.ClusterKey = []string{nodes[2].cfg.GossipAddr}, nodes[2].cfg.ClusterKey
		_, err := New(keyless.cfg)
		wantError(t, "a single node with the address and the key of another cluster", err, catalog.ErrInvalid)
		keyless.cfg.Join, keyless.cfg.ClusterKey = nil, ""
		keyless.start()
		if keyless.keys.Ring().Secure() {
			t.Error("the node has kept the other cluster's key")
		}
		keyless.halt()
		keyless.cfg.Join, keyless.cfg.ClusterKey = addrs[:1], nodes[2].cfg.ClusterKey
		keyless.start()
		if !keyless.keys.Ring().Secure() {
			t.Error("a first node whose join addresses are still unused has not taken its key")
		}
	})
}

func TestStandalone(t *testing.T) {
	for name, tt := range map[string]struct {
		edit   func(*Config)
		founds bool
	}{
		"only the HTTP address": {func(*Config) {}, true},
		"advertise":             {func(c *Config) { c.Advertise = "sym-a" }, true},
		"insecure":              {func(c *Config) { c.InsecureCluster = true }, true},
		"all addresses":         {func(c *Config) { c.PeerAddr, c.GossipAddr = "192.0.2.1:8481", "192.0.2.1:8482" }, true},
		"join":                  {func(c *Config) { c.Join = []string{"sym-a:8482"} }, false},
		"no cluster":            {func(c *Config) { c.NewCluster = No }, false},
		"a member's settings":   {func(c *Config) { c.PeerAddr, c.Advertise, c.ClusterKey = ":8481", "sym-a", "17" }, false},
	} {
		c := DefaultConfig()
		c.DataDir, c.HTTPAddr = t.TempDir(), ":8480"
		tt.edit(&c)
		c.applyStandalone()
		if c.foundsCluster() != tt.founds {
			t.Errorf("%s: creates a cluster: %t", name, c.foundsCluster())
		}
		if err := c.Validate(); tt.founds && err != nil {
			t.Errorf("%s: Validate = %v", name, err)
		}
	}
	memnet.Simulate(t, func(t *testing.T) {
		n := newTestNode(t, "single")
		n.cfg.HTTPAddr = "192.0.2.1:0" // a wildcard needs the resolver, which cannot run in virtual time
		for range 2 {
			n.start()
			awaitHealthy(t, n)
			if !n.settings().Access.API {
				t.Error("the node does not require tokens")
			}
			n.halt()
		}

		member := startSecure(t, 2)[1]
		member.halt()
		n.cfg.DataDir, n.cfg.HTTPAddr = member.cfg.DataDir, ":8480"
		_, err := New(n.cfg)
		wantError(t, "a member without its settings", err, catalog.ErrInvalid)
	})
}

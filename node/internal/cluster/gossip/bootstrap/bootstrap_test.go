package bootstrap

import (
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"syscall"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/node/internal/cluster/gossip"
)

type responses = []gossip.Response

var threeNodes = Settings{Expect: 3, Cluster: catalog.DefaultSettings()}

// founder returns an empty node whose ID is its name.
func founder(name string, nominee catalog.NodeID) gossip.Meta {
	m := gossip.Meta{NodeID: catalog.NodeID(name), Name: name, Flags: gossip.Bootstrapping, Bootstrap: threeNodes.Announcement()}
	m.Bootstrap.Nominee = nominee
	return m
}

func alive(m gossip.Meta) gossip.Peer {
	return gossip.Peer{Meta: m, State: gossip.Alive, GossipAddr: m.Name + ":8482"}
}

// decide returns why the observing node must not create a cluster, or nil.
func decide(o observation, previous []gossip.Meta) error {
	listed, err := o.emptyNodes(previous)
	if err != nil {
		return err
	}
	return o.checkChosen(listed)
}

// TestDecision changes one thing about the three empty nodes b, c and d, as seen by b, which would create the cluster.
func TestDecision(t *testing.T) {
	refused := gossip.Response{Addr: "10.0.0.9:8482", Err: syscall.ECONNREFUSED}
	noSuchHost := gossip.Response{Err: &net.OpError{Err: &net.DNSError{IsNotFound: true}}}
	unlisted := func(name string, edit func(*gossip.Peer)) func(*observation) {
		return func(o *observation) {
			p := alive(founder(name, "b"))
			edit(&p)
			o.peers = append(o.peers, p)
		}
	}
	listed := func(name string, edit func(*gossip.Meta)) func(*observation) {
		return func(o *observation) {
			m := founder(name, "b")
			edit(&m)
			o.responses[name], o.peers = responses{{Node: m}}, append(o.peers, alive(m))
		}
	}
	flags := func(edit func(*Settings)) func(*observation) {
		s := threeNodes
		edit(&s)
		return listed("e", func(m *gossip.Meta) { m.Bootstrap = s.Announcement() })
	}
	restoring := func(from string) gossip.Bootstrap {
		return Settings{Expect: 3, Cluster: threeNodes.Cluster, Restore: true, RestoreFrom: from}.Announcement()
	}
	onlyJoins := func(m *gossip.Meta) { m.Flags, m.Bootstrap = 0, gossip.Bootstrap{} }
	for _, tt := range []struct {
		name string
		edit func(*observation)
		want string // part of the reason to wait; empty if b creates the cluster
	}{
		{"all empty", func(*observation) {}, ""},
		{"the list omits this node", func(o *observation) { delete(o.responses, "b") }, ""},
		{"no IPv6 listener", func(o *observation) {
			o.responses["d"] = append(o.responses["d"], gossip.Response{Addr: "[::1]:8482", Err: refused.Err})
		}, ""},
		{"no further nodes", func(o *observation) { o.others["all"] = responses{noSuchHost} }, ""},
		{"the first node only joins", listed("a", onlyJoins), ""},
		{"the first node is not listed", unlisted("a", func(*gossip.Peer) {}), ""},
		{"an unlisted node lists only c", unlisted("e", func(p *gossip.Peer) { p.Bootstrap.Nominee = "c" }), ""},
		{"the first node was replaced", unlisted("a", func(p *gossip.Peer) { p.State, p.Bootstrap = gossip.Dead, restoring("") }), ""},

		{"too few nodes", func(o *observation) { delete(o.responses, "d") }, "found 2 of the 3"},
		{"one node under two names", func(o *observation) { o.responses["d"] = o.responses["c"] }, "found 2 of the 3"},
		{"a fourth address is down", func(o *observation) { o.responses["e"] = responses{refused} }, "waiting for e to respond"},
		{"a fourth name is unknown", func(o *observation) { o.responses["e"] = responses{noSuchHost} }, "waiting for e to respond"},
		{"one address of a name is down", func(o *observation) { o.responses["d"] = append(o.responses["d"], refused) }, "waiting for d to respond"},
		{"a node is unknown to gossip", func(o *observation) { o.peers = o.peers[:1] }, "waiting for gossip from d"},
		{"a listed member", func(o *observation) { o.responses["d"][0].Cluster = "x" }, "already exists"},
		{"a further member", func(o *observation) { o.others["all"] = responses{{Cluster: "x"}} }, "already exists"},
		{"a further node is down", func(o *observation) { o.others["all"] = responses{refused} }, "all nodes at all"},
		{"a dead member", unlisted("e", func(p *gossip.Peer) { p.ClusterID, p.State = "x", gossip.Dead }), "start it again"},
		{"members are calling", func(o *observation) { o.called = true }, "are connecting"},
		{"another node is first", listed("a", func(*gossip.Meta) {}), "waiting for node a"},
		{"the same name twice", listed("a", func(m *gossip.Meta) { m.Name = "b" }), "waiting for node b"},
		{"a node has not nominated", func(o *observation) { o.responses["d"][0].Node.Bootstrap.Nominee = "" }, "node d to confirm"},
		{"a node nominates another", func(o *observation) { o.responses["d"][0].Node.Bootstrap.Nominee = "c" }, "join addresses differ"},
		{"a second group of founders", unlisted("e", func(p *gossip.Peer) { p.Bootstrap.Nominee = "e" }), "join addresses differ"},
		{"no list names this node", func(o *observation) {
			delete(o.responses, "b")
			o.responses["c"][0].Node.Bootstrap.Nominee, o.responses["d"][0].Node.Bootstrap.Nominee = "c", "c"
		}, "no node lists this one"},

		{"another number of nodes", flags(func(s *Settings) { s.Expect = 4 }), "--bootstrap-expect 4, but this node has 3"},
		{"another number of replicas", flags(func(s *Settings) { s.Cluster.Replicas = 1 }), "--replicas 1, but this node has 3"},
		{"other recipients", flags(func(s *Settings) { s.Cluster.MailTo = []string{"ops@example.org"} }), "--mail-to"},
		{"a listed node restores", flags(func(s *Settings) { s.Restore = true }), "node e has --restore-from"},
		{"an unlisted node restores", unlisted("e", func(p *gossip.Peer) { p.Bootstrap = restoring("s3://a") }), "node e has --restore-from"},
		{"only this node restores", func(o *observation) { o.self.Bootstrap = restoring("s3://a") }, "has no --restore-from"},
		{"another bucket", func(o *observation) {
			o.self.Bootstrap = restoring("s3://a")
			o.responses["b"][0].Node, o.responses["c"][0].Node.Bootstrap = o.self, restoring("s3://b")
		}, "node c has a different --restore-from"},
	} {
		b, c, d := founder("b", "b"), founder("c", "b"), founder("d", "b")
		o := observation{
			self: b, peers: []gossip.Peer{alive(c), alive(d)},
			responses: map[string]responses{"b": {{Node: b}}, "c": {{Node: c}}, "d": {{Node: d}}}, others: map[string]responses{},
		}
		tt.edit(&o)
		if err := decide(o, nil); (err == nil) != (tt.want == "") || err != nil && !strings.Contains(errmsg.Line(err), tt.want) {
			t.Errorf("%s: %v, want %q", tt.name, err, tt.want)
		}
	}
}

// TestNomineeLeavesHostname has one join address for all nodes, which stops resolving to the nominee. That node may have created the
// cluster, so the others wait until a node has taken its place.
func TestNomineeLeavesHostname(t *testing.T) {
	previous := []gossip.Meta{founder("a", "a"), founder("b", "a"), founder("c", "a"), founder("d", "a")}
	for names, creates := range map[string]bool{"bcd": false, "bcde": true} {
		o := observation{self: founder("b", "b"), responses: map[string]responses{}}
		for _, name := range strings.Split(names, "") {
			o.responses["all"] = append(o.responses["all"], gossip.Response{Node: founder(name, "b")})
			o.peers = append(o.peers, alive(founder(name, "b")))
		}
		if err := decide(o, previous); (err == nil) != creates {
			t.Errorf("nodes %s: %v, want a new cluster: %t", names, err, creates)
		}
	}
}

// TestRandomJoinLists gives each of five nodes its own join list. At most one node may be chosen, and some list must name it. If the
// lists are complete, with or without the node itself, one must be chosen.
func TestRandomJoinLists(t *testing.T) {
	random, names := rand.New(rand.NewPCG(1, 2)), []string{"a", "b", "c", "d", "e"}
	for range 1000 {
		nodes, lists, named, complete := map[string]gossip.Meta{}, map[string][]string{}, map[string]bool{}, true
		omitted := random.Float64()
		for _, name := range names {
			nodes[name] = founder(name, "")
			for _, other := range names {
				if random.Float64() >= omitted {
					lists[name], named[other] = append(lists[name], other), true
				} else if other != name {
					complete = false
				}
			}
		}
		observe := func(name string) observation {
			o := observation{self: nodes[name], responses: map[string]responses{}}
			for _, other := range lists[name] {
				o.responses[other] = responses{{Node: nodes[other]}}
			}
			for _, other := range slices.Sorted(maps.Keys(nodes)) {
				if other != name {
					o.peers = append(o.peers, alive(nodes[other]))
				}
			}
			return o
		}
		for _, name := range names {
			listed, err := observe(name).emptyNodes(nil)
			if err != nil {
				t.Fatal(err)
			}
			nodes[name] = founder(name, firstFounder(listed).NodeID)
		}
		chosen := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return decide(observe(name), nil) != nil })
		if len(chosen) > 1 || len(chosen) == 1 && !named[chosen[0]] || len(chosen) == 0 && complete {
			t.Fatalf("the lists %v choose %v", lists, chosen)
		}
	}
}

package node

import (
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/notify"
	"symkeep/internal/render/remedy"
	protocol "symkeep/internal/upstream"
	"symkeep/node/internal/serve/upstream"
)

// openUpstreams opens the cache of files from upstreams. The stores and the clients of the node must be open.
func (n *Node) openUpstreams() (*upstream.Service, error) {
	return upstream.Open(upstream.Config{
		Self: n.id.Node, Catalog: n.fsm, Members: n.members, Peers: n.peers, Store: n.blobs, CacheBytes: n.cfg.UpstreamCacheBytes, Logger: n.log,
		Child:       n.childRunner(),
		PrivacyOf:   func(name string) catalog.Privacy { return n.explainer.PrivacyOf(name) },
		Environment: protocol.Environment{UserAgent: "symkeep", Dial: n.cfg.network.dial, Secret: n.upstreamSecret},
	})
}

func (n *Node) upstreamSettings() upstream.Settings {
	return upstream.Settings{Service: n.upstreams, Node: n.name, Leader: n.leader, AwaitVisible: n.locator.AwaitVisible, FindKeys: n.explainer.FindKeys}
}

func (n *Node) upstreamSecret(name string) (string, error) {
	if n.cfg.UpstreamSecretsFile == "" {
		return "", errmsg.New(nil, remedy.Say("start it with --upstream-secrets FILE, and add the line %q to FILE", name+" SECRET"),
			"node %s has no secret %q", n.name, name)
	}
	return notify.SecretFile(n.cfg.UpstreamSecretsFile).Secret(name)
}

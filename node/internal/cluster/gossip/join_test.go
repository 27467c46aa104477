package gossip_test

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"symkeep/internal/auth/nodeauth"
	"symkeep/internal/errmsg"
	"symkeep/node/internal/cluster/gossip"
)

func TestJoinWrongPort(t *testing.T) {
	web := httptest.NewTLSServer(http.NotFoundHandler())
	defer web.Close()
	addr := web.Listener.Addr().String()
	for name, key := range map[string]nodeauth.Key{"no key": nodeauth.Plain, "a key": nodeauth.NewKey()} {
		n := run(t, gossip.Config{Self: self(clusterA, nodeA), Keys: keysOf(t, nodeA, nodeauth.Single(key))})
		_, err := n.Join(t.Context(), []string{addr})
		want := addr + " does not respond to gossip; check that this is a member's gossip port (8482 by default)"
		if err == nil || errmsg.Line(err) != want {
			t.Errorf("Join with %s = %v, want %q", name, err, want)
		}
	}
}

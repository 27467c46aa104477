package importer_test

import (
	"net/http"
	"os"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/node/nodetest/realnode"
)

func TestMain(m *testing.M) { os.Exit(realnode.Main(m)) }

// A cluster is a simulated node behind a proxy.
type cluster struct {
	*realnode.Node
	t   *testing.T
	url string // of the proxy

	intercept realnode.Intercept // set it only while no import runs
}

func newCluster(t *testing.T) *cluster {
	c := &cluster{Node: realnode.Simulate(t), t: t}
	proxy := c.Proxy(t, func(w http.ResponseWriter, r *http.Request) bool {
		return c.intercept != nil && c.intercept(w, r)
	})
	c.url = proxy.URL
	return c
}

func (c *cluster) purge(id catalog.PackageID) {
	c.t.Helper()
	if err := c.Client.Purge(c.t.Context(), id, api.DeleteRequest{By: "test"}); err != nil {
		c.t.Errorf("purge %s: %v", id, err)
	}
}

// forgetFiles hides the list of files of a package, which purges in old versions dropped.
func (c *cluster) forgetFiles(id catalog.PackageID) {
	c.intercept = func(w http.ResponseWriter, r *http.Request) bool {
		if r.URL.Path != "/api/v1/packages/"+string(id)+"/files" {
			return false
		}
		realnode.Rewrite(c.Node, w, r, func(page *api.FilesPage) { *page = api.FilesPage{} })
		return true
	}
}

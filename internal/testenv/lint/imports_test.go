package lint_test

import (
	"path"
	"slices"
	"strings"
	"testing"
)

// layers lists the components from the bottom up. A component is a directory with its subdirectories. It may import its own packages
// and those of lower layers, but no other component in its layer.
var layers = [][]string{
	// The tests of every package may import these.
	{"internal/testenv/syncfault", "internal/testenv/tooltest"},
	{"internal/render/remedy"},
	{"internal/errmsg"},
	{
		"docs", "internal/api/health", "internal/symid", "internal/sys", "internal/testenv/crawler", "internal/testenv/freeport",
		"internal/testenv/fulltest", "internal/testenv/memnet",
	},
	{"internal/catalog", "internal/store/cab", "internal/symfile", "internal/testenv/locktest"},
	{
		"internal/api/upload", "internal/auth/access", "internal/auth/audit", "internal/auth/nodeauth", "internal/auth/oidc",
		"internal/crash/addrmap", "internal/crash/paste", "internal/crash/profiles", "internal/files/container", "internal/files/distro",
		"internal/files/exported", "internal/store/bucket", "internal/store/diskcache", "internal/store/lineage",
		"internal/store/packing", "internal/testenv/released", "internal/upstream",
	},
	{"internal/files/embedded"},
	{
		"internal/api", "internal/files/pool", "internal/files/sourcebundle", "internal/files/srcindex", "internal/files/symstore",
		"internal/serve/share", "internal/store/blobstore", "internal/store/bucket/repo", "internal/validate",
	},
	{"internal/serve/misses"},
	{
		"internal/crash/cause", "internal/crash/loaded", "internal/crash/signature", "internal/crash/unwind",
		"internal/files/extract", "internal/files/walk", "internal/peerapi", "internal/serve/deliver", "internal/serve/ranking",
		"internal/serve/requestlog", "internal/store/bucket/download", "internal/store/bucket/source",
	},
	{"internal/crash/texts", "internal/render"},
	{"internal/crash/dumps"},
	{"agent", "internal/crash/inputs", "internal/notify", "internal/webui", "raftfsm", "replication", "symhttp"},
	{"node/internal/child", "node/internal/datadir"},
	{"node/internal/cluster", "node/internal/crash"},
	{"node/internal/blobs", "node/internal/bucketbackup", "node/internal/push", "node/internal/serve", "node/internal/tokens"},
	{"node/internal/packages", "node/internal/report", "node/offline"},
	{"node/internal/notifications"},
	{"node/internal/settings"},
	{"node/nodetest"},
	{"node", "ops"},
	{"cmd"},
	{"e2e", "node/nodetest/realnode"},
	{"internal/testenv/lint"},
}

// importers lists the only components or packages that may import a dependency.
var importers = map[string][]string{
	"github.com/hashicorp/memberlist":  {"node/internal/cluster/gossip", "node/internal/cluster/gossip/gossiptest"},
	"github.com/hashicorp/raft":        {"raftfsm", "node", "node/internal/cluster", "node/internal/report", "node/nodetest", "node/offline", "e2e"},
	"github.com/hashicorp/raft-boltdb": {"raftfsm", "node/internal/cluster/raftstore"},
	"github.com/valyala/fasthttp":      {"symhttp", "node", "node/nodetest/partstest", "node/nodetest/realnode", "e2e"}, // node and its helpers only to prepare virtual time
	"github.com/spf13/cobra":           {"cmd", "ops"},
	"github.com/spf13/pflag":           {"cmd", "ops"},
	"github.com/wneessen/go-mail":      {"internal/notify"},
	"github.com/minio/minio-go":        {"internal/store/bucket"},
	"github.com/Azure":                 {"internal/store/bucket"},
	"github.com/AzureAD":               {"internal/store/bucket"},
	"github.com/yuin/goldmark":         {"internal/webui"},
	"github.com/coreos/go-oidc":        {"internal/auth/oidc"},
}

// layerOf returns the index of a component in layers, or -1.
func layerOf(component string) int {
	return slices.IndexFunc(layers, func(layer []string) bool { return slices.Contains(layer, component) })
}

// componentOf returns the nearest directory that is listed in layers. Each area below node must be listed itself.
func componentOf(dir string) string {
	for d := dir; d != "."; d = path.Dir(d) {
		if layerOf(d) >= 0 && (d != "node" || dir == d) {
			return d
		}
	}
	return dir
}

func within(dir, prefix string) bool {
	return dir == prefix || strings.HasPrefix(dir, prefix+"/")
}

func TestImportDirection(t *testing.T) {
	for _, f := range sources(t) {
		if path.Base(f.path) == "example_test.go" {
			continue // an example combines packages as a program in another module does
		}
		from := componentOf(f.dir())
		layer := layerOf(from)
		if layer < 0 {
			t.Errorf("%s: %s is in no layer: move the code into a component, or add it to the layers", f.path, from)
			continue
		}
		for _, imp := range f.imports {
			dir, ours := strings.CutPrefix(imp, module+"/")
			if strings.HasSuffix(f.path, "_test.go") && within(dir, "node/nodetest") {
				continue // the helpers run a node, or stand in for its parts
			}
			if to := componentOf(dir); ours && to != from && layerOf(to) >= layer {
				t.Errorf("%s: %s imports %s, which is not in a lower layer; declare an interface and let node connect them", f.path, from, to)
			}
		}
	}
}

func TestRestrictedDependencies(t *testing.T) {
	for _, f := range sources(t) {
		for _, imp := range f.imports {
			for dep, allowed := range importers {
				if within(imp, dep) && !slices.Contains(allowed, componentOf(f.dir())) && !slices.Contains(allowed, f.dir()) {
					t.Errorf("%s: imports %s, which only %s may import", f.path, imp, strings.Join(allowed, " and "))
				}
			}
		}
	}
}

// The rules must be able to fail: a rule that matches nothing guards nothing.
func TestRulesApply(t *testing.T) {
	seen := map[string]bool{}
	for _, f := range sources(t) {
		seen[componentOf(f.dir())] = true
		for _, imp := range f.imports {
			for dep := range importers {
				if within(imp, dep) {
					seen[dep] = true
				}
			}
		}
	}
	for _, component := range slices.Concat(layers...) {
		if !seen[component] {
			t.Errorf("%s has no Go file: remove it from the layers, or correct it", component)
		}
	}
	for dep := range importers {
		if !seen[dep] {
			t.Errorf("nothing imports %s: remove it from the importers, or correct it", dep)
		}
	}
}

package lint_test

import (
	"path"
	"strings"
	"testing"
)

// ranks is the one direction of imports: a room may import rooms of a lower rank
// and its own packages. Rooms of one rank never see each other.
var ranks = map[string]int{
	"internal/testenv/tooltest": -1, "internal/testenv/syncfault": -1, // the tests of every package may import them

	"internal/sys": 0, "internal/testenv/freeport": 0, "internal/testenv/fulltest": 0, "internal/testenv/memnet": 0, "internal/symid": 0, "internal/api/health": 0, "docs": 0,

	"internal/symfile": 1, "internal/store/cab": 1, "internal/catalog": 1, "internal/serve/misses": 1, "internal/testenv/locktest": 1,

	"internal/files/container": 2, "internal/auth/nodeauth": 2, "internal/auth/access": 2, "internal/auth/audit": 2, "internal/auth/oidc": 2,
	"internal/api/upload": 2, "internal/upstream": 2, "internal/store/diskcache": 2, "internal/crash/addrmap": 2, "internal/store/bucket": 2,
	"internal/crash/paste": 2, "internal/crash/profiles": 2, "internal/files/exported": 2, "internal/store/lineage": 2,

	"internal/validate": 3, "internal/store/blobstore": 3, "internal/api": 3, "node/internal/gossip": 3, "node/internal/verdictcache": 3,
	"internal/serve/share": 3, "internal/files/symstore": 3, "internal/files/srcindex": 3, "internal/files/sourcebundle": 3,
	"node/internal/unfinished": 3, "internal/store/bucket/repo": 3, "internal/store/bucket/download": 4,

	"internal/files/extract": 4, "internal/files/walk": 4, "internal/crash/loaded": 4, "internal/crash/cause": 4, "internal/crash/unwind": 4,
	"internal/crash/signature":  4,
	"internal/serve/requestlog": 4, "internal/serve/deliver": 4, "internal/serve/ranking": 4, "internal/peerapi": 4,

	"internal/crash/texts": 5, "internal/render": 5, "internal/crash/dumps": 6,

	"internal/notify": 7, "internal/webui": 7, "raftfsm": 7, "replication": 7, "symhttp": 7, "agent": 7, "internal/crash/inputs": 7,

	"node/cluster": 8, // what the other parts of a node use it through
	"node/datadir": 8, "node/programs": 8, "node/liblog": 8, "node/suspend": 8, "node/clusterkey": 8, "node/internal/livepeers": 8,
	"node/internal/membudget": 8,

	"node/child": 9, "node/members": 9, "node/peernet": 9, "node/raftstore": 9, "node/internal/releases": 9, "node/internal/deletion": 9, "node/internal/bucketbackup/savedcatalog": 9,

	"node/diskwatch": 10, "node/explain": 10, "node/ingest": 10, "node/leader": 10, "node/lookup": 10, "node/offline": 10, "node/tokens": 10,
	"node/shares": 10, "node/retention": 10, "node/statistics": 10, "node/validation": 10, "node/upstream": 10, "node/chunks": 10,
	"node/symbolicate": 10, "node/stacks": 10, "node/internal/bucketbackup": 10, "node/internal/heartbeat": 10, "node/internal/providers": 10,

	"node/membership": 11, "node/missing": 11, "node/internal/history": 11, "node/packages": 11,
	"node/report": 12,

	"node": 13, "ops": 13,
	"cmd": 14,
	"e2e": 15,

	"internal/testenv/lint": 16,
}

// doors are the only rooms that may import a dependency.
var doors = map[string][]string{
	"github.com/hashicorp/memberlist":  {"node/internal/gossip"},
	"github.com/hashicorp/raft":        {"raftfsm", "node", "node/cluster", "node/internal/heartbeat", "node/leader", "node/liblog", "node/membership", "node/offline", "node/peernet", "node/raftstore", "node/report", "e2e"}, // tests write logs of their own
	"github.com/hashicorp/raft-boltdb": {"raftfsm", "node/raftstore"},
	"github.com/valyala/fasthttp":      {"symhttp", "node", "e2e"}, // only the tests of node, to prepare virtual time
	"github.com/spf13/cobra":           {"cmd", "ops"},
	"github.com/spf13/pflag":           {"cmd", "ops"},
	"github.com/wneessen/go-mail":      {"internal/notify"},
	"github.com/minio/minio-go":        {"internal/store/bucket"},
	"github.com/Azure":                 {"internal/store/bucket"},
	"github.com/AzureAD":               {"internal/store/bucket"},
	"github.com/yuin/goldmark":         {"internal/webui"},
	"github.com/coreos/go-oidc":        {"internal/auth/oidc"},
}

// room returns the room that the directory is in: the nearest directory with a rank. Below node, each part needs a rank of its own.
func room(dir string) string {
	for d := dir; d != "."; d = path.Dir(d) {
		if _, ok := ranks[d]; ok && (d != "node" || dir == d) {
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
		if f.path == "agent/node_test.go" {
			continue // the agent's tests run against a real node
		}
		from := room(f.dir())
		rank, known := ranks[from]
		if !known {
			t.Errorf("%s: %s is no room of the design: put the code into one, or give it a rank here", f.path, from)
			continue
		}
		for _, imp := range f.imports {
			dir, ours := strings.CutPrefix(imp, module+"/")
			if to := room(dir); ours && to != from && ranks[to] >= rank {
				t.Errorf("%s: %s imports %s: imports go from higher rooms to lower ones, never to siblings; declare an interface and let node connect them",
					f.path, from, to)
			}
		}
	}
}

func TestDependenciesHaveDoors(t *testing.T) {
	for _, f := range sources(t) {
		for _, imp := range f.imports {
			for dep, rooms := range doors {
				if !within(imp, dep) {
					continue
				}
				open := false
				for _, r := range rooms {
					open = open || room(f.dir()) == r
				}
				if !open {
					t.Errorf("%s: imports %s, whose only doors are %s", f.path, imp, strings.Join(rooms, " and "))
				}
			}
		}
	}
}

// The rules must be able to fail: a rule that matches nothing guards nothing.
func TestRulesApply(t *testing.T) {
	seen := map[string]bool{}
	for _, f := range sources(t) {
		seen[room(f.dir())] = true
		for _, imp := range f.imports {
			for dep := range doors {
				if within(imp, dep) {
					seen[dep] = true
				}
			}
		}
	}
	for r := range ranks {
		if !seen[r] {
			t.Errorf("room %s has no Go file: remove its rank or correct it", r)
		}
	}
	for dep := range doors {
		if !seen[dep] {
			t.Errorf("nothing imports %s: remove its doors or correct them", dep)
		}
	}
}

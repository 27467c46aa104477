package lint_test

import (
	"path"
	"strings"
	"testing"
)

// ranks is the one direction of imports: a room may import rooms of a lower rank
// and its own packages. Rooms of one rank never see each other.
var ranks = map[string]int{
	"internal/testenv/tooltest": -1, // the tests of every package may import it

	"internal/sys": 0, "internal/testenv/freeport": 0, "internal/testenv/fulltest": 0, "internal/testenv/memnet": 0, "internal/symid": 0, "internal/api/health": 0, "docs": 0,

	"internal/symfile": 1, "internal/store/cab": 1, "internal/catalog": 1, "internal/serve/misses": 1, "internal/testenv/locktest": 1,

	"internal/files/container": 2, "internal/auth/nodeauth": 2, "internal/auth/access": 2, "internal/auth/audit": 2, "internal/auth/oidc": 2,
	"internal/api/upload": 2, "internal/upstream": 2, "internal/store/diskcache": 2, "internal/crash/addrmap": 2, "internal/store/bucket": 2,

	"internal/validate": 3, "internal/store/blobstore": 3, "internal/api": 3, "node/internal/gossip": 3, "node/internal/verdictcache": 3,
	"internal/serve/share": 3, "internal/files/symstore": 3, "internal/files/srcindex": 3, "internal/files/sourcebundle": 3,
	"node/internal/unfinished": 3, "internal/store/backing": 3, "internal/store/coldread": 4,

	"internal/files/extract": 4, "internal/files/walk": 4, "internal/crash/dumps": 4, "internal/crash/unwind": 4,
	"internal/crash/signature":  4,
	"internal/serve/requestlog": 4, "internal/serve/deliver": 4, "internal/render": 4, "internal/peerapi": 4,

	"internal/notify": 5, "internal/webui": 5, "raftfsm": 5, "replication": 5, "symhttp": 5, "agent": 5, "internal/crash/inputs": 5,

	"node/cluster": 6, // what the other parts of a node use it through
	"node/datadir": 6, "node/programs": 6, "node/liblog": 6, "node/suspend": 6, "node/clusterkey": 6,

	"node/child": 7, "node/members": 7, "node/peernet": 7, "node/raftstore": 7, "node/internal/releases": 7, "node/internal/saved": 7,

	"node/diskwatch": 8, "node/explain": 8, "node/ingest": 8, "node/leader": 8, "node/lookup": 8, "node/offline": 8, "node/tokens": 8,
	"node/shares": 8, "node/retention": 8, "node/statistics": 8, "node/validation": 8, "node/upstream": 8, "node/chunks": 8,
	"node/symbolicate": 8, "node/stacks": 8, "node/internal/offsite": 8, "node/internal/heartbeat": 8,

	"node/membership": 9, "node/missing": 9, "node/packages": 9,
	"node/report": 10,

	"node": 11, "ops": 11,
	"cmd": 12,
	"e2e": 13,

	"internal/testenv/lint": 14,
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

//go:build linux && upgrade

// This file is for scripts/upgrade-check.sh, which builds the previous release.

package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"symkeep/agent"
	"symkeep/internal/api"
	"symkeep/internal/store/bucket/buckettest"
	"symkeep/internal/sys/sleep"
	"symkeep/raftfsm"
)

// TestRollingUpgrade replaces the nodes of a cluster of the previous release one by one,
// one of them back and forth, under load. Nothing is lost or answered wrongly, the
// feature level cannot be raised before the last node is new, and can then. So can the
// cluster get cold files and a key. Backups run all the time.
func TestRollingUpgrade(t *testing.T) {
	old := os.Getenv("SYMKEEP_OLD_BIN")
	if old == "" {
		t.Fatal("SYMKEEP_OLD_BIN is not set: run scripts/upgrade-check.sh")
	}
	store := buckettest.Double(t)
	c := &cluster{t: t, dir: diskDir(t)}
	for _, name := range []string{"n1", "n2", "n3"} {
		n := c.add(name, openToProxies)
		n.bin, n.env = old, []string{"SYMKEEP_BUCKET_CREDENTIALS_FILE=" + store.CredentialsFile}
		if name != "n1" {
			n.flags = append(n.flags, "--join", c.nodes[0].gossip)
		}
		n.start()
	}
	c.waitHealthy(3)
	lb := startBalancer(t, c.nodes, nil)
	base := c.feature()
	first := mustPush(t, lb.url(), "old", makePackage(t, c.dir, "old"))
	pushWithBoth(t, old, c.nodes...)
	const rule = "product=* branch=main last=1000 days=30"
	mustRun(t, 0, "", "retention", "set", rule, "--server", lb.url())
	readers := startLoad(t, lb.url(), 50, 4, keysOf(t, first))

	const packages = 60
	dirs := make([]string, packages)
	for i := range dirs {
		dirs[i] = makePackage(t, c.dir, "up"+string(rune('a'+i%26))+string(rune('a'+i/26)))
	}
	stop := make(chan struct{})
	var pushing sync.WaitGroup
	end := sync.OnceFunc(func() { close(stop); pushing.Wait() })
	t.Cleanup(end)
	pushed := []api.Result{first}
	pushing.Go(func() {
		for i, dir := range dirs {
			select {
			case <-stop:
				return
			case <-time.After(200 * time.Millisecond): // not all of them at the start
			}
			r, err := tryPush(t, lb.url(), "upgrade", dir)
			if err != nil {
				t.Errorf("push %d: %v", i, err)
				return
			}
			pushed = append(pushed, r)
			readers.add(keysOf(t, r))
		}
	})

	mustRun(t, 0, "", "bucket", "set", store.URL, "--server", lb.url())
	endBackups := startBackups(t, urls(c.nodes...))
	change := func(n *node, program, what string) {
		t.Helper()
		if level := c.feature(); level > base {
			t.Errorf("feature level %d before %s is %s, want %d", level, n.name, what, base)
		}
		n.stop()
		n.bin = program
		n.start()
		eventually(t, n.name+" is ready", n.ready)
		lb.waitUp(3, "debuggers", "builds")
		c.waitHealthy(3)
		mustBackUp(t, bin, n)
		mustBackUp(t, old, n)
		t.Logf("%s is %s", n.name, what)
	}
	leader := c.leader()
	others := c.others(leader)
	change(others[0], bin, "new")
	pushWithBoth(t, old, c.nodes...)
	r := symkeep(t, "cluster", "feature", "raise", "--server", others[0].url())
	if r.code == 0 && base < raftfsm.MaxFeature {
		t.Error("the feature level was raised with old nodes in the cluster")
	}
	change(others[0], old, "old again")
	change(others[0], bin, "new")
	change(leader, bin, "new") // a new or an old one leads now
	change(others[1], bin, "new")
	mustRun(t, 0, "", "cluster", "feature", "raise", "--server", leader.url())
	c.waitHealthy(3)
	if level := c.feature(); level != raftfsm.MaxFeature {
		t.Errorf("feature level %d after it was raised, want %d", level, raftfsm.MaxFeature)
	}
	pushWithBoth(t, old, c.nodes...)
	eventually(t, "the stored rule has a next run", func() error {
		if out := mustRun(t, 0, "", "retention", "show", "--server", lb.url()).stdout; !strings.Contains(out, rule) || !strings.Contains(out, "next run") {
			return fmt.Errorf("retention show prints %q", out)
		}
		return nil
	})
	endBackups()
	mustRun(t, 0, "", "bucket", "set", store.URL, "--keep-local", "2s", "--allow-unversioned", "--server", lb.url())
	mustBackUp(t, bin, leader)
	end()
	eventually(t, "all blobs are cold, also those from before the upgrade", func() error {
		st, err := leader.status()
		if err == nil && (st.Bucket == nil || st.Bucket.ColdBlobs < st.Blobs) {
			return fmt.Errorf("%d blobs, and the bucket %+v", st.Blobs, st.Bucket)
		}
		return err
	})
	secured := make(chan run, 1)
	go func() { secured <- symkeep(t, "cluster", "secure", "--server", urls(c.nodes...)) }()
	for done := false; !done; {
		select {
		case r := <-secured:
			if done = true; r.code != 0 {
				t.Errorf("cluster secure: exit status %d, want 0\n%s", r.code, r.stderr)
			}
		default:
			pushed = append(pushed, mustPush(t, lb.url(), "secure", makePackage(t, c.dir, fmt.Sprint("secure", len(pushed)))))
		}
	}
	c.waitHealthy(3)
	readers.stop().mustBeRight(t, "debuggers")
	pushed = append(pushed, mustPush(t, lb.url(), "new", makePackage(t, c.dir, "new")))
	checkServed(t, keysOf(t, pushed...), c.nodes...)
	t.Logf("%d pushes good; debuggers: %v", len(pushed), readers.stop())
	noPanics(t, c)

	if base == raftfsm.MaxFeature {
		return
	}
	// What is raised stays raised: an older build stops at the catalog, or at the first entry of the
	// log that it does not know, and the new one goes on from there.
	n := others[0]
	n.stop()
	n.bin = old
	n.launch()
	mustRun(t, 0, "", "cluster", "maintenance", "on", n.name, "--for", "1m", "--server", leader.url())
	select {
	case <-n.done:
		n.cmd = nil
	case <-time.After(hangLimit):
		t.Fatalf("%s runs an old build in a cluster of level %d", n.name, raftfsm.MaxFeature)
	}
	if log := n.log(t); !strings.Contains(log, "upgrade this node") && !strings.Contains(log, "run the version that wrote it") {
		t.Errorf("log of %s does not say what to do: %s", n.name, tail([]byte(log), 500))
	}
	n.bin = bin
	n.start()
	c.waitHealthy(3)
	checkServed(t, keysOf(t, pushed...), n)
}

// pushWithBoth pushes to each node with the old and the new program, and expects that all nodes serve the files. These are
// compressible and need several parts. No node may refuse the packed form of the other version.
func pushWithBoth(t *testing.T, old string, nodes ...*node) {
	t.Helper()
	for _, n := range nodes {
		for _, program := range []string{old, bin} {
			path := filepath.Join(t.TempDir(), "both.sym")
			random := seeded(path)
			text := fmt.Appendf(nil, "MODULE Linux x86_64 %032X0 both\nFILE 0 a.c\nFUNC 1000 10 0 main\n1000 10 1 0\n", random.Uint64())
			for i := range 120_000 {
				text = fmt.Appendf(text, "PUBLIC %x 0 f%x\n", 0x2000+16*i, random.Uint64())
			}
			if err := os.WriteFile(path, text, 0o644); err != nil {
				t.Fatal(err)
			}
			r := command(t, program, "push", "--json", "--server", n.url(), "--product", "both", "--version", "1", path)
			if r.code != 0 || strings.Contains(r.stdout, string(agent.EventSentRaw)) {
				t.Fatalf("%s push to %s: exit status %d, want 0 and nothing sent raw\n%s", program, n.name, r.code, r.stderr+r.stdout)
			}
			checkServed(t, keysOf(t, good(t, r)), nodes...)
			pushLargeELF(t, program, n, nodes)
		}
	}
}

// pushLargeELF expects that nodes store a large ELF file as zstd only after the raise, and that all of them serve it.
func pushLargeELF(t *testing.T, program string, to *node, nodes []*node) {
	t.Helper()
	dir := t.TempDir()
	file := makeELF(t, dir, "large"+filepath.Base(dir), 3<<19)
	r := command(t, program, "push", "--json", "--server", to.url(), "--product", "both", "--version", "1", file.path)
	if r.code != 0 || strings.Contains(r.stdout, string(agent.EventSentRaw)) {
		t.Fatalf("%s push to %s: exit status %d, want 0 and nothing sent raw\n%s", program, to.name, r.code, r.stderr+r.stdout)
	}
	checkServed(t, keysOf(t, good(t, r)), nodes...)
	st, err := to.status()
	if err != nil {
		t.Fatal(err)
	}
	want := "MSCF"
	if st.Feature == raftfsm.MaxFeature && program == bin {
		want = "\x28\xb5\x2f\xfd"
	}
	if stored, err := os.ReadFile(to.copyOf(hashFile(t, file.path))); !strings.HasPrefix(string(stored), want) {
		t.Errorf("%s push to %s at level %d: the replica starts with %.4q, want %q: %v", program, to.name, st.Feature, stored, want, err)
	}
}

// startBackups makes one backup after the other until end is called. A stopping node may interrupt the command, with exit status 4.
func startBackups(t *testing.T, servers string) (end func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		statuses := map[int]int{}
		for sleep.For(ctx, 200*time.Millisecond) {
			r := symkeep(t, "bucket", "backup", "--server", servers)
			if statuses[r.code]++; r.code != 0 && r.code != 4 {
				t.Errorf("backup during the upgrade: exit status %d: %s", r.code, r.stderr)
			}
		}
		t.Logf("%d backups during the upgrade, and %d interrupted commands", statuses[0], statuses[4])
		if statuses[0] == 0 {
			t.Error("no backup succeeded during the upgrade")
		}
	})
	end = func() { cancel(); running.Wait() }
	t.Cleanup(end)
	return end
}

// mustBackUp runs bucket backup of a program, and expects that the node then shows a newer backup.
func mustBackUp(t *testing.T, program string, n *node) {
	t.Helper()
	index := func() uint64 {
		st, err := n.status()
		if err != nil || st.Bucket == nil {
			t.Fatalf("the status of %s has no bucket: %v", n.name, err)
		}
		return st.Bucket.Backup.Index
	}
	before := index()
	if r := command(t, program, "bucket", "backup", "--server", n.url()); r.code != 0 || index() <= before {
		t.Fatalf("%s bucket backup at %s: exit status %d and index %d, want 0 and more than %d: %s", program, n.name, r.code, index(), before, r.stderr)
	}
}

// feature is the highest feature level that a running node knows to be in use.
func (c *cluster) feature() (level int) {
	c.t.Helper()
	for _, n := range c.running() {
		st, err := n.status()
		if err != nil {
			c.t.Fatal(err)
		}
		level = max(level, st.Feature)
	}
	return level
}

//go:build linux && slow

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// TestClusterSecure gives a running cluster a key while packages are pushed and the leader is killed, and then another
// key while a member is away at first. A node without the key cannot join afterwards, one with a copy of the file can.
func TestClusterSecure(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	all := urls(c.nodes...)
	stop, pushed := make(chan struct{}), make(chan int)
	go func() {
		for k := 0; ; k++ {
			select {
			case <-stop:
				pushed <- k
				return
			default:
			}
			f := makeSym(t, c.dir, fmt.Sprint("secure", k), 0)
			if _, err := tryPush(t, all, "app", f.path); err != nil {
				t.Errorf("push %d: %v", k, err)
			}
		}
	}()
	secured := make(chan run, 1)
	leader := c.leader()
	go func() { secured <- symkeep(t, "cluster", "secure", "--server", all) }()
	time.Sleep(time.Second) // any moment will do
	leader.kill()
	time.Sleep(2 * time.Second)
	leader.start()
	if r := <-secured; r.code != 0 || !strings.Contains(r.stdout, "--cluster-key-file") {
		t.Fatalf("cluster secure: exit status %d, want 0 and what new nodes need\n%s\n%s", r.code, r.stdout, r.stderr)
	}
	c.waitHealthy(3)

	key := func(n *node) string {
		b, err := os.ReadFile(filepath.Join(n.dir, "security", "cluster.key"))
		if err != nil {
			t.Error(err)
		}
		return string(b)
	}
	old, away := key(leader), c.others(c.leader())[0]
	away.kill()
	authority := filepath.Join(c.dir, "ca.crt") // as on another machine
	if err := os.Link(filepath.Join(leader.dir, "security", "ca.crt"), authority); err != nil {
		t.Fatal(err)
	}
	rotation := startSymkeep(t, "cluster", "key", "rotate", "--yes", "--server", strings.ReplaceAll(all, "http:", "https:"), "--ca", authority)
	eventually(t, "cluster key rotate names the member that is away", func() error {
		if said := rotation.stderr.String(); !strings.Contains(said, "waiting: "+away.name+" is not responding") {
			return fmt.Errorf("it printed %q", said)
		}
		return nil
	})
	away.start()
	if r := rotation.wait(t); r.code != 0 {
		t.Errorf("cluster key rotate: exit status %d, want 0\n%s", r.code, r.stderr)
	}
	for _, n := range c.nodes {
		if now := key(n); now == old || now != key(leader) {
			t.Errorf("after the rotation %s has the old key, or another one than %s", n.name, leader.name)
		}
	}
	close(stop)
	if k := <-pushed; k == 0 {
		t.Error("nothing was pushed meanwhile")
	}

	stranger := c.add("n4", "--join", c.nodes[0].gossip)
	stranger.start()
	eventually(t, "a node without the key says what it lacks", func() error {
		b, err := os.ReadFile(stranger.logPath)
		if err == nil && !strings.Contains(string(b), "--cluster-key-file") {
			err = os.ErrNotExist
		}
		return err
	})
	stranger.kill()
	stranger.flags = append(stranger.flags, "--cluster-key-file", filepath.Join(c.nodes[0].dir, "security", "cluster.key"))
	stranger.start()
	c.waitHealthy(4)
}

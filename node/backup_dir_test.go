package node

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/testenv/fulltest"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/nodetest/clustertest"
	"symkeep/node/nodetest/machinetest"
)

func (c *bucketCluster) untilProblem(text string) {
	c.t.Helper()
	c.until("the problem "+text, func(st api.BucketStatus) bool { return strings.Contains(fmt.Sprint(st.Problems), text) })
}

func (c *bucketCluster) untilWell() {
	c.t.Helper()
	c.until("a backup without problems", func(st api.BucketStatus) bool { return st.Backup.Key != "" && st.Waiting == 0 && len(st.Problems) == 0 })
}

func TestBackupDirInCluster(t *testing.T) {
	fulltest.Only(t)
	memnet.Simulate(t, func(t *testing.T) {
		c, dir, local := &bucketCluster{}, clustertest.MemoryDir(t), clustertest.MemoryDir(t)
		var mounts [3]machinetest.Mount
		mounts[2].Show(local)
		for i := range mounts {
			n := newTestNode(t, fmt.Sprint("n", i+1))
			n.cfg.directoryClient = &mounts[i]
			if i > 0 {
				n.cfg.Join, n.cfg.BackupDir = []string{c.nodes[0].gossip.Addr()}, dir
			}
			n.start()
			c.nodes = append(c.nodes, n)
		}
		c.testNode = c.nodes[0]
		awaitHealthy(t, c.nodes...)
		c.untilProblem("node n1: cannot write to " + dir + ", because the node's --backup-dir is not set")
		c.halt()
		c.cfg.BackupDir = dir
		c.start()
		c.untilProblem("is not the directory that the other node sees")
		if c.fsm.Bucket().URL != "" {
			t.Fatal("nodes with different directories have claimed one")
		}
		mounts[2].Show("")
		c.untilWell()
		machinetest.WantTree(t, local, map[string]time.Time{})

		follower := 0
		for c.nodes[follower].leader.Leads() {
			follower++
		}
		other := machinetest.WithDirectory(t)
		other.Halt()
		if err := os.CopyFS(local, os.DirFS(dir)); err != nil {
			t.Fatal(err)
		}
		for i, wrong := range []string{local, other.BackupDir} {
			mounts[follower].Show(wrong)
			c.untilProblem([]string{"see different directories", "the backup of another cluster"}[i])
			blobs, untouched := len(machinetest.TreeOf(t, wrong)), machinetest.TreeOf(t, other.BackupDir)
			for n := range 6 {
				c.push(fmt.Sprint(i, "-", n), breakpad(uint64(10*i+n), 300))
			}
			if c.backUp(); c.fsm.Bucket().Upload.Faulty() || !c.fsm.Bucket().Writable() || len(machinetest.TreeOf(t, wrong)) > blobs+1 { // a probe may be there
				t.Errorf("the bucket is %+v, and the wrong directory has %v", c.fsm.Bucket(), machinetest.TreeOf(t, wrong))
			}
			machinetest.WantTree(t, other.BackupDir, untouched)
			mounts[follower].Show("")
			c.untilWell()
		}
	})
}

func TestBackupDirInsideDataDir(t *testing.T) {
	cfg := DefaultConfig()
	for dir, valid := range map[string]bool{cfg.DataDir: false, cfg.DataDir + "/backup": false, cfg.DataDir + "-backup": true} {
		if cfg.BackupDir = dir; (cfg.Validate() == nil) != valid {
			t.Errorf("Validate with backup-dir %s = %v, want it valid: %t", dir, cfg.Validate(), valid)
		}
	}
}

//go:build linux

package syncpoints_test

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/store/blobstore"
	"symkeep/internal/store/bucket/buckettest"
	"symkeep/node/nodetest/logtest"
)

// An operation prepares a cluster, and arms the injector while it does one thing.
type operation struct {
	name string
	run  func(*trial)

	sampled bool // the quick test may choose it
	waits   bool // its nodes mostly wait for a timer, so it runs beside the following operations
}

var operations = []operation{
	{name: "first-start-of-three", run: firstStartOfThree, waits: true},
	{name: "snapshot", run: takeSnapshot, waits: true},
	{name: "first-start", run: firstStart, sampled: true},
	{name: "push", run: push, sampled: true},
	{name: "push-batch", run: pushBatch},
	{name: "purge", run: purge, sampled: true},
	{name: "snapshot-from-leader", run: receiveSnapshot, sampled: true},
	{name: "backup", run: saveBackup, sampled: true},
	{name: "restore", run: restoreBackup, sampled: true},
	{name: "restore-from-bucket", run: restoreFromBucket},
	{name: "repair-catalog", run: repairFile("fsm.db", "fsck", "--repair")},
	{name: "repair-snapshot", run: repairFile("raft/snapshots/*/state.bin", "fsck", "--repair")},
	{name: "repair-log", run: repairFile("raft/raft.db", "cluster", "recover", "--yes")},
}

// startWithPackage starts a node, and pushes a package that must survive whatever follows.
func (tr *trial) startWithPackage(n *node) *node {
	n.start()
	tr.awaitReady()
	tr.push("before")
	return n
}

func firstStart(tr *trial) {
	tr.injector.arm("")
	tr.addVictim("first").start()
	tr.awaitReady()
}

// firstStartOfThree interrupts the node that creates the cluster, because its name sorts first.
func firstStartOfThree(tr *trial) {
	nodes := []*node{tr.addVictim("first"), tr.addNode("second"), tr.addNode("third")}
	var join []string
	for _, n := range nodes {
		join = append(join, n.addrs.gossip)
	}
	tr.injector.arm("")
	for _, n := range nodes {
		n.flags = []string{"--bootstrap-expect", "3", "--join", strings.Join(join, ",")}
		n.start()
	}
	tr.awaitReady()
}

func push(tr *trial) {
	tr.startWithPackage(tr.addVictim("first"))
	tr.injector.arm("")
	tr.push("interrupted")
}

// pushBatch pushes so many small files that they share a request.
func pushBatch(tr *trial) {
	tr.modules = 16
	push(tr)
}

// purge ends when the files have left the disk.
func purge(tr *trial) {
	n := tr.startWithPackage(tr.addVictim("first"))
	kept := tr.served
	tr.purged = tr.push("secret")
	tr.served = kept
	tr.injector.arm("")
	tr.await(func() error { // a repeated purge fails if the first one has taken effect, so the lookup decides
		tr.awaitReady()
		if _, err := n.get(tr.purged[0].lookup, 0); isNotFound(err) || tr.runOnce(false, "package", "purge", "shop", "secret", "--yes", "--server", n.url()) {
			return nil
		}
		return errors.New("the purge keeps failing")
	})
	n.awaitBlobs(tr.purged, false)
}

// awaitBlobs waits until the files are on the disk of the node, or until they are gone.
func (n *node) awaitBlobs(symbols []symbol, wantStored bool) {
	for _, s := range symbols {
		path := blobstore.PathIn(n.path("blobs"), catalog.Digest(sha256.Sum256(s.content)))
		n.trial.await(func() error {
			if _, err := os.Stat(path); (err == nil) != wantStored {
				return fmt.Errorf("%s: error %v, want a file: %t", path, err, wantStored)
			}
			return nil
		})
	}
}

// takeSnapshot makes the log long enough for Raft to take a snapshot and truncate the log. The node then has to start from the result.
func takeSnapshot(tr *trial) {
	n := tr.startWithPackage(tr.addVictim("first"))
	n.stop()
	if err := logtest.AppendNoops(n.path(), 33_000); err != nil {
		tr.t.Fatal(err)
	}
	tr.injector.arm("raft/snapshots/")
	n.start()
	tr.await(func() error {
		if finished, _ := filepath.Glob(n.path("raft", "snapshots", "*[0-9]")); len(finished) == 0 && !tr.injector.hasHit() {
			return errors.New("the node has taken no snapshot")
		}
		return nil
	})
	const logFile = "first/raft/raft.db"
	wanted := tr.injector.count(logFile) + 4 // two commits, because a tick may come before the truncation
	tr.await(func() error {
		if tr.injector.count(logFile) < wanted && !tr.injector.hasHit() {
			return errors.New("the node has not truncated its log")
		}
		return nil
	})
	tr.injector.disarm()
	tr.awaitReady()
	n.stop()
	n.start()
}

// loseCluster leaves only a backup of a cluster with one package.
func (tr *trial) loseCluster() {
	tr.startWithPackage(tr.addNode("lost"))
	tr.mustRun(tr.saveArgs()...)
	tr.stopCluster()
}

// receiveSnapshot joins a restored cluster, whose leader has no log from before the restore.
func receiveSnapshot(tr *trial) {
	tr.loseCluster()
	tr.mustRun(restoreArgs("first")...)
	leader := tr.addNode("first").start()
	tr.awaitReady()
	follower := tr.addVictim("second")
	follower.flags = []string{"--join", leader.addrs.gossip}
	tr.injector.arm("raft/snapshots/")
	follower.start()
	follower.awaitBlobs(tr.served, true)
	tr.awaitReady()
}

// saveBackup also expects that the file is a complete backup at all times.
func saveBackup(tr *trial) {
	tr.startWithPackage(tr.addNode("first"))
	tr.mustRun(tr.saveArgs()...)
	tr.push("newer")
	tr.injector.arm("")
	tr.runOnce(true, tr.saveArgs()...)
	tr.mustRun("backup", "verify", "symkeep.bak", "--blobs", "blobs")
	tr.mustRun("backup", "prune", "symkeep.bak", "--blobs", "blobs", "--yes")
}

func restoreBackup(tr *trial) {
	tr.loseCluster()
	tr.injector.arm("")
	tr.run(true, restoreArgs("first")...)
	tr.addNode("first").start()
}

// restoreFromBucket starts a node with --restore-from.
func restoreFromBucket(tr *trial) {
	bucket := buckettest.Double(tr.t)
	access := []string{"--bucket-credentials-file", bucket.CredentialsFile}
	lost := tr.addNode("lost")
	lost.flags = access
	tr.startWithPackage(lost)
	tr.mustRun("bucket", "set", bucket.URL, "--server", lost.url())
	tr.mustRun("bucket", "backup", "--server", lost.url())
	tr.stopCluster()
	n := tr.addVictim("first")
	n.flags = append(access, "--restore-from", bucket.URL)
	tr.injector.arm("")
	n.start()
	tr.awaitReady()
}

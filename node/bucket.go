package node

import (
	"context"
	"slices"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/store/blobstore"
	"symkeep/internal/store/bucket"
	"symkeep/internal/store/bucket/repo"
	"symkeep/internal/sys/fault"
	"symkeep/node/internal/bucketbackup"
	"symkeep/raftfsm"
)

// newBucketLink returns this node's access to the bucket of the cluster.
func (n *Node) newBucketLink() *repo.Link {
	return &repo.Link{
		Catalog: n.fsm, Cached: n.hasCachedAnswer, Rate: func() int64 { return n.fsm.Settings().RepairRate },
		Access: bucket.Access{CredentialsFile: n.cfg.BucketCredentialsFile, Role: n.cfg.BucketRole, CAFile: n.cfg.BucketCAFile, Transport: n.cfg.bucketTransport},
		Mark: func(ctx context.Context, marks []catalog.ObjectMark) error {
			_, err := n.leader.Propose(ctx, raftfsm.MarkObjects{Marks: marks})
			return err
		},
	}
}

func (n *Node) hasCachedAnswer(b catalog.Blob) bool {
	return slices.ContainsFunc([]blobstore.Form{blobstore.FormGzip, blobstore.FormPacked}, func(form blobstore.Form) bool {
		_, ok := n.cache.Complete(blobstore.CacheKey{Digest: b.Packed.SHA256, Form: form})
		return ok
	})
}

// connectBucket creates the part that manages the bucket. The replicator must exist.
func (n *Node) connectBucket(link *repo.Link) {
	n.backups = &bucketbackup.Service{
		Self: n.id.Node, Catalog: n.fsm, Cluster: n.leader, Members: n.members, Peers: n.peers, Link: link, Blobs: n.blobs,
		Replicator: n.repl, Logger: n.log, SetAlarm: n.alarms.Set,
		HandOver: func(ctx context.Context, to catalog.NodeID) error { return n.memberChanges.HandOver(ctx, to) },
		PeerAddr: func() string { return n.peerAdvertised },
		Now:      func() time.Time { return fault.Now().Add(n.cfg.bucketClockError) },
	}
}

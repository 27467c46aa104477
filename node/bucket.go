package node

import (
	"cmp"
	"context"
	"path/filepath"
	"slices"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/store/blobstore"
	"symkeep/internal/store/bucket"
	"symkeep/internal/store/bucket/repo"
	"symkeep/internal/sys/fault"
	"symkeep/node/internal/bucketbackup"
	"symkeep/raftfsm"
)

// backupDirectory returns BackupDir as a bucket, or the zero URL if it is not set. It doesn't access the directory, whose mount may hang.
func (c *Config) backupDirectory() (bucket.URL, error) {
	if c.BackupDir == "" {
		return bucket.URL{}, nil
	}
	dir, err := filepath.Abs(c.BackupDir)
	if err != nil {
		return bucket.URL{}, err
	}
	for _, other := range [][2]string{{"data-dir", c.DataDir}, {"share-dir", c.ShareDir}, {"share-unpacked-dir", c.UnpackedShareDir}} {
		if other[1] != "" && isInside(dir, other[1]) {
			return bucket.URL{}, errmsg.New(nil, remedy.Say("choose a separate directory, preferably on another disk"), "it is inside --%s", other[0])
		}
	}
	return bucket.Parse(dir)
}

// isInside reports whether an absolute path is a directory or below it, without following links.
func isInside(path, dir string) bool {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return false
	}
	relative, err := filepath.Rel(dir, path)
	return err == nil && filepath.IsLocal(relative)
}

// catalogBytesPerBlob estimates the size of a compressed catalog before its first backup, or after a large import.
const catalogBytesPerBlob = 400

// newBucketLink returns this node's access to the bucket of the cluster.
func (n *Node) newBucketLink() *repo.Link {
	access := bucket.Access{CredentialsFile: n.cfg.BucketCredentialsFile, Role: n.cfg.BucketRole, CAFile: n.cfg.BucketCAFile, Transport: n.cfg.bucketTransport}
	access.Directory, _ = n.cfg.backupDirectory() // Validate has checked it
	access.DataDir = n.cfg.DataDir
	n.backupFiles.Command = n.childRunner().DirectoryCommand
	access.DirectoryClient = cmp.Or[bucket.DirectoryClient](n.cfg.directoryClient, &n.backupFiles)
	return &repo.Link{
		Catalog: n.fsm, Cached: n.hasCachedAnswer, Rate: func() int64 { return n.fsm.Settings().RepairRate },
		Access:      access,
		CatalogSize: func() int64 { return int64(n.fsm.Counts().Blobs) * catalogBytesPerBlob },
		PushLimit:   cmp.Or(n.cfg.Disk.Marks.Ingest, blobstore.DefaultMarks().Ingest),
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
		Replicator: n.repl, Logger: n.log, SetAlarm: n.alarms.Set, AskLeader: n.leader.AskOnce,
		HandOver: func(ctx context.Context, to catalog.NodeID) error { return n.memberChanges.HandOver(ctx, to) },
		PeerAddr: func() string { return n.peerAdvertised },
		Now:      fault.Now,
	}
}

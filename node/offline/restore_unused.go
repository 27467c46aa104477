package offline

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/sys/durable"
	"symkeep/node/internal/datadir"
)

// bucketMark identifies a restore from a bucket in datadir.RestoringFile.
const bucketMark = "bucket"

// PrepareUnused allows a restore from a bucket into the data directory of a stopped node that has never been in a cluster. No node starts
// on the directory until that restore has finished.
func PrepareUnused(dataDir string) error {
	cluster, err := datadir.ReadCluster(dataDir)
	if err != nil {
		return err
	}
	if cluster != "" {
		return errmsg.Errorf(catalog.ErrConflict, "data directory %s already belongs to cluster %s", dataDir, cluster)
	}
	return durable.WriteFile(dataDir, datadir.RestoringFile, []byte(bucketMark))
}

// AbandonRestore discards an unfinished restore from a bucket, so that a node can start on the data directory as an empty one. It does
// nothing if no restore is unfinished.
func AbandonRestore(dataDir string) error {
	marker := filepath.Join(dataDir, datadir.RestoringFile)
	if _, err := os.Stat(marker); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	r := &restore{}
	r.cfg.DataDir = dataDir
	lock, err := r.claimDir(bucketMark)
	if err != nil {
		return fmt.Errorf("data directory %s: %w", dataDir, err)
	}
	defer lock.Close()
	if err := durable.Sync(dataDir); err != nil { // the old catalog must not outlive the marker
		return err
	}
	return os.Remove(marker)
}

// ClusterOf returns the cluster to which a data directory belongs. The error wraps catalog.ErrNotFound if no node has run on it,
// and catalog.ErrConflict if that node was never in a cluster.
func ClusterOf(dataDir string) (catalog.ClusterID, error) {
	id, err := datadir.OpenUsed(dataDir)
	if err != nil {
		return "", err
	}
	return id.Cluster, nil
}

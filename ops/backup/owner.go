package backup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/pflag"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
	"symkeep/internal/store/lineage"
	"symkeep/ops"
	backupfile "symkeep/raftfsm/backup"
)

// lastSaves holds the time of each cluster's newest backup in one location.
type lastSaves map[catalog.ClusterID]time.Time

func (l lastSaves) add(cluster catalog.ClusterID, saved time.Time) {
	if cluster != "" && saved.After(l[cluster]) {
		l[cluster] = saved
	}
}

// owns reports whether a cluster may replace and delete the backups of other. It owns its own backups, and inherits those of the
// cluster that it was restored from, unless that cluster has saved a newer backup here than the restored one.
func (l lastSaves) owns(cluster, other catalog.ClusterID) bool {
	for generation := 0; generation < len(l) && cluster != other; generation++ {
		cluster = l.predecessor(cluster)
	}
	return cluster == other
}

// predecessor returns the cluster whose backups a cluster has inherited directly, or "".
func (l lastSaves) predecessor(cluster catalog.ClusterID) catalog.ClusterID {
	for original, last := range l {
		if restored, ok := lineage.RestoredFrom(cluster, original); ok && !last.After(restored) {
			return original
		}
	}
	return ""
}

// discardFlag adds the flag that lets a command destroy other clusters' backups.
func discardFlag(f *pflag.FlagSet, clusters *[]string, usage string) {
	f.StringArrayVar(clusters, "discard-cluster", nil, usage+"; may be repeated")
	f.SetAnnotation("discard-cluster", ops.OnlyTyped, nil)
}

// A destination is where save writes a backup.
type destination struct {
	file    string
	blobs   string   // may be empty
	discard []string // clusters whose backups may be overwritten
}

// checkOverwrite returns an error if d.file is a backup that the new one must not replace.
func (d destination) checkOverwrite(ctx context.Context, next savedFile) error {
	old, err := readHeader(ctx, d.file)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, backupfile.ErrUnusable) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("cannot check whether the existing file is another cluster's backup: %w", err)
	}
	if old.ClusterID == next.ClusterID || slices.Contains(d.discard, string(old.ClusterID)) {
		return nil
	}
	saves, newest, err := d.survey(ctx, old)
	if err != nil {
		return err
	}
	if saves.owns(next.ClusterID, old.ClusterID) {
		return nil
	}
	newerFileIsElsewhere := saves[old.ClusterID].After(newest.Created)
	if !newerFileIsElsewhere && wasRestoredByOlderVersion(ctx, next, newest) {
		return nil
	}
	reason := fmt.Sprintf("this is cluster %s", next.ClusterID)
	if _, ok := lineage.RestoredFrom(next.ClusterID, old.ClusterID); ok {
		reason = "this cluster was restored from an older backup, so that cluster may still be running or have more packages"
	}
	return errmsg.New(catalog.ErrConflict, remedy.Say("save to another file, or pass --discard-cluster %s if you no longer need that cluster's backups", old.ClusterID),
		"%s was not overwritten, because it belongs to cluster %s, which last saved a backup here at %s; %s", d.file, old.ClusterID, render.Stamp(saves[old.ClusterID]), reason)
}

// survey looks at the backups next to d.file and at the records in the blob directory. It also returns the newest file from the
// same cluster as old.
func (d destination) survey(ctx context.Context, old savedFile) (saves lastSaves, newest savedFile, err error) {
	saves, newest = lastSaves{old.ClusterID: old.Created}, old
	files, err := backupsIn(ctx, filepath.Dir(d.file), func(error) {})
	for _, f := range files {
		saves.add(f.ClusterID, f.Created)
		if f.ClusterID == old.ClusterID && f.Created.After(newest.Created) {
			newest = f
		}
	}
	if err != nil || d.blobs == "" {
		return saves, newest, err
	}
	paths, err := recordPaths(d.blobs)
	for _, path := range paths {
		if r, err := readRecord(path, nil); err == nil { // prune reports corrupt records
			saves.add(r.Cluster, r.Saved)
		}
	}
	return saves, newest, err
}

package share

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/durable"
	"symkeep/internal/sys/lockfile"
)

// This file decides whether a directory may be used as a share.

// errReplaced says that the open directory is no longer the share that the node has set up at the configured path.
var errReplaced = errors.New("the directory was emptied, moved or replaced")

type markerFile struct {
	Version int               `json:"version"`
	Cluster catalog.ClusterID `json:"cluster_id"`
}

// openTree takes the configured directory. It must have the cluster's marker, or be empty or missing.
func openTree(cfg Config, cluster catalog.ClusterID) (*tree, error) {
	mount := mountRecordOf(cfg)
	if _, err := os.Lstat(filepath.Join(cfg.Dir, markerName)); err != nil {
		if err := mount.check(); err != nil {
			return nil, err
		}
	}
	if err := os.MkdirAll(cfg.Dir, 0o755); err != nil {
		return nil, err
	}
	root, err := os.OpenRoot(cfg.Dir)
	if err != nil {
		return nil, err
	}
	t := &tree{form: cfg.form(), cluster: cluster, root: root}
	err = t.claim(cfg, cluster)
	if err == nil {
		err = mount.update()
	}
	if err == nil {
		err = t.prepare()
	}
	if err != nil {
		t.close()
		return nil, err
	}
	return t, nil
}

func (t *tree) close() {
	if t.tmp != nil {
		_ = t.tmp.Close()
	}
	if t.marker != nil {
		_ = lockfile.Close(t.marker)
	}
	_ = t.root.Close()
}

// claim checks the marker, or writes it to an empty directory, and locks it.
func (t *tree) claim(cfg Config, cluster catalog.ClusterID) error {
	if _, err := t.root.Lstat(markerName); !errors.Is(err, fs.ErrNotExist) {
		if err := t.lockMarker(cluster); err != nil {
			return err
		}
		if err := t.probe(cfg.DataDir); !durable.IsFull(err) { // on a full disk, the share must still remove files
			return err
		}
		return nil
	}
	if err := t.checkEmpty(); err != nil {
		return err
	}
	if err := t.probe(cfg.DataDir); err != nil {
		return err
	}
	if err := t.mark(cluster); err != nil {
		return err
	}
	return t.lockMarker(cluster)
}

func (t *tree) checkEmpty() error {
	return t.each(".", func(e fs.DirEntry) error {
		if e.Name() == lostAndFound || e.Name() == markerNew { // a crash may have left the latter
			return nil
		}
		return errmsg.New(nil, remedy.Say("use an empty directory"),
			"the directory contains %q but no %s, so symkeep will not modify it", e.Name(), markerName)
	})
}

func (t *tree) lockMarker(cluster catalog.ClusterID) error {
	st, err := t.root.Lstat(markerName)
	if err != nil {
		return err
	}
	if !st.Mode().IsRegular() || st.Size() > 4096 {
		return fmt.Errorf("marker %s: not written by symkeep, expected a small JSON file", markerName)
	}
	if t.marker, err = t.root.Open(markerName); err != nil {
		return err
	}
	if err := lockfile.Lock(t.marker); err != nil {
		return errmsg.New(nil, remedy.Say("give each node its own"), "another node is using the directory: %w", err)
	}
	b, err := io.ReadAll(t.marker)
	if err != nil {
		return err
	}
	var m markerFile
	switch err := json.Unmarshal(b, &m); {
	case err != nil:
		return fmt.Errorf("marker %s: not JSON: %w", markerName, err)
	case m.Version != int(t.form):
		return errmsg.New(nil, remedy.Say("use another directory"),
			"marker %s: version %d, expected %d (1: CAB files, 2: uncompressed files)", markerName, m.Version, t.form)
	case m.Cluster != cluster:
		return errmsg.New(nil, remedy.Say("use another directory, or empty it, including the hidden file %s", markerName),
			"the directory belongs to cluster %s, but this is cluster %s", m.Cluster, cluster)
	}
	t.markerInfo, err = t.marker.Stat()
	return err
}

func (t *tree) mark(cluster catalog.ClusterID) error {
	b, err := json.Marshal(markerFile{int(t.form), cluster})
	if err != nil {
		return err
	}
	f, err := t.createMarkerNew()
	if err != nil {
		return err
	}
	_, err = f.Write(append(b, '\n'))
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	return durable.RenameIn(t.root, markerNew, markerName)
}

// createMarkerNew never writes to an existing file, which might be a link.
func (t *tree) createMarkerNew() (*os.File, error) {
	t.discard(markerNew)
	return t.root.OpenFile(markerNew, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o644)
}

// probe checks that the directory is writable, and for a share of CAB files that it can have hard links to files in dataDir.
func (t *tree) probe(dataDir string) error {
	f, err := t.createMarkerNew()
	if err != nil {
		return fmt.Errorf("the directory is not writable: %w", err)
	}
	if err := errors.Join(f.Close(), t.root.Remove(markerNew)); err != nil || t.form == unpacked {
		return err
	}
	source, err := os.CreateTemp(filepath.Join(dataDir, "tmp"), "share-probe-*")
	if err != nil {
		return fmt.Errorf("cannot write to data directory %s: %w", dataDir, errors.Unwrap(err))
	}
	defer os.Remove(source.Name())
	if err := source.Close(); err != nil {
		return err
	}
	if err := os.Link(source.Name(), filepath.Join(t.root.Name(), markerNew)); err != nil {
		return errmsg.New(nil, remedy.Say("put both directories on the same file system, which must support hard links"),
			"cannot create a hard link from data directory %s: %w", dataDir, errors.Unwrap(err))
	}
	return t.root.Remove(markerNew)
}

// prepare creates the entries that every share has, and removes what an earlier process was writing.
func (t *tree) prepare() (err error) {
	if t.rootInfo, err = t.root.Stat("."); err != nil {
		return err
	}
	if err := t.mkdir(tmpName); err != nil {
		return err
	}
	if t.tmp, err = t.root.Open(tmpName); err != nil {
		return err
	}
	if t.tmpInfo, err = t.tmp.Stat(); err != nil {
		return err
	}
	other, err := t.root.Lstat(strings.ToUpper(tmpName))
	t.ignoresCase = err == nil && os.SameFile(other, t.tmpInfo)
	return t.clearTmp()
}

// addLandmarks creates pingme.txt and 000Admin. From then on, check fails if they are missing, because "rm -r DIR/*" leaves the marker.
func (t *tree) addLandmarks() error {
	adminErr := t.mkdir(adminName)
	pingErr := t.checkType(pingName, 0)
	if pingErr == nil {
		var f *os.File
		if f, pingErr = t.root.OpenFile(pingName, os.O_CREATE|os.O_WRONLY, 0o644); pingErr == nil {
			pingErr = f.Close()
		}
	}
	t.hasAdmin, t.hasPing = adminErr == nil, pingErr == nil
	return errors.Join(adminErr, pingErr)
}

// check returns an error that wraps errReplaced unless the configured path still leads to this directory, with its marker.
func (t *tree) check() error {
	if t.replaced == nil {
		t.replaced = t.compareWithPath()
	}
	return t.replaced
}

func (t *tree) compareWithPath() error {
	if st, err := os.Stat(t.root.Name()); err != nil || !os.SameFile(st, t.rootInfo) {
		return errReplaced
	}
	st, err := t.root.Lstat(markerName)
	if err != nil || !os.SameFile(st, t.markerInfo) || st.Size() != t.markerInfo.Size() || !st.ModTime().Equal(t.markerInfo.ModTime()) {
		return fmt.Errorf("%s has changed: %w", markerName, errReplaced)
	}
	if st, err := t.root.Lstat(tmpName); err != nil || !os.SameFile(st, t.tmpInfo) {
		return fmt.Errorf("%s has changed: %w", tmpName, errReplaced)
	}
	if t.hasAdmin && !t.exists(adminName) || t.hasPing && !t.exists(pingName) {
		return fmt.Errorf("%s or %s is missing: %w", adminName, pingName, errReplaced)
	}
	return nil
}

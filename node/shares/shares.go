// Package shares maintains the directory trees for file shares on one node: the SymStore tree of hard links, and the tree of
// unpacked files. It connects them to the catalog and to the blobs.
//
// Package internal/serve/share decides what is in a tree, and updates it.
package shares

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"symkeep/internal/catalog"
	"symkeep/internal/serve/share"
	"symkeep/internal/store/blobstore"
	"symkeep/internal/symid"
	"symkeep/internal/sys/sleep"
	"symkeep/node/cluster"
	"symkeep/raftfsm"
	"symkeep/raftfsm/view"
	"symkeep/replication"
)

// Config of the Shares of a node.
type Config struct {
	Dir           string // SymStore tree; empty: none
	UnpackedDir   string // tree of unpacked files; empty: none
	UnpackedBytes int64  // maximum size of that tree
	DataDir       string
	ClusterID     func() catalog.ClusterID        // called after Run is called
	Marks         blobstore.Marks                 // of the file systems of the trees; zero: the default
	Alarm         func(catalog.AlarmCode, string) // sets an alarm of the node, or ends it if the text is empty; may be nil

	Catalog    *raftfsm.FSM
	Cluster    cluster.Client
	Blobs      *blobstore.Store
	Replicator *replication.Replicator
	Logger     *slog.Logger
}

// Shares are the directory trees of one node. They are safe for concurrent use.
type Shares struct {
	cfg Config

	mu    sync.Mutex
	trees []*share.Share

	alarmMu sync.Mutex        // orders the calls of Alarm
	gaps    map[string]string // by directory
}

// New returns the Shares of a node. Nothing is written to the trees before Run is called. The error wraps catalog.ErrInvalid
// if Dir cannot have hard links to files in the data directory.
func New(cfg Config) (*Shares, error) {
	if cfg.Marks == (blobstore.Marks{}) {
		cfg.Marks = blobstore.DefaultMarks()
	}
	s := &Shares{cfg: cfg, gaps: map[string]string{}}
	if cfg.Dir == "" {
		return s, nil
	}
	if err := s.tryLink(); err != nil {
		return nil, fmt.Errorf("share-dir %s: %w", cfg.Dir, err)
	}
	return s, nil
}

// tryLink tests whether Dir can have a hard link to a file in the data directory. If Dir does not exist, it uses the nearest
// directory above it.
func (s *Shares) tryLink() error {
	dir := s.cfg.Dir
	for {
		st, err := os.Stat(dir)
		if err == nil && !st.IsDir() {
			return fmt.Errorf("%s is not a directory: %w", dir, catalog.ErrInvalid)
		}
		if parent := filepath.Dir(dir); errors.Is(err, fs.ErrNotExist) && parent != dir {
			dir = parent
			continue
		}
		if err != nil {
			return err
		}
		break
	}
	f, err := os.CreateTemp(filepath.Join(s.cfg.DataDir, "tmp"), "share-probe-*")
	if err != nil {
		return err
	}
	defer os.Remove(f.Name())
	f.Close()
	link := filepath.Join(dir, ".symkeep-"+filepath.Base(f.Name()))
	if err := os.Link(f.Name(), link); err != nil {
		return fmt.Errorf("cannot create a hard link from data directory %s: both directories must be on the same file system, and it must support hard links: %v: %w",
			s.cfg.DataDir, err, catalog.ErrInvalid)
	}
	return os.Remove(link)
}

// Run updates the trees until ctx ends. The node must be in a cluster. It returns an error if a directory cannot be used.
func (s *Shares) Run(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	if s.cfg.Dir != "" {
		g.Go(func() error { return s.run(ctx, s.cfg.Dir, 0) })
	}
	if s.cfg.UnpackedDir != "" {
		g.Go(func() error { return s.run(ctx, s.cfg.UnpackedDir, s.cfg.UnpackedBytes) })
	}
	return g.Wait()
}

// run updates the tree in dir. unpacked is the maximum size of a tree of unpacked files, and 0 for a SymStore tree.
func (s *Shares) run(ctx context.Context, dir string, unpacked int64) error {
	cfg := share.DefaultConfig()
	cfg.Dir, cfg.DataDir, cfg.Cluster, cfg.Unpacked = dir, s.cfg.DataDir, s.cfg.ClusterID(), unpacked
	tree, err := share.Open(cfg, share.Deps{Catalog: source{s.cfg}, Blobs: source{s.cfg}, Now: time.Now, Log: s.cfg.Logger,
		Excess: func() int64 { return s.excess(dir) }, Incomplete: func(text string) { s.report(dir, text) }})
	if err != nil {
		return err
	}
	defer tree.Close()
	s.mu.Lock()
	s.trees = append(s.trees, tree)
	s.mu.Unlock()
	for s.cfg.Cluster.ConfirmApplied(ctx) != nil { // otherwise the tree would lose files of packages that are not in the local catalog yet
		if !sleep.For(ctx, time.Second) {
			return nil
		}
	}
	return tree.Run(ctx)
}

// report updates the alarm, which covers both trees.
func (s *Shares) report(dir, gaps string) {
	s.alarmMu.Lock()
	defer s.alarmMu.Unlock()
	s.gaps[dir] = gaps
	if s.cfg.Alarm != nil {
		s.cfg.Alarm(catalog.AlarmShare, strings.Trim(s.gaps[s.cfg.Dir]+"; "+s.gaps[s.cfg.UnpackedDir], "; "))
	}
}

// excess returns how many bytes have to be deleted on the file system of dir, so that it has space for other data. It
// returns 0 if the file system does not answer.
func (s *Shares) excess(dir string) int64 {
	sp := blobstore.Space{Marks: s.cfg.Marks}
	var err error
	if sp.Used, sp.Avail, err = (blobstore.OS{}).Usage(dir); err != nil {
		s.cfg.Logger.Warn("cannot measure the file share's disk usage", "err", err)
		return 0
	}
	return sp.Excess(blobstore.ForCache)
}

// Changed updates the trees after changes of the catalog. overflow says that some events were lost. Then the whole trees are
// compared with the catalog.
func (s *Shares) Changed(events []raftfsm.Event, overflow bool) {
	s.mu.Lock()
	trees := s.trees
	s.mu.Unlock()
	for _, tree := range trees {
		if overflow {
			tree.Resync()
		}
		for _, e := range events {
			switch e.Type {
			case raftfsm.PackageVerdict, raftfsm.PackageTrashed, raftfsm.PackageUndeleted, raftfsm.PackagePurged:
				tree.Changed(e.Package)
			}
		}
	}
}

// source gives the trees access to the catalog and the blobs of a node. It implements share.Catalog and share.Blobs.
type source struct{ Config }

func (s source) StoreKeys(_ context.Context, after symid.IndexKey, limit int) ([]symid.Key, error) {
	stored, err := s.Catalog.Keys([]symid.Kind{symid.KindPE, symid.KindPDB}, after, limit)
	if err != nil {
		return nil, err
	}
	keys := make([]symid.Key, len(stored))
	for i, x := range stored {
		if keys[i], err = symid.ParseIndexKey(x); err != nil {
			return nil, err
		}
	}
	return keys, nil
}

func (s source) Candidates(_ context.Context, key symid.Key) ([]catalog.Candidate, error) {
	return s.Catalog.Lookup(key.Index())
}

func (s source) Package(_ context.Context, id catalog.PackageID) (catalog.Package, error) {
	return s.Catalog.Package(id)
}

func (s source) Packages(_ context.Context, before catalog.PackageID, limit int) ([]catalog.Package, catalog.PackageID, error) {
	return s.Catalog.Packages(view.PackageFilter{}, before, limit)
}

func (s source) Applied() uint64 { return s.Catalog.AppliedIndex() }

func (s source) Files(_ context.Context, id catalog.PackageID, first, limit int) ([]catalog.File, error) {
	return s.Catalog.Files(id, first-1, limit)
}

func (s source) Path(d catalog.Digest) string { return s.Blobs.Path(d) }

// Fetch copies a blob to this node that the layout assigns to other nodes. Replication may delete the copy again, but the
// hard link in the tree still has its bytes.
func (s source) Fetch(ctx context.Context, d catalog.Digest) error {
	b, err := s.Catalog.Blob(d)
	if err != nil {
		return err
	}
	_, err = s.Replicator.Pull(ctx, replication.Wanted{Digest: d, RawSize: b.RawSize, Packed: b.Packed}, b.Holders)
	return err
}

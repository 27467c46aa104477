package backup

import (
	"bytes"
	"context"
	"errors"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/localpath"
	"symkeep/ops"
)

// needs finds out which blobs of a directory some backup needs. It uses three sources: the files that the user has named, the
// records in the directory, and a search for other backups, because earlier versions wrote no records.
type needs struct {
	dir   string // real path
	blobs digests

	named   []catalogCopy
	kept    []keptBackup      // have a record, and may exist where prune cannot read them
	dropped []record          // were deleted
	unnamed map[string]record // by id: the records of all other backups

	files  []os.FileInfo // of named
	stored digests       // all blobs in dir
	saves  lastSaves     // of the named and recorded backups
}

// A keptBackup is a backup whose blobs stay although the user has not named it.
type keptBackup struct {
	File   string `json:"file"`
	Why    string `json:"why"`
	Record string `json:"record"`

	OtherCluster catalog.ClusterID `json:"other_cluster,omitempty"` // set if it is kept because it belongs to this cluster
}

// findNeeds returns an error if it finds a backup that is not among files. beside is the folder around dir, as the user sees it.
func findNeeds(ctx context.Context, files []string, dir, beside string, discard []string) (*needs, error) {
	n := &needs{dir: dir, unnamed: map[string]record{}, saves: lastSaves{}}
	near := []string{beside, filepath.Dir(dir), dir}
	for _, file := range files {
		if err := n.addNamed(ctx, file); err != nil {
			return nil, err
		}
		near = append(near, filepath.Dir(file))
	}
	if err := n.readRecords(); err != nil {
		return nil, err
	}
	err := eachKept(ctx, dir, func(_ string, d catalog.Digest, _ int64) error {
		n.stored = append(n.stored, shortDigest(d))
		return nil
	})
	if err != nil {
		return nil, err
	}
	n.stored.sort()
	if err := n.search(ctx, near); err != nil {
		return nil, err
	}
	for _, id := range slices.Sorted(maps.Keys(n.unnamed)) {
		if err := n.keepOrDrop(id, discard); err != nil {
			return nil, err
		}
	}
	return n, nil
}

// keepOrDrop decides about a recorded backup whose file was not found.
func (n *needs) keepOrDrop(id string, discard []string) error {
	r := n.unnamed[id]
	if r.outOfReach(n.dir) {
		return n.keep(id, "its directory is missing, empty or unreadable (the disk may not be mounted)")
	}
	owned := slices.ContainsFunc(n.named, func(b catalogCopy) bool { return n.saves.owns(b.cluster, r.Cluster) })
	if r.Cluster == "" || owned || slices.Contains(discard, string(r.Cluster)) {
		n.dropped = append(n.dropped, r)
		return nil
	}
	err := n.keep(id, "they belong to another cluster")
	n.kept[len(n.kept)-1].OtherCluster = r.Cluster
	return err
}

// search checks all files in the near folders and where backups were saved. Further away, it only searches for the names of the
// recorded backups that it has not found.
func (n *needs) search(ctx context.Context, near []string) error {
	all := newWalk(func(path string, depth int) error { return n.check(ctx, path, depth) })
	for _, folder := range near {
		if err := all.folder(ctx, folder, 0); err != nil {
			return err
		}
	}
	var savedTo []string
	for _, r := range n.unnamed {
		savedTo = append(savedTo, filepath.Dir(r.File))
	}
	slices.Sort(savedTo)
	for _, folder := range savedTo {
		if err := all.folder(ctx, folder, 1); err != nil {
			return err
		}
	}
	byName := newWalk(func(path string, _ int) error { return n.checkMoved(ctx, path) })
	for _, folder := range savedTo {
		for _, above := range []string{filepath.Dir(folder), filepath.Dir(filepath.Dir(folder))} {
			if err := byName.folder(ctx, above, 1); err != nil {
				return err
			}
		}
	}
	return nil
}

func (n *needs) addNamed(ctx context.Context, file string) error {
	st, err := os.Stat(file)
	if err != nil {
		return err
	}
	all, err := readBackups(ctx, file)
	for _, b := range all {
		n.blobs = append(n.blobs, b.blobs...)
		n.saves.add(b.cluster, b.saved)
	}
	n.blobs.sort()
	n.named, n.files = append(n.named, all...), append(n.files, st)
	return errors.Join(err, ctx.Err())
}

func (n *needs) isNamed(id string) bool {
	return slices.ContainsFunc(n.named, func(b catalogCopy) bool { return b.id == id })
}

func (n *needs) readRecords() error {
	paths, err := recordPaths(n.dir)
	for id, path := range paths {
		if err == nil && !n.isNamed(id) {
			n.unnamed[id], err = readRecord(path, nil)
			n.saves.add(n.unnamed[id].Cluster, n.unnamed[id].Saved)
		}
	}
	return err
}

// keep adds the blobs in the record of a backup.
func (n *needs) keep(id, why string) error {
	r, err := readRecord(n.unnamed[id].path, &n.blobs)
	n.blobs.sort()
	n.kept = append(n.kept, keptBackup{File: r.File, Why: why, Record: r.path})
	delete(n.unnamed, id)
	return err
}

// check returns an error if a file is a backup that the user should have named. Other folders than those of the named files may have
// the backups of another cluster, so there it is only an error if the backup would lose a blob.
func (n *needs) check(ctx context.Context, path string, depth int) error {
	if temporarySuffix().MatchString(path) { // left by a save that was killed
		return nil
	}
	st, err := os.Stat(path)
	if err != nil || !localpath.IsFile(st) || slices.ContainsFunc(n.files, func(named os.FileInfo) bool { return os.SameFile(st, named) }) {
		return nil
	}
	if st.Size() == 0 { // files of the kernel have this size, and reading them may block
		return n.checkName(path, depth)
	}
	is, err := hasBackup(ctx, path)
	if err != nil && depth == 0 {
		return err
	}
	if !is {
		return n.checkName(path, depth)
	}
	all, err := readBackups(ctx, path)
	forgotten := func(b catalogCopy) bool {
		return !n.isNamed(b.id) && (depth == 0 || slices.ContainsFunc(b.blobs, func(d uint64) bool { return n.stored.has(d) && !n.blobs.has(d) }))
	}
	if err != nil || slices.ContainsFunc(all, forgotten) {
		return errmsg.New(ops.ErrUsage, remedy.Say("add it to the arguments, or delete it first"), "%s is also a backup", path)
	}
	return n.keepFound(all)
}

// keepFound keeps the records of backups that were found.
func (n *needs) keepFound(all []catalogCopy) (err error) {
	for _, b := range all {
		if _, ok := n.unnamed[b.id]; ok {
			err = errors.Join(err, n.keep(b.id, "the backup was found in "+b.file))
		}
	}
	return err
}

// checkMoved keeps a recorded backup if it is in a file with its name.
func (n *needs) checkMoved(ctx context.Context, path string) error {
	if len(n.recordsFor(path)) == 0 {
		return nil
	}
	if st, err := os.Stat(path); err != nil || !localpath.IsFile(st) {
		return nil
	}
	if all, err := readBackups(ctx, path); err == nil {
		return n.keepFound(all)
	}
	return n.checkName(path, 1)
}

// recordsFor returns the ids of the recorded backups from whose name the name of a file was made.
func (n *needs) recordsFor(path string) (ids []string) {
	for id, r := range n.unnamed {
		if namedAfter(path, r.File) {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// namedAfter reports whether a file has the name of another file, perhaps with further extensions.
func namedAfter(path, other string) bool {
	return strings.HasPrefix(filepath.Base(path)+".", filepath.Base(other)+".")
}

// checkName handles a file whose name says that it may be an encrypted backup, such as monday.bak.gpg.
func (n *needs) checkName(path string, depth int) error {
	ids := n.recordsFor(path)
	unknown := len(ids) == 0 && depth == 0 && strings.Contains(filepath.Base(path), ".bak.") &&
		!slices.ContainsFunc(n.named, func(b catalogCopy) bool { return namedAfter(path, b.file) }) &&
		!slices.ContainsFunc(n.kept, func(b keptBackup) bool { return namedAfter(path, b.File) })
	if len(ids) == 0 && !unknown || isNote(path) {
		return nil
	}
	if unknown {
		return errmsg.New(ops.ErrUsage, remedy.Say("replace it with a readable copy, or move it elsewhere if it is not a backup"),
			"%s cannot be read to check whether it is also a backup", path)
	}
	for _, id := range ids {
		if err := n.keep(id, "the backup may be in "+path); err != nil {
			return err
		}
	}
	return nil
}

// isNote reports whether a file is plain text, such as a checksum or a log, and not encrypted data in the form of text.
func isNote(path string) bool {
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()
	begin, _ := io.ReadAll(io.LimitReader(f, 4<<10))
	binary := bytes.ContainsFunc(begin, func(r rune) bool { return r < '\t' })
	return len(begin) > 0 && !binary && !bytes.HasPrefix(begin, []byte("-----BEGIN PGP MESSAGE")) && !bytes.HasPrefix(begin, []byte("-----BEGIN AGE"))
}

// updateRecords removes the records of deleted backups, and records where the named backups are now.
func (n *needs) updateRecords() (err error) {
	for _, r := range n.dropped {
		err = errors.Join(err, os.Remove(r.path))
	}
	for _, b := range n.named {
		err = errors.Join(err, writeRecord(n.dir, b))
	}
	return err
}

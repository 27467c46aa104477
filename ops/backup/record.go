package backup

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/localpath"
	backupfile "symkeep/raftfsm/backup"
)

// Names in a directory of blobs. FORMAT.md describes the files.
const (
	recordsName  = "backups"
	recordSuffix = ".record"
)

// A record says that a backup uses a directory of blobs.
type record struct {
	File string `json:"file"` // absolute path at which the backup was saved, or last passed to prune

	// Records from older versions lack these fields.
	Cluster catalog.ClusterID `json:"cluster_id,omitempty"`
	Saved   time.Time         `json:"saved,omitzero"`

	path string // of the record
}

// A catalogCopy is one backup in a file. An archive may have several.
type catalogCopy struct {
	id      string // the same for all copies of a backup
	file    string
	blobs   digests
	cluster catalog.ClusterID
	saved   time.Time
}

func idOf(info backupfile.Info) string {
	sum := sha256.Sum256(fmt.Append(nil, info.ClusterID, " ", info.AppliedIndex))
	return fmt.Sprintf("%s-%x", info.Created.UTC().Format("20060102T150405.000Z"), sum[:4])
}

// writeRecord records in dir that a backup uses it.
func writeRecord(dir string, b catalogCopy) error {
	file, err := localpath.Real(b.file)
	if err != nil {
		return err
	}
	return writeRecordFor(dir, b, file)
}

// writeRecordFor is writeRecord for a backup that is or will be at the real path file.
func writeRecordFor(dir string, b catalogCopy, file string) error {
	r := record{File: file, Cluster: b.cluster, Saved: b.saved, path: filepath.Join(dir, recordsName, b.id+recordSuffix)}
	if err := os.MkdirAll(filepath.Dir(r.path), 0o700); err != nil {
		return err
	}
	list := make([]byte, 0, 8*len(b.blobs))
	for _, d := range b.blobs {
		list = binary.BigEndian.AppendUint64(list, d)
	}
	var contents bytes.Buffer
	out := json.NewEncoder(&contents)
	if err := errors.Join(out.Encode(r), out.Encode(list)); err != nil {
		return err
	}
	if old, err := os.ReadFile(r.path); err == nil && bytes.Equal(old, contents.Bytes()) {
		return nil // so that prune works on a full disk
	}
	return writeWhole(r.path, func(f *os.File) error {
		_, err := contents.WriteTo(f)
		return err
	})
}

// recordPaths returns the files of the records in dir, by the ids of their backups.
func recordPaths(dir string) (map[string]string, error) {
	entries, err := os.ReadDir(filepath.Join(dir, recordsName))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	paths := map[string]string{}
	for _, e := range entries {
		if id, ok := strings.CutSuffix(e.Name(), recordSuffix); ok {
			paths[id] = filepath.Join(dir, recordsName, e.Name())
		}
	}
	return paths, err
}

// readRecord reads a record. If blobs is not nil, it adds the blobs of the backup.
func readRecord(path string, blobs *digests) (record, error) {
	r := record{path: path}
	f, err := os.Open(path)
	if err != nil {
		return r, err
	}
	defer f.Close()
	var list []byte
	in := json.NewDecoder(f)
	if err = in.Decode(&r); err == nil && blobs != nil {
		err = in.Decode(&list)
	}
	if err != nil || r.File == "" || len(list)%8 != 0 {
		return r, errmsg.New(nil, remedy.Say("pass the corresponding backup as a FILE, or delete this record if the backup is gone"), "%s is corrupt", path)
	}
	for ; len(list) > 0; list = list[8:] {
		*blobs = append(*blobs, binary.BigEndian.Uint64(list))
	}
	return r, nil
}

// outOfReach reports whether the folder of the backup cannot be read, or may be on a disk that is not mounted. A folder beside dir is
// on the disk of the blobs.
func (r record) outOfReach(dir string) bool {
	entries, err := os.ReadDir(filepath.Dir(r.File))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return true
	}
	below, err := filepath.Rel(filepath.Dir(dir), r.File)
	return len(entries) == 0 && (err != nil || !filepath.IsLocal(below))
}

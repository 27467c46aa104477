package share

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/durable"
	"symkeep/internal/sys/localpath"
)

// A mountRecord is a file in the data directory that remembers on which volume a share is. Without it, a share whose volume is not
// mounted would look empty, and would be rebuilt on the disk below it.
type mountRecord struct {
	dataDir, name string
	shareDir      string
}

// mountFile is the content of a mountRecord.
type mountFile struct {
	Dir        string `json:"dir"`
	MountPoint string `json:"mount_point"`
}

func mountRecordOf(cfg Config) mountRecord {
	m := mountRecord{dataDir: cfg.DataDir, name: "share-mount", shareDir: cfg.Dir}
	if cfg.form() == unpacked {
		m.name = "share-unpacked-mount"
	}
	if abs, err := filepath.Abs(cfg.Dir); err == nil {
		m.shareDir = abs
	}
	return m
}

func (m mountRecord) path() string { return filepath.Join(m.dataDir, m.name) }

// read returns the recorded mount point, or "" if there is none for the share's directory.
func (m mountRecord) read() (string, error) {
	b, err := os.ReadFile(m.path())
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	var f mountFile
	if err == nil {
		err = json.Unmarshal(b, &f)
	}
	if err != nil {
		return "", errmsg.New(nil, remedy.Say("check that the share's volume is mounted, and delete the file"), "cannot read %s: %w", m.path(), err)
	}
	if f.Dir != m.shareDir {
		return "", nil
	}
	return f.MountPoint, nil
}

// check returns an error if the volume that the share was on is not mounted.
func (m mountRecord) check() error {
	point, err := m.read()
	if err != nil || point == "" || isMountPoint(point) {
		return err
	}
	return errmsg.New(nil, remedy.Say("mount the volume again, or delete %s to rebuild the share without it", m.path()),
		"%s was a mount point and no longer is", point)
}

// update records the share's volume, unless the data directory is on the same one.
func (m mountRecord) update() error {
	point, err := mountPointOf(m.shareDir)
	if err != nil {
		return err
	}
	if ofData, err := mountPointOf(m.dataDir); err == nil && ofData == point {
		point = ""
	}
	if recorded, err := m.read(); err == nil && recorded == point {
		return nil
	}
	if point == "" {
		return durable.Remove(m.path())
	}
	b, err := json.Marshal(mountFile{m.shareDir, point})
	if err != nil {
		return err
	}
	return durable.WriteFile(m.dataDir, m.name, append(b, '\n'))
}

// mountPointOf returns the nearest mount point at or above a directory.
func mountPointOf(dir string) (string, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return "", err
	}
	if dir, err = localpath.Real(dir); err != nil {
		return "", err
	}
	for !isMountPoint(dir) && filepath.Dir(dir) != dir {
		dir = filepath.Dir(dir)
	}
	return dir, nil
}

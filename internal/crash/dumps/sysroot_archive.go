package dumps

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"symkeep/internal/files/container"
	"symkeep/internal/files/extract"
	"symkeep/internal/symid"
	"symkeep/internal/validate"
)

// OpenSysroot returns the Sysroot for a directory, a container image or another archive, or for this machine if path is empty. The
// caller must close it.
func OpenSysroot(ctx context.Context, path string) (*Sysroot, error) {
	if path == "" {
		return &Sysroot{}, nil
	}
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if info.IsDir() && !container.IsLayout(path) {
		return &Sysroot{Dir: path}, nil
	}
	s := &Sysroot{extracted: extract.New("", nil), members: map[symid.IndexKey][]extract.File{}}
	if err := s.readArchive(ctx, path, info); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

// readArchive extracts the binaries of an archive. They are found by their IDs, so its symbolic links don't matter.
func (s *Sysroot) readArchive(ctx context.Context, path string, info fs.FileInfo) (err error) {
	local, size := path, info.Size()
	if info.IsDir() {
		if local, size, err = s.extracted.KeepLayout(ctx, path); err != nil {
			return err
		}
	}
	file, err := os.Open(local)
	if err != nil {
		return err
	}
	defer file.Close()
	members, err := s.extracted.Expand(ctx, extract.Input{ReaderAt: file, Size: size, Path: filepath.Base(path)}, nil)
	if errors.Is(err, validate.ErrNoSymbols) {
		return fmt.Errorf("the archive %w", err)
	}
	for _, m := range members {
		for _, k := range m.Identity.Keys {
			if m.Local != "" {
				s.members[k.Key.Index()] = append(s.members[k.Key.Index()], m)
			}
		}
	}
	return err
}

// Close deletes the files that were extracted from an archive.
func (s *Sysroot) Close() error {
	if s.extracted == nil {
		return nil
	}
	return s.extracted.Close()
}

// membersWith returns the files of the archive that have one of some keys.
func (s *Sysroot) membersWith(keys []symid.Key) (found []extract.File) {
	for _, k := range keys {
		found = append(found, s.members[k.Index()]...)
	}
	return found
}

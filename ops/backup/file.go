package backup

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/sys/durable"
	"symkeep/internal/sys/lazyre"
	"symkeep/internal/sys/sleep"
	"symkeep/internal/sys/watchdog"
)

// leftAfter is the age at which a temporary file is taken for that of a process that
// ended halfway.
const leftAfter = 48 * time.Hour

// writeWhole writes a file that appears under its name only once it is whole and
// durable. Others may write the same one meanwhile, as a backup does that begins while
// the last one goes on: each has a temporary file of its own.
func writeWhole(path string, write func(f *os.File) error) error {
	tmp, err := writeTemporary(path, write)
	if err != nil {
		return err
	}
	return moveIntoPlace(tmp, path)
}

// writeTemporary writes and syncs a temporary file next to path, and returns its name.
func writeTemporary(path string, write func(f *os.File) error) (string, error) {
	left, err := filepath.Glob(path + ".*.tmp")
	if err != nil {
		left = nil // the name is a pattern of its own; nothing is tidied up then
	}
	for _, old := range left {
		if st, err := os.Stat(old); err == nil && time.Since(st.ModTime()) > leftAfter {
			_ = durable.Remove(old)
		}
	}
	tmp := temporaryName(path)
	f, err := os.OpenFile(tmp, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return "", err
	}
	err = write(f)
	if err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return "", errors.Join(err, durable.Remove(tmp))
	}
	return tmp, nil
}

// moveIntoPlace replaces path with the file from writeTemporary.
func moveIntoPlace(tmp, path string) error {
	if err := durable.Rename(tmp, path); err != nil {
		return errors.Join(err, durable.Remove(tmp))
	}
	return durable.Sync(filepath.Dir(path))
}

// keepFresh updates the modification time of a temporary file until stop is called, so that other saves don't take it for a
// leftover. The first backup of a large cluster can take days.
func keepFresh(tmp string) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var touching sync.WaitGroup
	touching.Go(func() {
		for sleep.For(ctx, time.Hour) {
			_ = os.Chtimes(tmp, time.Time{}, time.Now()) // at worst the rename fails later
		}
	})
	return func() {
		cancel()
		touching.Wait()
	}
}

// temporarySuffix matches the names from temporaryName and checkBackup.
var temporarySuffix = lazyre.New(`\.[0-9a-f]+\.tmp$`)

func temporaryName(path string) string { return fmt.Sprintf("%s.%016x.tmp", path, rand.Uint64()) }

// stallTime is how long a server may send nothing.
const stallTime = 30 * time.Second

// stallAsUnavailable makes the error of a stall wrap catalog.ErrUnavailable, so that the caller tries the next server.
func stallAsUnavailable(err error) error {
	if errors.Is(err, watchdog.ErrStalled) {
		return errmsg.Errorf(catalog.ErrUnavailable, "%w", err)
	}
	return err
}

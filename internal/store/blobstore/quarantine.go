package blobstore

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"symkeep/internal/catalog"
)

// Quarantine takes a damaged blob out of service and keeps its bytes, with the
// reason beside them, as evidence. One that is not here is fine.
func (s *Store) Quarantine(d catalog.Digest, reason string) error {
	defer s.locks.lock(d)()
	return s.quarantine(d, reason)
}

// quarantine is Quarantine for who holds the digest's lock.
func (s *Store) quarantine(d catalog.Digest, reason string) error {
	aside, err := s.setAside(d, reason)
	if aside != "" {
		s.log.Error("corrupt blob moved to quarantine", "blob", d, "kept", aside, "err", reason)
	}
	return err
}

// Examine verifies a blob, and quarantines it if isDamage accepts the error, which it then returns as damage. If the file is replaced
// while it is read, for example by a repair, the new one is verified instead.
func (s *Store) Examine(ctx context.Context, d catalog.Digest, isDamage func(error) bool) (damage, err error) {
	for {
		before, _ := os.Lstat(s.Path(d)) // Verify reports the error
		if _, damage = s.Verify(ctx, d); !isDamage(damage) {
			return nil, damage
		}
		if replaced, err := s.quarantineUnlessReplaced(d, before, damage.Error()); !replaced {
			return damage, err
		}
	}
}

// quarantineUnlessReplaced quarantines a blob if its file is still the one that before describes. That is nil if the disk gave no answer.
func (s *Store) quarantineUnlessReplaced(d catalog.Digest, before fs.FileInfo, reason string) (replaced bool, err error) {
	defer s.locks.lock(d)()
	if now, err := os.Lstat(s.Path(d)); err == nil && (before == nil || !SameFile(before, now)) {
		return true, nil
	}
	return false, s.quarantine(d, reason)
}

// QuarantineIf is Quarantine of a blob that is not damaged, if check, called under the
// digest's lock as by RemoveIf, agrees.
func (s *Store) QuarantineIf(d catalog.Digest, reason string, check func() (bool, error)) (bool, error) {
	defer s.locks.lock(d)()
	ok, err := check()
	if err != nil || !ok {
		return false, err
	}
	_, err = s.setAside(d, reason)
	return err == nil, err
}

// setAside moves a blob to quarantine and returns where it is, empty if it was not
// here. The caller holds the digest's lock.
func (s *Store) setAside(d catalog.Digest, reason string) (string, error) {
	aside := s.path("quarantine", fmt.Sprintf("%s.%d", d, s.cfg.Now().UnixNano()))
	err := s.fs.Rename(s.Path(d), aside)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", fmt.Errorf("blob %s: quarantine: %w", d, err)
	}
	if err != nil {
		aside = ""
	} else if err := os.WriteFile(aside+reasonSuffix, []byte(reason+"\n"), 0o644); err != nil {
		s.log.Warn("could not save the reason for the quarantine", "blob", d, "err", err)
	}
	return aside, s.index.update(change{digest: d})
}

// Reinstate retries the copies that were quarantined because of an I/O error, and that wanted selects. It moves those that pass
// verification back into the store, and returns their digests.
func (s *Store) Reinstate(ctx context.Context, wanted func(catalog.Digest) bool) (back []catalog.Digest, err error) {
	err = s.walkQuarantine(func(e quarantined) error {
		if e.reason || s.Has(e.digest) || !wanted(e.digest) {
			return nil
		}
		path := s.path("quarantine", e.Name())
		if reason, _ := os.ReadFile(path + reasonSuffix); !strings.Contains(string(reason), syscall.EIO.Error()) {
			return nil
		}
		if _, err := VerifyPath(ctx, path, e.digest); err != nil {
			return ctx.Err()
		}
		entry, err := s.readEntry(path, e.digest) // before the move, so that another read error leaves it here for the next attempt
		if err != nil {
			return ctx.Err()
		}
		if err := s.moveBack(path, entry); err != nil {
			return err
		}
		back = append(back, e.digest)
		return nil
	})
	return back, err
}

// moveBack moves a file out of the quarantine, unless the blob was stored again meanwhile.
func (s *Store) moveBack(path string, e Entry) error {
	d := e.Digest
	defer s.locks.lock(d)()
	if s.Has(d) {
		return nil
	}
	if err := s.makeShard(filepath.Dir(s.Path(d))); err != nil {
		return err
	}
	if err := s.fs.Rename(path, s.Path(d)); err != nil {
		return err
	}
	_ = s.fs.Remove(path + reasonSuffix) // otherwise it is pruned later
	return s.addToIndex(e)
}

const reasonSuffix = ".reason"

// Quarantined returns how many damaged blobs are kept aside, and the bytes they
// take, reasons included.
func (s *Store) Quarantined() (n int, bytes int64, err error) {
	err = s.walkQuarantine(func(e quarantined) error {
		info, err := e.Info()
		if errors.Is(err, fs.ErrNotExist) {
			return nil // pruned meanwhile
		}
		if err != nil {
			return err
		}
		bytes += info.Size()
		if !e.reason {
			n++
		}
		return nil
	})
	return n, bytes, err
}

// PruneQuarantine removes what was set aside before olderThan, with its reasons,
// and returns the number of blobs.
func (s *Store) PruneQuarantine(olderThan time.Time) (removed int, err error) {
	return s.removeQuarantined(func(e quarantined) bool { return e.at.Before(olderThan) })
}

// EraseQuarantine removes the copies of the blobs that retired selects, with their reasons.
func (s *Store) EraseQuarantine(retired func(catalog.Digest) bool) error {
	_, err := s.removeQuarantined(func(e quarantined) bool { return retired(e.digest) })
	return err
}

func (s *Store) removeQuarantined(selected func(quarantined) bool) (removed int, err error) {
	err = s.walkQuarantine(func(e quarantined) error {
		if !selected(e) {
			return nil
		}
		if err := s.fs.Remove(s.path("quarantine", e.Name())); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if !e.reason {
			removed++
		}
		return nil
	})
	return removed, err
}

// quarantined is a file set aside: a blob or the reason beside one.
type quarantined struct {
	os.DirEntry
	digest catalog.Digest
	at     time.Time
	reason bool
}

// walkQuarantine calls fn for each file whose name says that it is a blob of ours
// or its reason.
func (s *Store) walkQuarantine(fn func(quarantined) error) error {
	entries, err := os.ReadDir(s.path("quarantine"))
	if err != nil {
		return fmt.Errorf("blob store %s: %w", s.cfg.Dir, err)
	}
	for _, e := range entries {
		name, reason := strings.CutSuffix(e.Name(), reasonSuffix)
		digest, stamp, _ := strings.Cut(name, ".")
		d, err := catalog.ParseDigest(digest)
		if err != nil {
			continue // a local.db that was damaged, or none of ours
		}
		ns, err := strconv.ParseInt(stamp, 10, 64)
		if err != nil {
			continue
		}
		if err := fn(quarantined{e, d, time.Unix(0, ns), reason}); err != nil {
			return fmt.Errorf("blob store %s: quarantine: %w", s.cfg.Dir, err)
		}
	}
	return nil
}

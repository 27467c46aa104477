package share

import (
	"bufio"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"regexp"
	"slices"
	"strings"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/store/cab"
)

// This file decides which files the share has written. It removes and replaces no others. A seal is the usual proof. Files of earlier
// versions, and those whose seal a crash or a copy has lost, are compared with the catalog instead.

// errForeign says that an entry which the share has not created is in the way.
var errForeign = errmsg.New(nil, remedy.Say("move it elsewhere"), "not created by symkeep")

// A claimant is a package for which the share may have filled a folder.
type claimant struct {
	pkg    catalog.PackageID
	digest catalog.Digest // of its file, unless it is purged
	purged bool
}

// maxClaimants bounds the packages that are read for one key.
const maxClaimants = 256

// claimants returns the packages in any state that have a file for a request. If the catalog can't be read, a pass follows.
func (s *session) claimants(r request) (found []claimant) {
	if s.erasing != "" {
		found = append(found, claimant{pkg: s.erasing, purged: true})
	}
	_, exact := r.keys()
	for _, k := range exact {
		candidates, err := s.deps.Catalog.LookupAll(k.Index(), maxClaimants)
		s.fail(err)
		for _, c := range candidates {
			found = append(found, claimant{pkg: c.Package, digest: c.Digest})
		}
	}
	return found
}

// timeAsStored returns when a package was opened, at the precision of a file's time. An archive or a file system may have cut that to seconds.
func timeAsStored(id catalog.PackageID, file fs.FileInfo) time.Time {
	if file.ModTime().Nanosecond() == 0 {
		return id.Time().Truncate(time.Second)
	}
	return id.Time()
}

func isWrittenAfter(file fs.FileInfo, id catalog.PackageID) bool {
	return !file.ModTime().Before(timeAsStored(id, file))
}

// checkPlace returns an error that wraps errForeign if the share may not put a file at a place.
func (s *session) checkPlace(at place) error {
	if err := s.tree.checkType(at.file(), 0); err != nil {
		return err
	}
	if s.tree.exists(at.file()) && !s.isOurs(at) {
		return fmt.Errorf("%s was %w", at.leaf, errForeign)
	}
	return s.checkRefs(at.request)
}

func (s *session) checkRefs(r request) error {
	if s.tree.exists(r.refs()) && !s.ownsRefs(r) {
		return fmt.Errorf("%s was %w", refsName, errForeign)
	}
	return nil
}

// isOurs reports whether the share has written the file at a place.
func (s *session) isOurs(at place) bool {
	st, err := s.tree.root.Lstat(at.file())
	switch {
	case err != nil || !st.Mode().IsRegular():
		return false
	case at.isPlain():
		return s.ownsPlain(at, st)
	}
	return s.ownsCabinet(at)
}

// ownsPlain recognizes an uncompressed file by its time, which is that of its package. It reads the file only if someone has changed that.
func (s *session) ownsPlain(at place, st fs.FileInfo) bool {
	if s.budget.digestsAt(at.request, st.ModTime()) != nil {
		return true
	}
	claimants := s.claimants(at.request)
	if slices.ContainsFunc(claimants, func(c claimant) bool { return st.ModTime().Equal(timeAsStored(c.pkg, st)) }) {
		return true
	}
	if !s.ownsRefs(at.request) || !s.tree.refsNamePlain(at.request) {
		return false
	}
	d, err := s.tree.hash(at)
	if err != nil {
		return false
	}
	return s.isSealedFor(at.request, d) || slices.ContainsFunc(claimants, func(c claimant) bool { return c.digest == d })
}

// refsNamePlain reports whether refs.ptr says that its file is not compressed. It is empty until its package has a transaction ID.
func (t *tree) refsNamePlain(r request) bool {
	line, _, _ := t.firstLine(r.refs())
	return strings.HasSuffix(line, ",N,,")
}

// packMagic starts the header reserve of every cabinet of internal/store/cab, at byte 40.
const packMagic = "SYMKPACK"

// ownsCabinet recognizes a cabinet by the digest in its header. The format alone proves nothing, because someone may have downloaded the
// file from another cluster.
func (s *session) ownsCabinet(at place) bool {
	f, st, err := s.tree.open(at.file())
	if err != nil {
		return false
	}
	defer f.Close()
	var head [48]byte
	if _, err := f.ReadAt(head[:], 0); err != nil || string(head[:4]) != "MSCF" || string(head[40:]) != packMagic {
		return false
	}
	r, err := cab.Open(f, st.Size())
	if err != nil {
		return s.ownsRefs(at.request) // it is corrupt
	}
	d := catalog.Digest(r.Info().RawSHA256)
	if s.isSealedFor(at.request, d) || s.isReplica(at, d) || s.unsealed[at.request] == d {
		return true
	}
	hasOldRefs := s.ownsRefs(at.request) && !s.hasExactSeal(at.request)
	return slices.ContainsFunc(s.claimants(at.request), func(c claimant) bool {
		if c.purged {
			return hasOldRefs // the catalog has forgotten the digest
		}
		return c.digest == d && (isWrittenAfter(st, c.pkg) || hasOldRefs) // a hard link has the time of its blob, which may be older
	})
}

// hasExactSeal reports whether refs.ptr has a seal that identifies a file.
func (s *session) hasExactSeal(r request) bool {
	st, err := s.tree.root.Lstat(r.refs())
	return err == nil && s.tree.isSealed(r.refs(), st) && st.ModTime().Nanosecond() != 0
}

func (s *session) isSealedFor(r request, d catalog.Digest) bool {
	st, err := s.tree.root.Lstat(r.refs())
	return err == nil && st.ModTime().Equal(s.tree.sealFor(r, d))
}

// The first lines of the share's refs.ptr and records. Unlike those of symstore.exe, they contain a relative path.
var (
	ownRefsLine   = regexp.MustCompile(`^\d{10},file,` + relativePath + `,(bin|typ|pri|pub),,[YN],,$`)
	ownRecordLine = regexp.MustCompile(`^"[^"]+",` + relativePath + `$`)
)

const relativePath = `"[^"\\]([^":][^"]*)?"`

// ownsRefs reports whether a folder has a refs.ptr that the share has written.
func (s *session) ownsRefs(r request) bool {
	return s.tree.ownsText(r.refs(), ownRefsLine, func(st fs.FileInfo) bool {
		return slices.ContainsFunc(s.claimants(r), func(c claimant) bool { return isWrittenAfter(st, c.pkg) })
	})
}

// ownsRecord reports whether the share has written the record of a package's transaction.
func (t *tree) ownsRecord(name string, id catalog.PackageID) bool {
	return t.ownsText(name, ownRecordLine, func(st fs.FileInfo) bool { return isWrittenAfter(st, id) })
}

// ownsText reports whether a file is sealed, or is in the share's format and has a time at which the share may have written it.
func (t *tree) ownsText(name string, format *regexp.Regexp, isInTime func(fs.FileInfo) bool) bool {
	st, err := t.root.Lstat(name)
	if err != nil || !st.Mode().IsRegular() {
		return false
	}
	if t.isSealed(name, st) {
		return true
	}
	line, _, err := t.firstLine(name)
	return err == nil && (st.Size() == 0 || format.MatchString(line)) && isInTime(st)
}

// checkLists returns an error that wraps errForeign unless the lists of transactions begin with a transaction of this cluster, or
// have no complete line, as after a power failure. They aren't sealed, because readers need their real time. lastid.txt belongs to
// whoever has written them.
func (s *session) checkLists() error {
	for _, list := range lists {
		line, ended, err := s.tree.firstLine(list.name)
		switch {
		case errors.Is(err, fs.ErrNotExist):
		case err != nil:
			return err
		case ended && !s.numbers.beginsAddLine(line):
			return fmt.Errorf("%s was %w", list.name, errForeign)
		}
	}
	return nil
}

// firstLine returns the first line of a file, and whether a line break follows it within maxLine.
func (t *tree) firstLine(name string) (line string, ended bool, _ error) {
	f, _, err := t.open(name)
	if err != nil {
		return "", false, err
	}
	defer f.Close()
	line, err = bufio.NewReader(io.LimitReader(f, maxLine)).ReadString('\n')
	if errors.Is(err, io.EOF) {
		return line, false, nil
	}
	return strings.TrimRight(line, "\r\n"), true, err
}

func (t *tree) hash(at place) (catalog.Digest, error) {
	f, _, err := t.open(at.file())
	if err != nil {
		return catalog.Digest{}, err
	}
	defer f.Close()
	sum := sha256.New()
	_, err = io.Copy(sum, f)
	return catalog.Digest(sum.Sum(nil)), err
}

// countForeign returns how many entries of a folder the share has not created.
func (s *session) countForeign(r request) (count int) {
	_ = s.tree.each(r.dir(), func(e fs.DirEntry) error { // reconcile has reported its errors
		at := place{r, e.Name()}
		isOwnFile := slices.Contains(s.tree.form.places(r), at) && s.isOurs(at)
		if !isOwnFile && e.Name() != refsName {
			count++
		}
		return nil
	})
	return count
}

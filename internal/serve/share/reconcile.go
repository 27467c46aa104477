package share

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/store/cab"
	"symkeep/internal/symid"
)

// errOutdated marks the errors after which the share has a file or record that it should not have.
var errOutdated = errors.New("cannot update")

// A held file is a folder's file that is right.
type held struct {
	place
	answer *answer
}

// reconcile makes the folders of a request hold what HTTP serves now. It never waits: if a file has to be downloaded or copied, it queues
// a task.
func (s *session) reconcile(r request) { s.reconcileWith(r, nil) }

// reconcileWith is reconcile with the result of a task, which may be nil. The caller removes its temporary file.
func (s *session) reconcileWith(r request, staged *result) {
	missing, err := s.update(r, staged)
	if missing == nil {
		s.queue.cancel(r)
	} else if queueErr := s.schedule(*missing); queueErr != nil {
		s.queue.cancel(r)
		err = cmp.Or(err, queueErr)
	}
	if err != nil || !s.queue.has(r) { // otherwise the task decides, so that a retry does not clear the alarm
		s.noteOutcome(r, err)
	}
}

// update does everything for a request that needs no task. It returns a folder that still lacks its file, or nil.
func (s *session) update(r request, staged *result) (missing *folder, _ error) {
	if problem := nameProblem(r.name); problem != "" {
		a, err := s.lookUp(r)
		if a != nil {
			err = errmsg.New(nil, remedy.Say("rename the file, and delete its package"), "%s", problem)
		}
		return nil, err
	}
	folders, err := s.plan(r)
	if err != nil {
		s.passes.needed = true // nothing is removed on a guess
		return nil, err
	}
	var files []held
	var lacking []folder
	var errs []error
	for _, f := range folders {
		s.passes.noteNeeded(f)
		if err := s.tree.checkFolder(f.request); err != nil {
			if f.answer != nil || !errors.Is(err, errForeign) {
				errs = append(errs, err)
			}
			continue
		}
		at, found, err := s.inspect(f)
		errs = append(errs, err)
		if found {
			files = append(files, held{at, f.answer})
		} else if f.answer != nil && err == nil {
			lacking = append(lacking, f)
		}
	}
	for _, f := range lacking {
		at, found, err := s.supply(f, staged, files)
		errs = append(errs, err)
		if found {
			files = append(files, held{at, f.answer})
		} else if missing == nil && err == nil {
			missing = &f
		}
	}
	for _, file := range files {
		errs = append(errs, s.writeRefs(file), s.checkHidden(file))
	}
	s.budget.record(r, files)
	return missing, cmp.Or(errs...)
}

// inspect returns the place of a folder's file, if it is right or a hard link makes it right. It removes the share's other files from the
// folder at once, even if their successor needs a download.
func (s *session) inspect(f folder) (at place, found bool, err error) {
	if f.answer != nil {
		at, found, err = s.find(f)
	}
	var removeErr error
	if !found {
		removeErr = s.removeFolder(f.request)
	} else if s.tree.form == packed {
		removeErr = s.removeIfOurs(at.otherForm())
	}
	if removeErr != nil {
		err = fmt.Errorf("%w the file: %w", errOutdated, removeErr)
	}
	return at, found, err
}

func (s *session) find(f folder) (_ place, found bool, _ error) {
	if s.holdsPlain(f) {
		return f.plain(), true, s.tree.setTime(f.plain().file(), f.answer.served.Package.Time())
	}
	if s.tree.form.needsPlain(f.name) {
		return place{}, false, s.checkPlace(f.plain())
	}
	d := f.answer.served.Digest
	if s.isReplica(f.cabinet(), d) {
		return f.cabinet(), true, nil
	}
	if err := s.checkPlace(f.cabinet()); err != nil {
		return place{}, false, err
	}
	linked, err := s.linkReplica(f.cabinet(), d)
	if linked || s.holdsCabinet(f.cabinet(), d) {
		return f.cabinet(), true, nil
	}
	return place{}, false, err
}

// checkHidden returns an error if someone has put an uncompressed file beside a cabinet, because debuggers try that first.
func (s *session) checkHidden(h held) error {
	if h.isPlain() || !s.tree.exists(h.plain().file()) {
		return nil
	}
	return s.checkPlace(h.plain())
}

func (s *session) removeIfOurs(at place) error {
	if !s.isOurs(at) {
		return nil
	}
	return s.tree.remove(at.file())
}

// removeFolder removes the share's files from a folder, and the folder if it is then empty. refs.ptr is the last, because it proves
// who has written the others.
func (s *session) removeFolder(r request) error {
	for _, at := range s.tree.form.places(r) {
		if err := s.removeIfOurs(at); err != nil {
			return err
		}
	}
	delete(s.unsealed, r)
	if s.ownsRefs(r) {
		if err := s.tree.remove(r.refs()); err != nil {
			return err
		}
	}
	s.tree.prune(r)
	return nil
}

// holdsPlain reports whether a folder has the right uncompressed file. Its size and its time, which is that of its package, identify it.
func (s *session) holdsPlain(f folder) bool {
	served := f.answer.served
	st, err := s.tree.root.Lstat(f.plain().file())
	if err != nil || !st.Mode().IsRegular() || st.Size() != served.file.Size {
		return false
	}
	if known := s.budget.digestsAt(f.request, st.ModTime()); known != nil {
		return slices.Contains(known, served.Digest)
	}
	wroteIt := func(src source) bool { return src.Digest == served.Digest && src.Package.Time().Equal(st.ModTime()) }
	return wroteIt(served) || slices.ContainsFunc(f.answer.sources, wroteIt)
}

// holdsCabinet reports whether the header of the file at a place is that of a blob, with the right member name.
func (s *session) holdsCabinet(at place, d catalog.Digest) bool {
	f, st, err := s.tree.open(at.file())
	if err != nil {
		return false
	}
	defer f.Close()
	r, err := cab.Open(f, st.Size())
	return err == nil && r.Info().RawSHA256 == d && fits(r.Info(), at.name)
}

// fits reports whether a blob can be used unchanged as the cabinet for a name.
func fits(blob cab.Info, name string) bool {
	return blob.Container == cab.Cab && strings.EqualFold(blob.Name, name)
}

// isReplica reports whether the file at a place is a hard link to the node's replica of a blob.
func (s *session) isReplica(at place, d catalog.Digest) bool {
	there, err := s.tree.root.Lstat(at.file())
	if err != nil {
		return false
	}
	replica, err := os.Stat(s.deps.Blobs.Path(d))
	return err == nil && os.SameFile(there, replica)
}

// linkReplica makes the file at a place a hard link to the node's replica of a blob. It returns false if only a task can supply the file.
func (s *session) linkReplica(at place, d catalog.Digest) (linked bool, _ error) {
	b, err := openBlob(s.deps.Blobs.Path(d), d)
	if err != nil {
		return false, nil // a task finds the same error, unless it is that there is no replica
	}
	defer b.file.Close()
	if !fits(b.Info(), at.name) {
		return false, nil
	}
	tmp := tmpPath()
	defer s.tree.discard(tmp)
	switch err := s.tree.link(b.file.Name(), tmp); {
	case errors.Is(err, tooManyLinks) || errors.Is(err, fs.ErrNotExist):
		return false, nil
	case err != nil:
		return false, err
	}
	if !s.tree.isLinkTo(tmp, b.file) {
		return false, nil // the replica has just been replaced
	}
	err = s.install(tmp, at, d)
	return err == nil, err
}

// supply gives a folder the file that a task has written, or a hard link to the same file under another spelling.
func (s *session) supply(f folder, staged *result, siblings []held) (at place, found bool, err error) {
	suits := func(name string, d catalog.Digest) bool {
		return d == f.answer.served.Digest && s.tree.form.needsPlain(name) == s.tree.form.needsPlain(f.name)
	}
	tmp, plain := "", false
	if i := slices.IndexFunc(siblings, func(h held) bool { return suits(h.name, h.answer.served.Digest) }); i >= 0 {
		link := tmpPath()
		if s.tree.root.Link(siblings[i].file(), link) == nil { // without hard links, a task writes a second copy
			defer s.tree.discard(link)
			tmp, plain = link, siblings[i].isPlain()
		}
	}
	if tmp == "" && staged != nil && !staged.used && suits(staged.name, staged.digest) {
		tmp, plain, staged.used = staged.tmp, staged.plain, true
	}
	if tmp == "" {
		return place{}, false, nil
	}
	at = f.cabinet()
	if plain {
		at = f.plain()
		stamp := f.answer.served.Package.Time()
		if err := s.tree.root.Chtimes(tmp, stamp, stamp); err != nil {
			return place{}, false, err
		}
	}
	err = s.install(tmp, at, f.answer.served.Digest)
	return at, err == nil, err
}

// install moves a temporary file to its place. If that adds a spelling of its name, the name's other IDs get a folder there too.
func (s *session) install(tmp string, at place, d catalog.Digest) error {
	before, err := s.tree.spellings(at.name)
	if err != nil {
		return err
	}
	if err := s.checkPlace(at); err != nil {
		return err
	}
	if err := s.tree.install(tmp, at, d); err != nil {
		return err
	}
	if !slices.ContainsFunc(before, func(name string) bool { return s.tree.sameName(name, at.name) }) {
		for _, other := range before {
			s.walks = append(s.walks, s.walkDirectory(other))
		}
	}
	return nil
}

// evict removes the uncompressed files of a request, to make room for newer ones.
func (s *session) evict(r request) error {
	names, err := s.tree.spellings(r.name)
	for _, name := range names {
		err = cmp.Or(err, s.removeFolder(request{name, r.id}))
	}
	return err
}

// requestsOf returns the requests for some keys, each once.
func requestsOf(keys []symid.Key) (requests []request) {
	seen := map[request]bool{}
	for _, k := range keys {
		r, ok := requestOf(k)
		if folded := (request{symid.Fold(r.name), r.id}); ok && !seen[folded] {
			seen[folded] = true
			requests = append(requests, r)
		}
	}
	return requests
}

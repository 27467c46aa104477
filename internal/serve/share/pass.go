package share

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
)

// page is how many keys, files or entries are held at once.
const page = 500

// A pass brings part of the tree in line with the catalog, or all of it.
type pass struct {
	s *Share

	linked, copied, removed, present, foreign int64
	records                                   int64
	skipped                                   map[string]int
	failures                                  int
	first                                     error
	full                                      bool
}

// everything looks at every package and every key, so that nothing is missing or
// wrong, then at every entry of the tree, so that nothing is left over. Between
// pages, changed packages have the right of way.
func (p *pass) everything(ctx context.Context) {
	p.full = true
	p.s.gaps = gaps{}
	if p.s.tree.form == unpacked {
		if err := p.s.measure(); err != nil {
			p.fail(err)
			return
		}
	}
	if !p.transactions(ctx) {
		return
	}
	after := symid.IndexKey("")
	for ctx.Err() == nil {
		keys, err := p.s.deps.Catalog.StoreKeys(ctx, after, page)
		if err != nil {
			p.fail(fmt.Errorf("list keys: %w", err))
			return
		}
		if len(keys) == 0 {
			break
		}
		for _, k := range keys {
			p.key(ctx, k)
		}
		last := keys[len(keys)-1].Index()
		if last == after {
			p.fail(fmt.Errorf("list keys: %q was returned twice", last))
			return
		}
		after = last
		p.drain(ctx)
	}
	if ctx.Err() == nil {
		p.sweep(ctx)
	}
}

// drain looks at the packages that changed.
func (p *pass) drain(ctx context.Context) {
	for ctx.Err() == nil {
		batch, due := p.s.next()
		if len(batch) == 0 {
			return
		}
		one := &pass{s: p.s}
		one.packages(ctx, batch, due)
		one.close()
		if p.failures == 0 {
			p.first = one.first
		}
		p.failures += one.failures
	}
}

// packages brings the files and the records of changed packages up to date. If a full pass is due, changes may have been
// lost, so the ids of new transactions are left to it.
func (p *pass) packages(ctx context.Context, ids []catalog.PackageID, due bool) {
	var changes []transaction
	for _, id := range ids {
		pkg, err := p.s.deps.Catalog.Package(ctx, id)
		switch {
		case errors.Is(err, catalog.ErrNotFound):
		case err != nil:
			p.fail(err)
		case wasGood(pkg) && !slices.ContainsFunc(changes, func(t transaction) bool { return t.pkg.ID == id }):
			changes = append(changes, transaction{pkg: pkg})
		}
	}
	slices.SortFunc(changes, func(a, b transaction) int { return cmp.Compare(a.pkg.VerdictIndex, b.pkg.VerdictIndex) })
	known := len(p.s.numbers)
	due = due || p.s.numbers == nil
	for i, t := range changes {
		if due {
			changes[i].no = p.s.numbers.of(t.pkg.VerdictIndex)
		} else if changes[i].no = p.s.numbers.add(t.pkg.VerdictIndex); changes[i].no == 0 {
			p.s.Resync()
		}
	}
	for _, t := range changes {
		p.pkg(ctx, t)
	}
	changes = slices.DeleteFunc(changes, func(t transaction) bool { return t.no == 0 })
	for _, t := range changes {
		p.record(ctx, t)
	}
	p.amend(changes, known)
}

// pkg looks at all keys of a package.
func (p *pass) pkg(ctx context.Context, t transaction) {
	err := p.s.eachFile(ctx, t.pkg.ID, func(f catalog.File) error {
		for _, k := range f.Keys {
			p.key(ctx, k)
		}
		return nil
	})
	if err != nil && !errors.Is(err, catalog.ErrNotFound) {
		p.fail(err)
	}
	if t.no > 0 && t.pkg.State == catalog.StatePurged {
		p.recordedKeys(ctx, t.no)
	}
}

// eachFile calls visit for all files of a package.
func (s *Share) eachFile(ctx context.Context, id catalog.PackageID, visit func(catalog.File) error) error {
	for first := 0; ; {
		files, err := s.deps.Catalog.Files(ctx, id, first, page)
		if err = errors.Join(err, ctx.Err()); err != nil {
			return fmt.Errorf("package %s: files from %d: %w", id, first, err)
		}
		if len(files) == 0 {
			return nil
		}
		for _, f := range files {
			if err := visit(f); err != nil {
				return err
			}
			first = max(first, f.No) + 1
		}
	}
}

// key makes the tree hold what answers one key now.
func (p *pass) key(ctx context.Context, k symid.Key) {
	pl, why := p.s.tree.form.placeOf(k)
	if why == skipKind || ctx.Err() != nil {
		return
	}
	delete(p.s.gaps.files, k.Index())
	cs, err := p.candidates(ctx, k)
	switch {
	case err != nil:
		p.fail(fmt.Errorf("key %s: %w", pl.file(), err))
	case len(cs) == 0:
		p.drop(pl, why)
	case why != skipNone:
		p.skip(why)
		p.s.gaps.add(k, string(why)+": rename the file, and delete its package")
	default:
		best := p.s.tree.form.placeFor(pl, cs[0])
		if at, ok := p.settle(ctx, k, best, cs[0]); ok {
			p.refs(ctx, at, cs)
		} else {
			p.dropDeleted(ctx, best, cs)
		}
		if pl != best {
			p.dropDeleted(ctx, pl, cs)
		}
	}
}

// candidates returns the files for the folder of a key. A name with a capital letter beyond ASCII has a second key in lower case. In a
// tree of cabinets only that key gets a folder, because SMB clients cannot tell two folders apart that differ only in case.
func (p *pass) candidates(ctx context.Context, k symid.Key) ([]catalog.Candidate, error) {
	lower := k
	lower.Name = symid.Lower(k.Name)
	if p.s.tree.form == packed && lower.Name != symid.Fold(k.Name) && strings.EqualFold(lower.Name, k.Name) {
		if cs, err := p.s.deps.Catalog.Candidates(ctx, lower); err != nil || len(cs) > 0 {
			return nil, err
		}
	}
	return p.s.deps.Catalog.Candidates(ctx, k)
}

// dropDeleted removes the file at pl unless it belongs to one of the candidates of its key. The file of a deleted package would stay
// if the next best file cannot be written, or has a name in another case.
func (p *pass) dropDeleted(ctx context.Context, pl place, cs []catalog.Candidate) {
	for _, at := range p.s.tree.form.places(pl) {
		there, err := p.s.tree.root.Lstat(at.file())
		if err != nil {
			continue
		}
		belongs := func(c catalog.Candidate) bool {
			if at.unpacked() {
				return there.ModTime().Equal(c.Package.Time())
			}
			return p.s.holds(ctx, at, c.Digest)
		}
		if !slices.ContainsFunc(cs, belongs) && ctx.Err() == nil {
			p.remove(at)
			p.s.tree.prune(at)
		}
	}
}

// settle reports whether the tree has the file now, and where.
func (p *pass) settle(ctx context.Context, k symid.Key, pl place, c catalog.Candidate) (place, bool) {
	at, done, err := p.s.putAny(ctx, pl, c)
	switch {
	case errors.Is(err, errNoRoom):
		p.drop(pl, skipNone) // it may be the file of an earlier package
		p.skip(skipNoRoom)
		return at, false
	case err != nil:
		p.retryLater(fmt.Errorf("key %s, blob %s: %w", at.file(), c.Digest, err))
		p.s.gaps.add(k, err.Error())
		return at, false
	case done == putLinked:
		p.linked++
	case done == putCopied:
		p.copied++
	default:
		p.present++
	}
	for _, other := range p.s.tree.form.places(pl) {
		if other != at {
			p.remove(other) // a debugger might prefer it
		}
	}
	return at, true
}

// drop removes the file of a key, and the folders that become empty.
func (p *pass) drop(pl place, why skip) {
	if why != skipNone {
		return // nothing of ours can be there
	}
	for _, at := range p.s.tree.form.places(pl) {
		p.remove(at)
	}
	p.s.tree.prune(pl)
}

// remove removes the file at pl, if it is there and ours.
func (p *pass) remove(pl place) {
	if !p.s.tree.isOurs(pl) {
		return
	}
	if err := p.s.tree.root.Remove(pl.file()); err != nil {
		p.fail(err)
		return
	}
	p.removed++
}

func (p *pass) skip(why skip) {
	if p.skipped == nil {
		p.skipped = map[string]int{}
	}
	p.skipped[string(why)]++
}

// fail records an error after which any file may be missing.
func (p *pass) fail(err error) {
	p.s.gaps.failure = cmp.Or(p.s.gaps.failure, err)
	p.retryLater(err)
}

func (p *pass) retryLater(err error) {
	if p.failures == 0 {
		p.first = err
	}
	p.failures++
}

// sweep removes the files of keys that nothing answers any more.
func (p *pass) sweep(ctx context.Context) {
	err := p.s.tree.each(".", func(e fs.DirEntry) error {
		switch name := e.Name(); {
		case name == markerName || name == tmpName || name == pingName:
		case name == adminName && e.IsDir():
			p.sweepAdmin(ctx)
		case !e.IsDir() || skipOf(symid.Fold(name)) != skipNone || p.s.tree.form == packed && symid.Fold(name) != name:
			p.foreign++
		default:
			p.sweepName(ctx, name)
		}
		return ctx.Err()
	})
	if err != nil && ctx.Err() == nil {
		p.fail(err)
	}
}

func (p *pass) sweepName(ctx context.Context, name string) {
	err := p.s.tree.each(name, func(e fs.DirEntry) error {
		key, pl, ok := p.s.tree.form.keyOf(name, e.Name())
		if !e.IsDir() || !ok {
			p.foreign++
			return nil
		}
		p.sweepID(ctx, key, pl)
		return ctx.Err()
	})
	if err != nil && !errors.Is(err, fs.ErrNotExist) && ctx.Err() == nil {
		p.fail(err)
	}
}

func (p *pass) sweepID(ctx context.Context, key symid.Key, pl place) {
	cs, err := p.candidates(ctx, key)
	if err != nil {
		p.fail(fmt.Errorf("key %s: %w", pl.file(), err))
		return
	}
	gone := len(cs) == 0
	if p.s.tree.form == packed && pl.unpacked() {
		p.remove(pl.cabinet()) // earlier versions wrote it
	}
	err = p.s.tree.each(pl.dir(), func(e fs.DirEntry) error {
		if e.Name() == refsName && e.Type().IsRegular() {
			return nil
		}
		at := place{pl.name, pl.id, e.Name()}
		if ours := (at == pl || at == pl.plain()) && e.Type().IsRegular(); !ours || (gone || at != pl) && !p.s.tree.isOurs(at) {
			p.foreign++
		}
		return nil
	})
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		p.fail(err)
	}
	if gone {
		p.drop(pl, skipNone)
	} else if pl != p.s.tree.form.placeFor(pl, cs[0]) {
		p.dropDeleted(ctx, pl, cs)
	}
}

// close touches pingme.txt if the tree changed, or has none, and adds to the
// totals.
func (p *pass) close() {
	changes := p.linked + p.copied + p.removed + p.records
	_, err := p.s.tree.root.Lstat(pingName)
	if changes > 0 || errors.Is(err, fs.ErrNotExist) {
		if err := p.s.tree.ping(p.s.deps.Now()); err != nil {
			p.fail(err)
		}
	}
	if changes > 0 {
		p.s.deps.Log.Debug("file share updated", "linked", p.linked, "copied", p.copied, "removed", p.removed, "records", p.records)
	}
	p.s.mu.Lock()
	defer p.s.mu.Unlock()
	st := &p.s.stats
	st.Linked += p.linked
	st.Copied += p.copied
	st.Removed += p.removed
	st.Records += p.records
	st.Failed += int64(p.failures)
	if p.full {
		st.Passes++
		st.Present, st.Foreign, st.Skipped = p.present+p.linked+p.copied, p.foreign, p.skipped
	}
}

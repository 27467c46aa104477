package importer

import (
	"cmp"
	"path"
	"slices"
	"strings"
	"time"

	"symkeep/internal/catalog"
)

// skips reports whether a file must not be pushed, because a package has it, had it until somebody deleted it, or
// conflicts with it.
func (im *importer) skips(b *batch, f *file) bool {
	r := im.holder(b, f)
	switch {
	case r == nil:
		c, ok := b.ledger.conflicts[hashPath(f.path)]
		if !ok || !c.isContentOf(f) {
			return false
		}
		im.out.leaveOut(b, f.path, c.why)
	case r.state == catalog.StateStuck:
		im.out.stuck(b, f.path, r.id)
	case r.state != catalog.StateGood:
		im.out.deleted()
	}
	return true
}

// holder returns the package because of which a file is skipped, or nil.
//
// Only its own packages count for a transaction. If another transaction has the same file, each needs a reference, because
// retention deletes them at different times.
func (im *importer) holder(b *batch, f *file) *record {
	switch {
	case b.isPool():
		if r := b.ledger.find(f, f.path, nobody, everybody); r != nil {
			return r
		}
		return im.ungroupedHolder(b, f)
	case b.transaction == "":
		return im.looseHolder(b, f)
	}
	inSeries := func(r *record) bool { return r.series == b.series() }
	inStore := func(r *record) bool {
		return inSeries(r) && (r.store == "" || b.store == topStore || r.store == line(b.store))
	}
	if r := b.ledger.find(f, f.path, inStore, inSeries); r != nil {
		return r
	}
	if r := b.ledger.findForgotten(func(r *record) bool { return r.hash == b.labels[catalog.LabelTransactionHash] }); r != nil {
		return r
	}
	if r := im.ungroupedHolder(b, f); r != nil {
		return r
	}
	// An earlier run may have imported the file as a loose one, because it could not read the transaction.
	missed := func(r *record) bool { return r.folder != "" && r.isDeleted() && b.existedAt(r.opened) }
	own := func(r *record) bool { return missed(r) && im.isOwn(b.store, r) }
	if r := im.loose.find(f, f.path, own, missed); r != nil {
		return r
	}
	return im.loose.findForgotten(func(r *record) bool { return own(r) && probablyHad(r, f) })
}

// looseHolder is holder for a file without a transaction.
func (im *importer) looseHolder(b *batch, f *file) *record {
	own := func(r *record) bool { return im.isOwn(b.store, r) }
	if r := b.ledger.find(f, f.path, own, (*record).isDeleted); r != nil {
		return r
	}
	if r := im.flatHolder(b, f); r != nil {
		return r
	}
	return b.ledger.findForgotten(func(r *record) bool { return r.folder != "" && own(r) && probablyHad(r, f) })
}

// ungroupedHolder returns a package that has a file of a transaction or a pool under a wrong product and version. Importing the file
// again would make a duplicate, so that needs --regroup. What was deleted stays deleted even then.
func (im *importer) ungroupedHolder(b *batch, f *file) *record {
	if b.exported {
		return nil
	}
	isGarbled := func(r *record) bool { return r.series == b.garbledSeries && r.series != b.series() }
	r := cmp.Or(b.ledger.find(f, f.path, isGarbled, nobody), im.flatHolder(b, f))
	switch {
	case r == nil || r.isFlat() && !b.existedAt(r.opened):
		return nil
	case r.state != catalog.StateGood:
		return r
	case im.regroup:
		return nil
	}
	im.out.ungrouped(b, f)
	return r
}

// flatHolder returns a flat package that has a file: by its key if the store was imported by itself, or by its path from the root.
func (im *importer) flatHolder(b *batch, f *file) *record {
	if b.isPool() {
		return im.looseMemberHolder(f)
	}
	ofRoot := func(r *record) bool { return r.isFlat() && im.isOwn(topStore, r) }
	ofStore := func(r *record) bool { return r.isFlat() && im.isOwn(b.store, r) }
	asMember := f.fromRoot + "/" + path.Base(f.path) // a cabinet was opened like any other archive
	return cmp.Or(im.loose.find(f, f.path, ofStore, nobody), im.loose.find(f, f.fromRoot, ofRoot, nobody), im.loose.find(f, asMember, ofRoot, nobody))
}

// looseMemberHolder returns a package of loose files that has a member of a pool file, from a release that didn't know its format. That
// import may have started in any directory above the file. The path has no ID, so only the content tells.
func (im *importer) looseMemberHolder(f *file) *record {
	for dir, rest := topStore, f.fromRoot; rest != ""; {
		ofDir := func(r *record) bool { return r.folder != "" && im.isOwn(dir, r) }
		if r := im.loose.find(f, rest, nobody, ofDir); r != nil {
			return r
		}
		first, below, _ := strings.Cut(rest, "/")
		dir, rest = path.Join(dir, first), below
	}
	return nil
}

// wasPurgedAsLoose reports whether a pool file was probably in a package of loose files, of which only the comment and date are left.
func (im *importer) wasPurgedAsLoose(f poolFile) bool {
	if ext := path.Ext(f.FileName); ext == ".deb" || ext == ".rpm" { // never loose in packages that have a store
		return false
	}
	had := func(r *record) bool { return r.folder != "" && im.isOwn(topStore, r) && probablyHad(r, f.file) }
	return im.loose.findForgotten(had) != nil
}

func everybody(*record) bool { return true }
func nobody(*record) bool    { return false }

// find returns a package that has a file under a path, and prefers a good one. It searches the packages that own selects, which come
// from this store, and those that other selects. For the latter only the same content counts.
func (l *ledger) find(f *file, path string, own, other func(*record) bool) (found *record) {
	for _, e := range l.files[hashPath(path)] {
		isOwn := own(e.pkg)
		if !e.pkg.isAccepted() || !isOwn && !other(e.pkg) {
			continue
		}
		if isOwn && (f.err != nil || f.superseded || f.unchangedSince(e.pkg.opened, e.size)) || e.isContentOf(f) {
			if found = e.pkg; found.state == catalog.StateGood {
				break
			}
		}
	}
	return found
}

func (c content) isContentOf(f *file) bool {
	if f.err != nil || f.size != c.size {
		return false
	}
	digest := f.sha256()
	return c.digest == [8]byte(digest[:])
}

func (l *ledger) findForgotten(match func(*record) bool) *record {
	if i := slices.IndexFunc(l.forgotten, match); i >= 0 {
		return l.forgotten[i]
	}
	return nil
}

// existedAt reports whether the store may have had the transaction at a time. Its date has no time zone.
func (b *batch) existedAt(t time.Time) bool {
	const easternmostZone = 14 * time.Hour
	date, err := time.Parse(time.DateTime, b.labels[catalog.LabelTransactionDate])
	return err != nil || date.Add(-easternmostZone).Before(t)
}

// rangeOf returns the comment of a package of loose files: its first and last path.
func rangeOf(files []*file) string {
	if len(files) == 1 {
		return files[0].path
	}
	return files[0].path + " to " + files[len(files)-1].path
}

// probablyHad reports whether a package of loose files had a file, if only its comment and its date are left.
func probablyHad(r *record, f *file) bool {
	first, last, isRange := strings.Cut(r.comment, " to ")
	if !isRange || r.comment == f.path {
		first, last = r.comment, r.comment
	}
	if hasID.MatchString(f.path) && (f.path == first || f.path == last) {
		return true
	}
	return walkOrder(first, f.path) <= 0 && walkOrder(f.path, last) <= 0 && f.existedAt(r.opened)
}

// walkOrder compares two paths in the order of a walk.
func walkOrder(a, b string) int { return slices.Compare(strings.Split(a, "/"), strings.Split(b, "/")) }

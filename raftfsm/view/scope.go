package view

import (
	"bytes"
	"slices"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/raftfsm/internal/postings"
	"symkeep/raftfsm/internal/table"
	"symkeep/raftfsm/schema"
)

// Within returns views whose lookups, searches and lists of keys, names, packages and files skip what a scope hides. The views of
// the cluster, such as members, blobs, usage, queues and private names, ignore the scope.
func (views Views) Within(scope catalog.Scope) Views {
	views.scope = scope
	return views
}

// Find is raftfsm.FSM.Find within the scope of the views. It is slower, because it begins a transaction.
func (views Views) Find(keys []symid.Key) (c catalog.Candidate, found bool, err error) {
	err = views.read(func(tx *bolt.Tx) error {
		c, found = newSeeker(tx).find(views.in(tx), keys)
		return nil
	})
	return c, found, err
}

// A scopedTx reads the rows that a scope allows.
type scopedTx struct {
	*bolt.Tx
	scope  catalog.Scope
	seeker *seeker // open cursors to reuse; may be nil

	skipsPullRequests bool // hides their candidate rows
}

// withSeeker returns tx with open cursors, so that a series of lookups opens the buckets only once.
func (tx scopedTx) withSeeker() scopedTx {
	if tx.seeker == nil {
		tx.seeker = newSeeker(tx.Tx)
	}
	return tx
}

func (views Views) in(tx *bolt.Tx) scopedTx { return scopedTx{Tx: tx, scope: views.scope} }

// lookupIndex returns nil if the catalog has no complete lookup index.
func (tx scopedTx) lookupIndex() *postings.Reader {
	if tx.seeker == nil {
		return postings.Open(tx.Tx)
	}
	if !tx.seeker.indexOpened {
		tx.seeker.index, tx.seeker.indexOpened = postings.Open(tx.Tx), true
	}
	return tx.seeker.index
}

// indexOf returns the lookup index if it covers a group. Otherwise the caller has to read the group's rows.
func (tx scopedTx) indexOf(g postings.Group) *postings.Reader {
	if index := tx.lookupIndex(); index != nil && index.IsLong(g) {
		return index
	}
	return nil
}

// allows reports whether the scope includes a class of packages.
func (tx scopedTx) allows(class postings.Class) bool {
	if tx.skipsPullRequests && class.PullRequest {
		return false
	}
	return !tx.scope.Products.Excludes(class.Product)
}

// hides reports whether the scope is limited to products, and none of them has the package.
func (tx scopedTx) hides(id catalog.PackageID) bool {
	if len(tx.scope.Products) == 0 {
		return false
	}
	c := tx.Bucket(schema.BucketProducts).Cursor()
	isListed := slices.ContainsFunc(tx.scope.Products, func(product string) bool {
		want := schema.ProductKey(product, id)
		k, _ := c.Seek(want)
		return bytes.Equal(k, want)
	})
	if !isListed {
		tx.checkOutOfScope(id)
	}
	return !isListed
}

// closes reports whether a candidate row may lead to source code that the scope hides.
func (tx scopedTx) closes(k []byte) bool {
	if !tx.scope.NoSources {
		return false
	}
	if !tx.scope.HidesAllSources() && !tx.forSources().hides(catalog.PackageID(candidatePackage(k))) {
		return false
	}
	return tx.mayBeSource(k)
}

// forSources returns tx within the products whose source code it may read. There must be some.
func (tx scopedTx) forSources() scopedTx {
	tx.scope = tx.scope.Sources()
	return tx
}

// mayBeSource reports whether a candidate row may lead to source code.
func (tx scopedTx) mayBeSource(k []byte) bool {
	row := tx.Bucket(schema.BucketFiles).Get(k[len(k)-schema.PackageLen-4:])
	if row == nil {
		panicMissing("a file of package %q", string(candidatePackage(k)))
	}
	if schema.OfSource(k) {
		return true
	}
	kind, _ := schema.PeekPlatform(row)
	return catalog.FileKind(kind).MayBeSource()
}

// closesGroup reports whether closes applies to a whole group of candidates, apart from Scope.SourcesOf. Its files have the same key and content, so their kind
// can only differ if a later version has learned the format. The oldest and the newest file therefore decide.
func (tx scopedTx) closesGroup(g postings.Group) bool {
	if !tx.scope.NoSources || !bytes.Equal(g.Bucket, schema.BucketCandidates) {
		return false
	}
	c := table.Open(tx.Tx, g.Bucket)
	defer c.Close()
	oldest, _ := c.Seek(g.Prefix)
	newest, _ := c.SeekBefore(g.End())
	return tx.mayBeSource(oldest) && tx.mayBeSource(newest)
}

// skips reports whether the scope hides a candidate row.
func (tx scopedTx) skips(k []byte) bool {
	if tx.skipsPullRequests && tx.seeker.isPullRequest(catalog.PackageID(candidatePackage(k))) {
		return true
	}
	return tx.scope.Limited() && (tx.hides(catalog.PackageID(candidatePackage(k))) || tx.closes(k))
}

// packageByID is optionalPackage. A hidden package has the same error as one that does not exist.
func (tx scopedTx) packageByID(id catalog.PackageID) (*schema.PackageRow, error) {
	if tx.hides(id) {
		return nil, schema.NoPackage(id)
	}
	return optionalPackage(tx.Tx, id)
}

// candidates returns a cursor for the candidate rows with a prefix.
func (tx scopedTx) candidates(prefix []byte) *cursor {
	return tx.filterCandidates(table.Open(tx.Tx, schema.BucketCandidates), prefix)
}

// filterCandidates is like candidates, but moves an existing cursor.
func (tx scopedTx) filterCandidates(rows *table.Cursor, prefix []byte) *cursor {
	c := &cursor{tx: tx, bucket: schema.BucketCandidates, rows: rows, prefix: prefix}
	if tx.scope.Limited() || tx.skipsPullRequests {
		c.hidden = tx.skips
	}
	return c
}

// references returns a cursor for the references to a blob. It ignores the scope.
func references(tx *bolt.Tx, d catalog.Digest, wanted func(postings.Class) bool) *cursor {
	return &cursor{tx: scopedTx{Tx: tx}, bucket: schema.BucketRefs, rows: table.Open(tx, schema.BucketRefs), prefix: d[:], wanted: wanted}
}

// names returns a cursor for the name rows with a prefix.
func (tx scopedTx) names(prefix []byte) *cursor { return tx.index(schema.BucketNames, prefix) }

// index returns a cursor for a bucket whose keys have the id of a package after their first NUL, or else at their beginning.
func (tx scopedTx) index(bucket, prefix []byte) *cursor {
	c := &cursor{tx: tx, bucket: bucket, rows: table.Open(tx.Tx, bucket), prefix: prefix}
	if len(tx.scope.Products) == 0 {
		return c
	}
	cache := map[string]bool{}
	c.hidden = func(k []byte) bool {
		id := k[bytes.IndexByte(k, 0)+1:][:schema.PackageLen]
		hidden, known := cache[string(id)]
		if !known {
			hidden = tx.hides(catalog.PackageID(id))
			cache[string(id)] = hidden
		}
		return hidden
	}
	return c
}

// shownFinding removes from a finding what it says about hidden packages and files.
func (tx scopedTx) shownFinding(f catalog.Finding) catalog.Finding {
	if tx.scope.NoSources {
		f = f.WithoutContent()
	}
	if len(tx.scope.Products) == 0 {
		return f
	}
	return f.Hiding(tx.hides)
}

package view

import (
	"bytes"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/raftfsm/internal/postings"
	"symkeep/raftfsm/schema"
)

// HiddenSources returns those blobs that are source files of a product outside the scope, and that no committed package in the scope
// contains.
func (views Views) HiddenSources(digests []catalog.Digest) (hidden []catalog.Digest, err error) {
	err = views.read(func(tx *bolt.Tx) error {
		s := sourceSearch{views.in(tx), map[catalog.PackageID]packageStanding{}}
		for _, d := range digests {
			if !s.isCommittedInScope(d) && s.isSourceOutside(d) {
				hidden = append(hidden, d)
			}
		}
		return nil
	})
	return hidden, err
}

// A sourceSearch caches the packages that it reads, because most files of a push are in the same ones.
type sourceSearch struct {
	tx       scopedTx
	packages map[catalog.PackageID]packageStanding
}

type packageStanding struct{ inScope, committed bool }

// standingOf describes the package of a reference to a blob.
func (s sourceSearch) standingOf(reference []byte) packageStanding {
	id := catalog.PackageID(reference[len(catalog.Digest{}):][:schema.PackageLen])
	standing, known := s.packages[id]
	if !known {
		r := referencedPackage(s.tx.Tx, id)
		standing = packageStanding{inScope: !s.tx.scope.Products.Excludes(r.Product), committed: r.CommittedIndex > 0}
		s.packages[id] = standing
	}
	return standing
}

func (s sourceSearch) isCommittedInScope(d catalog.Digest) bool {
	c := references(s.tx.Tx, d, s.tx.allows)
	for k, _ := c.Seek(d[:]); bytes.HasPrefix(k, d[:]); {
		switch standing := s.standingOf(k); {
		case !standing.inScope:
			k, _ = c.Skip(k)
		case standing.committed:
			return true
		default:
			k, _ = c.Next()
		}
	}
	return false
}

// isSourceOutside reports whether the first file with a blob outside the scope is a source file.
func (s sourceSearch) isSourceOutside(d catalog.Digest) bool {
	c := references(s.tx.Tx, d, func(class postings.Class) bool { return !s.tx.allows(class) })
	for k, _ := c.Seek(d[:]); bytes.HasPrefix(k, d[:]); k, _ = c.Skip(k) {
		if !s.standingOf(k).inScope {
			return schema.DecodeFile(s.tx.Bucket(schema.BucketFiles).Get(k[len(d):])).Source != ""
		}
	}
	return false
}

package view

import (
	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/raftfsm/schema"
)

// SourceSearch returns the result that validation has recorded for the content of a file. It is the zero value if there is none, or if
// this node's catalog does not have the file yet.
func (views Views) SourceSearch(file catalog.Candidate) (search catalog.SourceSearch, err error) {
	err = views.read(func(tx *bolt.Tx) error {
		row := schema.FileByNo(tx, file.Package, file.File)
		if row != nil && row.Digest == file.Digest && row.Report != nil {
			search = row.Report.SourceSearch
		}
		return nil
	})
	return search, err
}

package view

import (
	"encoding/json"
	"fmt"
	"time"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/raftfsm/schema"
)

// A Usage is the part of a package row that statistics need. It is faster to decode than the whole row.
type Usage struct {
	ID          catalog.PackageID   `json:"id"`
	Product     string              `json:"product"`
	Version     string              `json:"version"`
	State       catalog.State       `json:"state"`
	Previous    catalog.State       `json:"previous"`
	Bytes       int64               `json:"bytes"`
	Files       int64               `json:"files"`
	Terminal    catalog.ClusterTime `json:"terminal"`
	OpenedAt    time.Time           `json:"opened_at"`
	CommittedAt time.Time           `json:"committed_at"`
	VerdictAt   time.Time           `json:"verdict_at"`
	Released    bool                `json:"released"` // its files are not stored any more
	Labels      struct {
		Branch string `json:"branch"`
		Date   string `json:"symstore-date"` // catalog.LabelTransactionDate
		From   string `json:"imported-from"`
	} `json:"labels"`
}

// Built does the same as catalog.Package.Built.
func (u Usage) Built() time.Time {
	if u.Labels.Date == "" {
		return u.ID.Time()
	}
	return catalog.Package{ID: u.ID, Labels: map[string]string{catalog.LabelTransactionDate: u.Labels.Date}}.Built()
}

// IsStored reports whether the package has files.
func (u Usage) IsStored() bool {
	return !u.Released && u.State != catalog.StatePurged && u.State != catalog.StateExpired
}

// Usages returns the packages that follow one package, at most limit, in the order of product and id. The
// zero value of behind returns the first packages.
func (views Views) Usages(behind Usage, limit int) (page []Usage, err error) {
	err = views.read(func(tx *bolt.Tx) error {
		packages, c := tx.Bucket(schema.BucketPackages), tx.Bucket(schema.BucketProducts).Cursor()
		begin := append(schema.ProductKey(behind.Product, behind.ID), 0)
		if behind.ID == "" {
			begin = nil
		}
		for k, _ := c.Seek(begin); k != nil && len(page) < limit; k, _ = c.Next() {
			id := k[len(k)-schema.PackageLen:]
			var u Usage
			if err := json.Unmarshal(packages.Get(id), &u); err != nil {
				return fmt.Errorf("package %s: row: %w", id, err)
			}
			page = append(page, u)
		}
		return nil
	})
	return page, err
}

// ForgetPages calls the function ForgetPages for this catalog. Call it after many rows were read.
func (views Views) ForgetPages() {
	_ = views.read(func(tx *bolt.Tx) error { // if it fails, the pages only stay longer
		ForgetPages(tx)
		return nil
	})
}

package view

import (
	"slices"

	bolt "go.etcd.io/bbolt"

	"symkeep/raftfsm/schema"
)

// ProductNames returns up to limit products that have a package in any state, in order, beginning at a name. It ignores the scope.
func (views Views) ProductNames(from string, limit int) (names []string, err error) {
	err = views.read(func(tx *bolt.Tx) error {
		c := tx.Bucket(schema.BucketProducts).Cursor()
		for k, _ := c.Seek([]byte(from)); k != nil && len(names) < limit; {
			name := string(k[:len(k)-1-schema.PackageLen])
			names = append(names, name)
			k, _ = c.Seek([]byte(name + "\x01"))
		}
		return nil
	})
	return names, err
}

// OtherProducts returns the products within the scope that the user may have meant by an unknown name. It reads at most limit names, and
// returns none if the product exists. A product outside the scope counts as unknown.
func (views Views) OtherProducts(name string, limit int) ([]string, error) {
	isHidden := views.scope.Products.Excludes
	next, err := views.ProductNames(name, 1)
	if err != nil || slices.Contains(next, name) && !isHidden(name) {
		return nil, err
	}
	names, err := views.ProductNames("", limit)
	return slices.DeleteFunc(names, isHidden), err
}

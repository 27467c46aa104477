package table

import (
	"bytes"
	"fmt"

	bolt "go.etcd.io/bbolt"
)

// CheckEach calls visit for every row of a bucket. It panics if a seek could not find a row, because the row is out of order or its
// block has the wrong bbolt key.
func CheckEach(tx *bolt.Tx, bucket []byte, visit func(key, value []byte) error) error {
	c := Open(tx, bucket)
	var previous []byte
	return tx.Bucket(bucket).ForEach(func(bound, stored []byte) error {
		if !c.isBlock(stored) {
			previous = bound
			return visit(bound, stored)
		}
		c.load(bound, stored)
		for i := range c.rows {
			key, value := c.moveTo(i)
			if bytes.Compare(key, previous) <= 0 || bytes.Compare(key, bound) > 0 {
				panic(fmt.Sprintf("raftfsm: row %.100q is out of order in its block", key))
			}
			if err := visit(key, value); err != nil {
				return err
			}
			previous = key
		}
		previous = bound
		return nil
	})
}

package table

import (
	"bytes"
	"slices"

	bolt "go.etcd.io/bbolt"
)

// The bbolt key of a block is an upper bound for its rows: either the key of its last row, or the group prefix and endOfGroup. So
// a single bbolt seek finds the only entry that can contain a key.

// Put adds or replaces a row in any bucket. The file row of a source path candidate must exist for as long as the candidate does.
func Put(tx *bolt.Tx, bucket, key, value []byte) error {
	b := tx.Bucket(bucket)
	if !usesBlocks(tx, bucket) {
		return b.Put(key, value)
	}
	c := Open(tx, bucket)
	defer c.Close()
	group := c.keys.layout.group(key)
	bound, stored := c.stored.Seek(key)
	inGroup := bytes.HasPrefix(bound, group)
	if inGroup && !c.isBlock(stored) {
		return b.Put(key, value) // among the plain rows of an earlier feature level
	}
	c.keys.group = group
	added, err := c.keys.newRow(key, value)
	if err != nil {
		return err
	}
	if !inGroup {
		return c.store(slices.Concat(group, []byte{endOfGroup}), []row{added})
	}

	c.load(bound, stored)
	rows := c.rows
	at, exists := c.keys.search(rows, key)
	if exists {
		rows[at] = added
		return c.store(bound, rows)
	}
	rows = slices.Insert(rows, at, added)
	if at == len(rows)-1 && needsSplit(rows) {
		return c.split(bound, rows, at) // appending leaves full blocks behind
	}
	return c.store(bound, rows)
}

// Delete removes a row from any bucket. It does nothing if there is no such row.
func Delete(tx *bolt.Tx, bucket, key []byte) error {
	b := tx.Bucket(bucket)
	if !usesBlocks(tx, bucket) {
		return b.Delete(key)
	}
	c := Open(tx, bucket)
	defer c.Close()
	bound, stored := c.stored.Seek(key)
	if !c.isBlock(stored) {
		return b.Delete(key)
	}
	c.load(bound, stored)
	at, exists := c.keys.search(c.rows, key)
	if !exists {
		return nil
	}
	rows := slices.Delete(c.rows, at, at+1)
	if len(rows) == 0 {
		return b.Delete(bound)
	}
	if bytes.Equal(bound, key) { // the key of a purged file must not survive as a bound
		if err := b.Delete(bound); err != nil {
			return err
		}
		bound = c.keys.appendKey(nil, rows[len(rows)-1])
	}
	return c.store(bound, rows)
}

// store writes rows of the current group as one block, or as several if they exceed the limits.
func (c *Cursor) store(bound []byte, rows []row) error {
	if needsSplit(rows) {
		return c.split(bound, rows, len(rows)/2)
	}
	return c.stored.Bucket().Put(bound, c.buffers().encode(rows))
}

// split stores the first n rows separately from the rest.
func (c *Cursor) split(bound []byte, rows []row, n int) error {
	if err := c.store(c.keys.appendKey(nil, rows[n-1]), rows[:n]); err != nil {
		return err
	}
	return c.store(bound, rows[n:])
}

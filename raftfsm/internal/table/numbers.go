package table

import (
	"bytes"
	"encoding/binary"

	bolt "go.etcd.io/bbolt"
)

// NumbersBucket maps package IDs to the short numbers that blocks use, and back. Writes use blocks as soon as it exists.
var NumbersBucket = []byte("numbers")

// lastNumberKey holds the highest number assigned so far. Numbers are never reused.
var lastNumberKey = []byte("#")

const numberLen = 4

// assignNumber returns the number of a package, and assigns the next one if it has none.
func assignNumber(tx *bolt.Tx, id []byte) (uint32, error) {
	b := tx.Bucket(NumbersBucket)
	if v := b.Get(id); v != nil {
		return binary.BigEndian.Uint32(v), nil
	}
	number := uint32(1)
	if v := b.Get(lastNumberKey); v != nil {
		number += binary.BigEndian.Uint32(v)
	}
	encoded := binary.BigEndian.AppendUint32(nil, number)
	if err := b.Put(lastNumberKey, encoded); err != nil {
		return 0, err
	}
	if err := b.Put(id, encoded); err != nil {
		return 0, err
	}
	return number, b.Put(encoded, bytes.Clone(id))
}

// ForgetPackage removes the number of a package, if it has one. All its refs, candidates and names must have been deleted.
func ForgetPackage(tx *bolt.Tx, id []byte) error {
	b := tx.Bucket(NumbersBucket)
	if b == nil || b.Get(id) == nil {
		return nil
	}
	if err := b.Delete(b.Get(id)); err != nil {
		return err
	}
	return b.Delete(id)
}

// ValidNumberRow reports whether a row of NumbersBucket agrees with its reverse row and with the counter.
func ValidNumberRow(tx *bolt.Tx, key, value []byte) bool {
	b := tx.Bucket(NumbersBucket)
	switch len(key) {
	case numberLen:
		assigned := bytes.Compare(key, b.Get(lastNumberKey)) <= 0
		return assigned && bytes.Equal(b.Get(value), key)
	case packageLen:
		return bytes.Equal(b.Get(value), key)
	}
	return bytes.Equal(key, lastNumberKey) && len(value) == numberLen
}

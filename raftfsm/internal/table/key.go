package table

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"

	bolt "go.etcd.io/bbolt"
)

// A keyCodec converts between full keys and the rows of one group. A row omits the group prefix, and has a number in place of the
// package ID. A source path candidate ends with a digest, the package ID again, and a file number. Its row omits the first two,
// because the file row has the digest.
type keyCodec struct {
	tx     *bolt.Tx
	layout *layout
	group  []byte

	numbers, files *bolt.Cursor  // opened on first use
	recent         [8]numberedID // cache, indexed by the low bits of the number
}

type numberedID struct {
	number uint32
	id     []byte
}

// omitsDigest reports whether the current group's keys are stored without a digest, which applies to candidate rows for source files.
func (c *keyCodec) omitsDigest() bool { return c.layout == candidates && isSourcePath(c.group) }

// newRow returns the row for a key in the group. It may assign a package number.
func (c *keyCodec) newRow(key, value []byte) (r row, err error) {
	r = row{suffix: key[len(c.group):], value: value}
	if c.layout.hasPackage {
		r.pkg, err = assignNumber(c.tx, r.suffix[:packageLen])
		if err != nil {
			return row{}, err
		}
		r.suffix = r.suffix[packageLen:]
	}
	if c.omitsDigest() {
		fileNoAt := len(r.suffix) - fileNoLen
		r.suffix = slices.Concat(r.suffix[:fileNoAt-packageLen-digestLen], r.suffix[fileNoAt:])
		if !bytes.Equal(c.appendKey(nil, r), key) {
			return row{}, fmt.Errorf("source key %q does not match its file row", key)
		}
	}
	return r, nil
}

// keyLen returns the length of a row's full key.
func (c *keyCodec) keyLen(r row) int {
	n := len(c.group) + len(r.suffix)
	if c.layout.hasPackage {
		n += packageLen
	}
	if c.omitsDigest() {
		n += digestLen + packageLen
	}
	return n
}

// appendKey appends the full key of a row.
func (c *keyCodec) appendKey(dst []byte, r row) []byte {
	dst = c.appendKeyStart(dst, r)
	if !c.omitsDigest() {
		return dst
	}
	var fileKey [packageLen + fileNoLen]byte
	copy(fileKey[:], c.packageID(r.pkg))
	copy(fileKey[packageLen:], r.suffix[len(r.suffix)-fileNoLen:])
	if c.files == nil {
		c.files = c.tx.Bucket(filesBucket).Cursor()
	}
	dst = append(dst, mustFind(c.files, fileKey[:])[:digestLen]...)
	return append(dst, fileKey[:]...)
}

// appendKeyStart appends as much of the key as is known without reading a file row.
func (c *keyCodec) appendKeyStart(dst []byte, r row) []byte {
	dst = append(dst, c.group...)
	if c.layout.hasPackage {
		dst = append(dst, c.packageID(r.pkg)...)
	}
	if c.omitsDigest() {
		return append(dst, r.suffix[:len(r.suffix)-fileNoLen]...)
	}
	return append(dst, r.suffix...)
}

// compare compares the full key of a row with key.
func (c *keyCodec) compare(r row, key []byte) int {
	var buffer [256]byte
	own := c.appendKeyStart(buffer[:0], r)
	if c.omitsDigest() && bytes.HasPrefix(key, own) {
		own = c.appendKey(buffer[:0], r)
	}
	return bytes.Compare(own, key)
}

// mayStartWith is a cheap test that is true for all rows whose key starts with prefix.
func (c *keyCodec) mayStartWith(r row, prefix []byte) bool {
	if len(prefix) <= len(c.group) {
		return true
	}
	var buffer [256]byte
	return overlap(c.appendKeyStart(buffer[:0], r), prefix)
}

// overlap reports whether one argument is a prefix of the other.
func overlap(a, b []byte) bool { return bytes.HasPrefix(a, b) || bytes.HasPrefix(b, a) }

// search returns the position of the first row at or after key, and whether that row has exactly this key.
func (c *keyCodec) search(rows []row, key []byte) (int, bool) {
	if bytes.Compare(key, c.group) <= 0 { // most reads start before a group
		return 0, false
	}
	if c.compare(rows[len(rows)-1], key) < 0 { // most writes append to one
		return len(rows), false
	}
	return slices.BinarySearchFunc(rows, key, c.compare)
}

// packageID resolves the short number that stands for a package in a block, using a cache. It panics if the number is unknown.
func (c *keyCodec) packageID(number uint32) []byte {
	cached := &c.recent[number%uint32(len(c.recent))]
	if cached.id != nil && cached.number == number {
		return cached.id
	}
	if c.numbers == nil {
		c.numbers = c.tx.Bucket(NumbersBucket).Cursor()
	}
	var key [numberLen]byte
	binary.BigEndian.PutUint32(key[:], number)
	*cached = numberedID{number, mustFind(c.numbers, key[:])}
	return cached.id
}

func mustFind(c *bolt.Cursor, key []byte) []byte {
	k, v := c.Seek(key)
	if !bytes.Equal(k, key) {
		panic(fmt.Sprintf("raftfsm: a block refers to the missing row %q", string(key)))
	}
	return v
}

package misses

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"slices"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/symid"
	"symkeep/internal/sys/durable"
)

// Names of the files in a data directory. Refusals have their own, so that earlier releases can still read the misses.
const (
	MissesFile   = "misses"
	RefusalsFile = "refusals"
)

const (
	asideSuffix = ".unread" // of a file that this version cannot read
	magic       = "SYMKMIS" // followed by the version
	headLen     = len(magic) + 1 + crc32.Size

	plainVersion   = '1'
	refusalVersion = '2' // each key ends with its refusal
)

// MaxFileBytes bounds a file that Open reads. Save never writes so much, because the names and ids of keys
// are limited.
const MaxFileBytes = 16 << 20

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Open returns a Counter with the counts that Save wrote to a file. If the file is damaged or of a newer version, it
// renames the file and starts with no counts.
func Open(path string, log *slog.Logger) *Counter {
	c := New()
	all, err := read(path)
	switch {
	case err == nil:
		c.restore(all)
	case !errors.Is(err, fs.ErrNotExist):
		aside := path + asideSuffix
		err = errors.Join(err, durable.Rename(path, aside))
		log.Warn("cannot read the miss counts, renamed the file and reset the counts", "file", aside, "err", err)
	}
	return c
}

func read(path string) ([]Miss, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, MaxFileBytes+1))
	if err != nil {
		return nil, err
	}
	return Decode(b)
}

// Save writes the counts to a file. A crash leaves the old file or the new one.
func (c *Counter) Save(path string, now time.Time) error {
	return durable.WriteFile(filepath.Dir(path), filepath.Base(path), Encode(c.All(now)))
}

// restore adds saved counts to an empty Counter.
func (c *Counter) restore(all []Miss) {
	slices.SortFunc(all, func(a, b Miss) int { return a.Last.Compare(b.Last) }) // the order in which new keys are replaced
	for _, m := range all {
		e := &entry{hash: c.hash(m.Key, m.Refusal), key: m.Key, refusal: m.Refusal, named: m.Key.Name != "", first: m.First.Unix(), last: m.Last.Unix(), inherited: m.inherited}
		copy(e.counts[:], m.Counts)
		s := &c.shards[e.hash%shardCount]
		switch {
		case s.entries[e.hash] != nil:
		case e.weight(e.last) > 1:
			s.promote(e, e.last)
		default:
			s.insert(e)
		}
	}
}

// Encode returns the content of a file with the counts.
func Encode(all []Miss) []byte {
	version := plainVersion
	if slices.ContainsFunc(all, func(m Miss) bool { return m.Refusal != "" }) {
		version = refusalVersion
	}
	b := make([]byte, headLen, headLen+64*len(all))
	for _, m := range all {
		b = append(b, byte(m.Key.Kind), byte(m.Key.Artifact)) // values below 128 are the same as varints
		b = appendText(b, m.Key.ID)
		b = appendText(b, m.Key.Name)
		b = binary.AppendUvarint(b, uint64(m.First.Unix()))
		b = binary.AppendUvarint(b, uint64(m.Last.Unix()))
		b = binary.AppendUvarint(b, uint64(m.inherited))
		b = append(b, byte(len(m.Counts)))
		for _, n := range m.Counts {
			b = binary.AppendUvarint(b, uint64(n))
		}
		if version == refusalVersion {
			b = appendText(b, string(m.Refusal))
		}
	}
	copy(b, magic+string(version))
	binary.BigEndian.PutUint32(b[len(magic)+1:], crc32.Checksum(b[headLen:], castagnoli))
	return b
}

func appendText(b []byte, s string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}

// Decode decodes the output of Encode.
func Decode(b []byte) ([]Miss, error) {
	switch {
	case len(b) < headLen || len(b) > MaxFileBytes || string(b[:len(magic)]) != magic:
		return nil, fmt.Errorf("the file has %d bytes, expected %d to %d bytes starting with %s", len(b), headLen, MaxFileBytes, magic)
	case b[len(magic)] != plainVersion && b[len(magic)] != refusalVersion:
		return nil, fmt.Errorf("format version %q, expected %q or %q: the file was written by a different symkeep version",
			b[len(magic)], plainVersion, refusalVersion)
	case binary.BigEndian.Uint32(b[len(magic)+1:]) != crc32.Checksum(b[headLen:], castagnoli):
		return nil, errors.New("checksum mismatch: the file is corrupt")
	}
	r := reader{rest: b[headLen:]}
	var all []Miss
	for len(r.rest) > 0 {
		m := r.miss()
		if b[len(magic)] == refusalVersion {
			m.Refusal = api.Refusal(r.text())
		}
		if r.err == nil {
			r.err = check(m)
		}
		if r.err == nil && len(all) == MaxKeys {
			r.err = fmt.Errorf("more than %d keys", MaxKeys)
		}
		if r.err != nil {
			return nil, fmt.Errorf("key %d: %w", len(all), r.err)
		}
		all = append(all, m)
	}
	return all, nil
}

func check(m Miss) error {
	if m.Key.Name != "" {
		if err := symid.CheckName(m.Key.Name); err != nil {
			return err
		}
	}
	if m.Last.Before(m.First) {
		return fmt.Errorf("the first request (%s) is later than the last one (%s)", m.First, m.Last)
	}
	return m.Key.Valid()
}

// A reader decodes entries. After an error it returns zero values.
type reader struct {
	rest []byte
	err  error
}

func (r *reader) miss() (m Miss) {
	m.Key = symid.Key{Kind: symid.Kind(r.number(math.MaxUint8)), Artifact: symid.Artifact(r.number(math.MaxUint8)), ID: r.text(), Name: r.text()}
	m.First, m.Last = at(int64(r.number(maxTime))), at(int64(r.number(maxTime)))
	m.inherited = uint32(r.number(math.MaxUint32))
	m.Counts = make([]uint16, r.number(Days))
	for i := range m.Counts {
		m.Counts[i] = uint16(r.number(math.MaxUint16))
	}
	return m
}

// maxTime is in the year 9999, the last year in which JSON can express a time.
const maxTime = 253402300799

// number reads a number of at most limit.
func (r *reader) number(limit uint64) uint64 {
	v, n := binary.Uvarint(r.rest)
	switch {
	case r.err != nil:
		return 0
	case n <= 0 || v > limit:
		r.err = fmt.Errorf("number %d, expected at most %d", v, limit)
		return 0
	}
	r.rest = r.rest[n:]
	return v
}

func (r *reader) text() string {
	n := r.number(uint64(len(r.rest)))
	if n > uint64(len(r.rest)) {
		r.err = errors.New("unterminated string")
		return ""
	}
	s := string(r.rest[:n])
	r.rest = r.rest[n:]
	return s
}

// Package misses counts requests for symbols that the cluster does not have, in limited memory. A second Counter counts the
// requests that were refused, for each key and reason.
//
// A key is counted once per client and hour, because debuggers request several spellings of a key, and repeat
// requests. Keys that were counted once and keys that were counted more often are stored separately. So a
// client that requests random names only replaces other names that were counted once.
//
// A Space-Saving sketch decides which of the repeated keys stay (Metwally, Agrawal, El Abbadi: Efficient
// Computation of Frequent and Top-k Elements in Data Streams, 2005). There are 16 sketches with room for 256
// keys each, and a hash assigns each key to one of them. If N is the sum of all counts in a sketch in the
// last two months, the sketch never drops a key with more than N/256 counts. A count is never too high. It is
// too low, by at most N/256, only if the key was dropped and added again.
//
// FORMAT.md specifies the file in which a node saves its counts.
package misses

import (
	"encoding/binary"
	"hash/maphash"
	"math"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/symid"
)

// Days is how many days have counts, including today. Days begin at midnight UTC.
const Days = 31

const (
	shardCount = 16
	newKeys    = 4096 / shardCount // keys of each shard that were counted once
	repeated   = 4096 / shardCount // other keys of each shard
)

// MaxKeys is how many keys a Counter has at most.
const MaxKeys = shardCount * (newKeys + repeated)

// A Miss is a key, and how often debuggers requested it.
type Miss struct {
	Key    symid.Key `json:"key"`   // Name has the spelling of the first client; empty if no client sent a name
	First  time.Time `json:"first"` // first request, in UTC and without fractions of a second
	Last   time.Time `json:"last"`
	Counts []uint16  `json:"counts"` // count on the day of Last, then on each day before it, at most Days

	Refusal api.Refusal `json:"refusal,omitempty"` // empty if the file was not found

	inherited uint32 // see entry
}

// Day returns the day of Counts[i].
func (m Miss) Day(i int) Day { return DayOf(m.Last) - Day(i) }

// A Counter counts misses. It is safe for concurrent use. A nil Counter counts nothing.
type Counter struct {
	seed   maphash.Seed
	shards [shardCount]shard
}

// New returns an empty Counter.
func New() *Counter {
	c := &Counter{seed: maphash.MakeSeed()}
	for i := range c.shards {
		c.shards[i].entries = map[uint64]*entry{}
	}
	return c
}

// A Symbol is what a lookup requests, prepared for Add of one Counter. Requests for the same symbol are counted together.
type Symbol struct {
	hash    uint64 // 0 if the requests do not count
	key     symid.Key
	refusal api.Refusal
}

// Symbol returns the symbol of a lookup. Requests for sections and source files do not count.
func (c *Counter) Symbol(l symid.Lookup) Symbol {
	k, ok := keyOf(l)
	if c == nil || !ok {
		return Symbol{}
	}
	return Symbol{hash: c.hash(k, ""), key: k}
}

// Refused returns the symbol of a lookup that was refused for a reason. A section or source file counts for the module's debug file.
func (c *Counter) Refused(l symid.Lookup, why api.Refusal) Symbol {
	if l.Source != "" {
		l.Keys = []symid.Key{symid.BuildIDKey(symid.BuildID(l.Keys[0].ID), symid.Debuginfo, "")}
	}
	l.Source, l.Section = "", ""
	k, ok := keyOf(l)
	if c == nil || !ok {
		return Symbol{}
	}
	return Symbol{c.hash(k, why), k, why}
}

// Add counts a request that a client sent at a time.
func (c *Counter) Add(s *Symbol, client netip.Addr, now time.Time) {
	if c == nil || s.hash == 0 {
		return
	}
	shard := &c.shards[s.hash%shardCount]
	shard.mu.Lock()
	defer shard.mu.Unlock()
	shard.add(s, bitOf(client), now.Unix())
}

// Retract undoes the Add of a client, if that was in the same hour.
func (c *Counter) Retract(s *Symbol, client netip.Addr, now time.Time) {
	if c == nil || s.hash == 0 {
		return
	}
	shard := &c.shards[s.hash%shardCount]
	shard.mu.Lock()
	defer shard.mu.Unlock()
	if e := shard.entries[s.hash]; e != nil {
		e.uncount(bitOf(client), now.Unix())
	}
}

// bitOf returns the bit of a client in entry.clients. The 256 addresses of an IPv4 network have different
// bits.
func bitOf(client netip.Addr) uint8 {
	b := client.As16()
	return b[15] + 31*b[14] + 97*b[13]
}

// hash identifies a key and a reason: two keys with the same Index have the same hash.
func (c *Counter) hash(k symid.Key, why api.Refusal) uint64 {
	var room [128]byte
	return maphash.Bytes(c.seed, k.AppendIndex(append(room[:0], why...)))
}

// All returns all keys that were requested in the last Days days. They are not sorted.
func (c *Counter) All(now time.Time) []Miss {
	var all []Miss
	for i := range c.shards {
		all = c.shards[i].appendTo(all, now.Unix())
	}
	return all
}

// Remove deletes keys, for example because the cluster has their files now.
func (c *Counter) Remove(keys []symid.Key) {
	for _, k := range keys {
		hash := c.hash(k, "")
		s := &c.shards[hash%shardCount]
		s.mu.Lock()
		if e := s.entries[hash]; e != nil {
			s.remove(e)
		}
		s.mu.Unlock()
	}
}

// keyOf returns the key to count for a request. All requests for the same file of a module have the same key.
func keyOf(l symid.Lookup) (symid.Key, bool) {
	if len(l.Keys) == 0 || l.Section != "" || l.Source != "" {
		return symid.Key{}, false
	}
	k := l.Keys[0]
	if k.Kind == symid.KindStore && len(l.Keys) > 1 && !l.ByCode { // the path also has a build id or UUID
		k = l.Keys[1]
	}
	if len(l.Keys) > 1 && l.Keys[1].Kind == symid.KindWasm && strings.HasSuffix(symid.Fold(k.Name), ".wasm") { // an id of this length could also belong to a PDB
		k = l.Keys[1]
	}
	if k.Kind == symid.KindBuildID {
		k.ID = unpadded(k.ID)
	}
	return k, true
}

// unpadded removes the zeros that SSQP clients append to build ids of 16 and 8 bytes.
func unpadded(id string) string {
	const padded = 20
	if len(id) != padded || binary.BigEndian.Uint32([]byte(id[16:])) != 0 {
		return id
	}
	if binary.BigEndian.Uint64([]byte(id[8:])) == 0 {
		return id[:8]
	}
	return id[:16]
}

// A shard has the keys whose hash assigns them to it.
type shard struct {
	mu      sync.Mutex
	entries map[uint64]*entry
	once    []*entry // counted once; the oldest first, at most newKeys
	often   []*entry // counted repeatedly; at most repeated
}

// An entry is the count of one key.
type entry struct {
	// A repeated request only needs these fields, which fit into one line of the processor's cache.
	last    int64     // Unix time, s
	hour    int64     // since 1970
	clients [4]uint64 // bits of the clients that were counted in this hour, see bitOf
	named   bool      // key.Name is set
	often   bool      // in shard.often

	hash    uint64
	key     symid.Key
	refusal api.Refusal
	first   int64 // Unix time, s
	counts  [Days]uint16

	// inherited is the weight of the entry that this one replaced. The replaced entry may have been for the
	// same key, so the count may be too low by this number.
	inherited uint32
}

func (s *shard) add(r *Symbol, client uint8, now int64) {
	e := s.entries[r.hash]
	if e == nil {
		k := r.key
		k.ID, k.Name = strings.Clone(k.ID), strings.Clone(k.Name) // copy them, because they are part of the request
		e = &entry{hash: r.hash, key: k, refusal: r.refusal, named: k.Name != "", first: now, last: now}
		e.count(client, now)
		s.insert(e)
		return
	}
	if !e.named && r.key.Name != "" {
		e.key.Name, e.named = strings.Clone(r.key.Name), true
	}
	if e.count(client, now) && !e.often {
		s.remove(e)
		s.promote(e, now)
	}
}

// insert adds a key that was counted once. If there is no room, it replaces the oldest one.
func (s *shard) insert(e *entry) {
	if len(s.once) == newKeys {
		s.remove(s.once[0])
	}
	s.entries[e.hash], s.once = e, append(s.once, e)
}

// promote adds a key that was counted repeatedly. If there is no room, it replaces the one with the lowest weight.
func (s *shard) promote(e *entry, now int64) {
	if len(s.often) == repeated {
		var least *entry
		lowest := uint32(math.MaxUint32)
		for _, o := range s.often {
			if w := o.weight(now); w < lowest {
				least, lowest = o, w
			}
		}
		e.inherited += lowest
		s.remove(least)
	}
	s.entries[e.hash], s.often, e.often = e, append(s.often, e), true
}

func (s *shard) remove(e *entry) {
	delete(s.entries, e.hash)
	list := &s.once
	if e.often {
		list = &s.often
	}
	i := slices.Index(*list, e)
	*list = slices.Delete(*list, i, i+1)
}

// count records a request. It returns false if the client has already requested the key in this hour.
func (e *entry) count(client uint8, now int64) bool {
	if hour := now / 3600; hour != e.hour {
		e.hour, e.clients = hour, [len(e.clients)]uint64{}
	}
	word, bit := &e.clients[client/64], uint64(1)<<(client%64)
	if days := int(dayOf(now) - dayOf(e.last)); days > 0 {
		old := e.counts
		e.counts = [Days]uint16{}
		if days < Days {
			copy(e.counts[days:], old[:])
		}
	}
	if now > e.last { // most repeated requests come within a second, and a write would slow down other processors
		e.last = now
	}
	if *word&bit != 0 {
		return false
	}
	*word |= bit
	if e.counts[0] < math.MaxUint16 {
		e.counts[0]++
	}
	return true
}

// uncount undoes count, if the client was counted in this hour. appendTo deletes an entry that has no counts left.
func (e *entry) uncount(client uint8, now int64) {
	word, bit := &e.clients[client/64], uint64(1)<<(client%64)
	if now/3600 == e.hour && *word&bit != 0 && e.counts[0] > 0 {
		*word &^= bit
		e.counts[0]--
	}
}

// weight returns the number by which the sketch compares entries. It is an upper limit for the requests of
// the key in the last Days days.
func (e *entry) weight(now int64) (n uint32) {
	if dayOf(now)-dayOf(e.first) < Days {
		n = e.inherited
	}
	for _, c := range e.recent(now) {
		n += uint32(c)
	}
	return n
}

// recent returns the counts of the last Days days.
func (e *entry) recent(now int64) []uint16 {
	past := max(0, int(dayOf(now)-dayOf(e.last)))
	return e.counts[:max(0, Days-past)]
}

// appendTo appends the keys that were requested in the last Days days, and deletes the others.
func (s *shard) appendTo(all []Miss, now int64) []Miss {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range s.entries {
		counts := trimmed(e.recent(now))
		if len(counts) == 0 || e.last > now+24*3600 { // the clock was wrong
			s.remove(e)
			continue
		}
		all = append(all, Miss{Key: e.key, Refusal: e.refusal, First: at(e.first), Last: at(e.last), Counts: slices.Clone(counts), inherited: e.inherited})
	}
	return all
}

// trimmed returns counts without the zeros at the end.
func trimmed(counts []uint16) []uint16 {
	for len(counts) > 0 && counts[len(counts)-1] == 0 {
		counts = counts[:len(counts)-1]
	}
	return counts
}

// A Day is a number of days since 1970 in UTC.
type Day int

// String returns the day in the form 2006-01-02.
func (d Day) String() string { return at(int64(d) * 24 * 3600).Format(time.DateOnly) }

// DayOf returns the day of a time.
func DayOf(t time.Time) Day { return dayOf(t.Unix()) }

func dayOf(unix int64) Day { return Day(unix / (24 * 3600)) }

func at(unix int64) time.Time { return time.Unix(unix, 0).UTC() }

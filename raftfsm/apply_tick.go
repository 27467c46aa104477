package raftfsm

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/raftfsm/schema"
)

// maxExpired bounds the leases and claims that one tick ends.
const maxExpired = 100

// MaxTick bounds Tick.Millis: a leader that slept proposes several.
const MaxTick = 600_000

func (c Tick) apply(s *state) (any, error) {
	if c.Millis < 1 || c.Millis > MaxTick {
		return nil, errmsg.Errorf(catalog.ErrInvalid, "the clock tick is %d ms, expected 1 to %d", c.Millis, MaxTick)
	}
	s.head.Clock += catalog.ClusterTime(c.Millis)
	value := TickValue{Now: s.head.Clock}
	for value.Expired < maxExpired {
		id, ok := s.overdue(schema.BucketLeases)
		if !ok {
			break
		}
		s.expireLease(id, "the upload stopped and its lease ran out")
		value.Expired++
	}
	for stuck := false; value.Expired < maxExpired && !stuck; value.Expired++ {
		id, ok := s.overdue(schema.BucketClaims)
		if !ok {
			break
		}
		// A notice is named by its log index, so one tick makes at most one.
		stuck = s.expireClaim(id, c.At)
	}
	_, leases := s.overdue(schema.BucketLeases)
	_, claims := s.overdue(schema.BucketClaims)
	value.More = leases || claims
	return value, nil
}

// overdue returns the package of a bucket sorted by time whose time is longest
// past.
func (s *state) overdue(bucket []byte) (catalog.PackageID, bool) {
	k, _ := s.tx.Bucket(bucket).Cursor().First()
	if k == nil || schema.KeyTime(k) >= s.head.Clock {
		return "", false
	}
	return catalog.PackageID(k[8:]), true
}

func (s *state) mustRow(id catalog.PackageID) *schema.PackageRow {
	r, err := s.row(id)
	if err != nil {
		panic(fmt.Sprintf("raftfsm: log index %d: an index names package %s: %v", s.index, id, err))
	}
	return r
}

func (s *state) expireLease(id catalog.PackageID, reason string) {
	r := s.mustRow(id)
	s.expire(r)
	r.Reason = reason
	s.putPackage(r)
	s.emitPackage(PackageExpired, id)
}

// expire changes the row of an open package, without storing it.
func (s *state) expire(r *schema.PackageRow) {
	r.State, r.Terminal, r.Lease = catalog.StateExpired, s.head.Clock, 0
	r.AtOnce = !s.legacy.keepsExpiredBlobs
}

// expireClaim ends the claim of a validator that fell silent, and reports whether
// the package is stuck now.
func (s *state) expireClaim(id catalog.PackageID, at time.Time) (stuck bool) {
	r := s.mustRow(id)
	node := r.Claim.Node
	r.Claim = nil
	r.Attempts++
	r.ResetReport()
	if r.Attempts < schema.MaxAttempts {
		s.putPackage(r)
		s.emitPackage(PackageCommitted, id)
		return false
	}
	r.State = catalog.StateStuck
	r.Reason = fmt.Sprintf("%d validators in a row did not finish, the last one on member %s", r.Attempts, node)
	s.putPackage(r)
	s.emitPackage(PackageStuck, id)
	s.notifyResult(r, catalog.NoticeStuck, at)
	return true
}

// notify puts a notice into the outbox if the settings name anybody to tell.
func (s *state) notify(n catalog.Notice) {
	if len(s.head.Settings.MailTo)+len(s.head.Settings.NotifyRules) == 0 {
		return
	}
	n.Seq, n.State, n.Next = s.index, catalog.NoticePending, s.head.Clock
	s.putNotice(schema.NoticeRow{Notice: n})
	s.head.Pending++
	s.emit(Event{Type: NoticeChanged})
}

// putNotice writes a row and the index entry its state asks for.
func (s *state) putNotice(n schema.NoticeRow) {
	key := schema.NoticeKey(n.Seq)
	s.put(schema.BucketNotices, key, schema.MustJSON(n))
	if n.State == catalog.NoticePending {
		s.put(schema.BucketPending, key, nil)
		return
	}
	s.delete(schema.BucketPending, key)
	s.put(schema.BucketSweep, schema.SweepKeyOf(n.Done+schema.KeepNotice, schema.SweepNotice, key), nil)
}

func (c MarkNotice) apply(s *state) (any, error) {
	v := bytes.Clone(s.get(schema.BucketNotices, schema.NoticeKey(c.Seq)))
	if v == nil {
		return nil, errmsg.Errorf(catalog.ErrNotFound, "notification %d does not exist", c.Seq)
	}
	n := schema.DecodeNotice(v)
	if n.State != catalog.NoticePending {
		return nil, nil
	}
	switch c.State {
	case catalog.NoticePending, catalog.NoticeSent, catalog.NoticeDropped:
	default:
		return nil, errmsg.Errorf(catalog.ErrInvalid, "notification %d: unknown state %.32q, expected pending, sent or dropped", c.Seq, c.State)
	}
	if c.DelayMillis < 0 || c.DelayMillis > schema.KeepNotice || len(c.Error) > MaxFindingBytes || c.Attempts < 0 {
		return nil, errmsg.Errorf(catalog.ErrInvalid, "notification %d: the attempt count (%d), delay (%d ms) or error length (%d bytes) is out of range",
			c.Seq, c.Attempts, c.DelayMillis, len(c.Error))
	}
	n.State, n.Attempts, n.Error, n.Told = c.State, c.Attempts, c.Error, c.Told
	n.Fixes = cmp.Or(c.Fixes, n.Fixes)
	n.Next = s.head.Clock + catalog.ClusterTime(c.DelayMillis)
	if c.State != catalog.NoticePending {
		n.Done = s.head.Clock
		s.head.Pending--
	}
	s.putNotice(n)
	s.emit(Event{Type: NoticeChanged})
	return nil, nil
}

func (c RetryNotices) apply(s *state) (any, error) {
	if len(c.Seqs) > MaxRetried {
		return nil, errmsg.Errorf(catalog.ErrInvalid, "cannot retry %d notifications at once; the limit is %d", len(c.Seqs), MaxRetried)
	}
	value := RetryValue{}
	for _, seq := range c.Seqs {
		key := schema.NoticeKey(seq)
		v := bytes.Clone(s.get(schema.BucketNotices, key))
		if v == nil {
			continue
		}
		n := schema.DecodeNotice(v)
		switch n.State {
		case catalog.NoticePending:
		case catalog.NoticeDropped:
			s.delete(schema.BucketSweep, schema.SweepKeyOf(n.Done+schema.KeepNotice, schema.SweepNotice, key))
			s.head.Pending++
		default:
			continue
		}
		n.State, n.Attempts, n.Next, n.Done = catalog.NoticePending, 0, s.head.Clock, 0
		n.Told = slices.DeleteFunc(n.Told, func(target string) bool { return strings.HasPrefix(target, catalog.GivenUp) })
		s.putNotice(n)
		value.Retried++
	}
	s.emit(Event{Type: NoticesRetried})
	return value, nil
}

package raftfsm

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"

	"symkeep/internal/catalog"
	"symkeep/raftfsm/internal/pins"
	"symkeep/raftfsm/schema"
)

// conversions has what a raise does when it reaches or skips a level. A new cluster passes them all, and finds no rows.
var conversions = []struct {
	level int
	run   func(*state)
}{
	{7, (*state).startUses},
	{9, (*state).startPrivateNames},
	{13, (*state).updateBucketLayout},
	{14, (*state).startOwners},
	{14, (*state).startLastingGaps},
	{15, (*state).startFixedBaselines},
	{17, (*state).startPinnedReleases},
	{20, (*state).startDefaults},
}

// convertFrom updates a catalog that was just raised from a level.
func (s *state) convertFrom(before int) {
	for _, c := range conversions {
		if before < c.level && c.level <= s.head.Feature {
			c.run(s)
		}
	}
	// The versions that knew no level above 19 added no rule.
	const levelOfRules, levelOfMailRule = 7, 20
	isNewCluster := s.head.NextMember == 1
	if before < levelOfRules && s.head.Feature >= levelOfMailRule && !isNewCluster {
		s.keepMailingGoodPackages()
	}
}

func (s *state) startUses() { s.head.UsesSince = s.head.Clock }

func (s *state) startPrivateNames() {
	left := MaxSweep
	s.scanPrivate(&left) // Sweep continues with the rest
}

// scanPrivate records the private names of at most *left files that were stored before the catalog had such names.
func (s *state) scanPrivate(left *int) {
	c := s.tx.Bucket(schema.BucketFiles).Cursor()
	k, v := c.Seek(s.head.PrivateScan)
	for ; k != nil && *left > 0; k, v = c.Next() {
		s.markPrivate(schema.DecodeFile(v))
		*left--
	}
	s.head.PrivateScan = bytes.Clone(k)
}

// startOwners records up to which log index keys may have been demoted.
func (s *state) startOwners() {
	if s.head.Limited {
		s.head.OwnersSince = s.index
		s.emit(Event{Type: SettingsChanged}) // the leader now restores keys
	}
}

func (s *state) startLastingGaps() { s.putStart(schema.ReleaseStart) }

func (s *state) startFixedBaselines() { s.putStart(schema.ReleaseBaselinesStart) }

func (s *state) putStart(kind string) {
	s.put(schema.BucketReleases, schema.ReleaseKey(kind), binary.BigEndian.AppendUint64(nil, s.index))
}

// startPinnedReleases builds the index of tagged packages.
func (s *state) startPinnedReleases() {
	s.head.PinsSince = s.index
	var keys [][]byte
	for r := range pins.SearchTagged(s.tx, "") {
		keys = append(keys, pins.TaggedKey(r.Package))
	}
	slices.SortFunc(keys, bytes.Compare) // bbolt inserts sorted keys much faster
	for _, key := range keys {
		s.put(schema.BucketReleases, key, nil)
	}
	s.emit(Event{Type: SettingsChanged})
}

// startDefaults records since when pins store their log index, and makes the aliases of stored binaries private.
func (s *state) startDefaults() {
	s.head.DefaultsSince = s.index
	left := MaxSweep
	s.scanAliases(&left) // Sweep continues with the rest
	s.emit(Event{Type: SettingsChanged})
}

// keepMailingGoodPackages adds a notification rule for Settings.MailTo, which got every verdict before there were rules. The rule is no
// catalog.NewReceiver, so it also covers the queued notices.
func (s *state) keepMailingGoodPackages() {
	outcomes := []catalog.Outcome{catalog.OutcomeGood, catalog.OutcomeFailed, catalog.OutcomeStuck}
	for addresses := range slices.Chunk(s.head.Settings.MailTo, catalog.MaxNotifyTargets) {
		next := s.head.Settings
		rule := catalog.NotifyRule{Name: "mail-to", On: outcomes, To: slices.Clone(addresses)}
		if earlier := len(next.NotifyRules); earlier > 0 {
			rule.Name = fmt.Sprint(rule.Name, "-", earlier+1)
		}
		next.NotifyRules = append(next.NotifyRules, rule)
		if next.Validate() != nil { // the rules have reached their size limit, and invalid settings would block every later change
			return
		}
		s.head.Settings = next
	}
}

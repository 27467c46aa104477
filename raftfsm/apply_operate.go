package raftfsm

import (
	"maps"
	"slices"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/raftfsm/schema"
)

func (c ChangeSettings) apply(s *state) (any, error) {
	next, err := c.appliedTo(s.head.Clone().Settings)
	if err != nil {
		return nil, err
	}
	s.putSettings(next)
	return next, nil
}

// appliedTo returns the settings after the change, and an error if they are invalid.
func (c ChangeSettings) appliedTo(next catalog.Settings) (catalog.Settings, error) {
	set(&next.Replicas, c.Replicas)
	set(&next.MailFrom, c.MailFrom)
	set(&next.MailTo, c.MailTo)
	set(&next.RepairDelay, c.RepairDelay)
	set(&next.RepairRate, c.RepairRate)
	set(&next.RepairPaused, c.RepairPaused)
	set(&next.ScrubRate, c.ScrubRate)
	set(&next.Access, c.Access)
	set(&next.URL, c.URL)
	set(&next.NotifyRules, c.NotifyRules)
	set(&next.Retention, c.Retention)
	set(&next.PinTags, c.PinTags)
	if c.ExcludedTags != nil {
		next.PinTags, next.ExcludedTags = nilIfEmpty(next.PinTags), nilIfEmpty(*c.ExcludedTags)
	}
	set(&next.IgnoredModules, c.IgnoredModules)
	if c.Policy != nil {
		next.Policy = c.Policy.Ref()
	}
	return next, next.Validate()
}

// nilIfEmpty returns a list as the catalog returns it after storing it.
func nilIfEmpty(list []string) []string {
	if len(list) == 0 {
		return nil
	}
	return list
}

func set[T any](field *T, value *T) {
	if value != nil {
		*field = *value
	}
}

// putSettings takes valid settings and derives the layout from them.
func (s *state) putSettings(next catalog.Settings) {
	if !s.legacy.lacksFormerPinTags {
		next.FormerPinTags = s.withPinTags(next).KeepingPinsOf(s.withPinTags(s.head.Settings), s.index).FormerPinTags
	}
	if old := s.head.Settings.Access; old.Stricter(next.Access) != old {
		s.backUpSoon()
	}
	if !s.legacy.lacksNewReceivers {
		next = next.NotingReceiversAfter(s.head.Settings, s.index)
	}
	s.head.Settings = next
	s.emit(Event{Type: SettingsChanged})
	s.updateLayout()
}

func (c ApplyLayout) apply(s *state) (any, error) {
	if have := s.head.Layout.Version; c.Base != have {
		return nil, errmsg.New(catalog.ErrConflict, remedy.Say("create a new plan"),
			"the plan is based on layout version %d, but the current version is %d", c.Base, have)
	}
	next := s.head.Clone().Settings
	if c.Replicas != 0 {
		next.Replicas = c.Replicas
	}
	if err := next.Validate(); err != nil {
		return nil, err
	}
	var changed []schema.Member
	for _, id := range slices.Sorted(maps.Keys(c.Weights)) {
		m, err := s.memberOf(id)
		if err != nil {
			return nil, err
		}
		if m.Weight = c.Weights[id]; m.Weight < 1 {
			return nil, errmsg.Errorf(catalog.ErrInvalid, "member %s: the weight is %d, expected 1 to %d", id, m.Weight, catalog.MaxWeight)
		}
		if err := checkWeight(m.Member); err != nil {
			return nil, err
		}
		changed = append(changed, m)
	}
	for _, m := range changed {
		s.putMember(m)
	}
	s.putSettings(next)
	return s.head.Layout, nil
}

func checkWeight(m catalog.Member) error {
	if m.Weight < 0 || m.Weight > catalog.MaxWeight {
		return errmsg.Errorf(catalog.ErrInvalid, "member %s: the weight is %d, expected 1 to %d", m.ID, m.Weight, catalog.MaxWeight)
	}
	return nil
}

func (c MarkLayoutSynced) apply(s *state) (any, error) {
	m, err := s.memberOf(c.Node)
	if err != nil {
		return nil, err
	}
	if have := s.head.Layout.Version; c.Version > have {
		return nil, errmsg.Errorf(catalog.ErrConflict, "member %s reports that it has synced layout version %d, but the current version is %d", c.Node, c.Version, have)
	}
	if c.Version <= m.LayoutSynced {
		return nil, nil
	}
	m.LayoutSynced = c.Version
	s.storeMember(m)
	s.emit(Event{Type: LayoutChanged})
	s.dropLayouts()
	return nil, nil
}

func (c SetMaintenance) apply(s *state) (any, error) {
	m, err := s.memberOf(c.Node)
	if err != nil {
		return nil, err
	}
	if c.Millis < 0 || c.Millis > MaxMaintenance {
		return nil, errmsg.Errorf(catalog.ErrInvalid, "member %s: the maintenance period is %d ms, expected 0 to %d", c.Node, c.Millis, MaxMaintenance)
	}
	m.Maintenance = 0
	if c.Millis > 0 {
		m.Maintenance = s.head.Clock + catalog.ClusterTime(c.Millis)
	}
	s.putMember(m)
	return nil, nil
}

func (c FreezeRetiring) apply(s *state) (any, error) {
	if c.Millis < 0 || c.Millis > MaxFreeze {
		return nil, errmsg.Errorf(catalog.ErrInvalid, "the freeze period is %d ms, expected 0 to %d", c.Millis, MaxFreeze)
	}
	s.head.FrozenUntil = 0
	if c.Millis > 0 {
		s.head.FrozenUntil = s.head.Clock + catalog.ClusterTime(c.Millis)
	}
	s.emit(Event{Type: SettingsChanged})
	return nil, nil
}

func (CheckContents) apply(s *state) (any, error) {
	if last, pause := s.head.CheckedAt, s.legacy.checkPause(); last != 0 && s.head.Clock-last < pause {
		return nil, errmsg.Errorf(catalog.ErrConflict, "the catalog was checked %d ms ago; checks must be at least %d ms apart", s.head.Clock-last, pause)
	}
	s.head.CheckedAt = s.head.Clock
	s.check = true
	return nil, nil
}

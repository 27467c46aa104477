package retention

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/node/internal/cluster"
	"symkeep/raftfsm/view"
)

// changedPinTags returns the settings with the patterns and exclusions that a user has typed.
func (s *Service) changedPinTags(settings catalog.Settings, typed []string) (catalog.Settings, error) {
	list, stored := catalog.ParsePinTags(typed), catalog.ParsePinTags(settings.PinTagList())
	if err := checkNewPatterns(list, stored); err != nil {
		return settings, err
	}
	if slices.ContainsFunc(list, catalog.IsTagExclusion) {
		err := cluster.RequireRaised(s.fsm)
		if err != nil && slices.Equal(list, stored) {
			return settings, nil // the stored exclusions stay inactive
		}
		if err != nil {
			return settings, fmt.Errorf("excluding tags %w", err)
		}
	}
	return s.withPinTags(settings, list), nil
}

// withPinTags returns the settings as they would be after a list of patterns and exclusions is saved.
func (s *Service) withPinTags(settings catalog.Settings, list []string) catalog.Settings {
	return settings.WithPinTagList(list).KeepingPinsOf(settings, s.fsm.AppliedIndex()+1)
}

// checkNewPatterns accepts the stored entries, so that a script can send them back. Retention stays paused while one is invalid.
func checkNewPatterns(list, stored []string) error {
	for _, entry := range list {
		if slices.Contains(stored, entry) {
			continue
		}
		if entry == catalog.ExcludeTags("") {
			return errmsg.Errorf(catalog.ErrInvalid, "a ! must be followed directly by a tag pattern, as in !*nightly*")
		}
		if err := catalog.CheckTagPattern(entry); err != nil {
			return err
		}
	}
	return nil
}

// inactiveWarnings describes the exclusions that exclude nothing, because they were saved before the feature existed.
func inactiveWarnings(settings catalog.Settings) []string {
	inactive := settings.InactiveExclusions()
	if len(inactive) == 0 {
		return nil
	}
	return []string{render.InactiveExclusions(inactive, catalog.ParsePinTags(settings.PinTagList()))}
}

// PatternWarnings describes the new patterns and exclusions of next that match no stored tag. It reads the tagged packages until each
// has matched. A cluster without any tags gets no warning.
func (s *Service) PatternWarnings(ctx context.Context, old, next catalog.Settings) ([]string, error) {
	stored := old.PinTagList()
	unmatched := slices.DeleteFunc(next.PinTagList(), func(entry string) bool { return slices.Contains(stored, entry) })
	if len(unmatched) == 0 {
		return nil, nil
	}
	example := ""
	tagged := view.PackageFilter{Labels: map[string]string{catalog.LabelTag: "*"}}
	for p, err := range s.fsm.EachPackage(ctx, tagged, "") {
		if err != nil {
			return nil, err
		}
		for tag := range p.Tags() {
			example = cmp.Or(example, tag)
			unmatched = slices.DeleteFunc(unmatched, func(entry string) bool {
				return catalog.MatchPattern(strings.TrimPrefix(entry, catalog.ExcludeTags("")), tag)
			})
		}
		if len(unmatched) == 0 {
			return nil, nil
		}
	}
	if example == "" {
		return nil, nil
	}
	return []string{fmt.Sprintf("no stored tag matches %s; check the spelling against a tag such as %s",
		render.FirstOf(unmatched, 10), render.Short(example, 60))}, nil
}

package ingest

import (
	"maps"
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// tagsToStore returns the labels and the further tags of a new package. If the catalog cannot store all tags, one that pins the package
// is among those that remain.
func (g *Ingester) tagsToStore(r api.OpenRequest) (map[string]string, catalog.CommitTags, error) {
	label := r.Labels[catalog.LabelTag]
	if label == "" && len(r.OtherTags) > 0 {
		return nil, catalog.CommitTags{}, errmsg.New(catalog.ErrInvalid, remedy.Say("send one of the tags as that label"),
			"other_tags requires a tag label")
	}
	settings := g.fsm.Settings()
	var pinning, rest []string
	for _, tag := range r.OtherTags {
		if catalog.IsStorableTag(tag) && settings.PinsTag(tag) {
			pinning = append(pinning, tag)
		} else {
			rest = append(rest, tag)
		}
	}
	if g.fsm.Raised() {
		tags := catalog.CommitTags{OtherTags: slices.Concat(pinning, rest), TagsComplete: r.TagsComplete}
		return r.Labels, catalog.FitTags(label, tags, catalog.MaxOtherTagBytes), nil
	}
	labels := maps.Clone(r.Labels)
	if len(pinning) > 0 && !settings.PinsTag(label) {
		labels[catalog.LabelTag] = pinning[0]
	}
	return labels, catalog.CommitTags{}, nil
}

package ingest

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/node/nodetest/clustertest"
	"symkeep/raftfsm"
)

func TestTagsToStore(t *testing.T) {
	var many []string
	for i := range 3000 {
		many = append(many, fmt.Sprint("component-", i, "/v1.0.0"))
	}
	for _, tt := range []struct {
		name      string
		level     int
		others    []string
		label     string
		firstTags []string
		complete  bool
	}{
		{"few", raftfsm.MaxFeature, []string{"stable", "nightly", "release-1", "stable"}, "nightly", []string{"release-1", "stable"}, true},
		{"unstorable", raftfsm.MaxFeature, []string{"a\xff", "release-1"}, "nightly", []string{"release-1"}, false},
		{"too many", raftfsm.MaxFeature, append(many, "release-1"), "nightly", []string{"release-1", many[0]}, false},
		{"before the raise", raftfsm.PreviousFeature, []string{"stable", "release-1"}, "release-1", nil, false},
	} {
		c := clustertest.NewAt(t, tt.level)
		c.Apply(raftfsm.ChangeSettings{PinTags: &[]string{"release-*"}})
		g := &Ingester{fsm: c.FSM}
		r := api.OpenRequest{Labels: map[string]string{catalog.LabelTag: "nightly"}, CommitTags: catalog.CommitTags{OtherTags: tt.others, TagsComplete: true}}
		labels, tags, err := g.tagsToStore(r)
		label, first := labels[catalog.LabelTag], tags.OtherTags[:min(2, len(tags.OtherTags))]
		if err != nil || label != tt.label || !slices.Equal(first, tt.firstTags) || tags.TagsComplete != tt.complete {
			t.Errorf("%s: label = %s, other tags = %q, complete: %t, %v, want %s, %q, %t", tt.name, label, first, tags.TagsComplete, err, tt.label, tt.firstTags, tt.complete)
		}
		if err := catalog.CheckOtherTags(label, tags.OtherTags); err != nil {
			t.Errorf("%s: the catalog would refuse the tags: %v", tt.name, err)
		}
		r.Labels = nil
		if _, _, err := g.tagsToStore(r); !errors.Is(err, catalog.ErrInvalid) {
			t.Errorf("%s: without a label, error = %v, want ErrInvalid", tt.name, err)
		}
	}
}

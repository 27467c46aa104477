package render_test

import (
	"slices"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/internal/upstream"
)

var (
	otherKind  = upstream.Answer{Upstream: "debian", Outcome: upstream.Skipped, Skip: catalog.SkipKind}
	otherNames = upstream.Answer{Upstream: "unity", Outcome: upstream.Skipped, Skip: catalog.SkipOnly}
	private    = upstream.Answer{Upstream: "microsoft", Outcome: upstream.Skipped, Skip: catalog.SkipPrivate}
	missed     = upstream.Answer{Upstream: "microsoft", Outcome: upstream.Missed}
	down       = upstream.Answer{Upstream: "sdk", Outcome: upstream.Down, Reason: "status 503"}
)

func TestUpstreamAnswers(t *testing.T) {
	for _, tt := range []struct {
		in         []upstream.Answer
		text, cell string
	}{
		{nil, "", ""},
		{[]upstream.Answer{otherKind}, "no upstream serves this file type", ""},
		{[]upstream.Answer{otherKind, otherNames}, "upstream unity is not queried: the name matches none of its patterns", ""},
		{[]upstream.Answer{otherKind, otherNames, private}, "upstream microsoft is not queried: private name", "private name: not queried"},
		{[]upstream.Answer{missed, down}, "upstream microsoft does not have it; upstream sdk is down: status 503", "sdk is down"},
	} {
		if text, cell := render.UpstreamAnswers(tt.in), render.UpstreamCell(tt.in); text != tt.text || cell != tt.cell {
			t.Errorf("texts of %+v = %q and %q, want %q and %q", tt.in, text, cell, tt.text, tt.cell)
		}
	}
}

func TestUpstreamsOfDump(t *testing.T) {
	module := api.ModuleReport{Keys: []api.RoleAnswer{
		{FindResponse: api.FindResponse{Answer: api.AnswerUpstream, Upstream: "microsoft"}},
		{FindResponse: api.FindResponse{Answer: api.AnswerNeverSeen, Upstreams: []upstream.Answer{otherKind, missed, down}}},
	}}
	want := []string{"upstream microsoft serves 2 files, is missing 2 files", "upstream sdk is down: status 503"}
	if got := render.UpstreamsOfDump([]api.ModuleReport{module, module}); !slices.Equal(got, want) {
		t.Errorf("UpstreamsOfDump = %q, want %q", got, want)
	}
}

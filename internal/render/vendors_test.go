package render_test

import (
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
)

// The name python3.13 doesn't reveal a Linux distribution, but the image that it was pushed in does.
func TestUpstreamForSystemFileOfImage(t *testing.T) {
	for product, wantAdvice := range map[string]bool{"shop": true, catalog.SystemProduct: false} {
		answer := &api.FindResponse{Query: "buildid/7e8d5f6d/debuginfo", Answer: api.AnswerNeverSeen, Exempt: catalog.ExemptSystem,
			Near: []api.NearMiss{{Product: product}}}
		advice := render.UpstreamsToAdd([]render.Lookup{{Name: "python3.13", Key: answer}})
		if (len(advice) > 0) != wantAdvice {
			t.Errorf("for a system file of the product %s, the advice is %q", product, advice)
		}
	}
}

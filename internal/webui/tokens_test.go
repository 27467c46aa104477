package webui

import (
	"testing"

	"symkeep/internal/api"
)

func TestTokenFormSuggestsPushOnly(t *testing.T) {
	f := wellAPI()
	f.answers["GET /api/v1/tokens"] = api.TokensResponse{}
	f.answers["GET /api/v1/cluster/trust"] = api.JobRules{}
	wantPage(t, f.visit("GET", tokensPath), 200, `name="role"`, `value="push-only"`, "for CI jobs", `value="pusher"`, "! selected")
}

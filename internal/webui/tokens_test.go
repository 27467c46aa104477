package webui

import (
	"slices"
	"strings"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
)

func TestTokenFormSuggestsPushOnly(t *testing.T) {
	f := wellAPI()
	f.answers["GET /api/v1/tokens"] = api.TokensResponse{}
	f.answers["GET /api/v1/cluster/trust"] = api.JobRules{}
	wantPage(t, f.visit("GET", tokensPath), 200, `name="role"`, `value="push-only"`, "for CI jobs", `value="pusher"`, "! selected")
}

func TestCreateToken(t *testing.T) {
	f := wellAPI()
	f.answers["GET /api/v1/tokens"] = api.TokensResponse{}
	f.answers["GET /api/v1/cluster/trust"] = api.JobRules{}
	created := api.Token{Label: "ci", Role: catalog.RolePushOnly, Products: []string{"web"}, Expires: time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC)}
	f.answers["POST /api/v1/tokens"] = api.TokenResponse{Token: created, Secret: "the-secret"}
	for _, days := range []string{"6m", "12w", "36h", "never", "0", "-1", "1.5", "36501", "99999999999999999999"} {
		wantPage(t, f.submit(tokensPath, "label=ci&role=reader&days="+days), 400, "Enter a number of days", "!the-secret")
	}
	wantPage(t, f.submit(tokensPath, "label=ci&role=push-only&products=web&sources=closed&days=2"), 200,
		"the packages of web, but not delete them", "cannot read source files", "only the system libraries", "expires on 2030-01-02", "the-secret")
	isAsRequested := func(asked string) bool {
		return strings.Contains(asked, `"lifetime_ms":172800000`) && !strings.Contains(asked, "no_sources")
	}
	if !slices.ContainsFunc(f.asked, isAsRequested) {
		t.Errorf("no request for a push-only token that lasts two days: %q", f.asked)
	}
}

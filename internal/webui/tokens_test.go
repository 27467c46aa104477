package webui

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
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

// slowTokens delays the list of tokens as a node does while it waits for a leader.
type slowTokens struct{ *fakeAPI }

const tokensDelay = 10 * time.Second

func (s slowTokens) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Path == "/api/v1/tokens" {
		time.Sleep(tokensDelay)
	}
	return s.fakeAPI.RoundTrip(r)
}

// TestSlowTokens expects a quick error without a leader, and that the page waits for a cluster that is only slow.
func TestSlowTokens(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := wellAPI()
		f.answers["GET /api/v1/tokens"], f.answers["GET /api/v1/cluster/trust"] = api.TokensResponse{}, api.JobRules{}
		u := New(api.NewInsideClient(slowTokens{f}), slog.New(slog.DiscardHandler), fakeSessions{}, nil)
		visit := func() *httptest.ResponseRecorder {
			w := httptest.NewRecorder()
			u.ServeHTTP(w, httptest.NewRequest("GET", tokensPath, nil))
			return w
		}
		began := time.Now()
		wantPage(t, visit(), 503, "has no leader", "Start the nodes that are down", "!There are no tokens")
		if took := time.Since(began); took > 2*time.Second {
			t.Errorf("the error took %v, want at most 2s", took)
		}
		time.Sleep(tokensDelay)
		synctest.Wait()
		f.answers["GET /api/v1/cluster"] = api.ClusterStatus{ClusterID: "c", Leader: "n1"}
		wantPage(t, visit(), 200, "There are no tokens")
	})
}

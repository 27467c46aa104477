package ops_test

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/ops"
)

// TestNotifySetFormat checks that the command fails if a node of an too old stores the rule without its format.
func TestNotifySetFormat(t *testing.T) {
	for _, tt := range []struct {
		format string
		stored catalog.WebhookFormat
		fails  bool
	}{{"teams", catalog.FormatTeams, false}, {"teams", "", true}, {"Full", "", false}, {"", "", false}} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			json.NewEncoder(w).Encode(api.NotifyRules{Rules: []catalog.NotifyRule{{Name: "other"}, {Name: "chat", Format: tt.stored}}})
		}))
		root := newRoot(ops.Env{Stdout: io.Discard, Stderr: io.Discard, Now: time.Now})
		root.SetArgs([]string{"notify", "set", "chat", "--webhook", server.URL, "--format", tt.format, "--server", server.URL})
		err := root.ExecuteContext(t.Context())
		server.Close()
		if (err != nil) != tt.fails || tt.fails && !strings.Contains(err.Error(), "too old") {
			t.Errorf("--format %q, stored as %q: error = %v, want one about the version: %t", tt.format, tt.stored, err, tt.fails)
		}
	}
}

package catalog_test

import (
	"crypto/sha256"
	"fmt"
	"testing"

	"symkeep/internal/catalog"
)

// TestFrozenText pins text that is stored in the catalog or parsed by released nodes and clients. It must not be reworded.
func TestFrozenText(t *testing.T) {
	rule := catalog.RetentionRule{Product: "My App", Branch: "main", Last: 1, Days: 2, Used: 3}
	settings := catalog.Settings{Retention: []catalog.RetentionRule{rule}, PinTags: []string{"v*"}}
	tagged := catalog.Package{State: catalog.StateGood, Labels: map[string]string{catalog.LabelTag: "v1.0"}}
	rulesHash := sha256.Sum256([]byte(`"My App" "main" 1 2 3 false` + "\n" + `["v*"]`))

	for _, tt := range []struct{ reader, got, want string }{
		{"the importer", settings.PinOf(tagged), "pinned by its tag v1.0"},
		{"the notification worker", catalog.LoginLabel, "login of"},
		{"the notification worker", catalog.TargetWebhook, "webhook "},
		{"the notification worker", catalog.GivenUp, "!"},
		{"the retention rule parser", rule.String(), `product="My App" branch=main last=1 days=2 used=3`},
		{"the state machine", settings.RetentionSum(), fmt.Sprintf("%x", rulesHash[:8])},
		{"JSON consumers", catalog.Origin{Label: "admin", Token: "fda215050e43"}.String(), "admin (token fda215050e43)"},
	} {
		if tt.got != tt.want {
			t.Errorf("text for %s = %q, want %q", tt.reader, tt.got, tt.want)
		}
	}
}

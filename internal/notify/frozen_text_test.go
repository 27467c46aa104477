package notify

import (
	"testing"

	"symkeep/internal/catalog"
)

// TestFrozenRuleTarget pins the name under which the catalog records a delivery. If it changed, an upgraded leader would send it again.
func TestFrozenRuleTarget(t *testing.T) {
	if got, want := ruleTarget(catalog.NotifyRule{Name: "chat"}), "rule chat"; got != want {
		t.Errorf("ruleTarget = %q, want %q", got, want)
	}
}

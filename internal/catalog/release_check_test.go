package catalog

import "testing"

// TestStoredNamesOfBuilds pins results that the catalog stores.
func TestStoredNamesOfBuilds(t *testing.T) {
	for label, want := range map[string]string{
		"":         "",
		"ABC1234":  "abc1234",
		"abc1234f": "abc1234",
		"1234567890123456789012345678901234567890": "1234567",
		"12345678":   "12345678",
		"changeset9": "changeset9",
	} {
		if got := (Package{Labels: map[string]string{LabelCommit: label}}).Build(); got != want {
			t.Errorf("build of %q = %q, want %q", label, got, want)
		}
	}
	if got := (ReleaseCheck{Builds: []string{"abc1234", ""}}).ID(); got != "f2e255fb95a0be2e" {
		t.Errorf("ID = %s", got)
	}
}

package retention

import (
	"slices"
	"strings"
	"testing"

	"symkeep/internal/catalog"
)

func parsedRules(t *testing.T, texts string) (rules []catalog.RetentionRule) {
	t.Helper()
	for _, text := range strings.FieldsFunc(texts, func(r rune) bool { return r == ';' }) {
		parsed, err := catalog.ParseRetentionRules(text)
		if err != nil {
			t.Fatal(err)
		}
		rules = append(rules, parsed...)
	}
	return rules
}

func TestMayDeleteMore(t *testing.T) {
	for _, tt := range []struct {
		old, next string
		want      bool
	}{
		{"days=30", "", false},
		{"days=30", "days=60 last=1", false},
		{"days=30", "product=app forever; days=30", false},
		{"branch=x days=1; days=30", "branch=x days=1", false},
		{"product=a days=90; product=b days=1", "product=b days=1", false},
		{"", "days=30", true},
		{"forever", "days=30", true},
		{"days=30", "days=29", true},
		{"days=30 used=5", "days=30", true},
		{"product=app days=30", "days=30", true},
		{"product=app forever; days=30", "days=30", true},
		{"product=app forever; days=30", "days=30; product=app forever", true},
		{"product=a* days=90; product=ab days=1", "product=ab days=1", true},
	} {
		if got := MayDeleteMore(parsedRules(t, tt.old), parsedRules(t, tt.next)); got != tt.want {
			t.Errorf("MayDeleteMore(%q, %q) = %t, want %t", tt.old, tt.next, got, tt.want)
		}
	}
}

func TestUnprotectedTags(t *testing.T) {
	old := catalog.Settings{PinTags: []string{"v1*", "release-*"}}
	next := catalog.Settings{PinTags: []string{"v*"}}
	if got := UnprotectedTags(old, next); got != nil {
		t.Errorf("without rules, UnprotectedTags = %q, want none", got)
	}
	next.Retention = parsedRules(t, "days=30")
	if got := UnprotectedTags(old, next); !slices.Equal(got, []string{"release-*"}) {
		t.Errorf("UnprotectedTags = %q, want release-*", got)
	}
	old = next
	next.ExcludedTags = []string{"*rc*"}
	if got := UnprotectedTags(old, next); !slices.Equal(got, []string{"v*"}) || len(UnprotectedTags(next, old)) > 0 {
		t.Errorf("UnprotectedTags = %q, want v* for a new exclusion, and none for its removal", got)
	}
}

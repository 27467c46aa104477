//go:build linux

package main

import (
	"strings"
	"testing"

	"symkeep/internal/catalog"
)

func TestCompareMessages(t *testing.T) {
	rows := map[catalog.PackageID]catalog.Package{"A": {VerdictIndex: 2, Errors: 1}, "B": {VerdictIndex: 3}}
	stuck, failed, fixed := message{1, "B", "stuck", false}, message{2, "A", "failed", false}, message{3, "B", "fixed", false}
	for _, tt := range []struct {
		got  []message
		want string
	}{
		{[]message{stuck, failed, fixed, failed}, ""},
		{[]message{fixed, {2, "A", "failed", true}}, ""},
		{[]message{fixed, failed}, "arrived after"},
		{[]message{{2, "A", "good", false}}, "says good"},
		{[]message{{1, "B", "good", false}}, "says good"},
	} {
		problems, _ := compareMessages(rows, tt.got)
		if got := strings.Join(problems, "; "); !strings.Contains(got, tt.want) || (got == "") != (tt.want == "") {
			t.Errorf("compareMessages(%v) = %q, want %q", tt.got, got, tt.want)
		}
	}
}

package importer

import (
	"testing"

	"symkeep/internal/catalog"
)

// TestFrozenText pins the stored text that later imports, including those of other versions, use to recognize a package.
func TestFrozenText(t *testing.T) {
	transaction := map[string]string{catalog.LabelTransaction: "0000000007", catalog.LabelTransactionDate: "2016-09-06 10:34:01"}
	for _, tt := range []struct{ name, got, want string }{
		{"comment for one file", rangeOf([]*file{{path: "a.pdb"}}), "a.pdb"},
		{"comment for several files", rangeOf([]*file{{path: "a.pdb"}, {path: "m.pdb"}, {path: "z.pdb"}}), "a.pdb to z.pdb"},
		{"idempotency key of a transaction", keyAfter(seriesOf("app", "1", transaction), nil),
			"import-9227eeec12e57df3ed7d7a9e99e92bfa61fbe333fa9d16f29ba651b9fc38b0ec"},
		{"series of an inner store", seriesOf("app", "1", map[string]string{catalog.LabelFolder: "/s/x64", catalog.LabelStore: "x64"}), "\napp\nx64"},
		{"idempotency key of further loose files", keyAfter(seriesOf("app", "1", nil), &record{id: "PREVIOUS"}),
			"import-c6821235a7664e140ca8aba9c3d0f61d47d8be3e3a5af85d43e0e605fbe93674"},
	} {
		if tt.got != tt.want {
			t.Errorf("%s = %q, want %q", tt.name, tt.got, tt.want)
		}
	}
}

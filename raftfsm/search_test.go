package raftfsm_test

import (
	"slices"
	"testing"

	"symkeep/internal/symid"
)

func TestSearchFiles(t *testing.T) {
	w := newCluster(t)
	w.good(1, 1, 5, symid.PDBKey("Shop.pdb", symid.DebugID{GUID: symid.GUID{0xab, 0xcd, 0xef, 0x12, 15: 7}, Age: 0x1a}))
	w.good(2, 2, 5, symid.PEKey("Übershop.dll", symid.CodeID{Timestamp: 0x5f3a1b2c, ImageSize: 0x9000}))
	w.good(3, 3, 5, symid.BuildIDKey("\xab\xcd\xe0\x11\x22\x33\x44\x55", symid.Debuginfo, ""))
	w.good(4, 3, 5, symid.BuildIDKey("\xab\xcd\xe0\x11\x22\x33\x44\x55", symid.Debuginfo, "")) // the same content
	for text, want := range map[string][]string{
		"ABCD": {"1.1", "1.4"}, "abcdE": {"1.1", "1.4"}, "abcde0": {"1.4"}, "abcdef1": {"1.1"}, "abc": nil, "abcx": nil, "bcde": nil,
		"{ABCDEF12-0000-0000-0000-000000000007}": {"1.1"}, "ABCDEF120000000000000000000000071A": {"1.1"}, "ABCDEF120000000000000000000000072": nil,
		"5f3a1": {"1.2"}, "5F3A1B2C90": {"1.2"}, "5F3A1B2C8": nil, "abcde0112233445502": nil,
	} {
		builds, err := w.fsm.BuildsWithID(text, 9)
		var got []string
		for _, b := range builds {
			got = append(got, b.Package.Version)
		}
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("BuildsWithID(%q) = versions %q, %v, want %q", text, got, err, want)
		}
	}
	if builds, err := w.fsm.BuildsWithID("abcd", 1); err != nil || len(builds) != 1 {
		t.Errorf("BuildsWithID with the limit 1 = %d builds, %v", len(builds), err)
	}
	for text, want := range map[string][]string{"SHOP": {"shop.pdb", "Übershop.dll"}, "üBER": {"Übershop.dll"}, "shop.pdb.debug": {"shop.pdb"}, "a\x00": nil} {
		if got, isPartial, err := w.fsm.NamesWith(text, 9); err != nil || isPartial || !slices.Equal(got, want) {
			t.Errorf("NamesWith(%q) = %q, %t, %v, want %q, false", text, got, isPartial, err, want)
		}
	}
}

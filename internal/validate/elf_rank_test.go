package validate

import (
	"testing"

	"symkeep/internal/symid"
)

func TestLacksDWARF(t *testing.T) {
	const dwz = RankFull - rankShared
	k := symid.BuildIDKey(symid.BuildID("12345678"), symid.Debuginfo, "")
	for rank, want := range map[int]bool{
		RankFull: false, RankFull - rankInside: false, dwz: false, dwz - rankInside: false, RankShared: false,
		RankPublic: true, RankPublic - rankInside: true, RankBare: true,
	} {
		if original, altered := LacksDWARF(k, rank), LacksDWARF(k, max(rank-1, 0)); original != want || altered != want {
			t.Errorf("LacksDWARF with rank %d = %t, and %t for an altered copy, want %t", rank, original, altered, want)
		}
	}
}

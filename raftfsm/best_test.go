package raftfsm_test

import (
	"testing"

	"symkeep/internal/catalog"
)

func TestRicherFileOfAnotherProductWins(t *testing.T) {
	for name, tt := range map[string]struct {
		quality []catalog.Quality // of blob 2; blob 1 has only line numbers, but a slightly higher rank
		want    int
	}{
		"richer":    {[]catalog.Quality{catalog.QualityLines, catalog.QualityTypes}, 2},
		"poorer":    {nil, 1},
		"different": {[]catalog.Quality{catalog.QualityPublic, catalog.QualityTypes}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			w := newSharingCluster(t)
			w.pushAs(otherTeam, 1, keyed{1, 30, appDebug})
			reports := w.commitAs(appAdmin, 2, keyed{2, 25, appDebug})
			reports[0].Quality = tt.quality
			w.judge(2, nil, reports...)
			w.wantAnswers(appDebug.Paths()[0], tt.want, 2, 1)
		})
	}
}

// The owner has no file at this path, so no ranking could hide the other product's source file.
func TestScopedTokenCannotAddSourcesToAnotherProduct(t *testing.T) {
	w := newSharingCluster(t)
	binary := keyed{1, 10, appImage}
	w.pushAs(appTeam, 1, binary)
	w.pushAs(otherTeam, 2, binary, keyed{3, 30, appSource})
	w.wantAnswers(sourcePath, 0, 0, 3)
}

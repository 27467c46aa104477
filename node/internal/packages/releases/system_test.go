package releases

import (
	"slices"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/raftfsm"
)

func TestSystemsOfFiles(t *testing.T) {
	playAll(t, raftfsm.MaxFeature, map[string]string{
		"Android does not fix Linux": "1 failed a, 1 good a@Android, 1 = +push-failed[a]",
		"nor give it lines":          "1 good a-, 1 good a@Android, 1 = +no-lines[a]",
		"Linux is dropped":           "1 good a, 1 good a@Android, 2 good a@Android, 2 = +not-pushed[a], 3 good a@Android, 3 = not-pushed[a], 3 good a, 3 =",
		"Linux is replaced":          "1 good a, 2 good a@Android, 2 = +not-pushed[a]",
		"after retention":            "1 good a, expire 1, 2 good a@Android, 2 = +not-pushed[a]",
		"acceptance for Linux":       "accept linux-x64/b, 1 good a b-, 1 =, 1 good b-@Android, 1 = +no-lines[b]",
	})
}

func TestSystemsAcrossTheRaise(t *testing.T) {
	playAll(t, raftfsm.PreviousFeature, map[string]string{
		"stored release":   "1 good a-, 1 good a@Android, 1 =, upgrade, 1 =",
		"baseline":         "1 good a@Android, upgrade, 2 good a@Android, 2 =, 3 good a, 3 = +not-pushed[a]",
		"Linux baseline":   "1 good a, upgrade, 2 good a, 2 good a@Android, 2 =",
		"lost binary":      "1 good a@Android b@Android, upgrade, 2 good a@Android, 2 = +not-pushed[b], 3 good a@Android b@Android, 3 =",
		"lasting gap":      "1 good a b, 2 good a, record, upgrade, 3 good a@Android, 3 = not-pushed[b], 2 good b@Android, 2 =",
		"inventory":        "1 good a@Android, expire 1, upgrade, 2 good a@Android, 2 =",
		"old failure":      "1 failed a@Android, upgrade, 1 good a@Android, 1 =",
		"old gap":          "1 good a-@Android, upgrade, 1 good a@Android, 1 =",
		"accepted file":    "1 good a b-@Android, all 1, upgrade, 2 good a b-@Android, 2 =",
		"accepted by name": "accept linux-x64/b, upgrade, 1 good a b-@Android, 1 =",
	})
}

func TestPlatformOfVagueBaseline(t *testing.T) {
	w := newWorldAt(t, raftfsm.PreviousFeature)
	w.play(t, "app", "1 good a@Android, upgrade, 2 good a@Android")
	r := w.mustCheck(t, api.ReleaseRequest{Product: "app", Version: "2"})
	if len(r.Platforms) != 1 || r.Platforms[0].Platform != "Android x64" || r.Platforms[0].Expected != 1 {
		t.Errorf("platforms = %+v, want only Android, where one binary is expected", r.Platforms)
	}

	shipped := []catalog.File{w.elf("vendor@Android")}
	for version, want := range map[string]string{"1": "Linux x64", "2": "Android x64"} {
		r := w.mustCheck(t, api.ReleaseRequest{Product: "app", Version: version, Shipped: shipped})
		if !slices.ContainsFunc(r.Gaps, func(g api.ReleaseGap) bool { return g.Platform == want && g.Files[0] == "vendor" }) {
			t.Errorf("gaps of %s = %+v, want the shipped file on %s", version, r.Gaps, want)
		}
	}
}

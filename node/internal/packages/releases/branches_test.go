package releases

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/testenv/fulltest"
	"symkeep/raftfsm"
)

// playAll plays each scenario twice, because results must not depend on when the leader records or the node restarts.
func playAll(t *testing.T, level int, scenarios map[string]string) {
	for name, steps := range scenarios {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			newWorldAt(t, level).play(t, "app", steps)
			newWorldAt(t, level).play(t, "app", strings.ReplaceAll(steps, ", ", ", record, restart, "))
		})
	}
}

func TestFixedBaselines(t *testing.T) {
	playAll(t, raftfsm.MaxFeature, map[string]string{
		"backport":                 "1.4.0 good a, 2.0.0 good a, 2.1.0 good a, 1.4.1 good a m, 2.1.1 good a, 2.0.0 < 1.4.0, 2.0.0 =, 2.1.0 =, 2.1.1 =",
		"push after a backport":    "1.4.0 good a b, 2.0.0 good a, 1.4.1 good a b m, 2.0.0 good b, 2.0.0 =",
		"first version":            "2.0 good a, 1.0 good a b, 1.1 good a, 2.0 good c, 2.0 <, 2.0 =",
		"failed first push":        "1.0 good a, 2.0 failed a JOB=b/1, 2.0 < 1.0, 1.1 good a b, 2.0 good a JOB=b/2, 2.0 = +not-pushed[b]",
		"slow job of the baseline": "1 good a, 2 good a, 3 good a, 1 good b, 3 = not-pushed[b]",
		"later import":             "2.0 good a, 1.0 good a b imported-from=x, 2.0 =",
		"imported version":         "1.0 good a, 2.0 good a imported-from=x, 2.1 good a, 1.1 good a m, 2.0 < 1.1, 2.1 =",
		"new scheme":               "1.0 good a b, 57 good a, 58 good a, 58 = not-pushed[b]",

		"feature branch":       "1.0.7 good a branch=main, 1.0.8 good a x branch=feature/x, 1.1.9 good a branch=main, 1.1.9 < 1.0.7, 1.1.9 =",
		"two feature branches": "1.0.7 good a branch=main, 1.0.8 good a x branch=x, 1.0.9 good a branch=y, 1.0.10 good a branch=x, 1.0.9 =, 1.0.10 = +not-pushed[x]",
		"release branch":       "1.0.0 good a branch=main, 1.0.1 good a branch=release/1.0, 1.1.0 good a branch=main, 1.1.0 < 1.0.1 1.0.0",
		"branch per release":   "1.0 good a branch=main, 1.1 good a branch=aurora, 1.2 good a branch=boreas, 1.2 < 1.1",
		"distributions":        "1.0-1~jammy good a j, 1.0-1~noble good a n, 1.1-1~noble good a n, 1.1-1~jammy good a, 1.0-1~noble =, 1.1-1~noble =, 1.1-1~jammy = +not-pushed[j]",
		"rpm distributions":    "1.0-1.el8 good a, 1.0-1.el9 good a, 1.0-2.el8 good a, 1.0-2.el8 < 1.0-1.el8",
		"git describe":         "v1.0.0 good a b, v1.0.0-3-gabc1234 good a x, v1.0.0-12-g1234567 good a, v1.0.1 good a b, v1.0.0-3-gabc1234 = +not-pushed[b], v1.0.0-12-g1234567 < v1.0.0-3-gabc1234, v1.0.1 =",

		"expired base":              "1.4.0 good a%98 b, 1.4.0 good c d, 2.0.0 good a, expire 1, expire 2, 1.4.1 good a%1 c-, 1.4.1 = +no-lines[c]+fewer-lines[a]+not-pushed[b d]",
		"expired base and backport": "1.4.0 good a, 2.0.0 good a, 1.4.1 good a m, expire 2, 2.0.1 good a, 2.0.1 < 2.0.0, 2.0.1 =",
		"expired series":            "1.4.0 good a b, 1.4.1 good a c, expire 1, expire 2, 1.4.2 good a, 1.4.2 = +not-pushed[c]not-pushed[b]",
		"deleted baseline":          "1.0 good a b, 2.0 good a, all 2.0, 2.1 good a, purge 2, 2.1 < 2.0, 2.1 =",
		"deleted mistake":           "1.0 good a, 1.1 good junk, purge 2, 1.2 good a, 1.2 < 1.0, 1.2 =",
	})
}

func TestPullRequestIsNoBaseline(t *testing.T) {
	playAll(t, raftfsm.MaxFeature, map[string]string{
		"first build number": "1.0 good a tag=v1.0, 2 good a x pr=9 branch=x, 3 good a branch=main, 3 < 1.0, 3 =",
		"first version":      "1 good a x pr=9 branch=x, 2 good a branch=main, 2 <, 2 =",
		"new series":         "1.0.8 good a x pr=9 branch=x, 1.1.0 good a branch=main, 1.1.0 <, 1.1.0 =",
		"without a branch":   "1 good a b, 2 good a x pr=9, 3 good a, 3 < 1, 3 = +not-pushed[b]",
		"also built on main": "1 good a pr=9 branch=x, 1 good a b branch=main, 2 good a branch=main, 2 = +not-pushed[b]",
		"same pull request":  "1 good a branch=main, 2 good a x pr=9 branch=x, 3 good a pr=9 branch=x, 3 = +not-pushed[x]",
	})
}

func TestAcceptanceScope(t *testing.T) {
	playAll(t, raftfsm.MaxFeature, map[string]string{
		"dropped on another branch": "1.4.0 good a b, 2.0.0 good a, all 2.0.0, 1.4.1 good a, 2.1.0 good a, 3.0.0 good a, 3.0.0 =, 1.4.1 = +not-pushed[b]",
		"lines on another branch":   "1.4.0 good a, 2.0.0 good a-, all 2.0.0, 1.4.1 good a-, 1.4.1 = +no-lines[a], all 1.4.1, 1.4.1 =, 2.0.0 =",
		"ancestor":                  "1.0 good a-, 1.1 good a-, all 1.1, 1.0 = +no-lines[a], 1.1 =",
		"partial hotfix":            "2.2.0 good a b, 2.2.1 good a, all 2.2.1, 2.2.2 good a, 2.3.0 good a, 2.3.1 good a, 2.2.2 =, 2.3.0 = +not-pushed[b], 2.3.1 = not-pushed[b], all 2.3.0, 2.4.0 good a, 2.4.0 =",
		"hotfix of an expired base": "2.2.0 good a b, 2.2.1 good a, all 2.2.1, expire 1, 2.3.0 good a, 2.2.1 =, 2.3.0 = +not-pushed[b]",
		"hotfix with a suffix":      "2.2.0 good a b, 2.2.0-hotfix1 good a, all 2.2.0-hotfix1, 2.2.1 good a, 2.2.1 = +not-pushed[b]",
		"partial beta":              "1.0 good a b, 2.0-beta1 good a, all 2.0-beta1, 2.0-rc1 good a, 2.0 good a, 2.0-rc1 =, 2.0 = +not-pushed[b]",
		"third-party file":          "1.0.0 good a z-, 1.0.1 good a z-, all 1.0.1, 1.1.0 good a z-, 1.1.0 =",
		"older loss":                "1.0.0 good a b, 1.1.0 good a, 1.1.1 good a, all 1.1.1, 1.2.0 good a, 1.2.0 =",
		"expired ancestors":         "1 good a-, all 1, 2 good a-, expire 1, expire 2, 3 good a-, 3 =",
		"expired sameName":          "1.0.0 good x/c y/c-, all 1.0.0, 1.1.0 good x/c- y/c, 1.1.1 good x/c y/c-, expire 2, 1.1.1 = +no-lines[c]",
		"expired first baseline":    "1.0.0 good a b, 1.0.1 good a, 1.0.2 good a b-, 1.1.0 good a b-, all 1.1.0, 1.0.3 good a, expire 3, 1.1.0 =",
		"deleted ancestors":         "1 good a b, 2 good a, all 2, purge 1, purge 2, 3 good a, 3 =",
		"imported ancestors":        "1 good a- imported-from=x, 2 good a- imported-from=x, all 1, 3 good a-, expire 1, expire 2, 3 =",
		"pattern":                   "1.4.0 good a b, 2.0.0 good a, accept b, 1.4.1 good a, 1.4.1 =",

		"same name":           "1 good vendor/u.so-, all 1, 2 good lib/u.so- vendor/u.so-, 2 = +no-lines[u.so], all 2, 3 good lib/u.so- vendor/u.so-, 3 =",
		"same name and fixed": "1 good vendor/u.so-, all 1, 2 good lib/u.so- vendor/u.so, 2 = +no-lines[u.so]",
		"same name and lost":  "1 good a x/u y/u, 2 good a y/u, all 2, 3 good a, 3 = +not-pushed[u]",
		"renamed files":       "1 good v/z-1.so-, all 1, 2 good v/z-1.so- v/z-2.so-, all 2, 3 good lib/z.so- v/z-3.so- v/z-4.so-, 3 = no-lines[z.so]",
		"build ID files": "1 good .build-id/ab/1234567a.debug, all 1, 2 good .build-id/cd/2234567b.debug, 2 =, " +
			"3 good .build-id/ef/3234567c.debug .build-id/ab/4234567d.debug, 3 = +no-executable[4234567d.debug]",
	})
}

func TestUpgradeToFixedBaselines(t *testing.T) {
	playAll(t, 14, map[string]string{
		"old versions":   "1.4.0 good a, 2.0.0 good a, upgrade, 2.1.0 good a, 1.4.1 good a m, 2.0.1 good a, 2.0.0 = +not-pushed[m], 2.1.0 =, 2.0.1 =",
		"old gap":        "1.4.0 good a b, 2.0.0 good a, upgrade, 1.4.1 good a b, 2.1.0 good a, 2.1.0 = not-pushed[b]",
		"old acceptance": "1.4.0 good a b, 2.0.0 good a, all 2.0.0, upgrade, 1.4.1 good a, 1.4.1 =",
		"new acceptance": "1.4.0 good a b, 2.0.0 good a, 2.1.0 good a, 1.4.1 good a, upgrade, all 2.0.0, 2.2.0 good a, 2.1.0 =, 2.2.0 =, 1.4.1 = +not-pushed[b]",
	})
}

// TestAcceptWithoutPaths expects that a name alone accepts nothing, because it would also cover the binaries that later versions add.
func TestAcceptWithoutPaths(t *testing.T) {
	w := newWorld(t)
	w.play(t, "app", "1 good x/u- y/u-")
	gaps := []api.ReleaseGap{{Kind: api.GapNoLines, Platform: "Linux x64", Files: []string{"u"}}}
	if _, err := w.AcceptGaps(t.Context(), api.AcceptRequest{Product: "app", Version: "1", Gaps: gaps}); !errors.Is(err, catalog.ErrInvalid) {
		t.Errorf("AcceptGaps = %v, want ErrInvalid", err)
	}
}

func TestWithdrawOnOneBranch(t *testing.T) {
	w := newWorld(t)
	w.play(t, "app", "1.0 good a b, 2.0 good a, 1.1 good a, all 2.0, all 1.1")
	q := api.WithdrawRequest{Product: "app", Patterns: []string{"Linux x64/b"}, OnlyVersion: "1.1", OnlyPath: "b"}
	if _, err := w.WithdrawAcceptances(t.Context(), q); err != nil {
		t.Fatal(err)
	}
	w.play(t, "app", "2.0 =, 1.1 = +not-pushed[b]")
}

// TestStatusIsStable releases random programs on several branches. Neither later versions and their acceptances nor retention may
// change the status of a release.
func TestStatusIsStable(t *testing.T) {
	t.Parallel()
	for seed := range uint64(fulltest.Rounds(2, 12)) {
		w, random := newWorld(t), rand.New(rand.NewPCG(seed, 1))
		type release struct {
			id       catalog.PackageID
			version  string
			complete bool
		}
		var releases []release
		var history []string
		patches := map[int]int{}
		for step := range 40 {
			minor := step/6 + random.IntN(3)
			r := release{version: fmt.Sprintf("1.%d.%d", minor, patches[minor])}
			patches[minor]++
			files := "a"
			for _, name := range []string{" b", " x/c", " y/c"} {
				files += []string{name, name, name, name + "-", ""}[random.IntN(5)]
			}
			r.id = w.push("app", r.version+" good "+files)
			history = append(history, r.version+" good "+files)
			r.complete = w.gaps(t, api.ReleaseRequest{Product: "app", Version: r.version}) == ""
			if !r.complete && random.IntN(2) == 0 {
				w.play(t, "app", "all "+r.version)
				r.complete = true
				history = append(history, "all "+r.version)
			}
			releases = append(releases, r)
			if random.IntN(2) == 0 {
				i := random.IntN(len(releases))
				w.expire(t, releases[i].id)
				history = append(history, "expire "+releases[i].version)
				releases = append(releases[:i], releases[i+1:]...)
				w.play(t, "app", "restart")
			}
			for _, r := range releases {
				gaps := w.gaps(t, api.ReleaseRequest{Product: "app", Version: r.version})
				if r.complete != (gaps == "") {
					t.Fatalf("seed %d, after %q: gaps of %s = %q, want complete: %t", seed, history, r.version, gaps, r.complete)
				}
			}
		}
	}
}

package packages_test

import (
	"context"
	"crypto/sha1"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/raftfsm"
)

// More guarantees of TestReleaseYears.
const (
	anyTagServed    = "a release is served whichever tag of its commit started its job"
	nightliesExpire = "tagged nightlies expire once their tags are excluded"
	removalsRefused = "no release loses a file to a removal by ID"
)

// An arcadeTeam tags everything. Its nightlies have tags that match v*, and the commits of its releases also have moving tags and the
// tags of another component. A cleanup script passes the IDs of old packages to delete and purge.
type arcadeTeam struct {
	*releaseSimulation
	narrowedWeek int // in which the operator lists the tags of releases, and unpins the rest
	builds       int

	tagged, others []arcadePush // of releases; others are their untagged jobs and the libraries that they ship
	nightlies      []datedBinary
}

type arcadePush struct {
	id     catalog.PackageID
	binary pushedBinary
}

// simulateArcade returns the violated guarantees.
func simulateArcade(t *testing.T, seed uint64, weeks int) map[string]string {
	s := startSimulation(t, seed, raftfsm.MaxFeature)
	s.rnd = rand.New(rand.NewPCG(seed, 22))
	_, err := s.Retention.SetRetention(t.Context(), api.RetentionRequest{Rules: &[]string{"days=7"}})
	s.check(err)
	a := &arcadeTeam{releaseSimulation: s, narrowedWeek: weeks / 2}
	for s.week = 1; s.week <= weeks; s.week++ {
		a.pushNightlies()
		a.release()
		if s.week == a.narrowedWeek {
			patterns := []string{"v*", "release-*", "3.*", "!*nightly*"}
			_, err := s.Retention.SetRetention(t.Context(), api.RetentionRequest{PinTags: &patterns, UnpinOtherTags: true})
			s.check(err)
		}
		a.removeByID()
		s.passWeek()
		if (weeks-s.week)%4 == 0 {
			a.verify()
		}
	}
	return s.violations
}

// push builds a commit with some tags. The first one is that of the CI job, and so becomes the label.
func (a *arcadeTeam) push(product, version string, tags ...string) arcadePush {
	a.builds++
	labels := map[string]string{catalog.LabelCommit: fmt.Sprintf("%x", sha1.Sum([]byte(version)))}
	if len(tags) > 0 {
		labels[catalog.LabelTag] = tags[0]
		a.tags = catalog.CommitTags{OtherTags: tags[1:], TagsComplete: true}
		defer func() { a.tags = catalog.CommitTags{} }()
	}
	files := []pushedBinary{withBuildID("lib"+product+".so", a.library, sha1.Sum(fmt.Append(nil, "arcade", a.builds)))}
	id := a.pushFiles(product, version, labels, catalog.StateGood, files)
	return arcadePush{id, files[0]}
}

func (a *arcadeTeam) pushNightlies() {
	for day := range 2 {
		version := fmt.Sprintf("3.%d.0-nightly.%d", a.week, day)
		tags := []string{"nightly", "v" + version, "latest"}
		a.rnd.Shuffle(len(tags), func(i, j int) { tags[i], tags[j] = tags[j], tags[i] })
		nightly := a.push("arcade", version, append(tags[:a.rnd.IntN(2)], "v"+version)...)
		a.nightlies = append(a.nightlies, datedBinary{nightly.binary, a.week})
	}
}

func (a *arcadeTeam) release() {
	version := fmt.Sprintf("3.%d.0", a.week)
	own := []string{"release-", "", "v"}[a.week%3] + version
	tags := []string{"nightly", "stable", "sensor/v" + version, "v" + version + "-nightly.9"}
	a.rnd.Shuffle(len(tags), func(i, j int) { tags[i], tags[j] = tags[j], tags[i] })
	tagged := a.push("arcade", version, append(tags[:1+a.rnd.IntN(len(tags))], own)...)
	member, library := a.push("arcade", version), a.push("motor", fmt.Sprint(a.week))
	q := releaseRequest(version, []pushedBinary{tagged.binary, library.binary})
	q.Product, q.Previous = "arcade", api.NoPrevious
	_, err := a.API.RecordDependencies(a.T.Context(), q)
	a.check(err)
	a.tagged, a.others = append(a.tagged, tagged), append(a.others, member, library)
}

func (a *arcadeTeam) removeByID() {
	for _, remove := range []func(context.Context, catalog.PackageID, api.DeleteRequest) error{a.API.Delete, a.API.Purge} {
		for _, pushes := range [][]arcadePush{a.tagged, a.others} {
			p := pushes[a.rnd.IntN(len(pushes))]
			if err := remove(a.T.Context(), p.id, api.DeleteRequest{}); !errors.Is(err, catalog.ErrConflict) {
				a.violate(removalsRefused, "removing %s with %s returned %v", p.id, p.binary.Path, err)
			}
		}
	}
}

func (a *arcadeTeam) verify() {
	for _, p := range a.tagged {
		a.wantServed(anyTagServed, string(p.id), []pushedBinary{p.binary})
	}
	for _, p := range a.others {
		a.wantServed(releasesServed, string(p.id), []pushedBinary{p.binary})
	}
	for _, nightly := range a.nightlies {
		status, _ := a.Get(fmt.Sprintf("/buildid/%x/debuginfo", nightly.buildID))
		if status == http.StatusOK && a.week > max(nightly.week, a.narrowedWeek) {
			a.violate(nightliesExpire, "a nightly from week %d is still served", nightly.week)
		}
	}
}

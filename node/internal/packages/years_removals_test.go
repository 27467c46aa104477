package packages_test

import (
	"bytes"
	"context"
	"crypto/sha1"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"reflect"
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/node/nodetest/partstest"
)

// A gameTeam is the part of TestReleaseYears that removes data. It pushes each release from several jobs, ships a library from the
// codec team's nightly builds, and runs every kind of cleanup.
//
// It knows from its own actions which pushes must be kept, and never asks the cluster about pins or dependencies.
type gameTeam struct {
	*releaseSimulation
	rnd       *rand.Rand
	rules     []string // of the other teams
	tagPrefix string
	todo      []func(*gameRelease)

	pushes []*gamePush
	games  []*gameRelease
}

type gameRelease struct {
	version, commit string
	members         []*gamePush // the release is pinned while it has any
	ships           *gamePush   // nil after a withdrawal
}

type gamePush struct {
	id     catalog.PackageID
	binary pushedBinary
	needs  *gamePush // has the debug information for a stripped binary of this push

	failed, ownPin bool
	removable      bool // it was unpinned by its ID
	purged         bool // by ID
	deletedWeek    int  // by ID
	protectedWeek  int  // the last week in which it was protected, or else the week of its push
}

// work runs a week's actions. It draws them without replacement, so that a short run includes all of them.
func (g *gameTeam) work() {
	if g.week == 1 {
		g.changePolicy(nil)
	}
	g.restoreDeleted()
	for range 4 {
		if len(g.todo) == 0 {
			g.todo = []func(*gameRelease){
				g.newRelease, g.newRelease, g.lateJob, g.failedJob, g.unrelatedBuilds, g.changePolicy, g.deleteByFilter, g.purgeByFilter,
				g.deleteByID, g.purgeByID, g.unpin, g.withdraw,
			}
			g.rnd.Shuffle(len(g.todo), reflect.Swapper(g.todo))
		}
		for len(g.games) < 3 {
			g.newRelease(nil)
		}
		g.todo[0](g.games[g.rnd.IntN(len(g.games))])
		g.todo = g.todo[1:]
		g.updateProtection()
	}
}

// protected returns the pushes that the cluster must keep.
func (g *gameTeam) protected() map[*gamePush]bool {
	pinned := slices.DeleteFunc(slices.Clone(g.pushes), func(p *gamePush) bool { return !p.ownPin })
	all := map[*gamePush]bool{}
	for _, r := range g.games {
		pinned = append(pinned, r.members...)
		all[r.ships] = true
	}
	for _, p := range pinned {
		all[p], all[p.needs] = true, true
	}
	maps.DeleteFunc(all, func(p *gamePush, _ bool) bool { return p == nil || p.purged })
	return all
}

func (g *gameTeam) updateProtection() {
	g.games = slices.DeleteFunc(g.games, func(r *gameRelease) bool { return len(r.members) == 0 })
	for p := range g.protected() {
		p.protectedWeek = g.week
	}
}

// push pushes a new binary, and whatever else p describes.
func (g *gameTeam) push(p *gamePush, product, version string, labels map[string]string) *gamePush {
	files := []pushedBinary{withBuildID("lib"+product+".so", g.library, sha1.Sum(fmt.Append(nil, "game", len(g.pushes))))}
	verdict := catalog.StateGood
	if p.failed {
		verdict = catalog.StateFailed
		files = append(files, pushedBinary{File: partstest.File{Path: "truncated", Bytes: g.library[:1000]}})
	}
	if p.needs != nil {
		stripped, err := os.ReadFile(partstest.RepositoryPath("internal/symfile/elf/testdata/tiny.stripped"))
		g.check(err)
		files = append(files, withBuildID("libplugin.so", stripped, p.needs.binary.buildID))
	}
	p.id = g.pushFiles(product, version, labels, verdict, files)
	p.binary, p.protectedWeek = files[0], g.week
	g.pushes = append(g.pushes, p)
	return p
}

func (g *gameTeam) pushCodec() *gamePush {
	return g.push(&gamePush{}, "codec", fmt.Sprint(len(g.pushes)), nil)
}

// pushMember pushes a job of a release, which may spell the version differently or know no commit.
func (g *gameTeam) pushMember(r *gameRelease, p *gamePush) {
	spelling := []string{"", "v", "game-"}[g.rnd.IntN(3)] + r.version
	commit := r.commit[:[]int{0, 7, 40}[g.rnd.IntN(3)]]
	r.members = append(r.members, g.push(p, "game", spelling, map[string]string{catalog.LabelCommit: commit}))
}

func (g *gameTeam) newRelease(*gameRelease) {
	r := &gameRelease{version: fmt.Sprint("1.", len(g.pushes))}
	r.commit = fmt.Sprintf("%x", sha1.Sum([]byte(r.version)))
	r.ships = g.pushCodec()
	g.pushMember(r, &gamePush{})
	labels := map[string]string{catalog.LabelCommit: r.commit}
	tagged := g.rnd.IntN(2) == 0
	if tagged {
		labels[catalog.LabelTag] = g.tagPrefix + r.version
	}
	r.members = append(r.members, g.push(&gamePush{ownPin: tagged}, "game", r.version, labels))
	if !tagged { // as `package pin game VERSION` does
		_, err := g.API.PinRelease(g.T.Context(), api.PinReleaseRequest{Product: "game", Version: r.version})
		g.check(err)
		for _, p := range r.members {
			g.check(g.API.Pin(g.T.Context(), p.id, api.DeleteRequest{}))
			p.ownPin = true
		}
	}
	_, err := g.API.RecordDependencies(g.T.Context(), api.ReleaseRequest{Product: "game", Version: r.version, Shipped: []catalog.File{r.ships.binary.row}})
	g.check(err)
	g.games = append(g.games, r)
}

func (g *gameTeam) lateJob(r *gameRelease) { g.pushMember(r, &gamePush{needs: g.pushCodec()}) }

func (g *gameTeam) failedJob(r *gameRelease) {
	g.pushMember(r, &gamePush{failed: true, needs: g.pushCodec()})
}

// unrelatedBuilds pushes builds that take the release's version from a file.
func (g *gameTeam) unrelatedBuilds(r *gameRelease) {
	g.push(&gamePush{failed: g.rnd.IntN(2) == 0}, "game", r.version, map[string]string{catalog.LabelChange: "7", catalog.LabelCommit: r.commit})
	g.push(&gamePush{failed: g.rnd.IntN(2) == 0}, "game", r.version, map[string]string{catalog.LabelCommit: "0000000"})
}

func (g *gameTeam) changePolicy(*gameRelease) {
	g.tagPrefix = []string{"v", "release-", "stable/"}[g.rnd.IntN(3)]
	rules := append([]string{fmt.Sprint("product=game,codec days=", 1+g.rnd.IntN(14))}, g.rules...)
	_, err := g.Retention.SetRetention(g.T.Context(), api.RetentionRequest{Rules: &rules, PinTags: &[]string{"shop/*", "desk/*", "shipped/*", g.tagPrefix + "*"}})
	g.check(err)
}

func (g *gameTeam) deleteByFilter(r *gameRelease) { g.cleanUp(r, api.ChangeDelete, g.API.Delete) }
func (g *gameTeam) purgeByFilter(r *gameRelease)  { g.cleanUp(r, api.ChangePurge, g.API.Purge) }

func (g *gameTeam) cleanUp(r *gameRelease, change api.Change, remove func(context.Context, catalog.PackageID, api.DeleteRequest) error) {
	filters := []api.PackagesQuery{
		{Product: "game"}, {Product: "codec"}, {Product: "game", Version: "*" + r.version},
		{State: catalog.StateFailed}, {State: catalog.StateTrashed}, {Labels: map[string]string{catalog.LabelChange: "*"}},
	}
	plan, err := g.API.PlanPackages(g.T.Context(), api.PlanRequest{Change: change, Query: filters[g.rnd.IntN(len(filters))]})
	g.check(err)
	for _, id := range plan.Packages {
		g.check(remove(g.T.Context(), id, api.DeleteRequest{UnlessProtected: true}))
	}
}

// pickPush returns a package of a release or its library.
func (g *gameTeam) pickPush(r *gameRelease) *gamePush {
	if r.ships != nil && !r.ships.purged && g.rnd.IntN(2) == 0 {
		return r.ships
	}
	return r.members[g.rnd.IntN(len(r.members))]
}

// removeByID expects a refusal if the package is protected. As for a leaked secret, it then unpins the package and tries again.
func (g *gameTeam) removeByID(r *gameRelease, p *gamePush, remove func(context.Context, catalog.PackageID, api.DeleteRequest) error) {
	ctx := g.T.Context()
	mustRefuse := g.protected()[p] && !p.removable
	err := remove(ctx, p.id, api.DeleteRequest{})
	if mustRefuse != errors.Is(err, catalog.ErrConflict) {
		g.violate(membersServed, "removing %s by ID returned %v, and it is protected: %t", p.id, err, mustRefuse)
	}
	if err != nil {
		g.check(g.API.Unpin(ctx, p.id, api.DeleteRequest{}))
		g.check(remove(ctx, p.id, api.DeleteRequest{}))
	}
	p.ownPin, p.removable = false, true
	r.remove(p)
}

func (g *gameTeam) deleteByID(r *gameRelease) {
	p := g.pickPush(r)
	g.removeByID(r, p, g.API.Delete)
	p.deletedWeek = g.week
}

func (g *gameTeam) purgeByID(r *gameRelease) {
	p := g.pickPush(r)
	g.removeByID(r, p, g.API.Purge)
	p.purged = true
}

func (r *gameRelease) remove(p *gamePush) {
	r.members = slices.DeleteFunc(r.members, func(other *gamePush) bool { return other == p })
}

// unpin unpins some or all packages of a release.
func (g *gameTeam) unpin(r *gameRelease) {
	for _, p := range slices.Clone(r.members[g.rnd.IntN(len(r.members)):]) {
		g.check(g.API.Unpin(g.T.Context(), p.id, api.DeleteRequest{UnlessProtected: true}))
		p.ownPin = false
		r.remove(p)
	}
}

func (g *gameTeam) withdraw(r *gameRelease) {
	if r.ships == nil {
		return
	}
	_, err := g.API.WithdrawDependencies(g.T.Context(), api.DependenciesRequest{Product: "game", Version: r.version, Files: []string{"libcodec.so"}})
	g.check(err)
	r.ships = nil
}

// restoreDeleted undoes deletions of protected packages long after the trash would normally have been emptied.
func (g *gameTeam) restoreDeleted() {
	protected := g.protected()
	for _, p := range g.pushes {
		if !protected[p] || p.deletedWeek == 0 || g.week < p.deletedWeek+3 {
			continue
		}
		if err := g.API.Undelete(g.T.Context(), p.id); err != nil {
			g.violate(trashKept, "restoring %s returned %v", p.id, err)
		}
		p.deletedWeek, p.ownPin, p.removable = 0, true, false
	}
}

func (g *gameTeam) verify() {
	const expiryWeeks = 5 // for the longest rule and the trash
	protected, wantAlarm := g.protected(), false
	for _, p := range g.pushes {
		switch {
		case !protected[p]:
			_, err := g.FSM.FileWith(p.id, p.binary.row.SHA256)
			if err == nil && g.week > p.protectedWeek+expiryWeeks {
				g.violate(othersExpire, "%s from week %d still has its files", p.id, p.protectedWeek)
			}
		case p.deletedWeek > 0:
			wantAlarm = true
		case p.failed:
			if status, body := g.Get(fmt.Sprintf("/api/v1/packages/%s/files/0", p.id)); !bytes.Equal(body, p.binary.Bytes) {
				g.violate(failedKept, "the download from %s has status %d", p.id, status)
			}
		default:
			g.wantServed(membersServed, string(p.id), []pushedBinary{p.binary})
		}
	}
	if hasAlarm := g.HasAlarm(catalog.AlarmReleaseDeleted); hasAlarm != wantAlarm {
		g.violate(trashKept, "the alarm is raised: %t, and a protected package is deleted: %t", hasAlarm, wantAlarm)
	}
}

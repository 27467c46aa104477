package packages_test

import (
	"crypto/sha1"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/raftfsm"
)

// More guarantees of TestReleaseYears.
const (
	taggedServed    = "releases with any tag or pin serve their programs"
	inheritedServed = "unchecked releases serve the libraries that main was checked with"
	pluginServed    = "a library that only the checked build pushed is served"
	systemServed    = "system libraries are served"
)

// A studioTeam checks its builds of main, and then releases a later commit without a check, or checks only a part of it. Each version has
// a client and a server, which are built at different commits and ship different libraries. Its oracle is the list of shipped files.
type studioTeam struct {
	*releaseSimulation
	commits   int
	version   string
	shipped   map[string][]pushedBinary // by guarantee
	unshipped []datedBinary
}

// A studioBuild is one job's push.
type studioBuild struct {
	id     catalog.PackageID
	commit string
	files  []pushedBinary
}

// simulateStudio returns the violated guarantees. Nobody sets tag patterns, and the only rule has no filter.
func simulateStudio(t *testing.T, seed uint64, weeks int) map[string]string {
	s := startSimulation(t, seed, raftfsm.MaxFeature)
	s.rnd = rand.New(rand.NewPCG(seed, 21))
	_, err := s.Retention.SetRetention(t.Context(), api.RetentionRequest{Rules: &[]string{"days=7"}})
	s.check(err)
	studio := &studioTeam{releaseSimulation: s, shipped: map[string][]pushedBinary{}}
	_, studio.shipped[importsServed] = s.pushBinaries("studio", "0.9", map[string]string{catalog.LabelTransactionHash: "1"}, "client")
	_, studio.shipped[systemServed] = s.pushBinaries(catalog.SystemProduct, "12", nil, "libc.so")
	for s.week = 1; s.week <= weeks; s.week++ {
		studio.release()
		s.passWeek()
		if (weeks-s.week)%4 == 0 {
			studio.verify()
		}
	}
	return s.violations
}

func (k *studioTeam) nextCommit() string {
	k.commits++
	return fmt.Sprintf("%x", sha1.Sum(fmt.Append(nil, "studio", k.commits)))
}

func (k *studioTeam) build(commit string, labels map[string]string, names ...string) studioBuild {
	b := studioBuild{commit: commit}
	for _, name := range names {
		b.files = append(b.files, withBuildID(name, k.library, sha1.Sum([]byte(commit+name))))
	}
	labels[catalog.LabelCommit] = commit
	b.id = k.pushFiles("studio", k.version, labels, catalog.StateGood, b.files)
	return b
}

func (k *studioTeam) buildBranch(branch string, names ...string) studioBuild {
	return k.build(k.nextCommit(), map[string]string{catalog.LabelBranch: branch}, names...)
}

func (k *studioTeam) newLibrary(name string) pushedBinary {
	_, files := k.pushBinaries("motor", k.nextCommit(), nil, name)
	return files[0]
}

func (k *studioTeam) gate(b studioBuild, library pushedBinary) {
	q := releaseRequest(k.version, append(slices.Clone(b.files), library))
	q.Product, q.Commit, q.Previous = "studio", b.commit, api.NoPrevious
	_, err := k.API.RecordDependencies(k.T.Context(), q)
	k.check(err)
}

// gateUnshipped checks a build with a library that no release may keep.
func (k *studioTeam) gateUnshipped(b studioBuild) {
	trial := k.newLibrary("libengine.so")
	k.gate(b, trial)
	k.unshipped = append(k.unshipped, datedBinary{trial, k.week})
}

func (k *studioTeam) ship(guarantee string, files ...pushedBinary) {
	k.shipped[guarantee] = append(k.shipped[guarantee], files...)
}

func (k *studioTeam) release() {
	k.version = fmt.Sprintf("2.%d", k.week)
	slow := k.buildBranch("main", "client")
	client, server := k.buildBranch("main", "client", "libplugin.so"), k.buildBranch("main", "server")
	engine, audio := k.newLibrary("libengine.so"), k.newLibrary("libaudio.so")
	checks := []func(){
		func() { k.gate(client, engine) },
		func() { k.gate(server, audio) },
		func() { k.gate(slow, k.newLibrary("libengine.so")) },
		func() { k.gate(k.buildBranch("topic/renderer", "client"), k.newLibrary("libengine.so")) },
		func() {
			k.gateUnshipped(k.build(k.nextCommit(), map[string]string{catalog.LabelChange: "7"}, "client"))
		},
	}
	for _, i := range k.rnd.Perm(len(checks)) {
		checks[i]()
	}
	if k.rnd.IntN(3) == 0 {
		k.check(k.API.Purge(k.T.Context(), server.id, api.DeleteRequest{Reason: "cleanup"}))
	}

	released := k.buildAndPin()
	k.ship(inheritedServed, engine, audio)
	k.ship(pluginServed, client.files[1]) // it has not changed, so the release does not push it
	if k.rnd.IntN(2) == 0 {
		k.gate(released, engine)
	}
	k.gateUnshipped(k.buildBranch("main", "client"))
}

// buildAndPin builds both programs from a new commit, pins them in one of several ways, and returns the client.
func (k *studioTeam) buildAndPin() studioBuild {
	const byID, byVersion = "by ID", "by version"
	ways := []string{"v%s", "%s", byID, "release-%s", "studio@%s", byVersion, "V%s", "studio/v%s"}
	way := ways[(k.week-1)%len(ways)]
	labels := map[string]string{catalog.LabelBranch: "main"}
	if way != byID && way != byVersion {
		labels[catalog.LabelTag] = fmt.Sprintf(way, k.version)
	}
	commit := k.nextCommit()
	client, server := k.build(commit, labels, "client"), k.build(commit, labels, "server")
	k.ship(taggedServed, client.files[0], server.files[0])
	switch way {
	case byID:
		k.check(k.API.Pin(k.T.Context(), client.id, api.DeleteRequest{}))
		k.check(k.API.Pin(k.T.Context(), server.id, api.DeleteRequest{}))
	case byVersion:
		_, err := k.API.PinRelease(k.T.Context(), api.PinReleaseRequest{Product: "studio", Version: k.version})
		k.check(err)
	}
	return client
}

func (k *studioTeam) verify() {
	for guarantee, files := range k.shipped {
		k.wantServed(guarantee, "the studio", files)
	}
	k.wantExpired(k.unshipped)
}

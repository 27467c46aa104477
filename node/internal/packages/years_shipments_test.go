package packages_test

import (
	"crypto/sha1"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
)

// A shippingTeam builds and checks every commit under a constant version, each with a new build of a shared library. It releases in
// several awkward ways. Its oracle is the list of files that it has really shipped, which owes nothing to the rules for releases.
type shippingTeam struct {
	*releaseSimulation
	rnd       *rand.Rand
	product   string
	hasLabels bool // otherwise its commits are only read from Git
	commits   int

	shipments []shipment
	unshipped []datedBinary // builds of the shared library that were checked after the tag
}

type shipment struct {
	version string
	files   []pushedBinary
	lacks   bool // it also contains a binary whose symbols were never pushed
}

type datedBinary struct {
	pushedBinary
	week int
}

// shippingRule expires the builds of these teams within weeks.
const shippingRule = "product=kiosk,till,motor days=7"

func newShippingTeams(s *releaseSimulation, seed uint64) []*shippingTeam {
	return []*shippingTeam{
		{releaseSimulation: s, rnd: rand.New(rand.NewPCG(seed, 19)), product: "kiosk", hasLabels: true},
		{releaseSimulation: s, rnd: rand.New(rand.NewPCG(seed, 20)), product: "till"},
	}
}

// A commitBuild is what the jobs of one commit have pushed.
type commitBuild struct {
	commit string
	files  []pushedBinary
}

func (k *shippingTeam) version() string { return fmt.Sprint("1.", len(k.shipments)) }

// build pushes binaries of a new commit, each from its own job.
func (k *shippingTeam) build(version string, tagged bool, names ...string) commitBuild {
	k.commits++
	b := commitBuild{commit: fmt.Sprintf("%x", sha1.Sum(fmt.Append(nil, k.product, k.commits)))}
	for _, name := range names {
		b.files = append(b.files, withBuildID(name, k.library, sha1.Sum([]byte(b.commit+name))))
	}
	k.push(version, tagged, b)
	return b
}

func (k *shippingTeam) push(version string, tagged bool, b commitBuild) {
	labels := map[string]string{catalog.LabelBranch: "main"}
	if tagged {
		labels = map[string]string{catalog.LabelTag: "shipped/" + version}
	}
	if k.hasLabels {
		labels[catalog.LabelCommit] = b.commit
	} else {
		k.origin.Commit = b.commit
		defer func() { k.origin = catalog.Origin{} }()
	}
	for i := range b.files {
		k.pushFiles(k.product, version, labels, catalog.StateGood, b.files[i:i+1])
	}
}

func (k *shippingTeam) newMotor() pushedBinary {
	k.commits++
	_, files := k.pushBinaries("motor", fmt.Sprint(k.product, "-", k.commits), nil, "libmotor.so")
	return files[0]
}

// gate checks files as `release check` does, and reports whether it has found the shipped files in order.
func (k *shippingTeam) gate(version, jobCommit string, files ...pushedBinary) bool {
	q := releaseRequest(version, files)
	q.Product, q.Commit, q.Previous = k.product, jobCommit, api.NoPrevious
	_, err := k.API.RecordDependencies(k.T.Context(), q)
	k.check(err)
	status, err := k.API.CheckRelease(k.T.Context(), q)
	k.check(err)
	return status.Complete
}

// buildMain builds and checks a commit that is never shipped.
func (k *shippingTeam) buildMain(version string) (b commitBuild, motor pushedBinary) {
	b, motor = k.build(version, false, "app", "driver"), k.newMotor()
	k.gate(version, b.commit, b.files[0], b.files[1], motor)
	return b, motor
}

func (k *shippingTeam) buildAfterTag(version string) {
	_, motor := k.buildMain(version)
	k.unshipped = append(k.unshipped, datedBinary{motor, k.week})
}

func (k *shippingTeam) work() {
	if k.week%2 == 0 {
		k.buildAfterTag(k.shipments[len(k.shipments)-1].version)
		return
	}
	flows := []func(string, commitBuild, pushedBinary) shipment{k.checkThenTag, k.shipEarlierDriver, k.tagReleaseCommit, k.forgetDriver, k.checkAfterTag}
	flow := len(k.shipments)
	if flow >= len(flows) {
		flow = k.rnd.IntN(len(flows))
	}
	version := k.version()
	earlier, _ := k.buildMain(version)
	shipped := flows[flow](version, earlier, k.newMotor())
	shipped.version = version
	k.shipments = append(k.shipments, shipped)
}

// checkThenTag ships a driver of the earlier commit, and tags once the check has passed.
func (k *shippingTeam) checkThenTag(version string, earlier commitBuild, motor pushedBinary) shipment {
	b := k.build(version, false, "app")
	files := []pushedBinary{b.files[0], earlier.files[1], motor}
	k.gate(version, b.commit, files...)
	k.push(version, true, b)
	return shipment{files: files}
}

// shipEarlierDriver ships a certified driver in place of the tagged one, unless a job without a checkout objects.
func (k *shippingTeam) shipEarlierDriver(version string, earlier commitBuild, motor pushedBinary) shipment {
	b := k.build(version, true, "app", "driver")
	files := []pushedBinary{b.files[0], earlier.files[1], motor}
	if !k.gate(version, "", files...) {
		files[1] = b.files[1]
	}
	return shipment{files: files}
}

// tagReleaseCommit checks a build, and then tags a commit that is built again. Without labels, the team ships the checked build.
func (k *shippingTeam) tagReleaseCommit(version string, _ commitBuild, motor pushedBinary) shipment {
	checked := k.build(version, false, "app", "driver")
	k.gate(version, checked.commit, checked.files[0], checked.files[1], motor)
	shipped := k.build(version, true, "app", "driver")
	if !k.hasLabels {
		shipped = checked
	}
	return shipment{files: append(slices.Clone(shipped.files), motor)}
}

// forgetDriver ships a driver whose job has not pushed. Later builds of main have one.
func (k *shippingTeam) forgetDriver(version string, _ commitBuild, _ pushedBinary) shipment {
	return shipment{files: k.build(version, true, "app").files, lacks: true}
}

func (k *shippingTeam) checkAfterTag(version string, _ commitBuild, motor pushedBinary) shipment {
	b := k.build(version, true, "app", "driver")
	k.buildAfterTag(version)
	files := append(slices.Clone(b.files), motor)
	k.gate(version, "", files...)
	return shipment{files: files}
}

func (k *shippingTeam) verify() {
	for _, s := range k.shipments {
		k.wantServed(shippedServed, k.product+" "+s.version, s.files)
		if !s.lacks {
			continue
		}
		status, err := k.API.CheckRelease(k.T.Context(), api.ReleaseRequest{Product: k.product, Version: s.version})
		k.check(err)
		if status.Complete {
			k.violate(gapsStay, "%s %s is complete without the symbols of its driver", k.product, s.version)
		}
	}
	if k.hasLabels {
		k.wantExpired(k.unshipped)
	}
}

// wantExpired expects that libraries are gone a few weeks after they were pushed.
func (s *releaseSimulation) wantExpired(libraries []datedBinary) {
	const weeksKept = 3
	for _, library := range libraries {
		status, _ := s.Get(fmt.Sprintf("/buildid/%x/debuginfo", library.buildID))
		if status == http.StatusOK && s.week-library.week > weeksKept {
			s.violate(unshippedExpire, "%s from week %d is still served", library.Path, library.week)
		}
	}
}

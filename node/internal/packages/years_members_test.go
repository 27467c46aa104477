package packages_test

import (
	"crypto/sha1"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/node/nodetest/partstest"
	"symkeep/raftfsm"
)

// A deskTeam keeps a version number on its main branch before and after the tag. Two parallel jobs build each commit, and a release
// ships a library from an earlier commit. The team's records are the oracle: they never consult the catalog's definition of a release.
type deskTeam struct {
	*releaseSimulation
	rnd      *rand.Rand
	stripped []byte // a template without line information
	commits  int
	releases []*deskRelease
	others   []deskBuild // good builds of main that a commit label leaves out of their release, the oldest first
}

type deskRelease struct {
	version, commit string
	inferred        bool // its CI system is unknown, so all commits are read from Git
	library, engine pushedBinary
	jobs            map[string]*deskJob
}

// A deskJob is the latest push of one job for the tag.
type deskJob struct {
	id     catalog.PackageID
	binary pushedBinary
	state  deskJobState

	restored bool // so it has its own pin
}

type deskJobState int

const (
	jobGood deskJobState = iota
	jobFailed
	jobWithoutLines
	jobWaived
	jobDeleted
)

type deskBuild struct {
	id   catalog.PackageID
	week int
}

var deskJobs = []string{"desk", "helper"}

func newDeskTeam(s *releaseSimulation, seed uint64) *deskTeam {
	stripped, err := os.ReadFile(partstest.RepositoryPath("internal/symfile/elf/testdata/tiny.stripped"))
	s.check(err)
	return &deskTeam{releaseSimulation: s, rnd: rand.New(rand.NewPCG(seed, 18)), stripped: stripped}
}

func (d *deskTeam) work() {
	if d.week%3 == 1 {
		d.release()
		d.verify()
	}
	r := d.releases[len(d.releases)-1]
	d.buildMain(r)
	d.verify()
	d.maintain(d.releases[max(0, len(d.releases)-1-d.rnd.IntN(2))])
	d.verify()
}

func (d *deskTeam) nextCommit() string {
	d.commits++
	return fmt.Sprintf("%x", sha1.Sum(fmt.Append(nil, d.commits)))
}

// push builds one binary of a commit.
func (d *deskTeam) push(r *deskRelease, commit, name string, state deskJobState, labels map[string]string) *deskJob {
	template, verdict := d.library, catalog.StateGood
	switch state {
	case jobFailed:
		template, verdict = template[:len(template)-200], catalog.StateFailed
	case jobWithoutLines:
		template = d.stripped
	}
	labels = maps.Clone(labels)
	labels["part"] = name
	if r.inferred {
		d.origin.Commit = commit
		defer func() { d.origin = catalog.Origin{} }()
	} else {
		labels[catalog.LabelCommit] = commit
	}
	files := []pushedBinary{withBuildID(name, template, sha1.Sum(fmt.Append(nil, commit, name, d.rnd.Uint64())))}
	id := d.pushFiles("desk", r.version, labels, verdict, files)
	return &deskJob{id: id, binary: files[0], state: state}
}

var onMain = map[string]string{catalog.LabelBranch: "main"}

func (d *deskTeam) release() {
	n := len(d.releases)
	r := &deskRelease{version: fmt.Sprint("1.", n), inferred: n%3 == 2, engine: d.engine, jobs: map[string]*deskJob{}}
	r.library = d.push(r, d.nextCommit(), "libdesk.so", jobGood, onMain).binary
	r.commit = d.nextCommit()
	outcomes := [][2]deskJobState{{jobGood, jobGood}, {jobFailed, jobFailed}, {jobGood, jobWithoutLines}, {jobFailed, jobGood}}[n%4]
	for _, i := range d.rnd.Perm(len(deskJobs)) {
		d.pushJob(r, deskJobs[i], outcomes[i])
	}
	d.releases = append(d.releases, r)
	d.recordShipped(r)
}

// pushJob runs a job for the tag. The helper's job doesn't see the tag, so it has no pin of its own.
func (d *deskTeam) pushJob(r *deskRelease, name string, state deskJobState) {
	labels := map[string]string{}
	if name == "desk" {
		labels[catalog.LabelTag] = "desk/v" + r.version
	}
	r.jobs[name] = d.push(r, r.commit, name, state, labels)
}

func (r *deskRelease) shipped() []pushedBinary {
	return []pushedBinary{r.jobs["desk"].binary, r.jobs["helper"].binary, r.library, r.engine}
}

func deskRequest(version string, shipped []pushedBinary) api.ReleaseRequest {
	q := releaseRequest(version, shipped)
	q.Product = "desk"
	return q
}

func (d *deskTeam) recordShipped(r *deskRelease) {
	_, err := d.API.RecordDependencies(d.T.Context(), deskRequest(r.version, r.shipped()))
	d.check(err)
}

// buildMain pushes a later commit under the release's version, and checks its shipped files as the team's pipeline always does.
func (d *deskTeam) buildMain(r *deskRelease) {
	commit, labels := d.nextCommit(), maps.Clone(onMain)
	labels[catalog.LabelIgnore] = "desk,helper"
	shipped := []pushedBinary{d.engine}
	for _, name := range deskJobs {
		job := d.push(r, commit, name, []deskJobState{jobGood, jobGood, jobFailed, jobWithoutLines}[d.rnd.IntN(4)], labels)
		if job.state != jobFailed {
			shipped = append(shipped, job.binary)
		}
		if job.state != jobFailed && !r.inferred {
			d.others = append(d.others, deskBuild{job.id, d.week})
		}
	}
	if len(shipped) == 1 {
		return
	}
	before := d.countDependencies(r)
	_, err := d.API.RecordDependencies(d.T.Context(), deskRequest(r.version, shipped))
	d.check(err)
	if now := d.countDependencies(r); now != before && !r.inferred {
		d.violate(othersAddNothing, "desk %s has %d dependencies instead of %d", r.version, now, before)
	}
}

func (d *deskTeam) countDependencies(r *deskRelease) int {
	listed, err := d.API.Dependencies(d.T.Context(), api.DependenciesRequest{Product: "desk", Version: r.version})
	d.check(err)
	return len(listed.Dependencies)
}

// maintain changes the status of a release in one of the permitted ways.
func (d *deskTeam) maintain(r *deskRelease) {
	name := deskJobs[d.rnd.IntN(len(deskJobs))]
	switch job := r.jobs[name]; {
	case job.state == jobFailed:
		d.pushJob(r, name, jobGood)
		d.recordShipped(r)
	case job.state == jobWithoutLines:
		request := api.AcceptRequest{Product: "desk", Version: r.version}
		request.AddGaps(d.statusOf(r, nil).Gaps)
		if len(request.Gaps) > 0 {
			_, err := d.API.AcceptGaps(d.T.Context(), request)
			d.check(err)
		}
		job.state = jobWaived
	case job.state == jobGood && name == "helper" && !job.restored:
		if err := d.API.Delete(d.T.Context(), job.id, api.DeleteRequest{By: "test"}); !errors.Is(err, catalog.ErrConflict) {
			d.violate(membersServed, "deleting %s by ID returned %v", job.id, err)
		}
		d.Cluster.Apply(raftfsm.DeletePackage{Package: job.id, By: "test"}) // as a node of the previous release does
		job.state = jobDeleted
		d.verify()
		d.check(d.API.Undelete(d.T.Context(), job.id))
		job.state, job.restored = jobGood, true
	}
}

func (d *deskTeam) statusOf(r *deskRelease, shipped []pushedBinary) api.Release {
	status, err := d.API.CheckRelease(d.T.Context(), deskRequest(r.version, shipped))
	d.check(err)
	return status
}

// verify checks the newest releases, and one of the older ones in turn.
func (d *deskTeam) verify() {
	for i, r := range d.releases {
		if i >= len(d.releases)-3 || i == d.week%len(d.releases) {
			d.verifyRelease(r)
		}
	}
}

func (d *deskTeam) verifyRelease(r *deskRelease) {
	debuggable, wantComplete := []pushedBinary{r.library, r.engine}, true
	for _, job := range r.jobs {
		wantComplete = wantComplete && (job.state == jobGood || job.state == jobWaived)
		if job.state != jobWaived {
			debuggable = append(debuggable, job.binary)
		}
	}
	status := d.statusOf(r, nil)
	if status.Complete != wantComplete {
		d.violate(statusIsOwn, "desk %s has complete=%t: %+v", r.version, status.Complete, status.Gaps)
	}
	if status.Complete {
		d.wantServed(completeIsServed, "desk "+r.version, debuggable)
	}
}

// verifyOthers expects that nothing protects the other builds, and that they are gone once the manual's rule for main has run out.
func (d *deskTeam) verifyOthers() {
	d.others = slices.DeleteFunc(d.others, func(b deskBuild) bool {
		p, err := d.API.PackageDetails(d.T.Context(), b.id)
		if errors.Is(err, catalog.ErrNotFound) {
			return true
		}
		d.check(err)
		const weeksKept = 30 // 90 days, and 20 newer builds with some that failed
		if p.Protection != nil || (p.State == catalog.StateGood && d.week-b.week > weeksKept) {
			d.violate(othersExpire, "the build of desk %s from week %d is %s, and protected: %+v", p.Version, b.week, p.State, p.Protection)
		}
		return p.State != catalog.StateGood
	})
}

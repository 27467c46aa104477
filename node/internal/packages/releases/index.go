package releases

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/sys/numbering"
	"symkeep/raftfsm"
	"symkeep/raftfsm/view"
)

// An index has the packages of the catalog by product and version, except for those that isOmitted. It is not safe for concurrent use.
type index struct {
	fsm       *raftfsm.FSM
	changes   *raftfsm.Subscription
	products  map[string]*product  // nil if the index has to be built
	timelines map[string]*timeline // by product

	settings     catalog.Settings // whose tag patterns have decided the members of releases
	builds       int              // counts how often the index was built
	dependencies int              // counts the changes of recorded dependencies
}

type product struct {
	name     string
	versions []*version // ordered by compareVersions
	byName   map[string]*version
	pushes   []*push // ordered by id
	verdict  uint64  // log index of the latest one
	changes  int     // of its packages
}

type version struct {
	name string // catalog.VersionKey
	numbering.Rank
	pushes []*push // those that count, ordered by id; at least one
	all    []*push // also the others; see setPushes and setMembers

	release catalog.PinnedRelease
	kept    []*push // the members of the release, if it is pinned
	changes int     // product.changes after the last change of its packages

	hasNoOwnBuild bool // of a release: no member counts, so pushes has them all
}

// A push is a package in the index.
type push struct {
	id      catalog.PackageID
	state   catalog.State
	branch  string
	built   int64 // Unix time
	files   int
	version *version

	spelling        string // of the version
	opened, verdict uint64 // log indexes; opened is 0 for an import, which has old builds
	proposed        bool   // it has the label of a pull request
	sideBranch      string // branch, unless the build can be a baseline for all branches
	alerts          alertFacts

	tag, pullRequest, pin string // as in the row
	commit, head          string // labels; see CommitStatus
	builtFrom             string // catalog.Package.Commit
}

// spelling returns the name of a version as its first package has it.
func (v *version) spelling() string { return v.pushes[0].spelling }

// isGood reports whether a good package counts for the version.
func (v *version) isGood() bool {
	return !v.hasNoOwnBuild && slices.ContainsFunc(v.pushes, (*push).isGood)
}

func (p *product) position(v *version) int {
	at, _ := slices.BinarySearchFunc(p.versions, v, compareVersions)
	return at
}

func (p *push) isGood() bool { return p.state == catalog.StateGood }

func (p *push) isImported() bool { return p.opened == 0 }

func comparePush(p *push, id catalog.PackageID) int { return cmp.Compare(p.id, id) }

func compareVersions(a, b *version) int {
	if c := a.Compare(b.Rank); c != 0 {
		return c
	}
	return cmp.Or(cmp.Compare(a.pushes[0].built, b.pushes[0].built), cmp.Compare(a.pushes[0].id, b.pushes[0].id))
}

// isDeleted reports whether all packages of the version are deleted or have expired.
func (v *version) isDeleted() bool {
	return !slices.ContainsFunc(v.pushes, func(p *push) bool { return p.state != catalog.StateTrashed && p.state != catalog.StateExpired })
}

// isPullRequest reports whether the version consists only of pull request builds, apart from interrupted pushes.
func (v *version) isPullRequest() bool {
	return slices.ContainsFunc(v.pushes, func(e *push) bool { return e.proposed })
}

// setPushes sets v.all and v.pushes for a version without a pin. Pull requests often take their version from a file, so their builds
// count only if the version has no others.
func (v *version) setPushes(all []*push) {
	v.all, v.pushes = all, all
	v.release, v.kept, v.hasNoOwnBuild = catalog.PinnedRelease{}, nil, false
	isProposed := func(e *push) bool { return e.proposed }
	isRegular := func(e *push) bool { return !e.proposed && e.state != catalog.StateExpired }
	if slices.ContainsFunc(all, isProposed) && slices.ContainsFunc(all, isRegular) {
		v.pushes = slices.DeleteFunc(slices.Clone(all), isProposed)
	}
}

// update applies the changes of the catalog since the last call.
func (x *index) update(ctx context.Context) error {
	events, overflow := x.changes.Take()
	if overflow || x.products == nil || !x.settings.PinsSameTags(x.fsm.Settings()) {
		return x.build(ctx)
	}
	for _, e := range events {
		if e.Type == raftfsm.DependenciesChanged {
			x.dependencies++
		}
		if !strings.HasPrefix(string(e.Type), "package-") {
			continue
		}
		if err := x.reload(e.Package); err != nil && !errors.Is(err, catalog.ErrNotFound) {
			return err
		}
	}
	return nil
}

// reload reads a package into the index.
func (x *index) reload(id catalog.PackageID) error {
	row, err := x.fsm.Package(id)
	if err == nil {
		err = x.put(row)
	}
	if err != nil && !errors.Is(err, catalog.ErrNotFound) {
		x.products = nil
	}
	return err
}

func (x *index) build(ctx context.Context) error {
	x.products = map[string]*product{}
	x.timelines = map[string]*timeline{}
	x.settings = x.fsm.Settings()
	x.builds++
	for row, err := range x.fsm.EachPackage(ctx, view.PackageFilter{}, "") {
		if err != nil {
			x.products = nil
			return err
		}
		if wasGood(row) {
			x.timelineOf(row.Product).add(row)
		}
		if !isOmitted(row) {
			p, e := x.newPush(row)
			p.pushes, e.version.all = append(p.pushes, e), append(e.version.all, e)
		}
	}
	for _, t := range x.timelines {
		t.sort()
	}
	pins := x.fsm.WatchedPins(x.settings)
	for _, p := range x.products {
		slices.Reverse(p.pushes)
		for _, v := range p.byName {
			slices.Reverse(v.all)
			if err := x.setMembers(p, v, pins, nil); err != nil {
				x.products = nil
				return err
			}
			p.versions = append(p.versions, v)
		}
		slices.SortFunc(p.versions, compareVersions)
	}
	return nil
}

// newPush converts a row, and creates its product and version if necessary. The caller adds it to their lists.
func (x *index) newPush(row catalog.Package) (*product, *push) {
	p := x.products[row.Product]
	if p == nil {
		p = &product{name: row.Product, byName: map[string]*version{}}
		x.products[p.name] = p
	}
	key := catalog.VersionKey(row.Product, row.Version)
	v := p.byName[key]
	if v == nil {
		v = &version{name: key, Rank: numbering.Parse(key)}
		p.byName[v.name] = v
	}
	p.verdict = max(p.verdict, row.VerdictIndex)
	p.changes++
	v.changes = p.changes
	return p, pushOf(row, v)
}

func pushOf(row catalog.Package, v *version) *push {
	e := &push{id: row.ID, state: row.State, branch: row.Labels[catalog.LabelBranch], built: row.Built().Unix(), files: row.Files, version: v,
		spelling: row.Version, verdict: row.VerdictIndex, proposed: row.IsPullRequest(),
		tag: row.Labels[catalog.LabelTag], pullRequest: row.Labels[catalog.LabelChange], pin: row.Pin}
	e.commit, e.head, e.builtFrom = row.Labels[catalog.LabelCommit], row.Labels[catalog.LabelHead], row.Commit()
	if e.proposed || !isMainLine(e.tag, e.branch, v.Rank) {
		e.sideBranch = e.branch
	}
	e.alerts = alertFactsOf(row, v.Rank)
	if !row.Imported() {
		e.opened = row.OpenedIndex
	}
	return e
}

// isMainLine reports whether a build that is no pull request is tagged, or from a branch that releases are built from.
func isMainLine(tag, branch string, version numbering.Rank) bool {
	return tag != "" || branch == "" || numbering.IsMainBranch(branch, version)
}

// put adds, replaces or removes a package. That may move its version.
func (x *index) put(row catalog.Package) error {
	if wasGood(row) {
		x.timelineOf(row.Product).put(row)
	}
	p, e := x.newPush(row)
	v := e.version
	if len(v.pushes) > 0 {
		p.versions = deleteSorted(p.versions, v, compareVersions)
	}
	update := withPush
	if isOmitted(row) {
		update = withoutPush
	}
	p.pushes = update(p.pushes, e)
	v.all = update(slices.Clone(v.all), e)
	if err := x.setMembers(p, v, x.fsm.WatchedPins(x.settings), &row); err != nil {
		return err
	}
	switch {
	case len(p.pushes) == 0:
		delete(x.products, p.name)
	case len(v.pushes) == 0:
		delete(p.byName, v.name)
	default:
		p.versions = insertSorted(p.versions, v, compareVersions)
	}
	return nil
}

// isOmitted reports whether a package has no bearing on its version, or on whether that version exists.
func isOmitted(row catalog.Package) bool { return row.State == catalog.StatePurged || row.IsBlank() }

func withPush(list []*push, e *push) []*push {
	at, found := slices.BinarySearchFunc(list, e.id, comparePush)
	if found {
		list[at] = e
		return list
	}
	return slices.Insert(list, at, e)
}

func withoutPush(list []*push, e *push) []*push {
	if at, found := slices.BinarySearchFunc(list, e.id, comparePush); found {
		return slices.Delete(list, at, at+1)
	}
	return list
}

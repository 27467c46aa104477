package releases

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/raftfsm"
	"symkeep/raftfsm/view"
)

// An index has the packages of the catalog by product and version, except for purged ones. It is not safe for concurrent use.
type index struct {
	fsm      *raftfsm.FSM
	changes  *raftfsm.Subscription
	products map[string]*product // nil if the index has to be built
}

type product struct {
	name     string
	versions []*version // ordered by compareVersions
	byName   map[string]*version
	pushes   []*push     // ordered by id
	verdict  uint64      // log index of the latest one
	changes  int         // of its packages
	checked  *checkedRow // of the latest version, if its check is expensive
}

type version struct {
	name string // versionKey
	rank
	pushes []*push // ordered by id; at least one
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
	proposed        bool   // built for a pull request
}

// spelling returns the name of a version as its first package has it.
func (v *version) spelling() string { return v.pushes[0].spelling }

func (v *version) isGood() bool { return slices.ContainsFunc(v.pushes, (*push).isGood) }

func (p *product) position(v *version) int {
	at, _ := slices.BinarySearchFunc(p.versions, v, compareVersions)
	return at
}

func (p *push) isGood() bool { return p.state == catalog.StateGood }

func comparePush(p *push, id catalog.PackageID) int { return cmp.Compare(p.id, id) }

func compareVersions(a, b *version) int {
	if c := a.compare(b.rank); c != 0 {
		return c
	}
	return cmp.Or(cmp.Compare(a.pushes[0].built, b.pushes[0].built), cmp.Compare(a.pushes[0].id, b.pushes[0].id))
}

// isDeleted reports whether all packages of the version are deleted or have expired.
func (v *version) isDeleted() bool {
	return !slices.ContainsFunc(v.pushes, func(p *push) bool { return p.state != catalog.StateTrashed && p.state != catalog.StateExpired })
}

// update applies the changes of the catalog since the last call.
func (x *index) update(ctx context.Context) error {
	events, overflow := x.changes.Take()
	if overflow || x.products == nil {
		return x.build(ctx)
	}
	for _, e := range events {
		if !strings.HasPrefix(string(e.Type), "package-") {
			continue
		}
		switch p, err := x.fsm.Package(e.Package); {
		case err == nil:
			x.put(p)
		case !errors.Is(err, catalog.ErrNotFound):
			x.products = nil
			return err
		}
	}
	return nil
}

func (x *index) build(ctx context.Context) error {
	x.products = map[string]*product{}
	for row, err := range x.fsm.EachPackage(ctx, view.PackageFilter{}, "") {
		if err != nil {
			x.products = nil
			return err
		}
		if row.State != catalog.StatePurged {
			p, e := x.newPush(row)
			p.pushes, e.version.pushes = append(p.pushes, e), append(e.version.pushes, e)
		}
	}
	for _, p := range x.products {
		slices.Reverse(p.pushes)
		for _, v := range p.byName {
			slices.Reverse(v.pushes)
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
	key := versionKey(row.Product, row.Version)
	v := p.byName[key]
	if v == nil {
		v = &version{name: key, rank: parseRank(key)}
		p.byName[v.name] = v
	}
	p.verdict = max(p.verdict, row.VerdictIndex)
	p.changes++
	e := &push{id: row.ID, state: row.State, branch: row.Labels[catalog.LabelBranch], built: row.Built().Unix(), files: row.Files, version: v,
		spelling: row.Version, verdict: row.VerdictIndex, proposed: row.Labels[catalog.LabelChange] != ""}
	if !row.Imported() {
		e.opened = row.OpenedIndex
	}
	return p, e
}

// put adds, replaces or removes a package. That may move its version.
func (x *index) put(row catalog.Package) {
	p, e := x.newPush(row)
	v := e.version
	if len(v.pushes) > 0 {
		at, _ := slices.BinarySearchFunc(p.versions, v, compareVersions)
		p.versions = slices.Delete(p.versions, at, at+1)
	}
	p.pushes, v.pushes = withPush(p.pushes, e), withPush(v.pushes, e)
	switch {
	case len(p.pushes) == 0:
		delete(x.products, p.name)
	case len(v.pushes) == 0:
		delete(p.byName, v.name)
	default:
		at, _ := slices.BinarySearchFunc(p.versions, v, compareVersions)
		p.versions = slices.Insert(p.versions, at, v)
	}
}

func withPush(list []*push, e *push) []*push {
	at, found := slices.BinarySearchFunc(list, e.id, comparePush)
	end := at
	if found {
		end++
	}
	if e.state == catalog.StatePurged {
		return slices.Delete(list, at, end)
	}
	return slices.Replace(list, at, end, e)
}

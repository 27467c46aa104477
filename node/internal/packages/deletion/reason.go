package deletion

import (
	"cmp"
	"fmt"
	"slices"

	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/raftfsm/view"
)

// Reason explains why a package is protected or kept, such as "kept because game 1.0 ships libengine.so". It is empty otherwise. It
// names only products that the scope can read.
func (p *Plan) Reason(d *Decision, scope catalog.Scope) (string, error) {
	if d.Pin != "" {
		return d.Pin, nil
	}
	needs := d.Needs
	if d.UsedBy != nil {
		needs = []view.Need{*d.UsedBy}
	}
	for _, need := range needs {
		user, err := p.fsm.Package(need.Package)
		if err != nil {
			return "", err
		}
		if !scope.Products.Excludes(user.Product) {
			return "kept because " + describeNeed(user, need), nil
		}
	}
	if len(needs) > 0 {
		return "kept because " + hiddenRelease + " needs its files", nil
	}
	if d.leftRelease {
		return "part of its release until it was unpinned", nil
	}
	return "", nil
}

const hiddenRelease = "a pinned release of another product"

func describeNeed(user catalog.Package, need view.Need) string {
	if need.Inherited && need.Ships != "" {
		return fmt.Sprintf("%s %s may ship %s, which was checked before the pin", user.Product, user.Version, need.Ships)
	}
	if need.Ships != "" {
		return fmt.Sprintf("%s %s ships %s", user.Product, user.Version, need.Ships)
	}
	return fmt.Sprintf("package %s, %s %s, needs %s", user.ID, user.Product, user.Version, render.NeededFile(need.Name, need.Sources))
}

// Releases names the pinned versions that would lose files with a package, such as "game 1.0". It names only products that the scope
// can read.
func (p *Plan) Releases(d *Decision, scope catalog.Scope) (names []string, err error) {
	var users []catalog.PackageID
	if d.Pin != "" || d.leftRelease {
		users = append(users, d.ID)
	}
	for _, need := range d.Needs {
		users = append(users, need.Package)
	}
	for _, id := range users {
		user, err := p.fsm.Package(id)
		if err != nil {
			return nil, err
		}
		name := user.Product + " " + catalog.VersionKey(user.Product, user.Version)
		if scope.Products.Excludes(user.Product) {
			name = hiddenRelease
		}
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names, nil
}

// alarmedReleases is like Releases, but omits inherited records, and the pins that watched lacks. Those only protect.
func (p *Plan) alarmedReleases(d *Decision, watched *view.Pins) ([]string, error) {
	var firstErr error
	isWatched := func(id catalog.PackageID) bool {
		pkg, readErr := p.fsm.Package(id)
		pin, pinErr := watched.Of(pkg)
		firstErr = cmp.Or(firstErr, readErr, pinErr)
		return pin != ""
	}
	alarmed := Decision{ID: d.ID}
	if isWatched(d.ID) {
		alarmed.Pin = d.Pin
	}
	for _, need := range d.Needs {
		if !need.Inherited && isWatched(need.Package) {
			alarmed.Needs = append(alarmed.Needs, need)
		}
	}
	if firstErr != nil {
		return nil, firstErr
	}
	return p.Releases(&alarmed, catalog.Scope{})
}

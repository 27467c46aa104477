package webui

import (
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
)

// Pin describes how much of the version is pinned. It is empty if nothing is.
func (v releaseView) Pin() string {
	pins := api.CountPins(v.Pinned, v.Unpinned)
	pins.Release = v.PinnedRelease
	return render.Pins(pins)
}

// CanPin reports whether pinning the version would protect more packages, or bring some back into the release.
func (v releaseView) CanPin() bool {
	return len(v.TakenOut) > 0 || !v.PinnedRelease && len(v.Unpinned) > 0
}

// takenOut returns the good packages that someone has unpinned from a pinned release. The check does not list them.
func (u *UI) takenOut(r request, checked api.Release) (ids []catalog.PackageID) {
	const maxLookups = 200
	if !checked.PinnedRelease {
		return nil
	}
	unlisted := slices.DeleteFunc(slices.Concat(checked.Unpinned, checked.Pinned), func(id catalog.PackageID) bool {
		return slices.ContainsFunc(checked.Packages, func(p catalog.Package) bool { return p.ID == id })
	})
	for _, id := range unlisted[:min(len(unlisted), maxLookups)] {
		if p, err := u.api.Package(r.Context(), id, 0); err == nil && p.Unpinned {
			ids = append(ids, id)
		}
	}
	return ids
}

// PinsChecksum identifies the pinned packages that the page is based on.
func (v releaseView) PinsChecksum() string { return checksum(v.Pinned) }

// Inheritance says how much the inherited records keep. It is empty if they keep nothing.
func (v releaseView) Inheritance() string {
	if v.Inherited.Packages == 0 {
		return ""
	}
	return render.Inheritance(v.Inherited, v.Product, v.Version)
}

// pinRelease pins a version as a release.
func (u *UI) pinRelease(r request) (outcome, error) {
	q := releaseRequest(r)
	o := outcome{Next: releasePath(q.Product, q.Version)}
	checked, err := u.api.CheckRelease(r.Context(), q)
	switch {
	case err != nil:
		return o, err
	case checked.Behind != "":
		return o, badInputWith("Try again.", "Nothing was pinned, because this node's package list may be out of date: %s.", checked.Behind)
	case len(checked.Pinned)+len(checked.Unpinned) == 0:
		return o, badInput("Nothing was pinned, because this release has no good package.")
	case checked.PinnedRelease && u.takenOut(r, checked) == nil: // pinning it again would replace the reason
		return o, badInput("Nothing was changed, because someone has already pinned this release.")
	}
	pinned, err := u.api.PinRelease(r.Context(), api.PinReleaseRequest{Product: q.Product, Version: q.Version, Reason: r.param("reason")})
	if err != nil {
		return o, err
	}
	packages, err := u.api.PackagesOfVersion(r.Context(), q.Product, q.Version)
	if err != nil {
		return o, err
	}
	if i := slices.IndexFunc(packages, isLeftOut); i >= 0 {
		return o, badInputWith("Pin the release again once it has one.", "The good packages are pinned, but package %s is not, because it has no verdict yet.", packages[i].ID)
	}
	newlyPinned := slices.DeleteFunc(packages, func(p catalog.Package) bool { return p.Pin == "" || !slices.Contains(checked.Unpinned, p.ID) })
	o.Text = "Pinned the release."
	if len(newlyPinned) > 0 {
		o.Text = "Pinned " + render.Count(len(newlyPinned), "package") + "."
	}
	o.Warnings = pinned.Warnings
	return o, nil
}

// unpinRelease unpins all packages of a version, unless its pins have changed since the page was loaded.
func (u *UI) unpinRelease(r request) (outcome, error) {
	q := releaseRequest(r)
	o := outcome{Next: releasePath(q.Product, q.Version)}
	checked, err := u.api.CheckRelease(r.Context(), q)
	if err != nil {
		return o, err
	}
	if checksum(checked.Pinned) != r.param("pins") {
		return o, badInputWith("Review them and try again.", "Nothing was unpinned, because the pinned packages have changed since the page was loaded.")
	}
	packages, err := u.api.PackagesOfVersion(r.Context(), q.Product, q.Version)
	if err != nil {
		return o, err
	}
	pinned := slices.DeleteFunc(packages, func(p catalog.Package) bool { return !api.ChangeUnpin.Affects(p) })
	if len(pinned) == 0 {
		return o, badInput("This release has no pinned package.")
	}
	for _, p := range pinned {
		if err := u.api.Unpin(r.Context(), p.ID, api.DeleteRequest{UnlessProtected: true}); err != nil {
			return o, err
		}
	}
	o.Text = "Unpinned " + render.Count(len(pinned), "package") + "."
	return o, nil
}

// isLeftOut reports whether a package of a version that has just been pinned is still unpinned, because its push had not finished.
func isLeftOut(p catalog.Package) bool {
	mayBeServed := p.State.Live() && p.State != catalog.StateFailed
	return mayBeServed && p.Pin == "" && !p.IsPullRequest()
}

package webui

import (
	"context"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
)

// Pin describes how much of the version is pinned. It is empty if nothing is.
func (v releaseView) Pin() string { return render.Pins(api.CountPins(v.Pinned, v.Unpinned)) }

// pinRelease pins the good packages of a version, including those that were pushed after the page was loaded.
func (u *UI) pinRelease(r request) (outcome, error) {
	q := releaseRequest(r)
	o := outcome{Next: releasePath(q.Product, q.Version)}
	pending, err := u.findPending(r.Context(), q.Product, q.Version) // first, or a package that becomes good meanwhile would be missed
	if err != nil {
		return o, err
	}
	checked, err := u.api.CheckRelease(r.Context(), q)
	switch {
	case err != nil:
		return o, err
	case checked.Behind != "":
		return o, badInput("Nothing was pinned, because this node's package list may be out of date: %s. Try again.", checked.Behind)
	case len(checked.Pinned)+len(checked.Unpinned) == 0:
		return o, badInput("Nothing was pinned, because this version has no good package.")
	}
	for _, id := range checked.Unpinned {
		if err := u.api.Pin(r.Context(), id, api.DeleteRequest{Reason: r.param("reason")}); err != nil {
			return o, err
		}
	}
	if pending != "" {
		return o, badInput("The good packages are pinned, but package %s is not, because it has no verdict yet. Pin the version again once it has one.", pending)
	}
	o.Text = "Pinned " + render.Count(len(checked.Unpinned), "package") + "."
	if len(checked.Unpinned) == 0 {
		o.Text = "This version was already pinned."
	}
	return o, nil
}

// findPending returns an unpinned package of the version that has no verdict yet, or "" if there is none.
func (u *UI) findPending(ctx context.Context, product, version string) (catalog.PackageID, error) {
	key := catalog.VersionKey(product, version)
	q := api.PackagesQuery{Product: product, Version: "*" + key}
	for {
		page, err := u.api.Packages(ctx, q)
		if err != nil {
			return "", err
		}
		for _, p := range page.Packages {
			sameVersion := p.Product == product && catalog.VersionKey(product, p.Version) == key
			if sameVersion && lacksVerdict(p) && p.Pin == "" {
				return p.ID, nil
			}
		}
		if page.Next == "" {
			return "", nil
		}
		q.Before = catalog.PackageID(page.Next)
	}
}

func lacksVerdict(p catalog.Package) bool {
	return p.State == catalog.StateOpen || p.State == catalog.StateCommitted || p.State == catalog.StateStuck
}

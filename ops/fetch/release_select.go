package fetch

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/ops"
)

// A release contains the packages selected by --product and --version. The good ones are sorted oldest first.
type release struct {
	good    []catalog.Package
	skipped []catalog.Package // failed or without a verdict

	providers []catalog.Package            // from other builds
	neededBy  map[catalog.PackageID]string // why each provider is included

	omitted []string // what is left out on purpose
	lacking []string // what is needed, but not available
}

// A version is the same for all spellings of a product's version.
type version struct{ product, key string }

func versionOf(p catalog.Package) version {
	return version{p.Product, catalog.VersionKey(p.Product, p.Version)}
}

// findRelease lists the packages selected by --product and --version. It fails if none of them is good.
func (o *options) findRelease(ctx context.Context) (r release, _ error) {
	packages, err := o.packagesOfVersions(ctx)
	if err != nil {
		return r, err
	}
	hasRegularBuild := map[version]bool{}
	for _, p := range packages {
		if p.State.Live() && !p.IsPullRequest() {
			hasRegularBuild[versionOf(p)] = true
		}
	}
	for _, p := range packages {
		switch {
		case p.State == catalog.StateTrashed && p.Previous == catalog.StateGood:
			r.omit(p, "is in the trash")
		case !p.State.Live():
		case p.IsPullRequest() && hasRegularBuild[versionOf(p)]:
			r.omit(p, "is a pull request build")
		case p.LeftOut != catalog.NotExcluded:
			r.omit(p, "is not part of the pinned release")
		case p.State == catalog.StateGood:
			r.good = append(r.good, p)
		default:
			r.skipped = append(r.skipped, p)
		}
	}
	slices.Reverse(r.good)
	if len(r.good) == 0 {
		return r, errmsg.New(nil, remedy.Say("see `symkeep package list`"), "product %q has no good package for version %q", o.product, o.version)
	}
	return r, nil
}

func (r *release) omit(p catalog.Package, why string) {
	r.omitted = append(r.omitted, fmt.Sprintf("package %s (%s %s), which %s", p.ID, p.Product, p.Version, why))
}

// packagesOfVersions lists the packages of the selected versions in all their spellings, newest first.
func (o *options) packagesOfVersions(ctx context.Context) (packages []catalog.Package, _ error) {
	query := api.PackagesQuery{Product: o.product}
	if !strings.Contains(o.product+o.version, "*") {
		query.Version = "*" + catalog.VersionKey(o.product, o.version)
	}
	selected := map[version]bool{}
	for p, err := range o.servers.EachPackage(ctx, query) {
		if err != nil {
			return nil, err
		}
		v := versionOf(p)
		if catalog.MatchPattern(o.version, p.Version) || catalog.MatchPattern(catalog.VersionKey(p.Product, o.version), v.key) {
			selected[v] = true
		}
		if p.State != catalog.StatePurged {
			packages = append(packages, p)
		}
	}
	return slices.DeleteFunc(packages, func(p catalog.Package) bool { return !selected[versionOf(p)] }), nil
}

// addProviders adds the packages from other builds that the selected versions need.
func (o *options) addProviders(ctx context.Context, r *release) error {
	var versions []version
	ids, pinned := map[version][]catalog.PackageID{}, map[version]bool{}
	for _, p := range r.good {
		v := versionOf(p)
		if ids[v] == nil {
			versions = append(versions, v)
		}
		ids[v] = append(ids[v], p.ID)
		pinned[v] = pinned[v] || p.Pin != ""
	}
	r.neededBy = map[catalog.PackageID]string{}
	for _, v := range versions {
		needs, err := ops.Send(ctx, &o.servers, (*api.Client).ReleaseNeeds, api.NeedsRequest{Packages: ids[v]})
		if err != nil {
			return err
		}
		for _, file := range needs.Missing {
			r.lacking = append(r.lacking, fmt.Sprintf("symbols for %s in %s %s: they belong to another build that is missing, or that your token cannot read", file, v.product, v.key))
		}
		for _, provider := range needs.Providers {
			reason := fmt.Sprintf("%s %s needs %s", v.product, v.key, provider.File)
			if err := o.addProvider(ctx, r, provider.Package, reason, pinned[v]); err != nil {
				return err
			}
		}
	}
	return nil
}

// addProvider adds a package unless it is already included. An import does not restore recorded dependencies, so the provider of a
// pinned release is exported with a pin.
func (o *options) addProvider(ctx context.Context, r *release, id catalog.PackageID, reason string, pin bool) error {
	p := r.find(id)
	if p == nil {
		status, err := ops.Ask(ctx, &o.servers, func(c *api.Client, ctx context.Context) (api.PackageStatus, error) { return c.Package(ctx, id, 0) })
		if err != nil {
			return err
		}
		if o.noDependencies {
			r.omit(status.Package, "--no-dependencies excludes, although "+reason)
			return nil
		}
		r.providers = append(r.providers, status.Package)
		r.neededBy[id] = reason
		p = &r.providers[len(r.providers)-1]
	}
	if pin && p.Pin == "" {
		p.Pin, p.PinKind = "kept because "+reason, catalog.PinManual
	}
	return nil
}

// find returns an exported package, or nil.
func (r *release) find(id catalog.PackageID) *catalog.Package {
	for _, list := range [][]catalog.Package{r.providers, r.good} {
		for i := range list {
			if list[i].ID == id {
				return &list[i]
			}
		}
	}
	return nil
}

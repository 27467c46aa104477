package ops

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
)

// isProductAndVersion reports whether the arguments are PRODUCT VERSION rather than package IDs.
func isProductAndVersion(args []string) bool {
	if len(args) != 2 {
		return false
	}
	_, firstErr := catalog.ParsePackageID(args[0])
	_, secondErr := catalog.ParsePackageID(args[1])
	return firstErr != nil && secondErr != nil && !isAbbreviatedID(args[0])
}

// changeVersion changes the packages of a version. Except for pins, it works like a filter.
func (b *batch) changeVersion(ctx context.Context, product, version string) error {
	packages, err := b.packagesOfVersion(ctx, product, version)
	if err != nil {
		return err
	}
	if b.what == api.ChangePin {
		return b.pinRelease(ctx, packages)
	}
	var affected []catalog.PackageID
	for _, p := range packages {
		if b.what.Affects(p) {
			affected = append(affected, p.ID)
		}
	}
	if b.what == api.ChangeUnpin {
		return b.selected(ctx, affected)
	}
	var plan api.PackagesPlan
	if len(affected) > 0 {
		request := api.PlanRequest{Change: b.what, Packages: affected, Query: api.PackagesQuery{Product: packages[0].Product}}
		if plan, err = sendLong(ctx, &b.Servers, (*api.Client).PlanPackages, request); err != nil {
			return err
		}
	}
	return b.carryOut(ctx, plan, true)
}

// pinRelease pins a version as a release. It then pins and prints each of its packages.
func (b *batch) pinRelease(ctx context.Context, packages []catalog.Package) error {
	if !slices.ContainsFunc(packages, func(p catalog.Package) bool { return p.State.Live() }) {
		return b.pinAll(ctx, packages)
	}
	product, version := packages[0].Product, packages[0].Version
	request := api.PinReleaseRequest{Product: product, Version: version, By: b.reason.By, Reason: b.reason.Reason}
	pinned, err := Send(ctx, &b.Servers, (*api.Client).PinRelease, request)
	if err != nil {
		return err
	}
	for _, warning := range pinned.Warnings {
		render.Wrap(b.env.Stderr, "warning: ", warning)
	}
	if packages, err = b.packagesOfVersion(ctx, product, version); err != nil {
		return err
	}
	return b.pinAll(ctx, packages)
}

// pinCommit adds the builds of one commit to a pinned release.
func (b *batch) pinCommit(ctx context.Context, args []string, commit string) error {
	if !isProductAndVersion(args) || strings.TrimSpace(commit) == "" {
		return errmsg.New(ErrUsage, remedy.Say("to add a commit to a release, pass PRODUCT VERSION --commit HASH"), "--commit needs a product and a version")
	}
	request := api.PinCommitRequest{Product: strings.TrimSpace(args[0]), Version: strings.TrimSpace(args[1]), Commit: commit}
	added, err := Send(ctx, &b.Servers, (*api.Client).PinCommit, request)
	if err != nil {
		return err
	}
	return Printer{b.env, b.json}.Line(added, "%s", render.Clean(fmt.Sprintf("the release %s %s includes commit %s, with %s",
		request.Product, request.Version, commit, render.Count(len(added.Packages), "package"))))
}

// pinAll pins the good and stuck packages of one version, and warns about deleted ones. It returns a temporary error if a push is
// still in progress and the release does not include it.
func (b *batch) pinAll(ctx context.Context, packages []catalog.Package) error {
	var ids []catalog.PackageID
	var unfinished error
	included := false
	for _, p := range packages {
		switch {
		case p.LeftOut == catalog.ExcludedPullRequest:
			if p.State == catalog.StateGood && p.Pin == "" {
				render.Wrap(b.env.Stderr, "note: ", fmt.Sprintf("the release leaves out a pull request; if you ship it, run `symkeep package pin %s`", p.ID))
			}
		case p.State == catalog.StateGood || p.State == catalog.StateStuck:
			ids = append(ids, p.ID)
		case p.State.Live() && p.Pin != "":
			expired, err := b.hasExpiredFiles(ctx, p)
			if err != nil {
				return err
			}
			if expired {
				render.Wrap(b.env.Stderr, "warning: ", fmt.Sprintf("package %s has failed, and its files have expired", p.ID))
				continue
			}
			included = true
			render.Wrap(b.env.Stderr, "note: ", fmt.Sprintf("the release includes package %s, which is %s, so debuggers do not get its files now", p.ID, render.State(p.State)))
		case p.State == catalog.StateOpen || p.State == catalog.StateCommitted:
			unfinished = errmsg.New(catalog.ErrUnavailable, remedy.Say("run this command again later"),
				"package %s is not pinned, because its push has not finished", p.ID)
		case p.State == catalog.StateTrashed && p.Previous == catalog.StateGood:
			render.Wrap(b.env.Stderr, "warning: ", fmt.Sprintf("a package of this version was deleted; to restore it, run `symkeep package undelete %s`", p.ID))
		}
	}
	if len(ids) == 0 && unfinished == nil && !included {
		return errmsg.New(nil, remedy.Say("see `symkeep package list`"), "%s %s has no good package to pin", packages[0].Product, packages[0].Version)
	}
	if err := b.selected(ctx, ids); err != nil {
		return err
	}
	return unfinished
}

func (b *batch) hasExpiredFiles(ctx context.Context, p catalog.Package) (bool, error) {
	if p.State != catalog.StateFailed {
		return false, nil
	}
	status, err := Ask(ctx, &b.Servers, func(c *api.Client, ctx context.Context) (api.PackageStatus, error) { return c.Package(ctx, p.ID, 0) })
	return status.FilesExpired, err
}

// packagesOfVersion lists the packages of a product version, and fails if there are none. Like the release check, it treats 1.0 and
// v1.0 as the same version.
func (s *Servers) packagesOfVersion(ctx context.Context, product, version string) (found []catalog.Package, err error) {
	product, version = strings.TrimSpace(product), strings.TrimSpace(version)
	if product == "" || version == "" {
		return nil, Usage("PRODUCT and VERSION must not be empty")
	}
	found, err = Ask(ctx, s, func(c *api.Client, ctx context.Context) ([]catalog.Package, error) {
		return c.PackagesOfVersion(ctx, product, version)
	})
	switch {
	case err != nil || len(found) > 0:
		return found, err
	case strings.Contains(product+version, "*"):
		return nil, errmsg.New(ErrUsage, remedy.Say("to select packages with *, use --product and --version"), "PRODUCT and VERSION cannot contain wildcards")
	}
	return nil, errmsg.New(nil, remedy.Say("see `symkeep package list`"), "no package found for product %.80q and version %.80q", product, version)
}

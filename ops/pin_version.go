package ops

import (
	"context"
	"fmt"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
)

// isProductAndVersion reports whether the arguments are PRODUCT VERSION rather than package IDs.
func isProductAndVersion(args []string) bool {
	if len(args) != 2 {
		return false
	}
	_, err := catalog.ParsePackageID(args[0])
	return err != nil && !isAbbreviatedID(args[0])
}

// pinOrUnpinVersion pins or unpins all packages of a version.
func (b *batch) pinOrUnpinVersion(ctx context.Context, product, version string) error {
	packages, err := b.packagesOfVersion(ctx, strings.TrimSpace(product), strings.TrimSpace(version))
	if err != nil {
		return err
	}
	if b.what == api.ChangePin {
		return b.pinAll(ctx, packages)
	}
	var pinned []catalog.PackageID
	for _, p := range packages {
		if p.Pin != "" {
			pinned = append(pinned, p.ID)
		}
	}
	return b.selected(ctx, pinned)
}

// pinAll pins the good and stuck packages of one version, skips failed ones, and warns about deleted ones. It returns a temporary
// error if a push is still in progress, because that package remains unprotected.
func (b *batch) pinAll(ctx context.Context, packages []catalog.Package) error {
	var ids []catalog.PackageID
	var unfinished error
	for _, p := range packages {
		switch {
		case p.State == catalog.StateGood || p.State == catalog.StateStuck:
			ids = append(ids, p.ID)
		case p.State == catalog.StateOpen || p.State == catalog.StateCommitted:
			unfinished = fmt.Errorf("package %s is not pinned, because its push has not finished; run this command again later: %w", p.ID, catalog.ErrUnavailable)
		case p.State == catalog.StateTrashed && p.Previous == catalog.StateGood:
			render.Wrap(b.env.Stderr, "warning: ", fmt.Sprintf("a package of this version was deleted; to restore it, run `symkeep package undelete %s`", p.ID))
		}
	}
	if len(ids) == 0 && unfinished == nil {
		return fmt.Errorf("%s %s has no good package to pin: see `symkeep package list`", packages[0].Product, packages[0].Version)
	}
	if err := b.selected(ctx, ids); err != nil {
		return err
	}
	return unfinished
}

// packagesOfVersion lists the packages of a product version, and fails if there are none. Like the release check, it treats 1.0 and
// v1.0 as the same version.
func (s *Servers) packagesOfVersion(ctx context.Context, product, version string) (found []catalog.Package, err error) {
	if product == "" || version == "" {
		return nil, Usage("PRODUCT and VERSION must not be empty")
	}
	key := catalog.VersionKey(product, version)
	for p, err := range s.EachPackage(ctx, api.PackagesQuery{Product: product, Version: "*" + key}) {
		if err != nil {
			return nil, err
		}
		if p.Product == product && catalog.VersionKey(product, p.Version) == key {
			found = append(found, p)
		}
	}
	switch {
	case len(found) > 0:
		return found, nil
	case strings.Contains(product+version, "*"):
		return nil, Usage("to select packages with *, use --product and --version")
	}
	return nil, fmt.Errorf("no package found for product %.80q and version %.80q: see `symkeep package list`", product, version)
}

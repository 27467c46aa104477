package view

import (
	"bytes"
	"context"
	"encoding/binary"
	"slices"
	"strings"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/raftfsm/schema"
)

// Dependencies returns the recorded dependencies of a version, given as a catalog.VersionKey. It ignores the scope.
func (views Views) Dependencies(product, version string) (all []catalog.Dependency, err error) {
	err = views.eachReleaseRow(schema.ReleaseKey(schema.ReleaseDependency, product, version), func(_, v []byte) {
		all = append(all, schema.DecodeDependency(v))
	})
	return all, err
}

// VersionsWithDependencies returns the keys of the versions that have recorded dependencies, by product. It ignores the scope.
func (views Views) VersionsWithDependencies() (map[string][]string, error) {
	versions, _, err := views.recordedAfter(0)
	return versions, err
}

// recordedAfter returns the versions that recorded a dependency after a log index, and the index up to which that list is complete.
func (views Views) recordedAfter(index uint64) (versions map[string][]string, latest uint64, err error) {
	versions, latest = map[string][]string{}, index
	prefix := schema.ReleaseKey(schema.ReleaseDependencyIndex)
	err = views.viewReleases(func(b *bolt.Bucket) {
		c := b.Cursor()
		k, v := c.Seek(prefix)
		if !bytes.Equal(k, prefix) || binary.BigEndian.Uint64(v) <= index {
			return
		}
		latest = binary.BigEndian.Uint64(v)
		for k, v = c.Next(); bytes.HasPrefix(k, prefix); k, v = c.Next() {
			if binary.BigEndian.Uint64(v) > index {
				fields := strings.Split(string(k), "\x00")
				product, version := fields[1], fields[2]
				versions[product] = append(versions[product], version)
			}
		}
	})
	return versions, latest, err
}

// dependencyModules returns the modules that a version depends on.
func (views Views) dependencyModules(product, version string) (modules []symid.Module, err error) {
	dependencies, err := views.Dependencies(product, version)
	for _, d := range dependencies {
		for _, key := range d.Keys {
			modules = key.AppendAssigned(key.AppendModules(modules, false))
		}
	}
	slices.Sort(modules)
	return slices.Compact(modules), err
}

// dependencyHolders contains a placeholder for each version with dependencies, by product and version key. The placeholder
// collects the needs once, however many packages the version has.
type dependencyHolders map[string]map[string]*dependencyHolder

type dependencyHolder struct {
	goodPackage
	modules []symid.Module
}

// A productModule is a module that a product depends on. The product matters, because it decides which readers need the module.
type productModule struct {
	product string
	module  symid.Module
}

// wantDependencies adds the recorded dependencies to n.wants.
func (n *Needs) wantDependencies(ctx context.Context, views Views) (dependencyHolders, error) {
	products, err := views.VersionsWithDependencies()
	if err != nil {
		return nil, err
	}
	holders := dependencyHolders{}
	for product, versions := range products {
		holders[product] = map[string]*dependencyHolder{}
		for _, version := range versions {
			if err := ctx.Err(); err != nil {
				return nil, err
			}
			modules, err := views.dependencyModules(product, version)
			if err != nil {
				return nil, err
			}
			holder := &dependencyHolder{goodPackage{product: product}, modules}
			holders[product][version] = holder
			for _, m := range modules {
				n.wants = append(n.wants, want{m, &holder.goodPackage})
			}
		}
	}
	return holders, nil
}

// shareDependencies passes the needs of each version on to all its good packages.
func (n *Needs) shareDependencies(ctx context.Context, views Views, holders dependencyHolders) error {
	n.protected = map[productModule]bool{}
	for product, versions := range holders {
		atRisk := false
		for _, holder := range versions {
			holder.sortNeeds()
			atRisk = atRisk || len(holder.needs) > 0
		}
		if !atRisk {
			continue
		}
		for row, err := range views.EachPackage(ctx, PackageFilter{Product: product, State: catalog.StateGood}, "") {
			if err != nil {
				return err
			}
			holder := versions[catalog.VersionKey(product, row.Version)]
			if holder == nil || row.Product != product { // the filter treats * in a name as a wildcard
				continue
			}
			p := n.byID[row.ID]
			if p == nil { // a deletionTracer reads only the packages with related files
				p = &goodPackage{id: row.ID, product: product, doomed: n.doomed(row.ID)}
				n.byID[row.ID] = p
				n.packages = append(n.packages, p)
			}
			p.dependencies = holder.needs
			if !p.doomed {
				for _, m := range holder.modules {
					n.protected[productModule{product, m}] = true
				}
				holder.modules = nil // one kept package of the version is enough
			}
		}
	}
	return nil
}

// AffectedByDependencies reports whether a dependency that was recorded after a log index may need a package that n.Providers
// does not keep. It also returns the index up to which it has checked.
func (views Views) AffectedByDependencies(n *Needs, after uint64) (affected bool, checked uint64, err error) {
	products, checked, err := views.recordedAfter(after)
	if err != nil {
		return false, after, err
	}
	for product, versions := range products {
		for _, version := range versions {
			affected, err = views.hasDependencyAtRisk(n, product, version)
			if affected || err != nil {
				return affected, after, err
			}
		}
	}
	return false, checked, nil
}

// hasDependencyAtRisk reports whether a version depends on a file of a doomed package that no kept version protects yet.
func (views Views) hasDependencyAtRisk(n *Needs, product, version string) (bool, error) {
	modules, err := views.dependencyModules(product, version)
	unprotected := func(m symid.Module) bool { return n.isAtRisk(m) && !n.protected[productModule{product, m}] }
	return slices.ContainsFunc(modules, unprotected), err
}

package deletion

import (
	"cmp"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
)

// isUsefulToRelease reports whether a release would lose files with one of its packages. It loses none if they have expired already,
// or if a deleted package was pushed again.
func (p *Plan) isUsefulToRelease(pkg catalog.Package) (bool, error) {
	switch pkg.State {
	case catalog.StateFailed:
		return p.fsm.HasFiles(pkg.ID)
	case catalog.StateTrashed:
		return p.hasUniqueFile(pkg)
	}
	return true, nil
}

// hasUniqueFile reports whether a package contains a file that no good package of its release contains.
func (p *Plan) hasUniqueFile(pkg catalog.Package) (bool, error) {
	others, err := p.fsm.PackagesOfVersion(pkg.Product, catalog.VersionKey(pkg.Product, pkg.Version))
	if err != nil {
		return false, err
	}
	unique := map[namedFile]bool{}
	if err := p.eachFile(pkg.ID, func(f namedFile) { unique[f] = true }); err != nil {
		return false, err
	}
	for _, other := range others {
		if len(unique) == 0 || other.State != catalog.StateGood {
			continue
		}
		exclusion, err := p.pins.Exclusion(other)
		if err != nil {
			return false, err
		}
		if exclusion != catalog.NotExcluded {
			continue
		}
		p.replacements[other.ID] = true
		if err := p.eachFile(other.ID, func(f namedFile) { delete(unique, f) }); err != nil {
			return false, err
		}
	}
	return len(unique) > 0, nil
}

// A namedFile includes the name, because it is part of the keys that debuggers request.
type namedFile struct {
	name   string
	digest catalog.Digest
}

func (p *Plan) eachFile(id catalog.PackageID, visit func(namedFile)) error {
	const pageSize = 500
	for after := -1; ; {
		files, err := p.fsm.Files(id, after, pageSize)
		if err != nil || len(files) == 0 {
			return err
		}
		for _, f := range files {
			visit(namedFile{cmp.Or(f.Source, symid.BaseName(f.Path)), f.SHA256})
			after = f.No
		}
	}
}

// IsHeld reports whether a protected package stays in the trash beyond the usual time if it is deleted by ID.
func (d *Decision) IsHeld() bool { return d.Protected() && d.state != catalog.StateFailed }

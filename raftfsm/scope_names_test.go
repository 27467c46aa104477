package raftfsm_test

import (
	"testing"

	"symkeep/internal/catalog"
	"symkeep/raftfsm"
	"symkeep/raftfsm/view"
)

func TestScopeHidesNamesAndPackages(t *testing.T) {
	w := nightlyCatalog(t, raftfsm.MaxFeature, 2, 1)
	p, err := w.fsm.Package(pkg(1))
	if err != nil {
		t.Fatal(err)
	}
	for product, visible := range map[string]bool{p.Product: true, "other": false} {
		scoped := w.fsm.Within(catalog.Scope{Products: []string{product}})
		names, _, err := scoped.NamesWith("", 10)
		if err != nil || (len(names) > 0) != visible {
			t.Errorf("file names for a reader of %s = %q, %v", product, names, err)
		}
		packages, _, err := scoped.Packages(view.PackageFilter{}, "", 10)
		if err != nil || (len(packages) > 0) != visible {
			t.Errorf("packages for a reader of %s = %+v, %v", product, packages, err)
		}
	}
}

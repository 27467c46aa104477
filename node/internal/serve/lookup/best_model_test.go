package lookup_test

import (
	"slices"

	"symkeep/internal/catalog"
	"symkeep/node/nodetest/partstest"
)

// This file is the whole model of the rule for shared ids. TestBestFile compares a server with it.

// A build is one file of a module.
type build struct {
	partstest.File
	module  int
	quality map[string]int // for each path that it answers; higher is better
}

// A modelPackage has one file.
type modelPackage struct {
	*build
	id      catalog.PackageID
	product string
	token   catalog.Limit
	good    bool
	guest   map[string]bool // by path
}

type bestModel struct {
	packages []*modelPackage
	order    map[int][]string // of the products, for each module
}

func (m *bestModel) has(product string, module int) bool {
	return slices.ContainsFunc(m.packages, func(p *modelPackage) bool { return p.good && p.product == product && p.module == module })
}

// owner returns the first product that still has a module.
func (m *bestModel) owner(module int) string {
	return m.order[module][slices.IndexFunc(m.order[module], func(product string) bool { return m.has(product, module) })]
}

// admit makes a package good. A product without the module loses its place with the next push. A file is a guest if its token
// must not change the owner, unless readers without a limit get the same bytes already.
func (m *bestModel) admit(p *modelPackage, undeleted bool, servedAlready func(path string) bool) {
	order := m.order[p.module]
	if !undeleted || !slices.Contains(order, p.product) {
		order = slices.DeleteFunc(order, func(product string) bool { return !m.has(product, p.module) })
	}
	if !slices.Contains(order, p.product) {
		order = append(order, p.product)
	}
	m.order[p.module], p.good, p.guest = order, true, map[string]bool{}
	for path := range p.quality {
		p.guest[path] = p.token.Excludes(m.owner(p.module)) && !servedAlready(path)
	}
}

// best returns the best files that a reader may get: those of its products, but no guest if it reads the owner.
func (m *bestModel) best(reader catalog.Limit, path string) (files []*build, quality int) {
	for _, p := range m.packages {
		if !p.good || p.quality[path] < max(1, quality) || reader.Excludes(p.product) {
			continue
		}
		if owner := m.owner(p.module); p.guest[path] && p.token.Excludes(owner) && !reader.Excludes(owner) {
			continue
		}
		if p.quality[path] > quality {
			files, quality = nil, p.quality[path]
		}
		files = append(files, p.build)
	}
	return files, quality
}

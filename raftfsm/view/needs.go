package view

import (
	"cmp"
	"context"
	"slices"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
)

// A Need says that a package needs a file of another package.
type Need struct {
	Package  catalog.PackageID
	Provider catalog.PackageID
	Name     string // base name of the file in the provider
	Sources  bool   // the package needs the source files of this file
	More     bool   // set by Losses if the package loses other files, too
}

// Needs has the files that good packages need, and that debuggers would no longer get if some packages were deleted.
//
// A package needs all files of its modules (symid.Module), their sources, and its dwz files. A file is not lost if a package that
// stays serves the same key with as much debug information, to each reader of the package. A package also needs the modules
// that are recorded as dependencies of its version.
type Needs struct {
	packages []*goodPackage // oldest first
	byID     map[catalog.PackageID]*goodPackage
	wants    []want         // by module
	atRisk   []symid.Module // of all risks, also if no package wants them; sorted

	protected map[productModule]bool // recorded dependencies of versions that are not doomed

	doomed  func(catalog.PackageID) bool
	certain bool            // all doomed packages will be deleted, so the caller does not use Providers
	closed  bool            // readers have limits, or need tokens
	limits  []catalog.Limit // of readers
}

func (views Views) newNeeds(doomed func(catalog.PackageID) bool) (*Needs, error) {
	limits, err := views.ReaderLimits()
	return &Needs{byID: map[catalog.PackageID]*goodPackage{}, doomed: doomed, limits: limits, closed: len(limits) > 0 || views.head().Settings.Access.Debuggers}, err
}

// A goodPackage has the facts about a package that Needs uses.
type goodPackage struct {
	id             catalog.PackageID
	product        string
	token, verdict uint64
	limit          string // catalog.Limit, as the bucket of visible packages has it
	doomed         bool
	sources        *sourceSet    // nil if it has no source files
	lacksSources   bool          // it has some source files, but not all that its debug information names
	files          []fileSummary // by number, without source files
	needs          []*risk
	dependencies   []*risk // needs of its version; the packages of a version share the slice
	provides       *risk   // the latest risk for which it is a provider
}

func (p *goodPackage) ownNeeds() []*risk { return p.needs }
func (p *goodPackage) allNeeds() []*risk { return slices.Concat(p.needs, p.dependencies) }

// sortNeeds puts files with one provider first, because that provider may have other needed files, too.
func (p *goodPackage) sortNeeds() {
	slices.SortStableFunc(p.needs, func(a, b *risk) int { return len(a.providers) - len(b.providers) })
}

// A want says that a package has a file of a module, or a link to one.
type want struct {
	module symid.Module
	pkg    *goodPackage
}

// A risk is a file, or its sources, that only doomed packages provide. Any one provider is enough.
type risk struct {
	name      string
	sources   bool
	providers []*goodPackage // the best first
}

// Needs finds out what the good packages would lose if the cluster deleted those for which doomed returns true. It reads the whole
// catalog in several short transactions, and ignores packages that become good meanwhile: see Affected.
func (views Views) Needs(ctx context.Context, doomed func(catalog.PackageID) bool) (*Needs, error) {
	n, err := views.newNeeds(doomed)
	if err != nil {
		return nil, err
	}
	return n.scan(ctx, views)
}

func (n *Needs) scan(ctx context.Context, views Views) (*Needs, error) {
	if err := n.readPackages(ctx, views); err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(n.packages, func(p *goodPackage) bool { return p.doomed }) {
		return n, nil
	}
	if err := n.readFiles(ctx, views); err != nil {
		return nil, err
	}
	if err := n.readFindings(ctx, views); err != nil {
		return nil, err
	}
	if err := n.eachKey(ctx, views, n.addWants); err != nil {
		return nil, err
	}
	if err := n.findRisks(ctx, views); err != nil {
		return nil, err
	}
	return n, nil
}

// findRisks finds the files that only doomed packages provide, and the packages that need them. Unlike the earlier steps of scan,
// its result depends on which packages are doomed.
func (n *Needs) findRisks(ctx context.Context, views Views) error {
	holders, err := n.wantDependencies(ctx, views)
	if err != nil {
		return err
	}
	n.sortWants()
	if err := n.eachKey(ctx, views, n.addRisks); err != nil {
		return err
	}
	if err := n.shareDependencies(ctx, views, holders); err != nil {
		return err
	}
	n.sortNeeds()
	return nil
}

func (n *Needs) sortWants() {
	slices.SortFunc(n.wants, func(a, b want) int { return cmp.Compare(a.module, b.module) })
}

func (n *Needs) sortNeeds() {
	slices.Sort(n.atRisk)
	for _, p := range n.packages {
		p.sortNeeds()
	}
}

func (n *Needs) addWants(_ *bolt.Tx, key symid.Key, offers []offer) {
	var room [4]symid.Module
	for _, o := range offers {
		for _, m := range key.AppendAssigned(o.appendModules(room[:0], key)) {
			n.wants = append(n.wants, want{m, o.pkg})
		}
	}
}

// addRisks records what debuggers would no longer get for one key.
func (n *Needs) addRisks(tx *bolt.Tx, key symid.Key, offers []offer) {
	if !slices.ContainsFunc(offers, func(o offer) bool { return o.pkg.doomed }) {
		return
	}
	slices.SortFunc(offers, func(a, b offer) int { // the order of better
		return cmp.Or(cmp.Compare(b.rank, a.rank), cmp.Compare(a.pkg.verdict, b.pkg.verdict))
	})
	for _, reader := range n.readersOf(tx, key.Index(), offers) {
		if readable := n.offersFor(tx, key.Index(), reader, offers); len(readable) > 0 {
			n.addRisksOf(reader, key, readable)
		}
	}
}

// addRisksOf is addRisks for one reader, with the offers that it may get.
func (n *Needs) addRisksOf(reader catalog.Limit, key symid.Key, offers []offer) {
	wanted := offers[0].quality // with hasSources, the file itself may contain sources or their URLs
	if offers[0].pkg.sources != nil {
		wanted &^= hasSources
	}
	if key.Kind == symid.KindBuildID && key.Artifact == symid.Executable && wanted&hasLines != 0 {
		n.addRisk(reader, key, fileProviders(offers, 0), false) // the debug information of this program has its own key
		return
	}
	n.addRisk(reader, key, fileProviders(offers, wanted), false)
	for _, providers := range sourceProviders(offers) {
		n.addRisk(reader, key, providers, true)
	}
}

// fileProviders returns the doomed offers with the wanted qualities, unless the offer that debuggers would get instead has them.
func fileProviders(offers []offer, wanted qualities) (providers []offer) {
	for _, o := range offers {
		enough := o.quality&wanted == wanted
		switch {
		case o.pkg.doomed && enough:
			providers = append(providers, o)
		case o.pkg.doomed:
		case enough:
			return nil
		default:
			return providers
		}
	}
	return providers
}

// addRisk adds a risk to the needs of each package of a reader that wants the module of the file.
func (n *Needs) addRisk(reader catalog.Limit, key symid.Key, providers []offer, sources bool) {
	if len(providers) == 0 {
		return
	}
	r := &risk{name: string(providers[0].name), sources: sources}
	for _, o := range providers {
		r.providers, o.pkg.provides = append(r.providers, o.pkg), r
	}
	first := len(n.atRisk)
	n.atRisk = providers[0].appendModules(n.atRisk, key)
	for _, m := range n.atRisk[first:] {
		i, _ := slices.BinarySearchFunc(n.wants, m, func(w want, m symid.Module) int { return cmp.Compare(w.module, m) })
		for ; i < len(n.wants) && n.wants[i].module == m; i++ {
			if p := n.wants[i].pkg; p.provides != r && !reader.Excludes(p.product) && (len(p.needs) == 0 || p.needs[len(p.needs)-1] != r) {
				p.needs = append(p.needs, r)
			}
		}
	}
}

func (r *risk) need(by *goodPackage) Need {
	return Need{Package: by.id, Provider: r.providers[0].id, Name: r.name, Sources: r.sources}
}

// Losses returns one lost file for each package that stays and would lose something, the newest package first.
func (n *Needs) Losses() (losses []Need) {
	for _, p := range slices.Backward(n.packages) {
		needs := p.allNeeds()
		if p.doomed || len(needs) == 0 {
			continue
		}
		first := max(0, slices.IndexFunc(needs, func(r *risk) bool { return !r.sources }))
		loss := needs[first].need(p)
		loss.More = slices.ContainsFunc(needs, func(r *risk) bool { return r.name != loss.Name || r.sources != loss.Sources })
		losses = append(losses, loss)
	}
	return losses
}

// Providers returns the doomed packages that have to stay, so that no package that stays loses anything. This includes the needs of
// the providers themselves.
func (n *Needs) Providers() map[catalog.PackageID]Need {
	saved := map[catalog.PackageID]Need{}
	// Recorded dependencies come second, so that they only ever add to the packages that are kept without them.
	n.saveProviders(saved, (*goodPackage).ownNeeds)
	n.saveProviders(saved, (*goodPackage).allNeeds)
	return saved
}

func (n *Needs) saveProviders(saved map[catalog.PackageID]Need, needsOf func(*goodPackage) []*risk) {
	isSaved := func(p *goodPackage) bool { _, ok := saved[p.id]; return ok }
	covered := map[*risk]bool{}
	queue := slices.DeleteFunc(slices.Clone(n.packages), func(p *goodPackage) bool { return p.doomed && !isSaved(p) })
	for ; len(queue) > 0; queue = queue[1:] {
		for _, r := range needsOf(queue[0]) {
			if best := r.providers[0]; !covered[r] && !slices.ContainsFunc(r.providers, isSaved) {
				saved[best.id], queue = r.need(queue[0]), append(queue, best)
			}
			covered[r] = true
		}
	}
}

func (n *Needs) isAtRisk(m symid.Module) bool {
	_, found := slices.BinarySearch(n.atRisk, m)
	return found
}

// Affected reports whether a package that became good after Needs began may need a file of a doomed package.
func (views Views) Affected(n *Needs, id catalog.PackageID) (bool, error) {
	p, err := views.Package(id)
	if err != nil {
		return false, err
	}
	for after := -1; ; {
		files, err := views.Files(id, after, eachPage)
		if err != nil {
			return false, err
		}
		if len(files) == 0 {
			return views.hasDependencyAtRisk(n, p.Product, catalog.VersionKey(p.Product, p.Version))
		}
		for _, f := range files {
			after = f.No
			if slices.ContainsFunc(modulesOf(f), n.isAtRisk) {
				return true, nil
			}
		}
	}
}

// modulesOf returns the modules that a package wants because of one file.
func modulesOf(f catalog.File) (modules []symid.Module) {
	keys := f.Keys
	for _, finding := range f.Findings {
		keys = append(keys, finding.NeededKeys()...)
	}
	for _, k := range keys {
		modules = k.AppendAssigned(k.AppendModules(modules, f.Kind == catalog.KindPE))
	}
	for _, ids := range f.IDs {
		if id, err := symid.ParseDebugID(ids.DebugID); err == nil {
			modules = append(modules, id.Module())
		}
	}
	return modules
}

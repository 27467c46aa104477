package releases

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/sys/sleep"
	"symkeep/node/cluster"
	"symkeep/raftfsm"
	"symkeep/raftfsm/schema"
)

// The lasting gaps of a version follow from the programs and the lasting gaps of its baselines. The catalog records them, so that a
// check reads no older version, and so that they outlive the packages. A check computes what is not recorded yet.

const (
	recordPause     = 30 * time.Second
	maxDistance     = 1000      // in versions, over which a late push reaches a version that follows it directly
	maxLastingBytes = 180 << 10 // of one version, as JSON; it has to fit into a command
	recordedAtOnce  = 10        // versions

	// afterDeletion limits the time for the gaps that a deletion causes. In an old version, these may reach years of later ones.
	afterDeletion = 3 * time.Second
)

// A ledger has the lasting gaps of a product.
type ledger struct {
	fsm        *raftfsm.FSM
	product    string
	start      uint64 // as in schema.ProductRow
	seen       uint64 // log index; 0 if the catalog is current
	unrecorded map[string][]catalog.LastingGap
	order      []string            // keys of unrecorded, baselines before their descendants
	baselines  []catalog.Baselines // that are not recorded yet
}

func (l *ledger) gapsOf(version string) ([]catalog.LastingGap, error) {
	if gaps, ok := l.unrecorded[version]; ok {
		return gaps, nil
	}
	return l.fsm.LastingGaps(l.product, version)
}

// isHistory reports whether a version is older than the feature level, so that it starts no lasting gap.
func (l *ledger) isHistory(v *version) bool { return v.pushes[0].opened < l.start }

// openLedger computes the effect of the verdicts that are not recorded yet. It also computes the version stale, unless that is empty.
func (s *Service) openLedger(ctx context.Context, name, stale string) (*ledger, error) {
	row, err := s.fsm.ProductRow(name)
	l := &ledger{fsm: s.fsm, product: name, start: row.Start, unrecorded: map[string][]catalog.LastingGap{}}
	if err != nil || row.Start == 0 || name == catalog.SystemProduct {
		return l, err
	}
	seen, changed := s.fsm.AppliedIndex(), map[string]bool{}
	var next selection
	err = s.withLineage(ctx, name, func(versions *lineage) {
		p := versions.product
		if p.verdict <= row.Recorded && stale == "" {
			return
		}
		first := len(p.versions)
		for _, e := range p.pushes {
			if e.verdict > row.Recorded || e.isGood() && e.version.name == stale {
				changed[e.version.name], first = true, min(first, p.position(e.version))
			}
		}
		l.seen = seen
		l.baselines = versions.unrecorded(row.Recorded)
		next = l.nextAffected(versions, first, changed)
	})
	for err == nil && next != nil {
		v := &next[0]
		if err = s.update(ctx, l, next); err != nil {
			break
		}
		if _, differs := l.unrecorded[v.name]; differs {
			changed[v.name] = true
		}
		next = nil
		err = s.withLineage(ctx, name, func(versions *lineage) {
			if v.fixed != nil {
				next = versions.nextFixed(versions.byName[v.name].firstGood()+1, changed)
				return
			}
			at, found := slices.BinarySearchFunc(versions.product.versions, v, compareVersions)
			if found {
				at++
			}
			next = l.nextAffected(versions, at, changed)
		})
	}
	return l, err
}

// nextAffected returns the next version that has changed, or whose baseline has, or else nil. Baselines have to come before their
// descendants, so it first searches the versions without fixed baselines from a position on, and then the others by age.
func (l *ledger) nextAffected(versions *lineage, from int, changed map[string]bool) selection {
	hasChanged := func(v *version) bool { return changed[v.name] }
	for i, v := range versions.product.versions[from:] {
		if i > maxDistance && !hasChanged(v) || l.isHistory(v) || !v.isGood() || len(v.pushes) > maxPackages {
			continue
		}
		entry := versions.byName[v.name]
		if versions.isFixed(entry) {
			continue
		}
		baselines := versions.product.baselines(v, func(o *version) bool {
			return o.isGood() && versions.precedes(versions.byName[o.name], entry)
		})
		if hasChanged(v) || slices.ContainsFunc(baselines, hasChanged) {
			return newSelection(v, baselines)
		}
	}
	oldest := uint64(math.MaxUint64)
	for name := range changed {
		if v := versions.byName[name]; v != nil {
			oldest = min(oldest, v.firstGood())
		}
	}
	return versions.nextFixed(oldest, changed)
}

// nextFixed is nextAffected for the versions with fixed baselines that became good at or after a log index.
func (l *lineage) nextFixed(index uint64, changed map[string]bool) selection {
	hasChanged := func(name string) bool { return changed[name] }
	for _, v := range l.since(index) {
		if !l.isFixed(v) || !v.isGood() {
			continue
		}
		if hasChanged(v.name) || slices.ContainsFunc(l.fixedBaselines(v).Compared, hasChanged) {
			return l.selection(l.product.byName[v.name])
		}
	}
	return nil
}

// update computes the lasting gaps of the first version of a selection.
func (s *Service) update(ctx context.Context, l *ledger, selected selection) error {
	done, err := s.awaitTurn(ctx)
	if err != nil {
		return err
	}
	defer done()
	v, alone := selected[0], len(selected) == 1
	if !alone && l.isHistory(&selected[1]) { // it may lack programs of the other baselines
		selected = selected[:2]
	}
	selected = slices.DeleteFunc(slices.Clone(selected), func(b version) bool { return b.name != v.name && b.isAside(&v) })
	all, err := s.loadAll(ctx, selected, l)
	if errors.Is(err, errTooLarge) { // the check reports that
		return nil
	}
	if err != nil {
		return err
	}
	r, recorded := all[0], all[0].lasting
	if alone && len(recorded) == 0 {
		if r.lasting, err = l.ofDeleted(&v); err != nil {
			return err
		}
	}
	gaps, cut := fitLasting(r.compareWith(all[1:], r.programs).lasting(r))
	if !slices.Equal(gaps, recorded) {
		l.unrecorded[v.name], l.order = gaps, append(l.order, v.name)
		if cut > 0 {
			s.log.Warn("too many missing binaries to record for later release checks", "product", l.product, "version", v.name, "skipped", cut)
		}
	}
	return nil
}

// ofDeleted returns the gaps that a version inherits if all lower versions are deleted.
func (l *ledger) ofDeleted(v *version) ([]catalog.LastingGap, error) {
	if v.fixed != nil {
		return l.gapsOf(v.fixed.Deleted)
	}
	names, err := l.fsm.VersionsWithGaps(l.product)
	var highest version
	for _, name := range names {
		r := parseRank(name)
		if r.isComparable(v.rank) && r.channel == v.channel && r.compare(v.rank) < 0 && r.compare(highest.rank) > 0 {
			highest = version{name: name, rank: r}
		}
	}
	if err != nil || highest.name == "" {
		return nil, err
	}
	return l.gapsOf(highest.name)
}

// fitLasting sorts gaps and cuts them to maxLastingBytes. It prefers one gap of each platform, and then those of high versions.
func fitLasting(gaps []catalog.LastingGap) (kept []catalog.LastingGap, cut int) {
	ranks := map[string]rank{}
	for _, g := range gaps {
		if _, ok := ranks[g.Version]; !ok {
			ranks[g.Version] = parseRank(g.Version)
		}
	}
	slices.SortStableFunc(gaps, func(a, b catalog.LastingGap) int {
		return cmp.Or(ranks[b.Version].compare(ranks[a.Version]), cmp.Compare(a.System, b.System), cmp.Compare(a.Arch, b.Arch), cmp.Compare(a.Path, b.Path))
	})
	var first, rest []catalog.LastingGap
	seen := map[platform]bool{}
	for _, g := range gaps {
		if on := (platform{g.System, g.Arch}); seen[on] {
			rest = append(rest, g)
		} else {
			seen[on], first = true, append(first, g)
		}
	}
	kept = fitting(append(first, rest...), maxLastingBytes)
	return kept, len(gaps) - len(kept)
}

// fitting returns the longest beginning of a list whose JSON has at most a size.
func fitting[T catalog.LastingGap | catalog.Acceptance | catalog.Baselines | catalog.InventoryEntry | catalog.Dependency](list []T, size int) []T {
	for i, e := range list {
		if size -= len(schema.MustJSON(e)) + 1; size < 0 {
			return list[:i]
		}
	}
	return list
}

// record writes the baselines and lasting gaps of a product to the catalog. It begins with the highest version, because after an interruption
// openLedger would stop at a lower version that is recorded.
func (s *Service) record(ctx context.Context, product, stale string) error {
	l, err := s.openLedger(ctx, product, stale)
	if err != nil || l.seen == 0 {
		return err
	}
	if err := s.recordBaselines(ctx, product, l.baselines); err != nil {
		return err
	}
	cmd := raftfsm.RecordGaps{Product: product, Seen: l.seen}
	for _, name := range slices.Backward(l.order) {
		if len(cmd.Versions) == recordedAtOnce || len(cmd.Versions) > 0 && !slices.Equal(cmd.Gaps, l.unrecorded[name]) {
			if _, err := s.cluster.Propose(ctx, cmd); err != nil {
				return err
			}
			cmd.Versions = nil
		}
		cmd.Versions, cmd.Gaps = append(cmd.Versions, name), l.unrecorded[name]
	}
	cmd.Last = true
	_, err = s.cluster.Propose(ctx, cmd)
	return err
}

// Lead records lasting gaps until ctx ends. It runs on the leader.
func (s *Service) Lead(ctx context.Context) error {
	var recorded uint64
	for sleep.For(ctx, recordPause) {
		seen := s.fsm.AppliedIndex()
		var names []string
		err := s.withProducts(ctx, func(products map[string]*product) error {
			for name, p := range products {
				if p.verdict > recorded {
					names = append(names, name)
				}
			}
			return nil
		})
		for _, name := range names {
			err = cmp.Or(err, s.record(ctx, name, ""))
		}
		if err == nil {
			recorded = seen
		} else if ctx.Err() == nil {
			s.log.Warn("could not record release gaps", "err", err)
		}
	}
	return nil
}

// Deleter returns the client for the parts that delete packages. It first records whatever can be derived only while the package exists.
func (s *Service) Deleter() cluster.Client { return deleter{s.cluster, s} }

type deleter struct {
	cluster.Client
	s *Service
}

// Propose implements cluster.Client.
func (d deleter) Propose(ctx context.Context, cmd raftfsm.Command) (raftfsm.Result, error) {
	var id catalog.PackageID
	byRule := false
	switch c := cmd.(type) {
	case raftfsm.DeletePackage:
		id, byRule = c.Package, c.Rules != ""
	case raftfsm.PurgePackage:
		id = c.Package
	case raftfsm.UndeletePackage:
		return d.undelete(ctx, c)
	default:
		return d.Client.Propose(ctx, cmd)
	}
	p, err := d.s.fsm.Package(id)
	if err != nil || p.State != catalog.StateGood {
		return d.Client.Propose(ctx, cmd)
	}
	if err := d.s.record(ctx, p.Product, ""); err != nil {
		return raftfsm.Result{}, err
	}
	if byRule {
		if err := d.s.recordInventory(ctx, p); err != nil {
			return raftfsm.Result{}, err
		}
	}
	res, err := d.Client.Propose(ctx, cmd)
	if err == nil && !byRule { // the rest of the version may have a gap now
		ctx, cancel := context.WithTimeout(ctx, afterDeletion)
		defer cancel()
		if err := d.s.record(ctx, p.Product, catalog.VersionKey(p.Product, p.Version)); err != nil {
			d.s.log.Warn("could not record release gaps", "err", err)
		}
	}
	return res, err
}

// undelete first records the baselines that were chosen without the package.
func (d deleter) undelete(ctx context.Context, cmd raftfsm.UndeletePackage) (raftfsm.Result, error) {
	if p, err := d.s.fsm.Package(cmd.Package); err == nil {
		if err := d.s.record(ctx, p.Product, ""); err != nil {
			return raftfsm.Result{}, err
		}
	}
	return d.Client.Propose(ctx, cmd)
}

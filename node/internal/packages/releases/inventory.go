package releases

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"symkeep/internal/catalog"
	"symkeep/internal/sys/numbering"
	"symkeep/raftfsm"
)

// An inventory lists the programs of a version that retention deletes, so that the version can still be a baseline. To keep the
// catalog small, only the last version of a series gets one. A manual deletion leaves none, because it usually removes a mistake.

// hasKnownPrograms reports whether a version has a good package or an inventory.
func (l *lineage) hasKnownPrograms(v *version) bool {
	if v.isGood() {
		return true
	}
	inventory, err := l.fsm.Inventory(l.product.name, v.name)
	l.err = cmp.Or(l.err, err)
	return len(inventory) > 0
}

// isSuperseded reports whether future versions will be compared with a higher version instead of v.
func (l *lineage) isSuperseded(v *version) bool {
	for _, o := range l.byRank[len(l.lowerThan(v))+1:] {
		leavesSeries := !o.SameSeries(v.Rank) || o.CompareFirst(v.Rank, len(v.Numbers)-1) != 0
		if leavesSeries && !v.IsPrerelease() {
			break
		}
		sameKind := o.Channel == v.Channel && (o.Stage == v.Stage || o.Stage == numbering.Final || o.Stage == numbering.Hotfix)
		sameTrack := o.IsComparable(v.Rank) && o.track() == v.track()
		if sameKind && sameTrack && l.hasKnownPrograms(o) && !l.isUnbuilt(o.name) {
			return true
		}
	}
	return false
}

// recordInventory is called before retention deletes p. It commits the list of programs in p's version to the catalog, unless no
// future version will be compared with that version.
func (s *Service) recordInventory(ctx context.Context, p catalog.Package) error {
	if p.Product == catalog.SystemProduct {
		return nil
	}
	name := catalog.VersionKey(p.Product, p.Version)
	var selected *selection
	err := s.withLineage(ctx, p.Product, func(l *lineage) {
		v := l.byName[name]
		isReleased := v != nil && v.isGood() && v.track().sideBranch == ""
		if isReleased && !l.isSuperseded(v) {
			selected = newSelection(l.product.byName[name], nil)
		}
	})
	if err != nil || selected == nil {
		return err
	}
	done, err := s.acquireCheckSlot(ctx)
	if err != nil {
		return err
	}
	defer done()
	r, err := s.load(ctx, selected.version)
	if errors.Is(err, errTooLarge) { // no check can use this version
		return nil
	}
	if err != nil {
		return err
	}
	stored, err := s.fsm.Inventory(p.Product, name)
	if err != nil {
		return err
	}
	added := unpaired(r.programs, programsOfInventory(stored, &selected.version))
	all := append(slices.Clone(stored), inventoryOf(added)...)
	kept := prefixWithinSize(all, maxLastingBytes)
	if len(kept) == len(stored) {
		return nil
	}
	if len(kept) < len(all) {
		s.log.Warn("too many binaries to record for later release checks", "product", p.Product, "version", name, "skipped", len(all)-len(kept))
	}
	_, err = s.cluster.Propose(ctx, raftfsm.RecordInventory{Product: p.Product, Version: name, Programs: kept})
	return err
}

// inventoryOf converts programs into inventory entries. One program per platform comes first, so that no platform is lost if the
// list is truncated.
func inventoryOf(programs []*program) []catalog.InventoryEntry {
	var first, rest []catalog.InventoryEntry
	seen := map[platform]bool{}
	for _, g := range programs {
		if g.isSystemFile() { // no comparison needs them, and there are hundreds
			continue
		}
		entry := catalog.InventoryEntry{System: g.system, Arch: g.arch, Path: g.main.path, Name: g.main.name, With: g.main.from.with, Image: g.main.image}
		entry.KnownSystem = g.knowsSystem()
		if debug := g.debugPart(); debug != nil {
			entry.Lines, entry.Coverage = true, debug.coverage
		}
		if seen[g.platform] {
			rest = append(rest, entry)
		} else {
			first = append(first, entry)
		}
		seen[g.platform] = true
	}
	return append(first, rest...)
}

// unknownID stands for the build ID of a program in an inventory. It equals no real ID.
const unknownID = "unknown"

// programsOfInventory converts the inventory of version v back into placeholder programs for a comparison.
func programsOfInventory(inventory []catalog.InventoryEntry, v *version) (programs []*program) {
	row := catalog.Package{ID: v.pushes[0].id, Version: v.spelling(), State: catalog.StateGood}
	for _, e := range inventory {
		p := &part{
			platform: platform{e.System, e.Arch}, path: e.Path, name: e.Name, stem: catalog.Stem(e.Name), id: unknownID,
			image: e.Image, lines: e.Lines, coverage: e.Coverage, knowsSystem: e.KnownSystem, from: &content{Package: row, with: e.With},
		}
		p.markCompilerLibrary()
		programs = append(programs, &program{platform: p.platform, main: p, parts: []*part{p}})
	}
	return programs
}

// addDeletedPrograms adds the programs that retention has deleted to fixed baselines. If one was deleted without an inventory, the
// comparison can't be repeated from there on. The lasting gaps of the checked version already contain its result.
func (s *Service) addDeletedPrograms(product string, versions []version, baselines []*release) error {
	repeatable := true
	for i, b := range baselines {
		inventory, err := s.fsm.Inventory(product, versions[i].name)
		if err != nil {
			return err
		}
		if len(b.good) > 0 && versions[i].isTaggedRelease() { // retention can only have deleted other builds
			inventory = nil
		}
		repeatable = repeatable && len(b.good)+len(inventory) > 0
		if !repeatable {
			b.programs, b.lasting, b.failures = nil, nil, nil
			continue
		}
		deleted := unpaired(programsOfInventory(inventory, &versions[i]), b.programs)
		b.programs = append(b.programs, deleted...)
	}
	return nil
}

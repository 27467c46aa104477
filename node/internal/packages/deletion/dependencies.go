package deletion

import (
	"context"
	"errors"
	"slices"

	"symkeep/internal/catalog"
	"symkeep/node/internal/cluster"
	"symkeep/raftfsm"
	"symkeep/raftfsm/view"
)

// The records of a purged build keep nothing, but a later pin of the version inherits them. So they last as long as their libraries.

// maxPerCommand bounds the checks or records in one command. The next sweep continues with the rest.
const maxPerCommand = 50

// ForgetDependenciesOf detaches the dependency records that a purged package was the last to keep. An Expirer would do that too, but a
// new push of the version might come first and keep the records.
func ForgetDependenciesOf(ctx context.Context, fsm *raftfsm.FSM, c cluster.Client, purged catalog.Package) error {
	key := catalog.VersionKey(purged.Product, purged.Version)
	recorded, recordsErr := fsm.DependenciesOfChecks(purged.Product, key, "")
	checks, checksErr := fsm.Checks(purged.Product, key)
	if err := errors.Join(recordsErr, checksErr); err != nil || len(recorded)+len(checks) == 0 {
		return err
	}
	return forgetDependencies(ctx, fsm, c, purged.Product, key)
}

// forgetDependencies detaches and removes the records of a version that no package keeps. key is a catalog.VersionKey.
func forgetDependencies(ctx context.Context, fsm *raftfsm.FSM, c cluster.Client, product, key string) error {
	const maxSteps = 100
	for range maxSteps {
		s := sweep{fsm: fsm, product: product, version: key, seen: fsm.AppliedIndex()}
		cmd, err := s.next()
		if cmd == nil || err != nil {
			return err
		}
		if _, err := c.Propose(ctx, cmd); err != nil {
			return err
		}
	}
	return nil
}

// A sweep looks at the records of one version, as they are at a log index.
type sweep struct {
	fsm              *raftfsm.FSM
	product, version string
	seen             uint64
}

// next returns the next command, or nil if nothing is left to do.
func (s sweep) next() (raftfsm.Command, error) {
	kept, err := s.fsm.Pins(s.fsm.Settings()).KeptChecks(s.product, s.version)
	if err != nil {
		return nil, err
	}
	packages := kept.Packages
	if len(kept.Checks) == 0 {
		if packages, err = s.fsm.PackagesOfVersion(s.product, s.version); err != nil {
			return nil, err
		}
	}
	exists := map[catalog.PackageID]bool{}
	for _, p := range packages {
		if p.State.Exists() {
			exists[p.ID] = true
		}
	}
	if len(exists) == 0 {
		ofVersion, err := s.fsm.DependenciesOfChecks(s.product, s.version, "")
		switch {
		case err != nil:
			return nil, err
		case len(ofVersion) > 0:
			return raftfsm.DetachRecords{Product: s.product, Version: s.version, Seen: s.seen, OfVersion: true}, nil
		case len(kept.Checks) == 0:
			return raftfsm.ForgetDependencies{Product: s.product, Version: s.version, Seen: s.seen}, nil
		}
	}
	return s.nextForChecks(kept, exists)
}

func (s sweep) nextForChecks(kept *view.KeptChecks, exists map[catalog.PackageID]bool) (raftfsm.Command, error) {
	var obsolete, attached []string
	var useless []catalog.Dependency
	for _, check := range unusedChecks(kept, exists) {
		id := check.ID()
		records, err := s.fsm.DependenciesOfChecks(s.product, s.version, id)
		if err != nil {
			return nil, err
		}
		gone, err := s.withoutLibrary(records)
		if err != nil {
			return nil, err
		}
		isOfOwnBinaries := check.OwnBinariesOf() != ""
		goesWithVersion := isOfOwnBinaries && len(exists) == 0
		switch {
		case len(gone) == len(records), kept.IsOfPullRequest(id), goesWithVersion:
			obsolete = append(obsolete, id)
		case !check.Detached && !isOfOwnBinaries:
			attached = append(attached, id)
		default:
			useless = append(useless, gone...)
		}
	}
	switch {
	case len(obsolete) > 0:
		return raftfsm.ForgetDependencies{Product: s.product, Version: s.version, Seen: s.seen, Checks: firstBatch(obsolete)}, nil
	case len(attached) > 0:
		return raftfsm.DetachRecords{Product: s.product, Version: s.version, Seen: s.seen, Checks: firstBatch(attached)}, nil
	case len(useless) > 0:
		return raftfsm.WithdrawDependencies{Product: s.product, Version: s.version, Seen: s.seen, Dependencies: firstBatch(useless)}, nil
	}
	return nil, nil
}

func firstBatch[T any](all []T) []T { return all[:min(len(all), maxPerCommand)] }

// unusedChecks returns the checks whose builds are gone, and that no pin inherits.
func unusedChecks(kept *view.KeptChecks, exists map[catalog.PackageID]bool) []catalog.ReleaseCheck {
	own, inherited := kept.KeptBy(func(p catalog.Package) bool { return exists[p.ID] })
	used := map[string]bool{}
	for _, id := range slices.Concat(own, inherited) {
		used[id] = true
	}
	return slices.DeleteFunc(slices.Clone(kept.Checks), func(c catalog.ReleaseCheck) bool { return used[c.ID()] || exists[c.OwnBinariesOf()] })
}

// withoutLibrary returns the records whose files no package has, not even one in the trash.
func (s sweep) withoutLibrary(records []catalog.Dependency) (gone []catalog.Dependency, err error) {
	for _, d := range records {
		isStored, err := s.isStored(d)
		if err != nil {
			return nil, err
		}
		if !isStored {
			gone = append(gone, d)
		}
	}
	return gone, nil
}

func (s sweep) isStored(d catalog.Dependency) (bool, error) {
	for _, key := range d.Keys {
		candidates, err := s.fsm.LookupPreferGood(key.Index(), view.MaxCandidates)
		if err != nil || slices.ContainsFunc(candidates, func(c catalog.Candidate) bool { return c.State.Exists() }) {
			return true, err
		}
	}
	return false, nil
}

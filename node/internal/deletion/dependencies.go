package deletion

import (
	"context"
	"errors"
	"slices"

	"symkeep/internal/catalog"
	"symkeep/node/cluster"
	"symkeep/raftfsm"
)

// ForgetDependenciesOf removes the dependency records that a purged package was the last to keep. An Expirer would do that too, but a
// new push of the version might come first and inherit the records.
func ForgetDependenciesOf(ctx context.Context, fsm *raftfsm.FSM, c cluster.Client, purged catalog.Package) error {
	key := catalog.VersionKey(purged.Product, purged.Version)
	recorded, recordsErr := fsm.DependenciesOfChecks(purged.Product, key)
	checks, checksErr := fsm.Checks(purged.Product, key)
	if err := errors.Join(recordsErr, checksErr); err != nil || len(recorded)+len(checks) == 0 {
		return err
	}
	return forgetDependencies(ctx, fsm, c, purged.Product, key)
}

// forgetDependencies removes the records of a version, or of some of its builds, if no package that keeps them can be restored. key is
// a catalog.VersionKey.
func forgetDependencies(ctx context.Context, fsm *raftfsm.FSM, c cluster.Client, product, key string) error {
	const maxChecks = 1000 // in one command
	cmd := raftfsm.ForgetDependencies{Product: product, Version: key, Seen: fsm.AppliedIndex()}
	checks, checksErr := fsm.Checks(product, key)
	packages, packagesErr := fsm.PackagesOfVersion(product, key)
	if err := errors.Join(checksErr, packagesErr); err != nil {
		return err
	}
	if slices.ContainsFunc(packages, canBeServed) {
		unused := unusedChecks(packages, checks)
		if len(unused) == 0 {
			return nil
		}
		cmd.Checks = unused[:min(len(unused), maxChecks)]
	}
	_, err := c.Propose(ctx, cmd)
	return err
}

func canBeServed(p catalog.Package) bool { return p.State.Live() || p.State == catalog.StateTrashed }

func unusedChecks(packages []catalog.Package, checks []catalog.ReleaseCheck) (ids []string) {
	kept, used := catalog.NewKeptChecks(packages, checks), map[string]bool{}
	for _, p := range packages {
		if !canBeServed(p) {
			continue
		}
		for _, id := range kept[p.Build()] {
			used[id] = true
		}
	}
	for _, check := range checks {
		if !used[check.ID()] {
			ids = append(ids, check.ID())
		}
	}
	return ids
}

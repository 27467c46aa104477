package offline

import (
	"fmt"

	"symkeep/node/internal/datadir"
)

// command returns a command line for the data directory, in backquotes.
func command(dir, subcommand string) string { return "`" + datadir.Command(dir, subcommand) + "`" }

// A wayOut is the best choice for a node whose catalog, log or snapshot is missing or corrupt.
type wayOut int

const (
	byRepair    wayOut = iota // the node is provably alone, and fsck can rebuild the file
	byRecovery                // it seems to be alone, but needs a new log
	byRejoining               // it has other members, which know more than it does
	byBackup                  // nothing in the data directory can produce an intact catalog
)

// wayOut also returns the timeline that a repair or a recovery would use.
func (sv *survey) wayOut() (wayOut, timeline) {
	tl, found := sv.bestTimeline()
	switch {
	case !found:
		return byBackup, tl
	case !sv.isAlone(tl):
		return byRejoining, tl
	case tl.base == fromCatalog && sv.catalogErr != nil:
		return byBackup, tl
	case tl.complete:
		return byRepair, tl
	}
	return byRecovery, tl
}

// advice says what to do about a missing or corrupt catalog, log or snapshot.
func (sv *survey) advice(r wayOut, tl timeline) string {
	switch r {
	case byRepair:
		return fmt.Sprintf("run %s, which rebuilds the file; this loses %s", command(sv.dir, "fsck --repair"), sv.loss(tl))
	case byRecovery:
		advice := fmt.Sprintf("run %s, which starts a new Raft log; this loses %s. If other nodes have joined this one, %s instead",
			command(sv.dir, "cluster recover --yes"), sv.loss(tl), doRejoin)
		if sv.catalogErr != nil {
			advice += ". A newer backup would lose less"
		}
		return advice
	case byRejoining:
		return fmt.Sprintf("%s. Only if a majority of the voters is permanently lost, compare the plans of %s on the surviving nodes",
			doRejoin, command(sv.dir, "cluster recover"))
	}
	return fmt.Sprintf("if the cluster has other members, %s. Otherwise, the data directory has no intact copy of the catalog: %s", doRejoin, sv.backupAdvice())
}

func (sv *survey) backupAdvice() string {
	return fmt.Sprintf("move the data directory aside, and restore a backup with %s; add --blobs with the old blobs directory. This loses all changes after that backup, including pushes and revocations",
		command(sv.dir, "backup restore BACKUP"))
}

const (
	doRejoin   = "move the data directory aside and start the node with --join to copy all data from the other members"
	doIdentity = "restore the file, or move the data directory aside and join as a new node"

	// Members compare their catalogs, so they must all be repaired or all be intact.
	recountWarning = "do not start this node yet, or it will shut down as diverged. Stop all other members and run fsck --repair on each. " +
		"If they all had wrong counters, start them together. Otherwise, start only those that did not, and let the rest join with empty data directories"
)

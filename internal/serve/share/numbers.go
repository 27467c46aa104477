package share

import (
	"fmt"
	"slices"
	"strconv"

	"symkeep/internal/catalog"
)

// numbers give packages the ids of their transactions: the package that became good first is transaction 1, the next one
// is 2, and so on. The order is that of the Raft log, and the catalog keeps a record of deleted packages, so all nodes
// compute the same ids, also for a new tree. The log indexes themselves would not do: clients that read the transactions
// ask for every id up to the last one, and most entries of the log are no verdicts.
//
// A package takes 8 bytes of memory.
type numbers []uint64 // log indexes of the verdicts, rising

// of returns the id of a transaction, or 0 if the package has none yet.
func (n numbers) of(verdict uint64) int {
	if i, ok := slices.BinarySearch(n, verdict); ok {
		return i + 1
	}
	return 0
}

// add returns the id of a package that may be new. It is 0 if a later package has an id already.
func (n *numbers) add(verdict uint64) int {
	if len(*n) == 0 || verdict > (*n)[len(*n)-1] {
		*n = append(*n, verdict)
	}
	return n.of(verdict)
}

// A transaction is a package with its id.
type transaction struct {
	no  int
	pkg catalog.Package
}

// wasGood reports whether a package is a transaction. Deleted ones are.
func wasGood(p catalog.Package) bool { return p.VerdictIndex > 0 && p.Errors == 0 }

// deletions is added to the id of a transaction to get that of its deletion. SymStore numbers both in one sequence. Here a
// deletion must not move the ids of later packages, because it can be undone.
const deletions = 1_000_000_000

func idText(no int) string { return fmt.Sprintf("%010d", no) }

// parseID reads the ten digits that begin a line or a name, and returns the id of the transaction, also for a deletion.
func parseID(s string) (no int, ok bool) {
	if len(s) < 10 {
		return 0, false
	}
	no, err := strconv.Atoi(s[:10])
	return no % deletions, err == nil && no%deletions > 0 && s[0] != '+' && s[0] != '-'
}

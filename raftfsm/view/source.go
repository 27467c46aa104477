package view

import (
	"cmp"
	"maps"
	"slices"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/raftfsm/schema"
)

// SourceIn returns the source file that a good package has for a path of symid.CleanSource.
func (views Views) SourceIn(id catalog.PackageID, path string) (c catalog.Candidate, found bool, err error) {
	err = views.read(func(tx *bolt.Tx) error {
		if rows := lookupRows(views.in(tx), schema.StoredKey(id, symid.SourceKey("", path))); len(rows) > 0 {
			c, found = rows[0], true
		}
		return nil
	})
	return c, found, err
}

// lookupSource returns up to limit candidates for a source key with a build ID, starting with the one to serve. These are the files
// with the path of the key in all good packages that have a program with this build ID.
func lookupSource(tx scopedTx, key symid.IndexKey, limit int) []catalog.Candidate {
	asked, err := symid.ParseIndexKey(key)
	if err != nil || tx.scope.HidesAllSources() {
		return nil
	}
	tx = tx.forSources().withSeeker()
	streams := sourceStreams(tx, asked)
	if len(streams) == 0 {
		return nil
	}
	program := firstProgram(tx, asked)
	if sel := newSelector(tx, program.key); sel.ownerOrder != nil {
		streams = sel.allowedSources(streams, program.Name)
	} else {
		streams = withinLimits(tx, streams, asked)
	}
	return mergeStreams(streams, limit)
}

// firstProgram returns the first good row with the build ID of a source key.
func firstProgram(tx scopedTx, asked symid.Key) goodRow {
	for _, program := range symid.ProgramKeys(symid.BuildID(asked.ID)) {
		for row := range tx.goodRows(schema.KeyPrefix(program.Index())) {
			return row
		}
	}
	return goodRow{}
}

// withinLimits is selector.allowedSources for an id without a succession. It removes the source files from tokens that must not change the owner of the program. Otherwise a copy of the
// program would be enough to add sources to it. If a token without a limit pushed the source file, its product counts as an
// owner, too.
func withinLimits(tx scopedTx, streams []sourceStream, asked symid.Key) []sourceStream {
	isLimited := func(s sourceStream) bool { return schema.LimitOf(tx.Tx, s.first().Package) != nil }
	if !slices.ContainsFunc(streams, isLimited) {
		return streams
	}
	earliest := earliestPrograms(tx, asked)
	if len(earliest) < 2 {
		return streams
	}
	owner := slices.MinFunc(earliest, func(a, b catalog.Candidate) int {
		return cmp.Or(cmp.Compare(since(tx.Tx, a), since(tx.Tx, b)), better(a, b))
	})
	streams = withAccessTo(tx, streams, schema.ProductOf(tx.Tx, owner.Package))
	unlimited := slices.DeleteFunc(slices.Clone(streams), isLimited)
	if leader := leadingStream(unlimited); leader != nil {
		streams = withAccessTo(tx, streams, schema.ProductOf(tx.Tx, leader.first().Package))
	}
	return streams
}

// earliestPrograms returns, for each token limit, the program with the build ID of a source key that has the earliest verdict.
func earliestPrograms(tx scopedTx, asked symid.Key) []catalog.Candidate {
	earliest := map[string]catalog.Candidate{}
	for _, program := range symid.ProgramKeys(symid.BuildID(asked.ID)) {
		for row := range tx.earliestRows(schema.KeyPrefix(program.Index())) {
			limit := tx.seeker.encodedLimit([]byte(row.Package))
			if first, ok := earliest[limit]; !ok || row.VerdictIndex < first.VerdictIndex {
				earliest[limit] = row.Candidate
			}
		}
	}
	return slices.Collect(maps.Values(earliest))
}

// withAccessTo removes the streams whose token has no access to a product.
func withAccessTo(tx scopedTx, streams []sourceStream, product string) []sourceStream {
	return slices.DeleteFunc(streams, func(s sourceStream) bool { return schema.LimitOf(tx.Tx, s.first().Package).Excludes(product) })
}

// since returns the log index since which the product of a program has it.
func since(tx *bolt.Tx, program catalog.Candidate) uint64 {
	return cmp.Or(schema.FileByNo(tx, program.Package, program.File).Since, program.VerdictIndex)
}

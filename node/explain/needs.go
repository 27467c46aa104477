package explain

import (
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/symid"
)

// findLacking turns the answer "served" into "partial" if the served file needs another file that is gone.
func (f *finder) findLacking(q *question) error {
	at := slices.Index(q.foundAnswers, api.AnswerServed)
	if q.out.Answer != api.AnswerServed || at < 0 {
		return nil
	}
	served := &q.out.Found[at]
	file, err := f.fsm.File(served.Candidate.Package, served.Candidate.File)
	if err != nil {
		return err
	}
	var recorded []symid.Key
	for _, finding := range file.Findings {
		recorded = append(recorded, finding.NeededKeys()...)
	}
	companions, err := f.debugKeys(file)
	if err != nil {
		return err
	}
	for i, k := range slices.Concat(recorded, companions) {
		needed := newQuestion(api.FindQuery{Q: shownPath(k)}, symid.Query{Keys: []symid.Key{k}})
		if err := f.lookUp(needed); err != nil {
			return err
		}
		// Many programs never had a debug file. That is no loss.
		if a := needed.out.Answer; a == api.AnswerDeleted || a != api.AnswerServed && i < len(recorded) {
			needed.explain(f)
			q.out.Answer, q.lacking, served.Lacks = api.AnswerPartial, needed, needed.out.Query
			return nil
		}
	}
	return nil
}

// debugKeys returns the keys under which debuggers request the debug information of a program that has none itself.
func (f *finder) debugKeys(file catalog.File) (keys []symid.Key, err error) {
	switch {
	case slices.Contains(file.Quality, catalog.QualityLines):
	case file.Kind == catalog.KindPE && len(file.IDs) > 0:
		if id, err := symid.ParseDebugID(file.IDs[0].DebugID); err == nil {
			return f.keysWithID(symid.KindPDB, symid.PDBKey("", id).ID)
		}
	default:
		for _, k := range file.Keys {
			if hasNoName(k) && k.Artifact == symid.Executable {
				k.Artifact = symid.Debuginfo
				keys = append(keys, k)
			}
		}
	}
	return keys, nil
}

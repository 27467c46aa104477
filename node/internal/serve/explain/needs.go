package explain

import (
	"fmt"
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/symid"
)

// neededDepth is the length of the longest chain of needed files: a program needs its debug file, which needs a dwz file.
const neededDepth = 2

// findLacking turns the answer "served" into "partial" if the served file needs another file that is gone. It follows chains of
// depth files.
func (f *finder) findLacking(q *question, depth int) error {
	at := slices.Index(q.foundAnswers, api.AnswerServed)
	if q.out.Answer != api.AnswerServed || at < 0 || depth == 0 {
		return nil
	}
	served := &q.out.Found[at]
	file, err := f.fsm.File(served.Candidate.Package, served.Candidate.File)
	if err != nil {
		return err
	}
	var recorded []string
	for _, finding := range file.Findings {
		recorded = append(recorded, finding.NeededPaths()...)
	}
	companions, err := f.debugKeys(file)
	if err != nil {
		return err
	}
	paths := slices.Clone(recorded)
	for _, k := range companions {
		paths = append(paths, shownPath(k))
	}
	for i, path := range paths {
		lacking, err := f.lookUpNeeded(path, depth)
		if err != nil {
			return err
		}
		// Many programs never had a debug file. That is no loss.
		if lacking != nil && (i < len(recorded) || lacking.out.Answer == api.AnswerDeleted || lacking.out.Query != path) {
			q.out.Answer, q.lacking, served.Lacks = api.AnswerPartial, lacking, lacking.out.Query
			return nil
		}
	}
	return nil
}

// noteDebugFile adds a note to the answer about a stripped ELF or Mach-O binary if only the binary itself is served.
func (f *finder) noteDebugFile(q *question) error {
	served, ok := q.fileOfAnswer()
	if !ok || !q.isAboutFile || q.out.Answer != api.AnswerServed {
		return nil
	}
	file, err := f.fsm.File(served.Candidate.Package, served.Candidate.File)
	if err != nil || file.Kind == catalog.KindPE {
		return err
	}
	keys, err := f.debugKeys(file)
	if err != nil || len(keys) == 0 {
		return err
	}
	for _, k := range keys {
		if _, found, err := f.fsm.Find([]symid.Key{k}); found || err != nil {
			return err
		}
	}
	q.out.Note = fmt.Sprintf("%s was pushed (%s %s), but no good package has its debug info", symid.BaseName(file.Path), served.Product, served.Version)
	return nil
}

// lookUpNeeded returns the question about a path if it is not served, or about a file that its file lacks. Otherwise it returns nil.
func (f *finder) lookUpNeeded(path string, depth int) (*question, error) {
	parsed, err := symid.ParseQuery(path)
	if err != nil {
		return nil, nil //nolint:nilerr // a finding may be cut short, and then names no file
	}
	q := newQuestion(api.FindQuery{Q: path}, parsed)
	if err := f.lookUp(q); err != nil {
		return nil, err
	}
	if q.out.Answer != api.AnswerServed {
		q.explain(f)
		return q, nil
	}
	err = f.findLacking(q, depth-1)
	return q.lacking, err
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

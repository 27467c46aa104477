package explain

import (
	"errors"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/raftfsm/view"
)

// lookUpContent finds the file whose SHA-256 is the query, in the newest good package or else in the newest one.
func (f *finder) lookUpContent(q *question) error {
	digest, notDigest := catalog.ParseDigest(strings.ToLower(strings.TrimSpace(q.out.Query)))
	if notDigest != nil {
		return nil //nolint:nilerr // it is an ordinary ID
	}
	q.isAboutFile = true
	match := &view.FileMatch{Digest: digest}
	for _, state := range []catalog.State{catalog.StateGood, ""} {
		packages, _, err := f.fsm.Packages(view.PackageFilter{Contains: match, State: state}, "", 1)
		if err != nil {
			return err
		}
		if len(packages) > 0 {
			return f.addContent(q, match, packages[0].ID)
		}
	}
	return nil
}

func (f *finder) addContent(q *question, match *view.FileMatch, id catalog.PackageID) error {
	file, answer, err := f.matchedFile(match, id)
	if errors.Is(err, catalog.ErrNotFound) {
		return nil // removed since the lookup
	}
	if err != nil {
		return err
	}
	if answer == api.AnswerServed {
		if answer, err = f.markServed(&file); err != nil {
			return err
		}
	}
	q.out.Keys = []string{}
	if file.Key != "" {
		q.out.Keys = []string{file.Key}
	}
	q.out.Found, q.foundAnswers, q.out.Answer = []api.FoundFile{file}, []api.Answer{answer}, answer
	return nil
}

package validate

import (
	"slices"

	"github.com/klauspost/compress/snappy"
)

// A note caches a result that a package-level check had to read a file for, such as a checksum. Notes are stored in that file's cache
// entry, so Question, the cache key, must include every other input of the result.
type note struct {
	Question string
	Answer   []byte // compressed with Snappy
}

// noted returns the cached answer to a question about s. If there is none, it calls compute and caches the result.
func (p *pkg) noted(s *subject, question string, compute func() ([]byte, error)) ([]byte, error) {
	if answer, ok := s.recallNote(question); ok {
		return answer, nil
	}
	answer, err := compute()
	if err == nil {
		p.keepNote(s, question, answer)
	}
	return answer, err
}

// recallNote returns the cached answer to a question about s, and reports whether there is one.
func (s *subject) recallNote(question string) (answer []byte, ok bool) {
	for _, n := range s.notes {
		if n.Question == question {
			answer, err := snappy.Decode(nil, n.Answer)
			return answer, err == nil
		}
	}
	return nil, false
}

// keepNote stores an answer in the cache entry of s, replacing any earlier one. It does nothing if s has no cache entry.
func (p *pkg) keepNote(s *subject, question string, answer []byte) {
	if r := p.recall(s.File); r != nil {
		r.Notes = slices.DeleteFunc(r.Notes, func(n note) bool { return n.Question == question }) // an identical file may have added it
		r.Notes = append(r.Notes, note{question, snappy.Encode(nil, answer)})
		p.keep(s.File, r)
	}
}

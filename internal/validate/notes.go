package validate

import (
	"slices"

	"github.com/klauspost/compress/snappy"
)

// A note is an answer for which a check across the package has read a file. It is stored in the entry of that file, so its
// question must name everything else that the answer depends on.
type note struct {
	Question string
	Answer   []byte // compressed with Snappy
}

// noted returns the answer that is remembered for s. Otherwise it calls compute, and remembers the result.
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

func (s *subject) recallNote(question string) (answer []byte, ok bool) {
	for _, n := range s.notes {
		if n.Question == question {
			answer, err := snappy.Decode(nil, n.Answer)
			return answer, err == nil
		}
	}
	return nil, false
}

// keepNote does nothing if s has no entry.
func (p *pkg) keepNote(s *subject, question string, answer []byte) {
	if r := p.recall(s.File); r != nil {
		r.Notes = slices.DeleteFunc(r.Notes, func(n note) bool { return n.Question == question }) // a copy of the file may have asked
		r.Notes = append(r.Notes, note{question, snappy.Encode(nil, answer)})
		p.keep(s.File, r)
	}
}

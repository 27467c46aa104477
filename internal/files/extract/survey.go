package extract

import (
	"bytes"
	"errors"
	"io"
	"os"

	"symkeep/internal/files/container"
	"symkeep/internal/symfile"
	"symkeep/internal/symid"
	"symkeep/internal/validate"
)

// surveyAfter is the number of members after which Expand counts all members, before it continues. Expanding a member takes
// far more time and memory than counting it, so an archive with too many is refused early. Most archives have fewer members, and
// are read only once.
const surveyAfter = 10_000

// A survey counts the members of an archive and of the archives inside, and keeps nothing of them.
type survey struct {
	e       *expansion
	budget  *container.Budget
	members int
	head    [symfile.SniffLen]byte
}

// walk returns an error if the archive has too many members or too long names. Other faults of the archive are left to the
// expansion, which knows whether they matter.
func (s *survey) walk(r io.ReaderAt, size int64, archive string) error {
	src := container.Source{ReaderAt: r, Size: size, Name: symid.BaseName(archive)}
	err := container.Skim(s.e.ctx, src, s.budget, func(m container.Member) error {
		s.members++
		path := archive + "/" + m.Path
		if err := s.budget.Name(path); err != nil || m.Reader == nil || m.Size == 0 {
			return err
		}
		n, _ := io.ReadFull(m.Reader, s.head[:]) // the member may be excluded, so it need not be readable
		format, err := symfile.Sniff(bytes.NewReader(s.head[:n]), int64(n))
		if err == nil && container.Opens(format) && validate.Opened(path, validate.Identity{Class: validate.ClassContainer}) && !s.e.skipsAhead(path) {
			return s.nested(io.MultiReader(bytes.NewReader(s.head[:n]), m.Reader), path)
		}
		return nil
	})
	if container.Faulty(err) {
		return s.budget.Crowded()
	}
	return err
}

func (s *survey) nested(r io.Reader, path string) error {
	local, size, err := s.e.d.Keep(r)
	if container.Faulty(err) {
		return nil
	}
	if err != nil {
		return err
	}
	file, err := os.Open(local)
	if err != nil {
		return err
	}
	err = s.walk(file, size, path)
	file.Close() // first, for Windows removes no open file
	if rerr := remove(local); rerr != nil {
		return errors.Join(err, rerr)
	}
	return err
}

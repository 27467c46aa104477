package extract

import (
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"os"

	"symkeep/internal/catalog"
	"symkeep/internal/files/container"
	"symkeep/internal/symid"
)

// A Choice says which members of an archive Pick keeps.
type Choice struct {
	Want    func(archive, inside string) bool // by the path of the innermost archive and the path inside it
	Opens   func(path string) bool            // which members are archives to search, by path as in File
	Largest int64                             // bytes; larger members are not kept
}

// A Picked file is a member that Pick kept.
type Picked struct {
	Archive, Inside string
	Local           string
	Size            int64
	SHA256          catalog.Digest
}

// Pick reads an archive that Expand has read before, and keeps members that Expand did not keep.
// A member with several names comes once for each name that is wanted, all with one Local.
// Archives inside that are damaged are skipped.
func (d *Dir) Pick(ctx context.Context, r io.ReaderAt, size int64, path string, c Choice) ([]Picked, error) {
	p := &picking{d: d, ctx: ctx, Choice: c, at: map[string]int{}, lost: map[string][]Picked{}}
	p.budget = container.NewBudget(d.limits, size)
	if err := p.open(r, size, path); err != nil || len(p.lost) == 0 {
		return p.files, err
	}
	// The bytes of a hard link are those of a member that nobody wanted under its own name.
	names := p.lost
	p.Want = func(archive, inside string) bool { return names[archive+"/"+inside] != nil }
	own := p.files
	p.files, p.at, p.lost = nil, map[string]int{}, map[string][]Picked{}
	p.budget = container.NewBudget(d.limits, size)
	err := p.open(r, size, path)
	for _, f := range p.files {
		for _, name := range names[f.Archive+"/"+f.Inside] {
			f.Archive, f.Inside = name.Archive, name.Inside
			own = append(own, f)
		}
	}
	return own, err
}

// A picking is one Pick under way.
type picking struct {
	Choice
	d      *Dir
	ctx    context.Context // that of Pick
	budget *container.Budget
	files  []Picked
	at     map[string]int      // index in files, by full path
	lost   map[string][]Picked // names of hard links, by the full path of the member that has their bytes
}

func (p *picking) open(r io.ReaderAt, size int64, archive string) error {
	src := container.Source{ReaderAt: r, Size: size, Name: symid.BaseName(archive)}
	return container.Walk(p.ctx, src, p.budget, func(m container.Member) error {
		path := archive + "/" + m.Path
		switch {
		case m.Reader != nil && p.Opens(path):
			return p.nested(m, path)
		case !p.Want(archive, m.Path):
			return nil
		case m.Reader == nil:
			p.link(archive, m)
			return nil
		}
		return p.keep(archive, m)
	})
}

func (p *picking) link(archive string, m container.Member) {
	target := archive + "/" + m.Link
	if i, ok := p.at[target]; ok {
		f := p.files[i]
		f.Inside = m.Path
		p.add(f)
		return
	}
	p.lost[target] = append(p.lost[target], Picked{Archive: archive, Inside: m.Path})
}

func (p *picking) keep(archive string, m container.Member) error {
	if m.Size > p.Largest {
		return nil
	}
	h := sha256.New()
	local, size, err := p.d.Keep(io.TeeReader(io.LimitReader(m.Reader, p.Largest+1), h))
	if err != nil {
		return err
	}
	if size > p.Largest {
		return remove(local)
	}
	p.add(Picked{archive, m.Path, local, size, catalog.Digest(h.Sum(nil))})
	return nil
}

// add adds a file. Of two with one path the later counts, as when they are unpacked.
func (p *picking) add(f Picked) {
	path := f.Archive + "/" + f.Inside
	if i, twice := p.at[path]; twice {
		p.files[i] = f
		return
	}
	p.at[path] = len(p.files)
	p.files = append(p.files, f)
}

// nested searches an archive that is a member.
func (p *picking) nested(m container.Member, path string) error {
	local, size, err := p.d.Keep(m.Reader)
	if err != nil {
		return err
	}
	file, err := os.Open(local)
	if err != nil {
		return err
	}
	err = p.open(file, size, path)
	file.Close() // first, for Windows removes no open file
	if container.Faulty(err) {
		err = nil
	}
	return errors.Join(err, remove(local))
}

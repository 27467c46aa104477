package extract

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"symkeep/internal/catalog"
	"symkeep/internal/files/container"
	"symkeep/internal/files/distro"
	"symkeep/internal/symfile"
	"symkeep/internal/symid"
	"symkeep/internal/validate"
)

// A File is one member of an archive.
type File struct {
	// Path is that of the archive, a slash and the name inside, such as
	// build/app.zip/bin/app.pdb. No file system has a folder and a file of one
	// name, so it means one thing. catalog.CheckPath may refuse it: archives name
	// their members as they like.
	Path     string
	Inside   string // path inside the innermost archive, the end of Path
	Source   string // of a source file, as in catalog.File; Expand sets none
	Local    string // where the bytes are; empty if the file is ignored
	Size     int64
	SHA256   catalog.Digest
	Identity validate.Identity
	Ignored  bool              // of no use to a debugger
	Findings []catalog.Finding // of an ignored file: why
	Archive  error             // of an archive inside: why nothing came of it, as in validate.File

	Image         string // of a useful file in a container image: the start of Path that names the image
	SystemPackage string // of a known system file: the distribution's package that has it

	skipped bool // and kept only for the hard links that may follow
}

// An Input is an archive to expand.
type Input struct {
	io.ReaderAt
	Size  int64
	Path  string // the start of its members' paths
	Local string // its path on this machine, which is only needed to find the cabinets beside an MSI
}

// Expand returns the members of an archive in their order.
// Archives inside are expanded in their turn and stand for themselves only
// if nothing came of them. Of two members with one path the later counts, as when
// they are unpacked. Members for whose Path skip is true are left out and not looked
// into, but a hard link to one is a member; a nil skip leaves out none.
//
// The error is validate.ErrNoSymbols if every member is ignored, beside them. An
// error that container.Faulty recognises is the archive's fault; then there are no
// files. Any other is one of in, of ctx or of the disk.
func (d *Dir) Expand(ctx context.Context, in Input, skip func(path string) bool) ([]File, error) {
	e := &expansion{d: d, ctx: ctx, skip: skip, budget: container.NewBudget(d.limits, in.Size), byPath: map[string]int{}, linked: map[string]Answered{}, ahead: map[string]bool{}}
	e.survey = func() error {
		s := &survey{e: e, budget: container.NewBudget(d.limits, in.Size)}
		if err := s.walk(in.ReaderAt, in.Size, in.Path); err != nil {
			return err
		}
		e.files = slices.Grow(e.files, max(s.members-len(e.files), 0)) // append would copy a long list many times
		return nil
	}
	e.root, e.images = in, map[string]distro.Database{}
	err := e.open(in.ReaderAt, in.Size, in.Path)
	if err == nil {
		err = e.expandPostponed()
	}
	if err == nil {
		err = e.markSystemFiles()
	}
	if err != nil {
		clear(e.linked)
		for _, f := range e.files {
			err = errors.Join(err, e.drop(f))
		}
		return nil, err
	}
	if !slices.ContainsFunc(e.files, func(f File) bool { return !f.Ignored }) {
		return e.files, validate.ErrNoSymbols
	}
	files := slices.DeleteFunc(e.files, func(f File) bool {
		if f.skipped {
			err = errors.Join(err, e.drop(f))
		}
		return f.skipped
	})
	return files, err
}

// An expansion is one Expand under way.
type expansion struct {
	d      *Dir
	ctx    context.Context // that of Expand
	skip   func(path string) bool
	budget *container.Budget
	files  []File
	byPath map[string]int      // index in files
	useful int                 // members that were not ignored, those skipped or replaced since included
	linked map[string]Answered // by Local: keys of bytes that hard links name, which stay until Close; nil if all their names are skipped
	buf    [32 << 10]byte      // for hashing; a buffer for each member would be most of the work for small members

	survey  func() error    // counts the members of the outermost archive
	visited int             // members so far
	refusal error           // of survey; it refuses the outermost archive
	ahead   map[string]bool // answers of skip that survey asked for

	root      Input // the outermost archive
	postponed postponed
	images    map[string]distro.Database // by the start of their members' paths
}

// skips reports whether path is left out. It does not ask again about a second member with
// it: callers count.
func (e *expansion) skips(path string) bool {
	if i, twice := e.byPath[path]; twice {
		return e.files[i].skipped
	}
	if skipped, asked := e.ahead[path]; asked {
		return skipped
	}
	return e.skip != nil && e.skip(path)
}

// skipsAhead is skips for a member that the expansion may not have reached yet.
func (e *expansion) skipsAhead(path string) bool {
	e.ahead[path] = e.skips(path)
	return e.ahead[path]
}

// drop gives back the disk of a file, unless hard links share it.
func (e *expansion) drop(f File) error {
	if _, shared := e.linked[f.Local]; shared || f.Local == "" {
		return nil
	}
	return remove(f.Local)
}

func (e *expansion) open(r io.ReaderAt, size int64, path string) error {
	src := container.Source{ReaderAt: r, Size: size, Name: symid.BaseName(path)}
	walk := container.Walk
	if e.d.shipped {
		walk = container.WalkShipped
		src.OpenSibling = func(name string) (*os.File, error) { return e.openSibling(path, name) }
	}
	return walk(e.ctx, src, e.budget, func(m container.Member) error {
		archive, path := path, path+"/"+m.Path
		if err := e.budget.Name(path); err != nil {
			return err
		}
		if e.visited++; e.visited == e.d.surveyAfter {
			if e.refusal = e.survey(); e.refusal != nil {
				return e.refusal
			}
		}
		if m.InImage != "" {
			if done, err := e.takeFromImage(m, path); done || err != nil {
				return err
			}
		}
		var f *File
		var err error
		switch {
		case m.Unpacked:
			e.noteUnpacked(archive, m.Path)
		case m.Reader == nil:
			f, err = e.link(archive+"/"+m.Link, path)
		default:
			f, err = e.take(m, path)
		}
		if err != nil || f == nil {
			return err
		}
		f.Inside = m.Path
		return e.add(*f)
	})
}

func (e *expansion) add(f File) error {
	if !f.Ignored {
		e.useful++
	}
	if i, twice := e.byPath[f.Path]; twice {
		former := e.files[i]
		e.files[i] = f
		return e.drop(former)
	}
	e.byPath[f.Path] = len(e.files)
	e.files = append(e.files, f)
	return nil
}

// linkCost is how many unpacked bytes a hard link counts for, at most: it costs an archive
// next to nothing, and what the headers of a file tell takes memory for each name.
const linkCost = 16 << 10

// link returns another name of a member if that gives the bytes another key, as with PE
// images, whose keys have the name, or if all names before it are skipped. The result is nil
// as well if the member was not kept, or opened.
func (e *expansion) link(target, path string) (*File, error) {
	skipped := e.skips(path)
	i, ok := e.byPath[target]
	if !ok || e.files[i].Local == "" {
		return nil, nil
	}
	f := e.files[i]
	if err := e.budget.Take(min(f.Size, linkCost)); err != nil {
		return nil, err
	}
	known := e.linked[f.Local]
	if known == nil && !f.skipped {
		known = Answered{}
		known.Note(f.Identity)
	}
	e.linked[f.Local] = known
	f.Path, f.skipped = path, skipped
	if skipped {
		return &f, nil
	}
	if err := f.classify(); err != nil || f.Ignored {
		return nil, err
	}
	_, wanted := e.byPath[path] // even without another key
	if known == nil {
		known, wanted = Answered{}, true
		e.linked[f.Local] = known
	}
	n := len(known)
	known.Note(f.Identity)
	if !wanted && len(known) == n {
		return nil, nil
	}
	return e.settle(&f)
}

// take reads one member. The result is nil for an archive whose members stand for
// it.
func (e *expansion) take(m container.Member, path string) (*File, error) {
	skipped := e.skips(path)
	if skipped && !m.Shared {
		return &File{Path: path, skipped: true}, nil
	}
	head := make([]byte, symfile.SniffLen)
	n, err := io.ReadFull(m.Reader, head)
	if err != nil && err != io.EOF && err != io.ErrUnexpectedEOF {
		return nil, err
	}
	head = head[:n]
	if !e.d.shipped && Useless(path, head) { // the first bytes do not reveal every installer
		if skipped {
			return &File{Path: path, skipped: true}, nil
		}
		return e.pass(m, path, head)
	}
	f, err := e.keep(m, path, head)
	if err != nil {
		return nil, err
	}
	if f.skipped = skipped; skipped {
		return f, nil
	}
	if err := f.classify(); err != nil {
		return nil, err
	}
	return e.settle(f)
}

// settle decides what becomes of a file that is identified. The result is that of take.
func (e *expansion) settle(f *File) (*File, error) {
	if isBundle, err := e.openBundle(f); isBundle || err != nil {
		return f, err
	}
	switch installer, err := e.isInstaller(f); {
	case err != nil:
		return nil, err
	case installer:
		f.Ignored = false
		return e.nested(f)
	case f.Ignored:
		return e.ignore(f)
	case validate.Opened(f.Path, f.Identity) && container.Opens(f.Identity.Format):
		return e.nested(f)
	}
	return f, nil
}

// Useless reports whether the first bytes of a member tell that nothing will be
// made of it. Most members of most archives are such, and need not go to the disk.
func Useless(path string, head []byte) bool {
	format, err := symfile.Sniff(bytes.NewReader(head), int64(len(head)))
	if err != nil {
		return false
	}
	switch format {
	case symfile.Unknown, symfile.Empty, symfile.Markup, symfile.LFSPointer:
		return validate.Ignored(validate.File{Path: path}, validate.Identity{Class: validate.ClassUnknown})
	}
	return false
}

// pass hashes a member that is not kept.
func (e *expansion) pass(m container.Member, path string, head []byte) (*File, error) {
	h := sha256.New()
	h.Write(head)
	n, err := io.CopyBuffer(h, m.Reader, e.buf[:])
	if err != nil {
		return nil, err
	}
	f := &File{Path: path, Size: n + int64(len(head)), SHA256: catalog.Digest(h.Sum(nil)), Ignored: true}
	f.Identity.Kind, f.Identity.Class = catalog.KindUnknown, validate.ClassUnknown
	f.Findings, err = e.whyIgnored(validate.File{Path: path, Size: int64(len(head)), Open: func() (validate.ReaderAtCloser, error) {
		return memory{bytes.NewReader(head)}, nil
	}})
	return f, err
}

// memory is a file in memory.
type memory struct{ *bytes.Reader }

// Close implements io.Closer.
func (memory) Close() error { return nil }

// keep writes a member to the disk.
func (e *expansion) keep(m container.Member, path string, head []byte) (*File, error) {
	content := io.MultiReader(bytes.NewReader(head), m.Reader)
	if e.d.shipped && Useless(path, head) { // it is kept only because its end may reveal an installer, so it needs no hash
		local, size, err := e.d.Keep(content)
		return &File{Path: path, Local: local, Size: size}, err
	}
	h := sha256.New()
	local, size, err := e.d.Keep(io.TeeReader(content, h))
	if err != nil {
		return nil, err
	}
	return &File{Path: path, Local: local, Size: size, SHA256: catalog.Digest(h.Sum(nil))}, nil
}

// Identify sets Identity from the headers of the file at Local.
func (f *File) Identify() error {
	file, err := os.Open(f.Local)
	if err != nil {
		return err
	}
	defer file.Close()
	if f.Identity, err = validate.Identify(file, f.Size, validate.ServedName(f.Path, f.SHA256)); err != nil {
		return fmt.Errorf("%s: %w", f.Path, err)
	}
	return nil
}

// classify identifies a kept file, and decides by its content and its name whether it is ignored.
func (f *File) classify() error {
	err := f.Identify()
	f.Ignored = err == nil && validate.Ignored(f.subject(), f.Identity)
	return err
}

// ignore gives back the disk of a kept file.
func (e *expansion) ignore(f *File) (*File, error) {
	var err error
	f.Findings, err = e.whyIgnored(f.subject())
	err = errors.Join(err, e.drop(*f))
	f.Local, f.Ignored = "", true
	return f, err
}

// OmitFindings makes Expand leave File.Findings empty, which saves much of the time and memory for archives with many ignored members.
func (d *Dir) OmitFindings() { d.omitsFindings.Store(true) }

func (e *expansion) whyIgnored(f validate.File) ([]catalog.Finding, error) {
	if e.d.omitsFindings.Load() {
		return nil, nil
	}
	return validate.Findings(e.ctx, f)
}

func (f *File) subject() validate.File {
	return validate.File{Path: f.Path, Size: f.Size, SHA256: f.SHA256, Archive: f.Archive, Open: func() (validate.ReaderAtCloser, error) { return os.Open(f.Local) }}
}

// nested expands an archive that is a member.
func (e *expansion) nested(f *File) (*File, error) {
	if e.postpone(f) {
		return nil, nil
	}
	file, err := os.Open(f.Local)
	if err != nil {
		return nil, err
	}
	before := e.useful
	err = e.open(file, f.Size, f.Path)
	file.Close()
	switch {
	case container.Faulty(err) && e.refusal == nil:
		f.Archive = err
		return f, nil
	case err != nil:
		return nil, err
	case e.useful > before:
		return nil, e.drop(*f)
	}
	f.Archive = validate.ErrNoSymbols
	if validate.Ignored(f.subject(), f.Identity) {
		return e.ignore(f)
	}
	return f, nil
}

package validate

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"runtime"
	"runtime/debug"
	"slices"
	"sync/atomic"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/singleflight"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
)

// A ReaderAtCloser is one open file.
type ReaderAtCloser interface {
	io.ReaderAt
	io.Closer
}

// A File is one file to validate. Open may be called several times, from several
// goroutines, and must give the same Size bytes each time.
type File struct {
	No       int    // position in the package
	Path     string // slash-separated, relative; the last element decides keys
	Source   string // of a source file: its path in debug information, of symid.CleanSource; empty for all others
	Size     int64
	SHA256   catalog.Digest // of the content; zero if the caller does not know it
	Explicit bool           // named by a person, not found by a scan; a node sets it for every file
	Stored   bool           // of another package, which is good: the others are put beside it
	Archive  error          // why nothing came of an archive that was looked into; ErrNoSymbols if nothing is inside
	Open     func() (ReaderAtCloser, error)

	// BuildSystem marks a file that cannot fail the package: see MarkBuildSystemFiles.
	BuildSystem bool
	// SameRelease marks a Stored file that is only in packages with the product, version and commit of the other files.
	SameRelease bool
	// Package is the package of a Stored file. Findings about that file link to it.
	Package catalog.PackageID

	// Prove, if it is set, replaces Open for the checks of the file alone. A remembered file needs no proof.
	Prove func() (Proof, error)
	// CRC32, if it is set, returns the CRC-32 of the content without reading it.
	CRC32 func() (uint32, error)
}

// A Proof is an open file that verifies its content while the checks read it.
type Proof interface {
	ReaderAtCloser
	// Finish verifies the rest. Its error says that the checks may have read wrong bytes.
	Finish(ctx context.Context) error
}

// unproved is the Proof of a File without Prove.
type unproved struct{ ReaderAtCloser }

func (unproved) Finish(context.Context) error { return nil }

func (f File) openProof() (Proof, error) {
	if f.Prove != nil {
		return f.Prove()
	}
	r, err := f.Open()
	return unproved{r}, err
}

// Options bound the work.
type Options struct {
	Workers int            // files checked at once; default 4, at most the number of CPUs
	Policy  catalog.Policy // weighs what is found; what the codes table says is fixed stays an error
	Memory  Memory         // nil: every file is read
	Sources bool           // source files are wanted: they are missed also where the package has none

	SkippedSources string // as in catalog.SourceReport
	SomeLines      bool   // the result of NeedsSomeLines; the caller must then call Report.SettleSomeLines

	// Checked is told how many files are checked so far, from several goroutines; nil: nobody wants it.
	Checked func(files int)
}

// A Report is the outcome. Files are in the order of the files given. Findings
// are about the package as a whole.
type Report struct {
	Verdict  catalog.Verdict
	Findings []catalog.Finding
	Files    []catalog.FileReport
	Ignored  []int // numbers of files that a scan passes over; the agent does not upload them
	Needs    []Need

	OtherCode []OtherCode // only if some files are Stored
}

// A Need is a file that is not in the package, and that findings of one in it are about. Who
// knows the keys of other packages can tell whether it is missing at all. Of several for one
// file, code and part, any will do; each part needs one.
type Need struct {
	File  int       `json:"file"`            // number of the file that needs it
	Code  string    `json:"code"`            // of those findings
	Key   symid.Key `json:"key"`             // by which debuggers get it
	Part  int       `json:"part,omitempty"`  // of the file, such as one slice of a Mach-O file
	Lines bool      `json:"lines,omitempty"` // the other file must have line information
}

// Package checks files, each by itself and then across all of them. Its error
// means that the check could not be made (I/O, a cancelled ctx, a bug) and says
// nothing about the package; it names the file.
func Package(ctx context.Context, files []File, opt Options) (Report, error) {
	if opt.Workers <= 0 {
		opt.Workers = 4
	}
	p := &pkg{ctx: ctx, subjects: make([]*subject, len(files)), sums: map[*subject]uint32{}, sources: opt.Sources, skipped: opt.SkippedSources, policy: opt.Policy, memory: opt.Memory}
	var checked atomic.Int64
	g, gctx := errgroup.WithContext(ctx)
	g.SetLimit(min(opt.Workers, runtime.GOMAXPROCS(0)))
	for _, i := range largestFirst(files) {
		g.Go(func() (err error) {
			p.subjects[i], err = p.check(gctx, files[i])
			if n := int(checked.Add(1)); opt.Checked != nil {
				opt.Checked(n)
			}
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return Report{}, err
	}
	for _, check := range packageChecks {
		if err := runPackageCheck(p, check); err != nil {
			return Report{}, err
		}
	}
	for _, s := range p.subjects {
		s.excuseUnserved()
		s.weigh(opt.Policy)
	}
	p.excuseBuildSystemFiles()
	p.requireServed()
	if opt.SomeLines {
		p.requireSomeLines()
	}
	for i := range p.found {
		opt.Policy.Weigh(&p.found[i])
	}
	report := p.report()
	if !slices.ContainsFunc(files, func(f File) bool { return f.Stored }) {
		return report, nil
	}
	var err error
	report.OtherCode, err = p.findOtherCode()
	return report, err
}

// largestFirst returns the indexes of files in the order in which they are checked, so that no large file is left for the end.
func largestFirst(files []File) []int {
	order := make([]int, len(files))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(files[b].Size, files[a].Size) })
	return order
}

// Findings returns what Package finds in one file that is alone.
func Findings(ctx context.Context, f File) ([]catalog.Finding, error) {
	report, err := Package(ctx, []File{f}, Options{Workers: 1})
	if err != nil {
		return nil, err
	}
	return report.Files[0].Findings, nil
}

// recovered, when deferred, makes the panic of a parser an error about what was read. It
// is a bug of ours: it must not pass for a verdict, nor end the process.
func recovered(err *error, format string, args ...any) {
	if r := recover(); r != nil {
		*err = fmt.Errorf("%s: panic: %v\n%s", fmt.Sprintf(format, args...), r, debug.Stack())
	}
}

// checkFile runs the checks of one file.
func checkFile(ctx context.Context, f File) (s *subject, err error) {
	defer recovered(&err, "check %q", f.Path)
	r, err := f.openProof()
	if err != nil {
		return nil, fmt.Errorf("check %q: %w", f.Path, err)
	}
	defer r.Close()
	s = newSubject(f)
	s.in = newInput(ctx, r, f.Size)
	if f.Source != "" {
		err = s.checkSource()
	} else {
		err = s.checkContent()
	}
	if err == nil {
		err = r.Finish(ctx)
	}
	if err != nil {
		return nil, fmt.Errorf("check %q: %w", f.Path, err)
	}
	s.in = nil
	return s, nil
}

// checkContent runs the checks of a file that is no source file. They may use only the parts of the path that Variant covers.
func (s *subject) checkContent() (err error) {
	if s.Identity, err = identify(s.in, s.name); err != nil {
		return err
	}
	if s.ignored = Ignored(s.File, s.Identity); !s.ignored {
		s.checkName()
	}
	s.checkGeneral()
	if fm, ok := formats[s.Format]; ok && !s.ignored {
		fm.check(s)
		s.checkEmbeddedSource()
	}
	return s.in.failure()
}

func runPackageCheck(p *pkg, check func(*pkg) error) (err error) {
	defer recovered(&err, "check across %d files", len(p.subjects))
	if err := p.ctx.Err(); err != nil {
		return err
	}
	return check(p)
}

// A pkg is the package while the checks across its files run.
type pkg struct {
	ctx      context.Context
	subjects []*subject // in the order given; ignored ones included
	found    []catalog.Finding
	sums     map[*subject]uint32 // of checksum
	needs    []Need
	survey   lineSurvey
	sources  bool               // as in Options
	skipped  string             // Options.SkippedSources
	policy   catalog.Policy     // as in Options
	memory   Memory             // the same
	checking singleflight.Group // by content and Variant
}

// need notes that the findings of code about s are for want of what k leads to.
func (p *pkg) need(s *subject, code string, k symid.Key) {
	if k.Valid() == nil {
		p.needs = append(p.needs, Need{File: s.No, Code: code, Key: k})
	}
}

// add reports a hit of code about the package as a whole, as subject.add does.
func (p *pkg) add(code, format string, args ...any) {
	c := codeByID[code]
	parts := catalog.MessageParts{Text: fmt.Sprintf(format, args...), Advice: c.Advice}
	p.found = append(p.found, parts.Finding(c.ID, c.Severity))
}

// factsOf calls f for every file whose check left facts of type T.
func factsOf[T any](p *pkg, f func(s *subject, facts T)) {
	for _, s := range p.subjects {
		if facts, ok := s.facts.(T); ok && !s.ignored {
			f(s, facts)
		}
	}
}

// open gives the bytes of s again; the caller closes.
func (p *pkg) open(s *subject) (*input, io.Closer, error) {
	r, err := s.Open()
	if err != nil {
		return nil, nil, fmt.Errorf("check %q: %w", s.Path, err)
	}
	return newInput(p.ctx, r, s.size), r, nil
}

// digest returns the SHA-256 of s, and reads the file if the caller of Package did
// not know it.
func (p *pkg) digest(s *subject) (catalog.Digest, error) {
	if !s.SHA256.IsZero() {
		return s.SHA256, nil
	}
	h := sha256.New()
	if err := p.hash(s, h); err != nil {
		return catalog.Digest{}, err
	}
	s.SHA256 = catalog.Digest(h.Sum(nil))
	return s.SHA256, nil
}

// checksum returns the CRC-32 of s, as debug links have it.
func (p *pkg) checksum(s *subject) (uint32, error) {
	if sum, ok := p.sums[s]; ok {
		return sum, nil
	}
	sum, err := p.noted(s, "crc32", func() ([]byte, error) {
		if s.CRC32 != nil {
			sum, err := s.CRC32()
			return binary.BigEndian.AppendUint32(nil, sum), err
		}
		h := crc32.NewIEEE()
		err := p.hash(s, h)
		return h.Sum(nil), err
	})
	if err != nil {
		return 0, err
	}
	p.sums[s] = binary.BigEndian.Uint32(sum)
	return p.sums[s], nil
}

// hash writes the bytes of s to h.
func (p *pkg) hash(s *subject, h io.Writer) error {
	in, c, err := p.open(s)
	if err != nil {
		return err
	}
	defer c.Close()
	if _, err := io.CopyBuffer(h, onlyReader{io.NewSectionReader(in, 0, s.size)}, make([]byte, min(s.size+1, 1<<20))); err != nil {
		return fmt.Errorf("check %q: %w", s.Path, err)
	}
	return nil
}

// onlyReader hides other methods of a reader, so that io.CopyBuffer uses the
// buffer.
type onlyReader struct{ io.Reader }

func (p *pkg) report() Report {
	rep := Report{Verdict: catalog.Good, Findings: p.found, Needs: p.needs}
	if slices.ContainsFunc(p.found, func(f catalog.Finding) bool { return f.Severity == catalog.Error }) {
		rep.Verdict = catalog.Failed
	}
	for _, s := range p.subjects {
		fr := catalog.FileReport{No: s.No, Kind: s.Kind, Arch: s.Arch, IDs: s.IDs, Findings: s.findings()}
		if s.failed() {
			rep.Verdict = catalog.Failed
		}
		if s.ignored {
			rep.Ignored = append(rep.Ignored, s.No)
		} else {
			fr.Keys, fr.Quality, fr.Coverage = slices.Clone(s.Keys), s.qualities(), s.coverage
			fr.SourceSearch = s.sourceSearch
		}
		rep.Files = append(rep.Files, fr)
	}
	return rep
}

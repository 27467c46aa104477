package child

import (
	"context"
	"fmt"
	"sync"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/validate"
)

// Limits of a child that validates a package.
const (
	timeBase      = 5 * time.Minute
	timePerMiB    = 100 * time.Millisecond
	answerPerFile = 256 << 10
)

// A File is one file of a package.
type File struct {
	No     int            `json:"no"`
	Path   string         `json:"path"`             // inside the package
	Source string         `json:"source,omitempty"` // as in catalog.File
	Size   int64          `json:"size"`
	SHA256 catalog.Digest `json:"sha256"`
	Packed string         `json:"packed"`           // path of the packed blob on this node's disk; may be empty if Known is set
	Stored bool           `json:"stored,omitempty"` // as in validate.File
	Known  []byte         `json:"known,omitempty"`  // Result.Entry of an earlier validation

	BuildSystem bool `json:"build_system,omitempty"` // as in validate.File
	SameRelease bool `json:"same_release,omitempty"` // as in validate.File

	Package catalog.PackageID `json:"package,omitempty"` // as in validate.File
}

// A Validation is the job to check the files of one package.
type Validation struct {
	Files          []File
	Policy         catalog.Policy
	SkippedSources string // as in validate.Options
	SomeLines      bool   // as in validate.Options

	Store    func(Result)    // called with each result that the node should store; may be nil
	Progress func(files int) // called with the number of checked files; may be nil
}

// Validate checks the bytes that debuggers would get, in a child process. It returns when the process has ended. The error
// wraps ErrDied if the process gave no valid answer.
func (r Runner) Validate(ctx context.Context, v Validation) (validate.Report, error) {
	var report validate.Report
	last, err := r.runWithinBudget(ctx, func() job {
		report = validate.Report{}
		return v.job(&report)
	})
	if err == nil {
		report.Findings, report.Needs, report.OtherCode = last.Findings, last.Needs, last.OtherCode
	}
	return report, err
}

// job returns a job that adds the reports on the files to report.
func (v Validation) job(report *validate.Report) job {
	var lines []requestLine
	var bytes int64
	for _, f := range v.Files {
		lines = append(lines, requestLine{File: f})
		bytes += f.Size
	}
	return job{
		request:   append(lines, requestLine{End: true, Policy: v.Policy, SkippedSources: v.SkippedSources, SomeLines: v.SomeLines}),
		timeout:   timeBase + time.Duration(bytes>>20)*timePerMiB,
		maxAnswer: answerBase + answerPerFile*int64(len(v.Files)),
		receive:   func(l answerLine) error { return v.receive(l, report) },
	}
}

func (v Validation) receive(l answerLine, report *validate.Report) error {
	switch {
	case l.Result != nil && v.Store != nil:
		v.Store(*l.Result)
	case l.Checked > 0 && v.Progress != nil:
		v.Progress(l.Checked)
	case l.File == nil:
	case len(report.Files) == len(v.Files):
		return fmt.Errorf("more than %d reports", len(v.Files))
	default:
		report.Files = append(report.Files, *l.File)
	}
	return nil
}

// answerValidation runs a Validation in the child. line is the first line of the request.
func answerValidation(ctx context.Context, line requestLine, r request, a *answer) (last lastAnswer, err error) {
	var files []validate.File
	memory := &resultMemory{known: map[resultKey][]byte{}, results: map[resultKey]Result{}}
	for !line.End {
		f := line.File
		file := validate.File{
			No: f.No, Path: f.Path, Source: f.Source, Size: f.Size, SHA256: f.SHA256, Explicit: true, Stored: f.Stored, Package: f.Package, BuildSystem: f.BuildSystem,
			Open: func() (validate.ReaderAtCloser, error) { return f.open() }, Prove: f.prove, CRC32: f.crc32, SameRelease: f.SameRelease,
		}
		if len(f.Known) > 0 {
			memory.known[resultKeyOf(file)] = f.Known
		}
		files = append(files, file)
		if line, err = r.next(); err != nil {
			return last, err
		}
	}
	ctx, cancel := r.untilClosed(ctx)
	defer cancel()
	report, err := validate.Package(ctx, files, validate.Options{
		Policy: line.Policy, SkippedSources: line.SkippedSources, SomeLines: line.SomeLines, Memory: memory, Checked: newProgress(a).count,
	})
	for i := range report.Files {
		if err := a.write(answerLine{File: &report.Files[i]}); err != nil {
			return last, err
		}
	}
	for _, result := range memory.results { // also after an error, so that the next attempt need not check these files
		if err := a.write(answerLine{Result: &result}); err != nil {
			return last, err
		}
	}
	return lastAnswer{Findings: report.Findings, Needs: report.Needs, OtherCode: report.OtherCode}, err
}

// countEvery is how often a child writes the number of checked files.
const countEvery = 500 * time.Millisecond

// progress writes the number of checked files to an answer.
type progress struct {
	answer *answer

	mu      sync.Mutex
	written time.Time // when the number was last written
	most    int
}

func newProgress(a *answer) *progress { return &progress{answer: a, written: time.Now()} }

// count is called with the number of checked files, and writes it twice a second at most. It ignores errors, because writing
// the reports will fail, too, if the pipe is broken.
func (p *progress) count(files int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.most = max(p.most, files); time.Since(p.written) < countEvery {
		return
	}
	p.written = time.Now()
	_ = p.answer.write(answerLine{Checked: p.most})
	_ = p.answer.flush()
}

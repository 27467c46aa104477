package api

import "symkeep/internal/catalog"

// A Result is the last JSON object that `symkeep push` and `symkeep check` print.
type Result struct {
	Package  catalog.PackageID `json:"package,omitempty"` // absent for check
	Verdict  catalog.Verdict   `json:"verdict,omitempty"` // absent with --no-wait
	Findings []catalog.Finding `json:"findings"`          // package-level ones
	Files    []ResultFile      `json:"files"`
	State    catalog.State     `json:"state,omitempty"`
	Policy   *catalog.Policy   `json:"policy,omitempty"`  // asked for by the push or check
	Judged   *catalog.Policy   `json:"judged,omitempty"`  // what held for the verdict
	Sources  *ResultSources    `json:"sources,omitempty"` // only if source files were asked for
	Failures []Failure         `json:"failures"`          // the errors among all findings, see ListFailures

	Pin string `json:"pin,omitempty"` // why the package is protected from deletion, if it is

	PinNotes []string `json:"pin_notes,omitempty"` // as in PackageStatus

	Retry []catalog.PackageID `json:"retry,omitempty"` // as in PackageStatus
}

// ResultSources says what became of the source files that debug information names.
type ResultSources struct {
	Files     int    `json:"files"` // that go with the package
	Bytes     int64  `json:"bytes"`
	Unchecked int    `json:"unchecked"`         // of Files, without a checksum to compare with
	Note      string `json:"note,omitempty"`    // about those, with examples, and about the source index
	LeftOut   int    `json:"left_out"`          // named, and not in the package
	Reasons   string `json:"reasons,omitempty"` // why, with examples

	NoneFound     bool   `json:"none_found,omitempty"`     // the package has none of the build's own source files, so push fails
	SuggestedFlag string `json:"suggested_flag,omitempty"` // if NoneFound: a --source-root that finds some, quoted for a shell

	Report    catalog.SourceReport `json:"-"` // for the server
	IndexNote string               `json:"-"` // the part of Note that is about the source index
}

// A Failure is an error that was found.
type Failure struct {
	Path    string `json:"path"` // of the file; empty for the package as a whole
	Code    string `json:"code"`
	Message string `json:"message"`
}

// ListFailures fills Failures from the findings, so that programs need not look for errors in every
// file. Files that are not part of the package do not count.
func (r *Result) ListFailures() {
	r.Failures = []Failure{}
	add := func(path string, findings []catalog.Finding) {
		for _, f := range findings {
			if f.Severity == catalog.Error {
				r.Failures = append(r.Failures, Failure{path, f.Code, f.Message})
			}
		}
	}
	add("", r.Findings)
	for _, f := range r.Files {
		if f.Status != FileIgnored {
			add(f.Path, f.Findings)
		}
	}
}

// A ResultFile is one file of a Result.
type ResultFile struct {
	Path     string            `json:"path"` // relative to the PATH argument
	Kind     catalog.FileKind  `json:"kind"`
	Arch     string            `json:"arch"`
	Size     int64             `json:"size"`
	SHA256   catalog.Digest    `json:"sha256"`
	IDs      []catalog.IDs     `json:"ids"`
	Keys     []string          `json:"keys"`              // lookup paths in canonical case
	Quality  []catalog.Quality `json:"quality"`           // what a debugger gets from it: public, lines, types, unwind, sources
	Coverage catalog.Coverage  `json:"coverage,omitzero"` // how much of the code has lines; absent if that is not known
	Status   FileStatus        `json:"status,omitempty"`  // absent where nobody pushed, as in `package show`
	Findings []catalog.Finding `json:"findings"`
	Lost     bool              `json:"lost,omitempty"` // no running member has a copy
	Local    string            `json:"-"`              // on the machine that pushed or checked it: the file, or the archive or image that contains it
}

// A FileStatus says what became of a file.
type FileStatus string

// File statuses.
const (
	FileUploaded     FileStatus = "uploaded"
	FileDeduplicated FileStatus = "deduplicated"
	FileChecked      FileStatus = "checked"
	FileIgnored      FileStatus = "ignored"
)

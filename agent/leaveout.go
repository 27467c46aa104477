package agent

import (
	"context"
	"errors"
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/files/walk"
	"symkeep/internal/validate"
)

// A GivenFile is a file to push under a path of the caller's choice. Paths have to differ.
type GivenFile struct {
	Path     string // inside the package, slash-separated
	Local    string // on this machine
	Explicit bool   // push it whatever it is; otherwise files of no use to a debugger are ignored
	Source   string // of a source file: its clean path in the debug information, such as /src/app.c
}

func (f GivenFile) isSource() bool { return f.Source != "" }

func given(files []GivenFile) []walk.File {
	all := make([]walk.File, len(files))
	for i, f := range files {
		all[i] = walk.File{Local: f.Local, Path: f.Path, Explicit: f.Explicit}
	}
	return all
}

// ErrNothing says that none of the files can be pushed.
var ErrNothing = errors.New("nothing to push")

// A nothingError is an ErrNothing with a text of its own.
type nothingError struct{ error }

// Is implements errors.Is.
func (nothingError) Is(target error) bool { return target == ErrNothing }

// Unwrap implements errors.Is for what the text wraps.
func (e nothingError) Unwrap() error { return e.error }

// readOrLeaveOut is read, which may leave out the file instead of an error.
func (s *scanner) readOrLeaveOut(ctx context.Context, no int) error {
	err := s.read(ctx, no)
	if err == nil || !s.leaveOut || ctx.Err() != nil {
		return err
	}
	f := &s.files[no]
	f.Ignored = true
	s.members[no] = nil
	s.report.Report(Event{Event: EventLeftOut, Path: f.Path, Message: errmsg.Line(err)})
	return nil
}

// leaveOutFaulty ignores the files that have errors, and returns the policy for the others: of the codes that
// cfg.Policy allows it has those that were found.
func leaveOutFaulty(ctx context.Context, files []File, cfg Config, list []Server, report Reporter) (catalog.Policy, error) {
	r, err := checkAsCluster(ctx, files, cfg, list, silence{})
	if err != nil {
		return cfg.Policy, err
	}
	policy := catalog.Policy{Deny: cfg.Policy.Deny}
	note := func(findings []catalog.Finding) {
		for _, f := range findings {
			if f.Policy == catalog.Allowed && slices.Contains(cfg.Policy.Allow, f.Code) && !slices.Contains(policy.Allow, f.Code) {
				policy.Allow = append(policy.Allow, f.Code)
			}
		}
	}
	note(r.Findings)
	left := 0
	for i := range files {
		f := &files[i]
		if f.Ignored {
			continue
		}
		found := r.Files[i].Findings
		bad := slices.IndexFunc(found, func(f catalog.Finding) bool { return f.Severity == catalog.Error })
		if bad < 0 && !unacceptable(*f) {
			left++
			note(found)
			continue
		}
		why := "the server cannot store this file"
		if len(found) > 0 {
			why = found[max(bad, 0)].Code + ": " + found[max(bad, 0)].Message
		}
		f.Ignored, f.Findings = true, found
		report.Report(Event{Event: EventLeftOut, Path: f.Path, Message: why})
	}
	slices.Sort(policy.Allow)
	if left == 0 {
		return policy, ErrNothing
	}
	return policy, nil
}

// leaveOut ignores the files that no cluster can take, because the package is good without them.
// checked has what the checks found in each of files.
func leaveOut(files []File, checked []api.ResultFile) {
	for i := range files {
		if f := &files[i]; unacceptable(*f) {
			f.Ignored, f.Findings = true, checked[i].Findings
		}
	}
}

// unacceptable reports whether no cluster can take f: nothing can be stored under
// its path, it has no bytes to store, or it is an archive that could not be opened.
// Validation says so in its own words.
func unacceptable(f File) bool {
	return !f.Ignored && (f.Size == 0 || catalog.CheckPath(f.Path) != nil || f.Archive != nil)
}

// isPrivate reports whether the checks have found private symbols or sources in a file.
func isPrivate(f api.ResultFile) bool {
	return slices.ContainsFunc(f.Findings, func(f catalog.Finding) bool { return f.Code == validate.CodePrivate })
}

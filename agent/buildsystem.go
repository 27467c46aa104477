package agent

import (
	"context"
	"slices"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/validate"
)

// screenBuildSystemFiles marks the files that a build system keeps for its own use, and ignores the invalid ones, so that they are not
// uploaded.
func screenBuildSystemFiles(ctx context.Context, files []File, cfg Config) error {
	subjects := subjectsOf(files)
	validate.MarkBuildSystemFiles(subjects)
	subjects = slices.DeleteFunc(subjects, func(s validate.File) bool { return !s.BuildSystem || isNamedBuildSystemFile(files[s.No]) })
	report, err := validate.Package(ctx, subjects, validate.Options{Workers: cfg.Workers, Policy: cfg.Policy})
	if err != nil {
		return err
	}
	for _, no := range report.Ignored {
		files[no].Ignored = true
	}
	for _, checked := range report.Files {
		f := &files[checked.No]
		f.buildSystem = true
		for i, finding := range checked.Findings {
			if finding.Code == validate.CodePrivate { // harmless once the file is left out
				f.Ignored = true
				checked.Findings[i] = catalog.NewFinding(finding.Code, catalog.Info, finding.Message)
			}
		}
		if f.Ignored {
			f.Findings = checked.Findings
		}
	}
	return nil
}

// isNamedBuildSystemFile reports whether the user has named a file whose path in the package is still that of a build system file. That
// happens if the build directory is an argument too. A node sees only the path, so the agent has to report the errors in such a file.
func isNamedBuildSystemFile(f File) bool {
	if f.Source != "" || mayBeClaimed(&f) { // the agent marks these as explicit, not the user
		return false
	}
	if f.outer != nil {
		f = *f.outer
	}
	return f.Explicit && validate.IsBuildSystemPath(f.Path)
}

// checkNamedFilesDecided returns a temporary error if it is not known whether the cluster has the debug file for a named build system
// file. The decision cannot be left to a node, which would accept the file because of its path.
func checkNamedFilesDecided(files []File, elsewhere map[missing]presence) error {
	for m, p := range elsewhere {
		if p == undecided && isNamedBuildSystemFile(files[m.file]) {
			return errmsg.New(catalog.ErrUnavailable, remedy.Say("add the debug file, or push this file separately from its build directory"),
				"%s: its debug file is not in this push, and the server could not confirm that it has it", files[m.file].Path)
		}
	}
	return nil
}

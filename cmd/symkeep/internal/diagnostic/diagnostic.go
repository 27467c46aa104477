// Package diagnostic prints findings for programs that read the log of a build: as errors and warnings of a build
// tool, and as annotations of a CI system. It also keeps these programs from taking other lines for errors or commands.
package diagnostic

import (
	"path"
	"path/filepath"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/internal/symid"
)

// A Diagnostic is an error or a warning.
type Diagnostic struct {
	Severity catalog.Severity
	Code     string
	File     string // absolute path on this machine; empty for a finding about the package
	Path     string // inside the package
	Text     string // one line, without the name of the file
}

// List returns the errors and warnings of a result.
func List(r api.Result) (list []Diagnostic) {
	add := func(file api.ResultFile) {
		for _, f := range file.Findings {
			if f.Severity == catalog.Error || f.Severity == catalog.Warning {
				list = append(list, newDiagnostic(file, f))
			}
		}
	}
	add(api.ResultFile{Findings: r.Findings})
	for _, file := range r.Files {
		if file.Status != api.FileIgnored {
			add(file)
		}
	}
	return list
}

func newDiagnostic(file api.ResultFile, f catalog.Finding) Diagnostic {
	text := strings.TrimPrefix(f.Message, symid.BaseName(file.Path)+": ")
	if f.Policy != "" {
		text += " The policy has " + string(f.Policy) + " this finding."
	}
	local := file.Local
	if abs, err := filepath.Abs(local); err == nil && local != "" {
		local = abs
	}
	return Diagnostic{
		Severity: f.Severity, Code: render.CleanLine(f.Code),
		File: render.CleanLine(local), Path: render.CleanLine(file.Path), Text: render.CleanLine(text),
	}
}

// perCode is the number of diagnostics of one code that Shorten keeps.
const perCode = 10

// Shorten keeps the first diagnostics of each code, and adds one for each code that counts the others.
func Shorten(list []Diagnostic) (short []Diagnostic) {
	counts := map[Diagnostic]int{}
	var long []Diagnostic
	for _, d := range list {
		kind := Diagnostic{Severity: d.Severity, Code: d.Code}
		switch counts[kind]++; {
		case counts[kind] <= perCode:
			short = append(short, d)
		case counts[kind] == perCode+1:
			long = append(long, kind)
		}
	}
	for _, d := range long {
		d.Text = render.Count(counts[d]-perCode, "more finding") + " with this code. --verbose lists every finding."
		short = append(short, d)
	}
	return short
}

// textWithPath returns the text for a line that does not name the file elsewhere.
func (d Diagnostic) textWithPath() string {
	if d.Path == "" {
		return d.Text
	}
	return d.Path + ": " + d.Text
}

// textAfterFile returns the text for a line that begins with d.File. If that is an archive, the text names the member.
func (d Diagnostic) textAfterFile() string {
	if filepath.Base(d.File) == path.Base(d.Path) {
		return d.Text
	}
	return d.textWithPath()
}

package compat

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
	"symkeep/symhttp"
)

const (
	verdictWait = 25 * time.Minute // the proxy files in deploy give up after 30 minutes
	maxCodes    = 10               // that a summary lists
	maxLines    = 20               // about findings
)

// A Verdict is the result of an upload, as text for clients that know nothing about findings.
type Verdict struct {
	Package catalog.Package
	groups  []render.Group // errors first
}

// AwaitVerdict returns when a package is good, failed or stuck. All nodes then serve a good package. The error wraps
// catalog.ErrUnavailable if the validation takes too long or this node stops.
func AwaitVerdict(rq *symhttp.Request, node Node, id catalog.PackageID) (Verdict, error) {
	st, err := node.PackageStatus(rq.WaitContext(), id, verdictWait)
	switch {
	case err != nil:
		return Verdict{}, err
	case st.State == catalog.StateOpen, st.State == catalog.StateCommitted, st.State == catalog.StateGood && !st.Visible:
		return Verdict{}, errmsg.New(catalog.ErrUnavailable, remedy.Say("see `symkeep package show %s`", id), "package %s has no verdict yet", id)
	}
	ctx, cancel := rq.Call()
	defer cancel()
	var findings render.Findings
	findings.AddAll("", st.Findings)
	for after := -1; ; {
		page, err := node.ListFiles(ctx, id, after, api.MaxFilesPerRequest)
		if err != nil {
			return Verdict{}, err
		}
		for _, f := range page.Files {
			findings.AddAll(f.Path, f.Findings)
		}
		if after = page.Next; after == 0 {
			return Verdict{st.Package, findings.Groups()}, nil
		}
	}
}

// Good reports whether the cluster serves the package. Otherwise the client has to fail.
func (v Verdict) Good() bool { return v.Package.State == catalog.StateGood }

// Summary returns one line with the package, its state, and the codes of its errors.
func (v Verdict) Summary() string {
	p := v.Package
	var codes []string
	for _, g := range v.groups {
		if g.Severity == catalog.Error && len(codes) < maxCodes {
			codes = append(codes, g.Label)
		}
	}
	text := fmt.Sprintf("package %s of %.80s %.80s: %s", p.ID, p.Product, p.Version, p.State)
	switch {
	case len(codes) > 0:
		text += ": " + strings.Join(codes, ", ")
	case !v.Good() && p.Reason != "":
		text += ": " + p.Reason
	}
	return render.CleanLine(text)
}

// isMinor reports whether uploaders omit a group. GEN-EMBEDS is only a note, but debuggers without a token don't get the file.
func isMinor(g render.Group) bool { return g.Severity == catalog.Info && g.Label != "GEN-EMBEDS" }

// Findings returns one line for each code that is not minor, errors first. A line names the first file and has the advice. The
// lines contain no control characters.
func (v Verdict) Findings() []string {
	groups := slices.DeleteFunc(slices.Clone(v.groups), isMinor)
	var lines []string
	for i, g := range groups {
		if i == maxLines {
			return append(lines, fmt.Sprintf("%d more finding codes: see `symkeep package show %s`", len(groups)-i, v.Package.ID))
		}
		line := fmt.Sprintf("%s %s: %s", g.Severity, g.Label, strings.TrimSuffix(g.Found[0], "."))
		if g.Files > 1 {
			line += fmt.Sprintf(" (and %d more)", g.Files-1)
		}
		lines = append(lines, render.CleanLine(strings.TrimSpace(line+". "+g.Advice)))
	}
	return lines
}

// Text returns the findings and then the summary, with a line for each.
func (v Verdict) Text() string { return strings.Join(append(v.Findings(), v.Summary()), "\n") }

// Package render formats findings for people, in the output of commands and in mails. It groups the findings
// by code. Each group has the advice once, and the names of the first files, so that the findings of 10,000
// files fit on a screen. Callers write the text before and after the findings.
package render

import (
	"cmp"
	"slices"
	"strings"
	"sync"

	"symkeep/internal/catalog"
	"symkeep/internal/render/remedy"
	"symkeep/internal/symid"
	"symkeep/internal/validate"
	"symkeep/internal/validate/causes"
)

const (
	maxGroups = 200 // beyond these, a code has only one more group
	maxNames  = 10  // files that a group names
	maxFound  = 600 // bytes of the text about one file; a conflict with another package needs 400, and ends with the advice
)

// Findings folds consequences into their causes, and groups the causes by severity and code. Its memory is bounded. The
// zero value is ready for use.
type Findings struct {
	groups []*group
	stream causes.Stream
	counts map[catalog.Severity]int
}

// A group has the findings with one code, severity and remedy.
type group struct {
	severity     catalog.Severity
	label        string // the code, and what a policy did
	remedy       string // see remedyOf
	check        catalog.Check
	advice       catalog.MessageParts // of the first finding that has any
	findings     int
	files        int    // for findings about the package: number of findings
	last         string // path of the last finding
	named        []named
	waivable     []string // names of the files, if a waiver excuses the finding
	rank         int      // of causes.Cause
	consequences consequences
}

// A named file is listed with its first finding.
type named struct{ path, found string }

// checks has the findings that this version supports, by code.
var checks = sync.OnceValue(func() map[string]catalog.Check {
	m := map[string]catalog.Check{}
	for _, c := range validate.Checks() {
		m[c.Code] = c
	}
	return m
})

// Add adds a finding about the file at path, or about the package if path is empty. The caller must add all
// findings of one file before the next file.
func (a *Findings) Add(path string, f catalog.Finding) {
	a.AddCauses(a.stream.Add(causes.Finding{Path: path, Finding: f}))
}

// AddCauses adds findings that the caller has folded.
func (a *Findings) AddCauses(list []causes.Cause) {
	for _, c := range list {
		a.addCause(c)
	}
}

func (a *Findings) addCause(c causes.Cause) {
	if a.counts == nil {
		a.counts = map[catalog.Severity]int{}
	}
	a.counts[c.Severity]++
	path, label, severity := c.Path, c.Label(), c.Worst()
	fix := a.remedyOf(c)
	i := slices.IndexFunc(a.groups, func(g *group) bool { return g.severity == severity && g.label == label && g.remedy == fix })
	if i < 0 {
		i = len(a.groups)
		a.groups = append(a.groups, &group{severity: severity, label: label, remedy: fix, check: checks()[c.Code], rank: c.Rank()})
	}
	g := a.groups[i]
	for _, f := range c.Consequences {
		a.counts[f.Severity]++
		g.consequences.add(f)
	}
	if g.findings++; g.findings > 1 && g.last == path && path != "" {
		return
	}
	g.files++
	g.last = path
	g.addWaivable(c)
	if len(g.named) < maxNames {
		parts := c.BriefParts(symid.BaseName(path))
		if g.advice.Advice == "" {
			g.advice = parts
		}
		g.named = append(g.named, named{CleanLine(path), Clip(CleanLine(parts.Text), maxFound)})
	}
}

// remedyOf returns the advice of a finding if it depends on the kind of file, without the command that accepts that file. Such
// findings need separate groups, because the advice for an application can break firmware.
func (a *Findings) remedyOf(c causes.Cause) string {
	if len(a.groups) >= maxGroups || !validate.HasTrait(c.Code, validate.MissingLines|validate.Unserved|validate.ExplainsRank) {
		return ""
	}
	return c.Parts("").Advice
}

func (g *group) addWaivable(c causes.Cause) {
	name := CleanLine(symid.BaseName(c.Path))
	fits := len(g.waivable) < MaxAcceptedFiles && (g.files == 1 || !strings.HasPrefix(name, "-"))
	if fits && validate.HasTrait(c.Code, validate.MissingLines|validate.Unserved) && !slices.Contains(g.waivable, name) {
		g.waivable = append(g.waivable, name)
	}
}

// fullAdvice returns the advice of the first finding, with a command that covers the files of all of them.
func (g *group) fullAdvice() remedy.Remedy {
	parts := g.advice
	if parts.Accept != "" && len(g.waivable) > 1 {
		parts.Accept += " " + CommandLine(g.waivable[1:]...)
	}
	return FindingAdvice(parts)
}

// AddAll adds all findings about one file.
func (a *Findings) AddAll(path string, findings []catalog.Finding) {
	for _, f := range findings {
		a.Add(path, f)
	}
}

// Count returns how many findings of a severity there are, including consequences.
func (a *Findings) Count(s catalog.Severity) int {
	a.AddCauses(a.stream.Flush())
	return a.counts[s]
}

// Causes returns how many causes the errors have.
func (a *Findings) Causes() int {
	n := 0
	for _, g := range a.byImportance() {
		if g.severity == catalog.Error {
			n += g.findings
		}
	}
	return n
}

// byImportance returns the groups sorted by rank, errors first, and then by the number of files.
func (a *Findings) byImportance() []*group {
	a.AddCauses(a.stream.Flush())
	return slices.SortedStableFunc(slices.Values(a.groups), func(x, y *group) int {
		return cmp.Or(cmp.Compare(x.rank, y.rank), cmp.Compare(y.files, x.files), cmp.Compare(x.label, y.label))
	})
}

func weight(s catalog.Severity) int {
	switch s {
	case catalog.Error:
		return 2
	case catalog.Warning:
		return 1
	}
	return 0
}

// A Group has the findings with one code and one severity.
type Group struct {
	Severity     catalog.Severity
	Label        string   // the code, and what a policy did
	Summary      string   // what the code means
	Found        []string // texts about the first files, which begin with the path
	FirstPath    string   // of the first text in Found; empty if that is about the package
	Files        int      // number of files with such findings
	Advice       string
	PageAdvice   string   // the same for the web interface
	Waivable     []string // names of the first files, if accepting their gaps excuses the finding
	Consequences string   // a sentence; empty if there are none
}

// Groups returns the findings by code: errors first, then those with the most files.
func (a *Findings) Groups() (groups []Group) {
	for _, g := range a.byImportance() {
		out := Group{Severity: g.severity, Label: g.label, FirstPath: g.named[0].path, Files: g.files, Waivable: g.waivable, Consequences: g.consequences.text()}
		usual := catalog.MessageParts{Advice: g.check.Advice}.Accepting("PRODUCT FILE")
		advice := cmp.Or(g.fullAdvice(), FindingAdvice(usual))
		out.Advice, out.PageAdvice = advice.Text, advice.Page()
		out.Summary = validate.Title(g.check.Code)
		for _, n := range g.named {
			out.Found = append(out.Found, joinSet(": ", n.path, n.found))
		}
		groups = append(groups, out)
	}
	return groups
}

// Errors returns the findings without warnings and infos, unless they cause an error or follow from one.
func (a *Findings) Errors() *Findings {
	return &Findings{groups: slices.DeleteFunc(a.byImportance(), func(g *group) bool { return g.severity != catalog.Error })}
}

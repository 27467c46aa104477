package dumps

import (
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/validate/exempt"
	"symkeep/internal/validate/runtimes"
)

// Report returns which keys are served. It calls find with up to api.MaxFindQueries queries at a time.
func (s Subject) Report(find func([]api.FindQuery) ([]api.FindResponse, error)) (api.FileReport, error) {
	var answers []api.FindResponse
	for part := range slices.Chunk(s.Requests(), api.MaxFindQueries) {
		some, err := find(part)
		if err != nil {
			return api.FileReport{}, err
		}
		answers = append(answers, some...)
	}
	return s.report(answers), nil
}

// Requests returns the queries as Report sends them. Those for the modules of a dump don't ask for releases, because there are many.
func (s Subject) Requests() []api.FindQuery {
	queries := slices.Clone(s.Queries)
	for i := range queries {
		queries[i].Brief = s.Modules != nil
	}
	return queries
}

// report assigns answers to their modules. The answers must be in the order of the queries.
func (s Subject) report(answers []api.FindResponse) api.FileReport {
	rep := api.FileReport{Summary: api.FindSummary{Answers: map[api.Answer]int{}}}
	if s.Modules == nil {
		for i, a := range answers {
			count(&rep.Summary, a)
			k := api.KeyAnswer{FindResponse: &a}
			if q := s.Queries[i]; !strings.Contains(q.Q, "/") {
				k.Module = q.Name // people cannot recognize a file by an id without a name
			}
			rep.Keys = append(rep.Keys, k)
		}
		return rep
	}
	rep.Modules = []api.ModuleReport{}
	for _, from := range s.Modules {
		m := api.ModuleReport{Module: from.Name, Arch: from.Arch, System: from.System, Problem: from.Problem}
		for i, r := range from.Roles {
			m.Keys = append(m.Keys, api.RoleAnswer{Role: r, FindResponse: answers[i]})
			if !m.System {
				count(&rep.Summary, answers[i])
			}
		}
		answers = answers[len(from.Roles):]
		m.Complete = isComplete(m)
		m.Vendor = isExempt(m, from.Vendor)
		countModule(&rep.Summary, m)
		rep.Modules = append(rep.Modules, m)
	}
	return rep
}

// Of returns the Subject of a report, for example to look up the keys again.
func Of(report api.FileReport) Subject {
	var s Subject
	for _, k := range report.Keys {
		q := api.FindQuery{Q: k.Query, Name: k.Module}
		if k.Code != nil {
			q.Local = k.Code.Local
		}
		s.Queries = append(s.Queries, q)
	}
	if report.Modules != nil {
		s.Modules = []Module{}
	}
	for _, from := range report.Modules {
		m := Module{Name: from.Module, Arch: from.Arch, System: from.System, Vendor: from.Vendor, Problem: from.Problem}
		for _, k := range from.Keys {
			m.Roles = append(m.Roles, k.Role)
			s.Queries = append(s.Queries, api.FindQuery{Q: k.Query, Name: from.Module})
		}
		s.Modules = append(s.Modules, m)
	}
	return s
}

// Add adds a module of a crash.
func (s *Subject) Add(from api.CrashModule) {
	m := Module{Name: from.Name, System: from.System, Vendor: from.Vendor, Problem: from.Problem}
	for _, k := range from.Keys {
		m.Roles = append(m.Roles, k.Role)
		s.Queries = append(s.Queries, api.FindQuery{Q: k.Q, Name: from.Name})
	}
	s.Modules = append(s.Modules, m)
}

// isExempt reports whether a module needs no debug information. inSystemPath says that it was loaded from where the system keeps its files.
func isExempt(m api.ModuleReport, inSystemPath bool) bool {
	b := exempt.Binary{}
	var inSystemProduct, inOtherProduct bool
	for _, k := range m.Keys {
		switch k.Exempt {
		case catalog.ExemptRuntime, catalog.ExemptWaiver:
			return true
		case catalog.ExemptSystem:
			inSystemProduct = true
		default:
			inOtherProduct = inOtherProduct || isKnown(k)
		}
	}
	if !inOtherProduct && (inSystemPath || inSystemProduct) {
		b.Product = catalog.SystemProduct
	}
	if len(m.Keys) > 0 { // a module without an ID may only share its name with a pushed file
		b.Runtime, b.HasLines = runtimes.KindOf(runtimes.File{Path: m.Module}), inOtherProduct
	}
	return exempt.Of(b) != catalog.NotExempt
}

// isKnown reports whether a package has, or had, the file or another build of it.
func isKnown(k api.RoleAnswer) bool {
	return k.Answer != api.AnswerNeverSeen && k.Answer != api.AnswerUpstream || len(k.Near) > 0
}

// count adds an answer to the summary.
func count(s *api.FindSummary, a api.FindResponse) {
	s.Keys++
	s.Answers[a.Answer]++
	if a.IsServed() {
		s.Served++
	}
}

func countModule(s *api.FindSummary, m api.ModuleReport) {
	all, complete := &s.Modules, &s.Complete
	if m.System {
		all, complete = &s.System, &s.SystemComplete
	}
	*all++
	if m.Complete {
		*complete++
	}
}

// isComplete reports whether the cluster serves everything that a debugger or minidump_stackwalk needs for a
// module. The Breakpad file is enough, because it describes the stack without the image.
func isComplete(m api.ModuleReport) bool {
	if sym := m.Best(api.KeySym); sym != nil && sym.IsServed() {
		return true
	}
	image, debug := m.Best(api.KeyImage), m.Best(api.KeyDebug)
	if image == nil && debug == nil {
		return false
	}
	return (image == nil || image.IsServed()) && (debug == nil || debug.IsServed())
}

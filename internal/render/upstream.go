package render

import (
	"fmt"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/upstream"
)

var skipTexts = map[catalog.Skip]string{
	catalog.SkipKind:      "not queried: it does not serve this file type",
	catalog.SkipNever:     "not queried: the name matches --never",
	catalog.SkipOnly:      "not queried: the name matches none of its patterns",
	catalog.SkipPrivate:   "not queried: private name",
	upstream.SkipChecksum: "queried only if the debugger sends a checksum",
	upstream.SkipPurged:   "not used: the file was purged in this cluster",
	upstream.SkipSupplier: "not queried: the debug file came from somewhere else",
}

// An outcomeText describes what an upstream has for a key, in a sentence and in a cell of a table.
type outcomeText struct {
	outcome     upstream.Outcome
	long, short string
}

// outcomeTexts begins with the outcome that best explains why a debugger does not have a file.
var outcomeTexts = []outcomeText{
	{upstream.Downloading, "is sending it", "is sending it"},
	{upstream.Asking, "is being queried", "is being queried"},
	{upstream.Down, "is down", "is down"},
	{upstream.Failed, "failed", "failed"},
	{upstream.Unasked, "will be queried the next time a debugger requests the file", "not queried yet"},
	{upstream.Missed, "does not have it", "does not have it"},
}

// UpstreamAnswer says what one upstream has for a key. The name of the upstream belongs in front of the text.
func UpstreamAnswer(a upstream.Answer) string {
	text := string(a.Outcome)
	if i := slices.IndexFunc(outcomeTexts, func(t outcomeText) bool { return t.outcome == a.Outcome }); i >= 0 {
		text = outcomeTexts[i].long
	} else if skip, ok := skipTexts[a.Skip]; ok {
		text = "is " + skip
	}
	if a.Reason != "" {
		text += ": " + a.Reason
	}
	return text
}

// UpstreamAnswers says why no upstream serves a key. It omits the upstreams that are meant for other files, unless there are no others.
func UpstreamAnswers(all []upstream.Answer) string {
	for _, other := range []catalog.Skip{catalog.SkipKind, catalog.SkipOnly} {
		if rest := slices.DeleteFunc(slices.Clone(all), func(a upstream.Answer) bool { return a.Skip == other }); len(rest) > 0 {
			all = rest
		} else if other == catalog.SkipKind && len(all) > 0 {
			return "no upstream serves this file type"
		}
	}
	var texts []string
	for _, a := range all {
		texts = append(texts, "upstream "+a.Upstream+" "+UpstreamAnswer(a))
	}
	return strings.Join(texts, "; ")
}

// UpstreamCell is the most important part of UpstreamAnswers, in a few words. It is empty if no upstream is meant for the file.
func UpstreamCell(all []upstream.Answer) string {
	for _, t := range outcomeTexts {
		if a := (upstream.Result{Answers: all}).With(t.outcome); a != nil {
			return a.Upstream + " " + t.short
		}
	}
	switch {
	case slices.ContainsFunc(all, func(a upstream.Answer) bool { return a.Skip == catalog.SkipPrivate }):
		return "private name: not queried"
	case slices.ContainsFunc(all, func(a upstream.Answer) bool { return a.Skip == catalog.SkipNever }):
		return "--never: not queried"
	}
	return ""
}

// UpstreamAdvice says how to get a file that an upstream may have. It is empty if no upstream is left to hope for.
func UpstreamAdvice(all []upstream.Answer) string {
	r := upstream.Result{Answers: all}
	switch {
	case r.Pending():
		return "wait for the download to finish, then reload symbols in the debugger"
	case r.With(upstream.Down) != nil:
		return "an operator can check the upstream with: symkeep upstream test " + r.With(upstream.Down).Upstream
	case r.With(upstream.Failed) != nil:
		return "an operator can check the upstream with: symkeep upstream test " + r.With(upstream.Failed).Upstream
	case r.With(upstream.Unasked) != nil:
		return "push the file if you built it; otherwise the cluster will try to fetch it when a debugger requests it"
	}
	return ""
}

// UpstreamsOfDump sums up what each upstream does for the modules of a dump, in one text for each upstream that was or may be asked.
func UpstreamsOfDump(modules []api.ModuleReport) (texts []string) {
	var names []string
	counts := map[string]map[upstream.Outcome]int{}
	const served upstream.Outcome = "served"
	problems := map[string]string{}
	count := func(name string, o upstream.Outcome) {
		if counts[name] == nil {
			names, counts[name] = append(names, name), map[upstream.Outcome]int{}
		}
		counts[name][o]++
	}
	for _, m := range modules {
		for _, k := range m.Keys {
			if k.Answer == api.AnswerUpstream {
				count(k.Upstream, served)
			}
			for _, a := range k.Upstreams {
				count(a.Upstream, a.Outcome)
				if a.Reason != "" {
					problems[a.Upstream] = UpstreamAnswer(a)
				}
			}
		}
	}
	for _, name := range names {
		var parts []string
		add := func(n int, format string) {
			if n > 0 {
				parts = append(parts, fmt.Sprintf(format, Count(n, "file")))
			}
		}
		n := counts[name]
		add(n[served], "serves %s")
		add(n[upstream.Asking]+n[upstream.Downloading], "is being queried for %s")
		add(n[upstream.Missed], "is missing %s")
		add(n[upstream.Unasked], "has not been queried yet for %s")
		if problems[name] != "" {
			parts = append(parts, problems[name])
		}
		if parts != nil {
			texts = append(texts, "upstream "+name+" "+strings.Join(parts, ", "))
		}
	}
	return texts
}

// UpstreamProblem says why an upstream is failing or down. It is empty if the upstream works.
func UpstreamProblem(s upstream.State) string {
	if s.Reason == "" {
		return ""
	}
	return fmt.Sprintf("upstream %s is %s on %s: %s", s.Name, s.Health, strings.Join(s.Nodes, ", "), s.Reason)
}

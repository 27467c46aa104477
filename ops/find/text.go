package find

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
)

// writeText writes the report for people: each key with what is known of it, or a
// table of modules and what is known of those that lack something.
func (o overview) writeText(w io.Writer) error {
	if o.report.Modules != nil {
		return o.writeModules(w)
	}
	var previous *api.Occurrences
	for _, k := range o.keys() {
		if err := writeFound(w, k, previous); err != nil {
			return err
		}
		previous = k.In
	}
	return nil
}

// addLine adds one line. Names in dumps and logs may hold line ends, and what follows one would
// look like a line of the report.
func addLine(s *strings.Builder, format string, args ...any) {
	s.WriteString(render.CleanLine(fmt.Sprintf(format, args...)) + "\n")
}

func (o overview) writeModules(w io.Writer) error {
	modules := o.modules()
	if err := writeTable(w, "MODULE", modules, false); err != nil {
		return err
	}
	if err := writeTable(w, "SYSTEM MODULE", modules, true); err != nil {
		return err
	}
	s := &strings.Builder{}
	own := slices.DeleteFunc(modules, func(m api.ModuleReport) bool { return m.System })
	for _, m := range own {
		writeLacks(s, m)
	}
	writeProblems(s, own)
	for _, text := range render.UpstreamsOfDump(o.report.Modules) {
		addLine(s, "%s", text)
	}
	sum := o.report.Summary
	addLine(s, "complete: %d of %s%s", sum.Complete, render.Count(sum.Modules, "module"), counts(sum))
	if sum.System > 0 {
		addLine(s, "of the system: %d of %s complete", sum.SystemComplete, render.Count(sum.System, "module"))
	}
	_, err := io.WriteString(w, render.Fold(s.String(), render.Columns(w)))
	return err
}

// writeTable writes a row for each module, of the system or not.
func writeTable(w io.Writer, title string, modules []api.ModuleReport, system bool) error {
	rows := [][]string{{title, "IMAGE", "DEBUG", "SYM"}}
	for _, m := range modules {
		if m.System != system {
			continue
		}
		row := []string{m.Module}
		for _, r := range []api.KeyRole{api.KeyImage, api.KeyDebug, api.KeySym} {
			row = append(row, cell(m.Best(r)))
		}
		rows = append(rows, row)
	}
	if len(rows) == 1 {
		return nil
	}
	return render.Table(w, rows)
}

// cell is an answer in a word.
func cell(a *api.FindResponse) string {
	switch {
	case a == nil:
		return "-"
	case a.Answer == api.AnswerNeverSeen && len(a.Near) > 0:
		return string(a.Near[0].Relation)
	}
	return string(a.Answer)
}

// writeLacks explains each key that a module lacks, if there is more to say than that it
// was never seen: most modules of a dump belong to the system.
func writeLacks(s *strings.Builder, m api.ModuleReport) {
	for i := range m.Keys {
		k := &m.Keys[i]
		switch {
		case k.EmbedsSource:
			addLine(s, "%s", k.Query)
			addLine(s, "  note: the file %s", api.EmbedsSourceText)
		case m.Complete || k.IsServed() || m.Best(k.Role) != &k.FindResponse:
		case k.Answer == api.AnswerNeverSeen && len(k.Near) == 0:
		case isUnusedBreakpad(m, k):
		default:
			addLine(s, "%s", k.Query)
			addLine(s, "  %s", k.Text)
			addLine(s, "  next: %s", k.Next)
			if k.Note != "" {
				return // the Breakpad file would be made from the missing PDB
			}
		}
	}
}

// isUnusedBreakpad reports whether k is for a Breakpad file of a build that was pushed only in its native format. The module's other keys
// explain what is missing, and a Breakpad file made from the same files would lack it too.
func isUnusedBreakpad(m api.ModuleReport, k *api.RoleAnswer) bool {
	hasNativeKey := m.Best(api.KeyImage) != nil || m.Best(api.KeyDebug) != nil
	isOtherForm := k.Answer == api.AnswerNeverSeen && len(k.Near) > 0 && k.Near[0].Relation == api.OtherForm
	return k.Role == api.KeySym && hasNativeKey && isOtherForm
}

// writeProblems says why modules have no keys. Many may lack one for the same reason.
func writeProblems(s *strings.Builder, modules []api.ModuleReport) {
	const shown = 5
	names := map[string][]string{}
	var problems []string
	for _, m := range modules {
		if m.Problem == "" {
			continue
		}
		if names[m.Problem] == nil {
			problems = append(problems, m.Problem)
		}
		names[m.Problem] = append(names[m.Problem], m.Module)
	}
	for _, p := range problems {
		who, more := names[p], ""
		if len(who) > shown {
			who, more = who[:shown], fmt.Sprintf(" and %d more", len(who)-shown)
		}
		addLine(s, "%s%s: no key: %s", strings.Join(who, ", "), more, p)
	}
}

// counts lists the answers but the good one, most frequent first.
func counts(sum api.FindSummary) string {
	var parts []string
	answers := sum.Answers
	var kinds []api.Answer
	for a := range answers {
		if a != api.AnswerServed && a != "" {
			kinds = append(kinds, a)
		}
	}
	slices.SortFunc(kinds, func(a, b api.Answer) int {
		if answers[a] != answers[b] {
			return answers[b] - answers[a]
		}
		return strings.Compare(string(a), string(b))
	})
	for _, a := range kinds {
		parts = append(parts, fmt.Sprintf("%d %s", answers[a], a))
	}
	if len(parts) == 0 {
		return ""
	}
	return "; of " + render.Count(sum.Keys, "key") + " " + strings.Join(parts, ", ")
}

// writeFound writes the answer for a key. It doesn't repeat the releases of the previous key, because a file has several keys.
func writeFound(w io.Writer, k api.KeyAnswer, previous *api.Occurrences) error {
	s, a := &strings.Builder{}, *k.FindResponse
	addLine(s, "%s", strings.TrimSpace(a.Query+" "+k.Module))
	if render.HasComparison(&a) {
		addLine(s, "  code: %s", a.Code.Text)
	}
	if a.In != nil && !render.SameOccurrences(a.In, previous) {
		writeOccurrences(s, a.In)
	}
	files := slices.DeleteFunc(slices.Clone(a.Found), func(f api.FoundFile) bool { return isInManyBuilds(a.In) && render.IsCopyOfServed(a, f) })
	shown := newest(files)
	for _, f := range shown {
		writeFile(w, s, a, f)
	}
	if len(shown) < len(files) {
		addLine(s, "  and more files: `symkeep package list %s` lists their packages", render.CommandLine("--contains", a.Query, "--limit", "0"))
	}
	switch {
	case a.Answer == api.AnswerServed && a.Note != "":
		addLine(s, "  note: %s", a.Note)
	case a.Answer == api.AnswerServed:
	default:
		addLine(s, "  %s", a.Text)
	}
	if a.EmbedsSource {
		addLine(s, "  note: the file %s", api.EmbedsSourceText)
	}
	for _, m := range a.Near {
		addLine(s, "  near: %s, %s, in package %s, %s %s (%s)", m.Key, m.Relation, m.Package, m.Product, m.Version, render.State(m.State))
	}
	if a.Next != "" {
		addLine(s, "  next: %s", a.Next)
	}
	_, err := io.WriteString(w, render.Fold(s.String(), render.Columns(w)))
	return err
}

// writeOccurrences names the releases with a file, and counts the other builds.
func writeOccurrences(s *strings.Builder, in *api.Occurrences) {
	addLine(s, "  releases: %s", render.Releases(in))
	if isInManyBuilds(in) && in.OtherBuilds > 0 {
		addLine(s, "  in %s; to list all, run `%s`", render.OtherBuilds(in), render.ListContaining(in))
	}
}

// isInManyBuilds reports whether there are too many packages with a file to show a line for each.
func isInManyBuilds(in *api.Occurrences) bool { return in != nil && in.Builds() > 1+shownBeside }

// shownBeside is how many files are shown beside those that are served.
const shownBeside = 3

// newest leaves out what buries an answer: a library that each nightly build pushes again.
// It keeps the files that are served and the last few others, in their order.
func newest(found []api.FoundFile) (shown []api.FoundFile) {
	var others []catalog.PackageID // their ids sort by time
	for _, f := range found {
		if !f.Served {
			others = append(others, f.Candidate.Package)
		}
	}
	left := len(others) - shownBeside // to leave out
	if left <= 0 {
		return found
	}
	slices.Sort(others)
	last := others[left-1]
	for _, f := range found {
		if !f.Served && left > 0 && f.Candidate.Package <= last {
			left--
			continue
		}
		shown = append(shown, f)
	}
	return shown
}

func writeFile(w io.Writer, s *strings.Builder, a api.FindResponse, f api.FoundFile) {
	state := "not served, " + render.State(f.Candidate.State)
	switch {
	case f.Unreachable:
		state = "unreachable"
	case f.Candidate.State == catalog.StateGood && len(f.Holders) == 0:
		state = "lost"
	case f.Lacks != "":
		state = "incomplete"
	case f.Served:
		state = "served"
	case render.IsCopyOfServed(a, f):
		addLine(s, "  identical: %s in package %s, %s %s", f.Path, f.Candidate.Package, f.Product, f.Version)
		return
	case f.Candidate.State == catalog.StateGood:
		state = "not served, another file has priority"
	}
	addLine(s, "  %s: %s in package %s, %s %s", state, f.Path, f.Candidate.Package, f.Product, f.Version)
	if f.Key != "" && f.Key != a.Query {
		addLine(s, "    key %s", f.Key)
	}
	addLine(s, "    sha256 %s, verdict %s", f.Digest, render.Stamp(f.At))
	if len(f.Quality) > 0 {
		addLine(s, "    provides %s", render.Qualities(w, f.Quality))
	}
	if len(f.Holders) > 0 {
		addLine(s, "    on %s", strings.Join(f.Holders, ", "))
	}
	if !f.DeletedAt.IsZero() {
		until := "still in the trash"
		if !f.KnownUntil.IsZero() {
			until = "on record until " + render.Stamp(f.KnownUntil)
		}
		addLine(s, "    %s on %s, %s", f.Reason, render.Stamp(f.DeletedAt), until)
	}
	for _, x := range f.Findings {
		addLine(s, "    %s %s: %s", x.Severity, x.Label(), x.Message)
	}
}

package render

import (
	"cmp"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/crash/signature"
)

// A CrashGroup has the crashes with one signature, as the page Crashes and the command `symkeep symbolicate` show them.
type CrashGroup struct {
	api.CrashGroup
	Title  string           // such as "price_of < cart_total < main"
	Doubt  string           // why crashes may be in the wrong group; empty if no signature is a guess
	Causes []api.CrashCount // such as "SIGSEGV at cart.c:9". They show if one function crashes in several ways
	Thread Thread           // of the example
	Cause  string           // what went wrong, if that is known and the same for all crashes
	Facts  []GroupFact
}

// A GroupFact says where the crashes of a group differ, or which other groups and threads belong to them.
type GroupFact struct {
	Label  string
	Values []string
}

// NewCrashGroups arranges groups for people.
func NewCrashGroups(groups []api.CrashGroup) (all []CrashGroup) {
	titles := map[string]string{}
	for _, g := range groups {
		titles[g.Signature.ID] = groupTitle(g.Signature)
	}
	for _, from := range groups {
		g, related := newCrashGroup(from), GroupFact{Label: "related"}
		for _, id := range g.Related {
			related.Values = append(related.Values, titles[id])
		}
		if related.Values != nil {
			g.Facts = append(g.Facts, related)
		}
		all = append(all, g)
	}
	return all
}

func groupTitle(s api.Signature) string {
	calls := cmp.Or(strings.Join(s.Frames, " < "), "no usable frame")
	switch {
	case s.Overflow:
		return "stack overflow in " + strings.Join(s.Frames, ", ")
	case s.Cause == api.CauseOutOfMemory:
		return "out of memory"
	case s.Cause == api.CauseHang:
		return "hang in " + calls
	case s.Cause == api.CauseOutsideSignal:
		return "signal from outside in " + calls
	}
	return joinSet(" thrown again in ", Clip(s.Exception, 100), joinSet(" < ... < ", s.Shared, calls))
}

func newCrashGroup(g api.CrashGroup) CrashGroup {
	out, blocked := CrashGroup{CrashGroup: g, Title: groupTitle(g.Signature), Cause: g.Crashes[0].Info.Cause.String()}, g.Signature.Blocked
	for _, d := range g.Differences {
		label := d.By + "s"
		switch d.By {
		case api.ByCause:
			out.Cause = ""
		case api.ByThread:
			blocked = ""
		}
		out.Facts = append(out.Facts, GroupFact{label, countTexts(d.Counts)})
	}
	if blocked != "" {
		out.Facts = append(out.Facts, GroupFact{"threads", []string{blocked}})
	}
	foldable, _ := new(signature.Classifier).Foldable(g.Example.Frames)
	out.Thread = Thread{Title: "stack of " + g.Example.File, Calls: calls(g.Example.Frames, foldable), Notice: notice(g.Example.Stack)}
	out.Causes = slices.DeleteFunc(g.CountBy(CrashCause), func(c api.CrashCount) bool { return c.Name == "" })
	if i := slices.IndexFunc(g.Crashes, func(c api.GroupedCrash) bool { return c.Guess != "" }); i >= 0 {
		if out.Doubt = g.Crashes[i].Guess; g.Guessed < g.Count {
			out.Doubt = "in " + Number(g.Guessed) + " of " + Count(g.Count, "crash") + ", " + out.Doubt
		}
	}
	return out
}

// CrashCause returns the reason of a crash, and its line in own code.
func CrashCause(c api.GroupedCrash) string { return joinSet(" at ", Clip(c.Info.Type, 100), c.Place) }

// Counts returns a text such as "shop 2.3.0 (12), shop 2.2.0 (3)".
func Counts(counts []api.CrashCount) string { return strings.Join(countTexts(counts), ", ") }

func countTexts(counts []api.CrashCount) (texts []string) {
	const most = 8
	for _, c := range counts[:min(len(counts), most)] {
		texts = append(texts, c.Name+" ("+Number(c.Count)+")")
	}
	if len(counts) > most {
		texts = append(texts, "and "+Number(len(counts)-most)+" more")
	}
	return texts
}

// GroupsSummary returns a text such as "50 crashes in 3 groups".
func GroupsSummary(all api.CrashGroups) string {
	if all.Crashes == 0 {
		return "no crashes"
	}
	return Count(all.Crashes, "crash") + " in " + Count(len(all.Groups), "group")
}

// CrashedBuild returns a text such as "shop 2.3.0, commit a328bef". It is empty if nothing is known.
func CrashedBuild(b api.CrashedBuild) string {
	if b.Package == "" && b.Candidates == nil && b.Note == "" {
		return ""
	}
	text := joinSet(", commit ", b.Name(), ShortCommit(b.Commit))
	if note := BuildNote(b); note != "" {
		text += " (" + note + ")"
	}
	return text
}

// BuildNote says why the version of a crash is not certain.
func BuildNote(b api.CrashedBuild) string {
	if b.Candidates != nil {
		return joinSet("; ", "they have the same files", b.Note)
	}
	return b.Note
}

// ShortCommit abbreviates a hash as Git does. It returns other names of revisions unchanged.
func ShortCommit(commit string) string {
	if len(commit) >= 40 && strings.Trim(commit, "0123456789abcdefABCDEF") == "" {
		return commit[:7]
	}
	return commit
}

// CrashSystem returns a text such as "Windows NT 10.0.19045 x64".
func CrashSystem(s api.SystemInfo) string {
	if s.CPU == "amd64" { // Breakpad's name, which JSON keeps
		s.CPU = "x64"
	}
	return joinSet(" ", s.OS, s.Version, s.CPU)
}

// CrashTime returns the time of a crash or of its file, or an empty text.
func CrashTime(i api.CrashInfo) string {
	switch {
	case !i.Time.IsZero():
		return Stamp(i.Time)
	case !i.FileTime.IsZero():
		return "file dated " + Stamp(i.FileTime)
	}
	return ""
}

// joinSet joins the texts that are not empty.
func joinSet(separator string, texts ...string) string {
	return strings.Join(slices.DeleteFunc(texts, func(t string) bool { return t == "" }), separator)
}

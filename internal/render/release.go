package render

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
)

// PlatformState returns the kinds of gaps of a platform in words, or else "complete" or "dropped".
func PlatformState(p api.ReleasePlatform) string {
	var kinds []string
	for _, kind := range p.Gaps {
		kinds = append(kinds, GapName(kind))
	}
	switch {
	case len(kinds) > 0:
		return strings.Join(kinds, ", ")
	case p.Programs == 0:
		return "dropped"
	}
	return "complete"
}

// GapName returns a kind of gap in words.
func GapName(kind api.GapKind) string { return strings.ReplaceAll(string(kind), "-", " ") }

// OutOf returns "2 of 3", or a dash if all is 0.
func OutOf(n, all int) string {
	if all == 0 {
		return "-"
	}
	return Number(n) + " of " + Number(all)
}

// FirstOf lists n names, and counts the others.
func FirstOf(names []string, n int) string {
	if len(names) <= n {
		return strings.Join(names, ", ")
	}
	return strings.Join(names[:n], ", ") + " and " + Number(len(names)-n) + " more"
}

// Acceptance says who has accepted a gap, when and why.
func Acceptance(a catalog.Acceptance) string {
	return strings.TrimSuffix("Accepted by "+cmp.Or(a.By, "somebody")+" on "+a.At.Format(time.DateOnly)+": "+a.Reason, ": ")
}

// AcceptedGaps says which gaps of its pattern an acceptance covers.
func AcceptedGaps(a catalog.Acceptance) string {
	if a.Kind == "" {
		return "any"
	}
	text := GapName(api.GapKind(a.Kind)) + ", as in " + a.Version
	if !a.Scoped() {
		return text + " (on all branches)"
	}
	if path.Dir(a.Path) != "." {
		text += " (" + a.Path + ")"
	}
	return text
}

// PatternMatches says how many gaps a newly accepted pattern matches in the checked versions.
func PatternMatches(m api.PatternMatches, checked []string) string {
	where := ""
	if len(checked) > 0 {
		where = " in " + FirstOf(checked, 3)
	}
	text := m.Pattern + " matches " + Count(m.Gaps, "gap") + where + "."
	if m.Gaps > 0 {
		return text
	}
	switch {
	case strings.Contains(m.Pattern, ","):
		text += " Commas don't separate patterns, so accept each one separately."
	case strings.Contains(m.Pattern, "**"):
		text += " A single * already matches subdirectories, as in vendor/*.so."
	case strings.ContainsAny(m.Pattern, `/\`):
		text += " Paths are relative to the directory that you push or check."
	default:
		text += " Spell platforms and files as the check prints them, such as linux-x64."
	}
	return text + " Files that you ship but never pushed are not counted."
}

// Pins returns "pinned", a text such as "1 of 3 pinned", or "" if no package is pinned.
func Pins(p api.ReleasePins) string {
	switch p.Pinned {
	case 0:
		return ""
	case p.Good:
		return "pinned"
	}
	return OutOf(p.Pinned, p.Good) + " pinned"
}

// Commits names the commits of a version if it has several, as in "2 commits: 4f2a91c, 83a20ec".
func Commits(r api.Release) string {
	var short []string
	for _, commit := range r.Commits {
		short = append(short, fmt.Sprintf("%.10s", commit))
	}
	if short == nil {
		return ""
	}
	return Count(len(short), "commit") + ": " + FirstOf(short, 3)
}

// A GapEntry is the same gap on one or more platforms.
type GapEntry struct {
	api.ReleaseGap // with the files of all gaps. It has a package if they all have the same one
	Platforms      []string
	Gaps           []api.ReleaseGap
}

// debugFileNames makes the texts of the platforms equal.
var debugFileNames = strings.NewReplacer("No PDB", "No debug file", "No dSYM", "No debug file", "the PDB", "the debug file", "the dSYM", "the debug file")

// GapEntries joins the gaps that say the same about the same programs. It keeps their order.
func GapEntries(gaps []api.ReleaseGap) (entries []GapEntry) {
	position := map[string]int{}
	for _, g := range gaps {
		var stems []string
		for _, file := range g.Files {
			stem, _, _ := strings.Cut(strings.ToLower(path.Base(file)), ".") // pay of libpay-2.3.so and pay.linux-x64.node
			stems = append(stems, strings.TrimRight(strings.TrimPrefix(stem, "lib"), "-_0123456789"))
		}
		if slices.Sort(stems); g.Ignored {
			stems = nil // nobody has to know which platform has which file
		}
		text, next := debugFileNames.Replace(g.Text), debugFileNames.Replace(g.Next)
		if g.Kind == api.GapFewerLines {
			text = g.After // the shares differ
		}
		key := fmt.Sprintln(g.Kind, g.New, g.Ignored, g.Accepted, text, next, slices.Compact(stems))
		if _, ok := position[key]; !ok {
			position[key], entries = len(entries), append(entries, GapEntry{ReleaseGap: g})
			entries[position[key]].Files = nil
		}
		e := &entries[position[key]]
		e.Gaps, e.Files = append(e.Gaps, g), append(e.Files, g.Files...)
		if g.Platform != "" && !slices.Contains(e.Platforms, g.Platform) {
			e.Platforms = append(e.Platforms, g.Platform)
		}
		if first := e.Gaps[0]; g.Kind == api.GapFewerLines && first.Text != g.Text {
			e.Text = first.Text + " These are the shares for " + first.Platform + "."
		} else if first.Text != g.Text {
			e.Text, e.Next = text, next
		}
		if e.Package != g.Package {
			e.Package = ""
		}
	}
	for i := range entries {
		slices.Sort(entries[i].Files)
		entries[i].Files = slices.Compact(entries[i].Files)
	}
	return entries
}

// GapCount returns a text such as "3 gaps, 1 new". It counts a gap once for each platform, as JSON does.
func GapCount(r api.Release) string {
	text := Count(len(r.Gaps), "gap")
	if n := len(slices.DeleteFunc(slices.Clone(r.Gaps), func(g api.ReleaseGap) bool { return !g.New })); n > 0 && len(r.Compared) > 0 {
		text += ", " + Number(n) + " new"
	}
	return text
}

// CommandLine joins arguments for a shell.
func CommandLine(args ...string) string {
	var quoted []string
	for _, arg := range args {
		if strings.Trim(strings.ToLower(arg), "abcdefghijklmnopqrstuvwxyz0123456789._+/-") != "" {
			arg = "'" + strings.ReplaceAll(arg, "'", `'\''`) + "'"
		}
		quoted = append(quoted, arg)
	}
	return strings.Join(quoted, " ")
}

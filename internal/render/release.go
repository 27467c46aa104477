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
		kinds = append(kinds, PlatformGap(p, kind))
	}
	switch {
	case len(kinds) > 0:
		return strings.Join(kinds, ", ")
	case p.Programs == 0:
		return "dropped"
	}
	return "complete"
}

// PlatformGap returns a kind of gap of a platform in words.
func PlatformGap(p api.ReleasePlatform, kind api.GapKind) string {
	if kind == api.GapNotPushed && p.Programs > 0 {
		return "binaries missing"
	}
	return GapName(kind)
}

// Branch returns the branch or pull request of a version, or "".
func Branch(s api.ReleaseSummary) string {
	if s.PullRequest != "" {
		return strings.TrimSpace(s.Branch + " #" + s.PullRequest)
	}
	return s.Branch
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
	return joinSet(": ", "Accepted by "+cmp.Or(a.By, "somebody")+" on "+a.At.Format(time.DateOnly), a.Reason)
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
	const unpushed = " This is expected for a file that you ship but never pushed. Push that file too, because crash reports need it."
	switch {
	case strings.Contains(m.Pattern, ","):
		text += " Commas don't separate patterns, so accept each one separately."
	case strings.Contains(m.Pattern, "**"):
		text += " A single * already matches subdirectories, as in vendor/*.so."
	case strings.ContainsAny(m.Pattern, `/\`):
		text += unpushed + " Otherwise, note that paths are relative to the directory that you push or check."
	default:
		text += unpushed + ` Otherwise, spell platforms and files as the check prints them, such as "Linux x64".`
	}
	return text
}

// Pins returns "pinned", a text such as "1 of 3 pinned", or "" if no package is pinned.
func Pins(p api.ReleasePins) string {
	switch {
	case p.Release, p.Pinned > 0 && p.Pinned == p.Good:
		return "pinned"
	case p.Pinned == 0:
		return ""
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

// GapCount returns a text such as "3 gaps, 1 new". It counts a gap once for each platform, as JSON does.
func GapCount(r api.Release) string {
	text := Count(len(r.Gaps), "gap")
	newGaps := len(slices.DeleteFunc(slices.Clone(r.Gaps), func(g api.ReleaseGap) bool { return !g.New }))
	switch {
	case newGaps == 0 || len(r.Compared) == 0:
		return text
	case len(r.Gaps) == 1:
		return text + " (new)"
	case newGaps == len(r.Gaps):
		return text + " (all new)"
	}
	return text + " (" + Number(newGaps) + " new)"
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

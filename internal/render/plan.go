package render

import (
	"fmt"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// plannedLines is the number of packages that a plan lists.
const plannedLines = 20

// RetryPlan returns a text about validating failed packages again. old is the number of other packages whose
// files are not stored any more, because they failed too long ago.
func RetryPlan(packages []catalog.Package, old int) []string {
	kind := "failed package"
	if slices.ContainsFunc(packages, func(p catalog.Package) bool { return p.State == catalog.StateStuck }) {
		kind = "failed or stuck package"
	}
	lines := []string{"validate " + Count(len(packages), kind) + " again"}
	for _, p := range packages[:min(len(packages), plannedLines)] {
		lines = append(lines, fmt.Sprintf("%s  %s %s, %s", p.ID, p.Product, p.Version, Count(p.Errors, "error")))
	}
	if more := len(packages) - plannedLines; more > 0 {
		lines = append(lines, fmt.Sprintf("and %d more", more))
	}
	if old > 0 {
		lines = append(lines, fmt.Sprintf("skip %s that failed more than 14 days ago: the files are no longer stored, so push those builds again", Count(old, "package")))
	}
	return lines
}

// ChangePlan returns a text about the effect of a change. The first line has the number of packages.
func ChangePlan(change api.Change, p api.PackagesPlan) []string {
	lines := []string{string(change) + " " + Count(len(p.Packages), "package")}
	if p.More {
		lines = append(lines, "these are only the newest matches, so repeat the operation for the rest")
	}
	if change.Deletes() && len(p.Packages) > 0 {
		when := "after about 16 days"
		if change == api.ChangePurge {
			when = "within a minute, and cannot be undone"
		}
		lines = append(lines, fmt.Sprintf("this frees %s per replica, %s", Size(p.Freed), when))
		if p.Shared > 0 {
			lines = append(lines, Size(p.Shared)+" is shared with other packages and will not be freed")
		}
		lines = append(lines, RemainingFiles(p)...)
	}
	if p.Bucket != "" {
		lines = append(lines, p.Bucket)
	}
	lines = append(lines, Losses(change, p)...)
	for _, kept := range p.Kept {
		lines = append(lines, fmt.Sprintf("skip protected package %s, %s %s: %s", kept.ID, kept.Product, kept.Version, kept.Pin))
	}
	if more := p.Pinned - len(p.Kept); more > 0 {
		lines = append(lines, "skip "+Count(more, "more protected package"))
	}
	if p.Forbidden > 0 {
		lines = append(lines, fmt.Sprintf("skip %s in products that your token cannot modify", Count(p.Forbidden, "package")))
	}
	return lines
}

// RemainingFiles returns a line for each file that a purge does not erase, with the packages that contain it.
func RemainingFiles(p api.PackagesPlan) (lines []string) {
	for _, f := range p.Remaining {
		var others []string
		for _, other := range f.Packages {
			others = append(others, fmt.Sprintf("package %s (%s %s)", other.ID, other.Product, other.Version))
		}
		if f.More {
			others = append(others, "other packages")
		}
		lines = append(lines, fmt.Sprintf("%s is not erased, because it is also in %s", f.Path, strings.Join(others, ", ")))
	}
	if more := p.SharedFiles - len(p.Remaining); more > 0 {
		lines = append(lines, "other packages also contain "+Count(more, "more file"))
	}
	return lines
}

// Losses returns the warnings of a deletion: the releases and packages that would lose a file, and the effect of a purge on upstreams.
func Losses(change api.Change, p api.PackagesPlan) (lines []string) {
	for _, protection := range p.Overridden {
		lines = append(lines, overriddenLine(change, protection))
	}
	for _, l := range p.Losses {
		line := fmt.Sprintf("package %s, %s %s, loses %s, which it needs from %s", l.Package, l.Product, l.Version, NeededFile(l.File, l.Sources), l.From)
		if l.More {
			line += ", and other files"
		}
		lines = append(lines, line)
	}
	if more := p.Harmed - len(p.Losses); more > 0 {
		noun := "more package"
		if len(p.Losses) == 0 {
			noun = "other package"
		}
		lines = append(lines, fmt.Sprintf("%s will lose required files", Count(more, noun)))
	}
	if p.Upstreams != "" {
		lines = append(lines, p.Upstreams)
	}
	return lines
}

func overriddenLine(change api.Change, p api.Protection) string {
	line := fmt.Sprintf("removing package %s takes files from %s", p.Package, PinnedReleases(p))
	if change == api.ChangeDelete && p.Held {
		return line + "; for as long as a release needs it, it stays in the trash and raises an alarm"
	}
	return line
}

// ProtectedError returns the refusal to remove a protected package. It wraps catalog.ErrConflict.
func ProtectedError(id catalog.PackageID, reason string) error {
	return errmsg.New(catalog.ErrConflict, remedy.UnpinFirst.With(string(id)), "package %s is protected (%s)", id, reason)
}

// PinnedReleases names the releases that lose files with a package.
func PinnedReleases(p api.Protection) string { return FirstOf(p.Releases, plannedLines) }

// LargeRelease returns the warning about a release with more than catalog.LargeRelease packages.
func LargeRelease(product, version string, packages int) string {
	return fmt.Sprintf("the pinned release %s %s has grown to %d packages, which is more than %d, and retention never deletes them; "+
		"give each build its own version, or push all builds, including the tagged one, with `--label commit=HASH`", product, version, packages, catalog.LargeRelease)
}

// PinCommitCommand returns the command that adds the commit of a package to the pinned release with its version.
func PinCommitCommand(p catalog.Package) string {
	const fullHash = 40
	commit := p.Commit()
	if len(commit) >= fullHash {
		commit = fmt.Sprintf("%.10s", commit)
	}
	return "symkeep package pin " + CommandLine(p.Product, p.Version, "--commit", commit)
}

// NeededFile names a file that a package needs, or the sources of this file.
func NeededFile(name string, sources bool) string {
	if sources {
		return "the source code of " + name
	}
	return name
}

// RetentionPaused and ResumeRetention say why retention is paused, and what to do about it.
const (
	RetentionPaused = "retention is paused, because a restore or a recovery may have lost recent pins and release checks"
	ResumeRetention = "repeat them, check `symkeep retention preview`, and save the rules again with `symkeep retention set` or on the Retention page"
)

// RetentionPause says why retention is paused, and what to do about it. Without invalid tag patterns, the cause is a restore or a recovery.
func RetentionPause(invalidPinTags []string) string {
	if len(invalidPinTags) == 0 {
		return RetentionPaused + ": " + ResumeRetention
	}
	return InvalidPinTags(invalidPinTags) + ": " + CorrectPinTags
}

// Rounds returns a line about the last round of retention, and one about the next round, as far as they are known.
func Rounds(r catalog.RetentionRounds) (lines []string) {
	if !r.Last.IsZero() {
		line := fmt.Sprintf("last run: %s, deleted %s", Stamp(r.Last), Count(r.Deleted, "package"))
		if r.Stopped != "" {
			line += ", then stopped: " + r.Stopped
		}
		lines = append(lines, line)
	}
	if !r.Next.IsZero() {
		lines = append(lines, "next run: "+Stamp(r.Next))
	}
	return lines
}

package releases

import (
	"maps"
	"slices"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/lazyre"
)

// A commit status must turn green after a good rerun of a failed job, and must not after a sibling: another job of its build matrix.
// GitLab and Azure Pipelines give siblings different names. Elsewhere, only the files can tell them apart.

var (
	uniqueJobURL = lazyre.New(`/-/jobs/\d+$|/_build/results\?`)
	buildNumber  = lazyre.New(`/\d+/?$`)
	hexInName    = lazyre.New(`(?i)[0-9a-f]{6,}`)
)

func (c *content) jobURL() string {
	if c.Origin == nil {
		return ""
	}
	return c.Origin.Job
}

// hasUniqueJobName reports whether no sibling can have the same job name.
func (c *content) hasUniqueJobName() bool { return uniqueJobURL().MatchString(c.jobURL()) }

// sameAttempt reports whether two packages are from one attempt of a job or of its siblings.
func (c *content) sameAttempt(o *content) bool {
	isKnown := c.job != "" && c.run+c.jobURL() != ""
	return isKnown && c.job == o.job && c.run == o.run && c.jobURL() == o.jobURL()
}

// otherAttempt reports whether two packages are from different attempts of a job or of its siblings. Other workflows may use the same
// job name.
func (c *content) otherAttempt(o *content) bool {
	if c.job == "" || c.job != o.job || c.sameAttempt(o) {
		return false
	}
	if c.run != "" && o.run != "" {
		return runID(c.run) == runID(o.run)
	}
	a, b := c.jobURL(), o.jobURL()
	return a != "" && buildNumber().ReplaceAllString(a, "/") == buildNumber().ReplaceAllString(b, "/")
}

// isRerunBy reports whether a CI system shows that a later package is from another attempt of the job.
func (c *content) isRerunBy(later *content) bool {
	hasOnlyNames := c.run+c.jobURL()+later.run+later.jobURL() == ""
	return c.otherAttempt(later) || hasOnlyNames && c.job != "" && c.job == later.job
}

// needsRerun reports whether another build in a later package cannot take the place of a failed program or one without lines. One commit
// may have several jobs that build files with the same name, such as two editions, and only a CI system can tell those from a rerun.
func (g *program) needsRerun(later *content) bool {
	earlier := g.main.from
	wasRead := earlier.State != catalog.StateStuck && earlier.State != catalog.StateExpired && (g.main.id != "" || !g.main.corrupt)
	if !earlier.followsRaise || earlier.Imported() || !wasRead || earlier.isRerunBy(later) {
		return false
	}
	if catalog.VersionKey(earlier.Product, earlier.Version) != catalog.VersionKey(later.Product, later.Version) {
		return catalog.SameCommit(earlier.Labels[catalog.LabelCommit], later.Labels[catalog.LabelCommit])
	}
	if earlier.Commit() != "" && later.Commit() != "" {
		return catalog.SameCommit(earlier.Commit(), later.Commit())
	}
	// One version usually has one commit. But a debug file that failed for another reason than its lines is simply made again.
	return g.main.image || g.debugPart() == nil && !g.main.corrupt
}

// isSameBuildAs reports whether two programs have the same ID, or else the same content.
func (g *program) isSameBuildAs(o *program) bool {
	return g.main.sameBuild(o.main) || g.main.digest == o.main.digest
}

const otherBuildText = " A later push contains a different build, which may come from another job."

// adviceOnOtherBuild explains how to remove a package that a later one has not replaced.
func (c *checker) adviceOnOtherBuild(id catalog.PackageID) remedy.Remedy {
	removal := remedy.Delete.With(string(id))
	if c.isPinned(id) {
		removal = remedy.UnpinAndDelete.With(string(id))
	}
	return remedy.Say("If the later build replaces this one, %s. Otherwise, push this build with its missing files.", removal)
}

// runID returns a catalog.Origin.Run without its attempt.
func runID(run string) string { return run[:strings.LastIndex(run, ".")+1] }

// withoutHashes removes what may differ between two builds of one file, as in tests-8f3a1c.
func withoutHashes(name string) string {
	return hexInName().ReplaceAllStringFunc(name, func(hex string) string {
		if strings.ContainsAny(hex, "0123456789") {
			return "#"
		}
		return hex
	})
}

// mayRepeat reports whether c has only programs that an earlier package has too.
func (c *content) mayRepeat(earlier *content) bool {
	known := map[string][]platform{}
	for _, g := range earlier.programs() {
		for _, p := range g.parts {
			name := withoutHashes(p.stem)
			known[name] = append(known[name], g.platform)
		}
	}
	programs := slices.DeleteFunc(c.programs(), (*program).isRuntime)
	isNew := func(g *program) bool {
		return !slices.ContainsFunc(known[withoutHashes(g.main.stem)], func(p platform) bool { return p.mayBe(g.platform) })
	}
	return len(programs) > 0 && !slices.ContainsFunc(programs, isNew)
}

// likeness counts the paths and the contents that c shares with another package.
func (c *content) likeness(o *content) (count int) {
	paths, digests := map[string]bool{}, o.digests()
	for _, p := range o.parts {
		paths[withoutHashes(p.place())] = true
	}
	for _, p := range c.parts {
		if paths[withoutHashes(p.place())] {
			count++
		}
		if digests[p.digest] {
			count++
		}
	}
	return count
}

func (c *content) digests() map[catalog.Digest]bool {
	all := map[catalog.Digest]bool{}
	for _, p := range c.parts {
		all[p.digest] = true
	}
	return all
}

// A failedJob is a failed package, with the other pushes of its commit and job name.
type failedJob struct {
	*content
	siblings []*content // from the same attempt
	later    []*content // the good ones from other attempts
}

func newFailedJob(failed *content, pushes []*content) failedJob {
	j := failedJob{content: failed}
	for _, c := range pushes {
		isGood := c.State == catalog.StateGood
		switch {
		case c.ID == failed.ID:
		case failed.sameAttempt(c):
			isRepeatedPush := !isGood && (failed.hasUniqueJobName() || maps.Equal(c.digests(), failed.digests()))
			if !isRepeatedPush {
				j.siblings = append(j.siblings, c)
			}
		case isGood && c.ID > failed.ID:
			j.later = append(j.later, c)
		}
	}
	return j
}

// mayBeSibling reports whether a later good package may come from a sibling.
func (j failedJob) mayBeSibling(later *content) bool {
	if j.sameAttempt(later) {
		return j.State == catalog.StateFailed && !j.hasUniqueJobName()
	}
	alike := 0
	for _, sibling := range j.siblings {
		if later.job == j.job && later.mayRepeat(sibling) && later.likeness(sibling) >= later.likeness(j.content) {
			alike++
		}
	}
	if alike == 0 {
		return false
	}
	repeated := 0 // if there are more reruns than such siblings, the failed job is among them
	for _, c := range j.later {
		if c.sameAttempt(later) && c.mayRepeat(j.content) {
			repeated++
		}
	}
	return repeated <= alike
}

// isRepeatedBy reports whether a good package that can't come from a known sibling is a later attempt of the failed job. It may lack
// files, or name them differently. New programs may come from a sibling that was canceled before it pushed, or from a job's other push.
func (j failedJob) isRepeatedBy(later *content) bool {
	isOnlyPush := j.hasUniqueJobName() && len(j.siblings) == 0
	return j.otherAttempt(later) && (isOnlyPush || later.mayRepeat(j.content))
}

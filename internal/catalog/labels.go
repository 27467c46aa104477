package catalog

import (
	"maps"
	"slices"

	"symkeep/internal/sys/lazyre"
)

// Labels that push sets in a CI job or a Git checkout.
const (
	LabelBranch = "branch"
	LabelTag    = "tag"
	LabelCommit = "commit" // that was checked out
	LabelHead   = "head"   // commit that people see, if LabelCommit is a merge that the CI system made
	LabelChange = "pr"     // number of the pull request
	LabelRepo   = "repo"   // repository as GitHub and GitLab name it, such as example/app
	LabelAuthor = "author" // mail address of the commit's author
	LabelPusher = "pusher" // mail address of the person who started the job
)

// LabelTransaction has the id of the transaction of a SymStore that a package comes from.
const LabelTransaction = "symstore-id"

// LabelLeftOut has the number of damaged files that `symkeep symstore add` left out of a build. A failed package has these
// files, so the cluster sends no notification that a package with this label is good.
const LabelLeftOut = "symstore-errors"

// LabelClient names the uploader of another project that sent a package, such as sym_upload.
const LabelClient = "uploaded-with"

// Labels that import sets. A package has one of them.
const (
	LabelTransactionHash = "symstore-hash" // of the transaction and its list of files
	LabelFolder          = "imported-from" // the store, if the files belong to no transaction
)

// Further labels that import sets.
const (
	LabelStore         = "imported-store" // the path of the store in the imported directory, or "."
	LabelSourcePackage = "source-package" // the name and version of the source package of some debs or rpms
	LabelFileCount     = "imported-files" // how many files these debs or rpms have; the package has fewer if some were corrupt
)

// Imported reports whether import pushed the package.
func (p Package) Imported() bool {
	return p.Labels[LabelTransactionHash] != "" || p.Labels[LabelFolder] != ""
}

var automaticLabels = []string{
	LabelBranch, LabelTag, LabelCommit, LabelHead, LabelChange, LabelRepo, LabelAuthor, LabelPusher, LabelTransaction, LabelLeftOut,
	LabelClient,
}

// BuildLabels returns the labels that tell apart the builds of one commit, such as os and arch: all that push and
// symstore do not set by themselves.
func (p Package) BuildLabels() map[string]string {
	labels := maps.Clone(p.Labels)
	maps.DeleteFunc(labels, func(name, _ string) bool { return slices.Contains(automaticLabels, name) })
	return labels
}

// LabelIgnore has patterns for gaps that the release check ignores in the package's version, with commas between them.
const LabelIgnore = "release-ignore"

// serialLabel matches NAME=VALUE if it counts runs or machines, or has a long number, a hash or a date. os=debian-12 and jdk=17 do not match.
var serialLabel = lazyre.New(`(?i)(^|[-_.])(run|build|pipeline|attempt|ci|date|time|rev|revision|changelist|agent|runner|host|(build|run|job)?(id|no|number))=.*\d|` +
	`^job=\d+$|=.*(\d{5}|[0-9a-f]{7}|\d{4}-\d\d|[#/=]\d+/?$)`)

// JobLabels returns the labels that tell the jobs of a build apart. It omits numbers and IDs, which differ if a job is repeated. The
// state machine depends on the result.
func (p Package) JobLabels() map[string]string {
	labels := p.BuildLabels()
	maps.DeleteFunc(labels, func(name, value string) bool {
		namesPlatform := name == "os" || name == "platform" || name == "target"
		return name == LabelIgnore || (!namesPlatform && serialLabel().MatchString(name+"="+value))
	})
	return labels
}

// VariantLabels returns JobLabels without those in which an import records where the files came from.
func (p Package) VariantLabels() map[string]string {
	labels := p.JobLabels()
	for _, name := range []string{LabelFolder, LabelSourcePackage, LabelFileCount} {
		delete(labels, name)
	}
	return labels
}

// MayBeSameJob reports whether no label has different values in two results of JobLabels.
func MayBeSameJob(a, b map[string]string) bool {
	for name, value := range a {
		if other, ok := b[name]; ok && other != value {
			return false
		}
	}
	return true
}

// SameBuild reports whether p and o have the same BuildLabels.
func (p Package) SameBuild(o Package) bool { return maps.Equal(p.BuildLabels(), o.BuildLabels()) }

// ImportLabels are the labels that import adds to an exported package.
var ImportLabels = []string{LabelTransaction, LabelTransactionHash, LabelTransactionDate}

// CountLabels returns the number of labels that count toward MaxLabels from feature level 17 on. ImportLabels do not, so that every
// package can be exported and imported.
func CountLabels(labels map[string]string) int {
	count := len(labels)
	for _, name := range ImportLabels {
		if _, ok := labels[name]; ok {
			count--
		}
	}
	return count
}

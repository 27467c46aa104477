package raftfsm

import (
	"slices"

	"symkeep/internal/catalog"
	"symkeep/raftfsm/internal/table"
	"symkeep/raftfsm/schema"
)

// No leader does any work below PreviousFeature. But followers that lag, new members and fsck replay the entries of older releases, and
// must write the bytes that those releases wrote. This file and legacy_raise.go are the only ones that know these levels, and the other
// legacy_*.go files contain the old behavior that is longer than a few lines.

// MinFeature is the level at which every catalog begins.
const MinFeature = 4

// legacy lists how apply differs below PreviousFeature. From that level on, all flags are false. Each flag guards exactly one branch, so
// that a test can invert the branches one by one.
type legacy struct {
	conflictsOnSharedIDs bool // GEN-CONFLICT even where catalog.MayShareKey allows two files
	showsPlainStorePaths bool // findings name every key of symid.KindStore as name/id/name
	checksRarely         bool // the pause between two CheckContents is longer
	keepsExpiredBlobs    bool // the blobs of an expired upload get a grace period
	dropsImportedFiles   bool // a purged import keeps no file rows
	cannotUnpinTags      bool // PinPackage does not lift the pin of a tag
	lacksPrivateNames    bool
	lacksBlobTimes       bool
	lacksBackupChain     bool

	demotesKeys        bool // a file loses the keys that it shares with another product
	undeletesByDemoted bool // a scoped token cannot undelete a package that would lose keys
	lacksOwners        bool
	lacksPurgeMarks    bool
	writesJSONFiles    bool

	lacksReleases       bool // a tag pins only its own package
	lacksReleaseRecords bool
	lacksTagIndex       bool
	lacksFormerPinTags  bool
	lacksDeletionFacts  bool // a deleted package has neither DeletedAt nor StaysInRelease
	lacksChangedAt      bool
	deletesTagged       bool // only the nodes protect a package with a pinning tag
	pinClearsUnpinned   bool
	sweepPurges         bool // Sweep removes files without the deletion planner
	expiresOnTime       bool // a package that is due can be neither undeleted nor retried
	countsImportLabels  bool
	warnsOfThirdParty   bool // launchers and runtime libraries get GEN-OWNER
	namesAnyOwnerFile   bool // see view.Admission.NamesAnyOwnerFile
	lacksFindingLinks   bool

	lacksFindingFacts  bool
	leavesOutRebuilt   bool // see pins.Level18
	lacksNoticeResults bool
	lacksStatusNotices bool
	lacksFailedIndex   bool

	lacksRevokedLabels  bool
	lacksNewReceivers   bool
	lacksSafetyBackups  bool
	lacksAliases        bool
	lacksBinaryNames    bool
	hidesSystemNames    bool // the files of a distribution in an image make their names private
	lacksPinIndexes     bool
	pinsOnlyVersionTags bool // by default
	treatsTagsAlike     bool // see pins.Level19
	pinKeepsUnpinned    bool // a new pin never returns a package to its release
	renewsChecks        bool // a repeated check gets a new log index, unless its version is pinned
}

func legacyAt(level int) legacy {
	return legacy{
		conflictsOnSharedIDs: level < 5,
		showsPlainStorePaths: level < 5,
		checksRarely:         level < 6,
		keepsExpiredBlobs:    level < 7,
		dropsImportedFiles:   level < 8,
		cannotUnpinTags:      level < 8,
		lacksPrivateNames:    level < 9,
		lacksBlobTimes:       level < 11,
		lacksBackupChain:     level < 13,

		demotesKeys:        level < 14,
		undeletesByDemoted: level < 14,
		lacksOwners:        level < 14,
		lacksPurgeMarks:    level < 14,
		writesJSONFiles:    level < 16,

		lacksReleases:       level < 17,
		lacksReleaseRecords: level < 17,
		lacksTagIndex:       level < 17,
		lacksFormerPinTags:  level < 17,
		lacksDeletionFacts:  level < 17,
		lacksChangedAt:      level < 17,
		deletesTagged:       level < 17,
		pinClearsUnpinned:   level < 17,
		sweepPurges:         level < 17,
		expiresOnTime:       level < 17,
		countsImportLabels:  level < 17,
		warnsOfThirdParty:   level < 17,
		namesAnyOwnerFile:   level < 17,
		lacksFindingLinks:   level < 17,

		lacksFindingFacts:  level < 18,
		leavesOutRebuilt:   level == 18,
		lacksNoticeResults: level < 19,
		lacksStatusNotices: level < 19,
		lacksFailedIndex:   level < 19,

		lacksRevokedLabels:  level < 20,
		lacksNewReceivers:   level < 20,
		lacksSafetyBackups:  level < 20,
		lacksAliases:        level < 20,
		lacksBinaryNames:    level < 20,
		hidesSystemNames:    level < 20,
		lacksPinIndexes:     level < 20,
		pinsOnlyVersionTags: level < 20,
		treatsTagsAlike:     level < 20,
		pinKeepsUnpinned:    level < 20,
		renewsChecks:        level < 20,
	}
}

// bucketsOf lists the buckets of a catalog at a feature level, in the order of the digest.
func bucketsOf(level int) [][]byte {
	all := slices.Clone(buckets)
	if level >= 6 {
		all = append(all, schema.BucketTokens, schema.BucketJobRules)
	}
	if level >= 9 {
		all = append(all, schema.BucketPrivate)
	}
	if level >= 14 {
		all = append(all, schema.BucketReleases, schema.BucketOwners)
	}
	if level >= 16 {
		all = append(all, table.NumbersBucket)
	}
	if level >= 20 {
		all = append(all, schema.BucketRevoked)
	}
	return all
}

// checkPause returns the cluster time between two CheckContents.
func (l legacy) checkPause() catalog.ClusterTime {
	if l.checksRarely {
		return 10_000
	}
	return CheckPause
}

// storedFinding returns a finding without the fields that the level lacks.
func (l legacy) storedFinding(f catalog.Finding) catalog.Finding {
	if l.lacksFindingFacts {
		f.Facts, f.MissingSources = catalog.FindingFacts{}, ""
	}
	if l.lacksFindingLinks {
		f.Links = catalog.FindingLinks{}
	}
	return f
}

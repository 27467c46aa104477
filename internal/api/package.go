package api

import (
	"strings"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
)

// OpenRequest is POST /api/v1/packages: it opens a package, or finds the one that
// the idempotency key already opened.
type OpenRequest struct {
	IdempotencyKey string            `json:"idempotency_key"`
	Product        string            `json:"product"`
	Version        string            `json:"version"`
	Labels         map[string]string `json:"labels,omitempty"`
	Comment        string            `json:"comment,omitempty"`
	Policy         *catalog.Policy   `json:"policy,omitempty"`  // how to weigh findings; nil as everybody's
	Require        []string          `json:"require,omitempty"` // as --require of a push; the policy of the package then denies the codes for it
	Sources        bool              `json:"sources,omitempty"` // some files will be source files; refused where the cluster cannot keep those

	SourceReport catalog.SourceReport `json:"source_report,omitzero"`

	catalog.CommitTags // the most important first, because the cluster may not store all of them
}

// OpenResponse answers an OpenRequest.
type OpenResponse struct {
	Package   catalog.PackageID `json:"package"`
	State     catalog.State     `json:"state"`
	ClusterID catalog.ClusterID `json:"cluster_id"`
	Index     uint64            `json:"index"`             // log index at which the package was opened
	Policy    *catalog.Policy   `json:"policy,omitempty"`  // that the package has
	Sources   bool              `json:"sources,omitempty"` // as in the request
	Parts     bool              `json:"parts,omitempty"`   // every node accepts blobs in parts
	Zstd      bool              `json:"zstd,omitempty"`    // every node accepts parts in the encoding zstd

	// SimilarProduct is set if this package creates its product, and names an existing one that differs only in case or punctuation.
	SimilarProduct string `json:"similar_product,omitempty"`
}

// A FileEntry announces one file.
type FileEntry struct {
	Path   string         `json:"path"`
	Size   int64          `json:"size"`
	SHA256 catalog.Digest `json:"sha256"`
	Source string         `json:"source,omitempty"` // of a source file: its absolute path in the debug information, as symid.CleanSource writes it
}

// AddFilesRequest is POST /api/v1/packages/ID/files: the files numbered from
// First. Requests hold at most MaxFilesPerRequest entries.
type AddFilesRequest struct {
	First int         `json:"first"` // number of the first of these files in the package, counted from 0
	Files []FileEntry `json:"files"`
}

// MaxFilesPerRequest bounds one AddFilesRequest and one page of files.
const MaxFilesPerRequest = 500

// AddFilesResponse says which of the announced blobs the cluster lacks.
type AddFilesResponse struct {
	Lacking []catalog.Digest `json:"lacking"`
	// Contended lists the blobs in Lacking that several files refer to, so another push may be uploading them.
	Contended []catalog.Digest `json:"contended,omitempty"`
	// TookMS is how long the node has worked on the request, so that the client can calculate the round trip.
	TookMS int64 `json:"took_ms,omitempty"`
}

// ArchiveResponse answers PUT /api/v1/packages/ID/archives/NAME, whose body is an
// archive: its files of use became files of the package.
type ArchiveResponse struct {
	Package catalog.PackageID `json:"package"`
	Files   int               `json:"files"`   // of the package now: the number for CommitRequest
	Added   int               `json:"added"`   // members that became files of the package, by this request or an earlier one
	Ignored int               `json:"ignored"` // members of no use to a debugger
	Members []ArchiveMember   `json:"members"` // in the order of the archive, the first MaxArchiveMembers of them
}

// MaxArchiveMembers bounds the members that an ArchiveResponse lists.
const MaxArchiveMembers = 10_000

// An ArchiveMember is one file of an archive.
type ArchiveMember struct {
	Path   string           `json:"path"` // inside the package: NAME, a slash and the path in the archive
	Size   int64            `json:"size"`
	SHA256 catalog.Digest   `json:"sha256"`
	Kind   catalog.FileKind `json:"kind"`
	Status FileStatus       `json:"status"` // uploaded, deduplicated or ignored
}

// CommitRequest is POST /api/v1/packages/ID/commit.
type CommitRequest struct {
	Files int `json:"files"` // number of files in the package
}

// CommitTime is the time that a commit gets beside that of any other request: the
// holders of every file are asked for it.
func CommitTime(files int) time.Duration {
	return time.Duration(min(max(files, 0), catalog.MaxFiles)) * time.Millisecond
}

// CommitResponse answers a CommitRequest. When Lacking is not empty nothing was
// committed: upload those blobs again, then retry.
type CommitResponse struct {
	State   catalog.State    `json:"state"`
	Index   uint64           `json:"index"` // log index of the commit
	Lacking []catalog.Digest `json:"lacking,omitempty"`
}

// PackageStatus is GET /api/v1/packages/ID. With ?wait=DURATION it is held until
// the package leaves the states open and committed, or the time is over.
type PackageStatus struct {
	catalog.Package
	// Visible is set on an answer to ?wait with a verdict: every member has
	// applied it or can no longer answer a miss by itself. LeaseOut names those
	// members that were given up on for the second reason.
	Visible  bool     `json:"visible,omitempty"`
	LeaseOut []string `json:"lease_out,omitempty"`
	// Progress of validation, 0 to Files.
	Checked int `json:"checked,omitempty"`
	// Queue is set in a response to ?wait while the package is committed.
	Queue QueueProgress `json:"queue,omitzero"`
	// PinNotes is set in a response to ?wait with a verdict. It warns about a push that is not pinned as its author may expect.
	PinNotes []string `json:"pin_notes,omitempty"`
	// Retry is set in a response to ?wait for a good package. It lists the packages that failed only for lack of its debug files.
	Retry []catalog.PackageID `json:"retry,omitempty"`
	// FilesExpired is set if the files of a failed package are no longer stored.
	FilesExpired bool `json:"files_expired,omitempty"`
	// Protection is set in a response to ?protection=true if the package is protected.
	Protection *Protection `json:"protection,omitempty"`
}

// QueueProgress describes the packages of all products that were committed before a package, and have no verdict yet.
type QueueProgress struct {
	Ahead   int `json:"ahead"`   // number of these packages
	Checked int `json:"checked"` // files that their running validations have checked
}

// FilesPage is GET /api/v1/packages/ID/files?after=NO&limit=N.
type FilesPage struct {
	Files []catalog.File `json:"files"`
	Next  int            `json:"next,omitempty"` // the after of the next page; 0 at the end
	Total int            `json:"total"`          // files in the package
}

// PackagesPage is GET /api/v1/packages, newest first.
type PackagesPage struct {
	Packages []catalog.Package `json:"packages"`
	Next     string            `json:"next,omitempty"` // the before of the next page

	// Total counts the matching packages on all pages. If that takes a search, it is missing unless the query has count=true.
	Total *int `json:"total,omitempty"`
	// TotalIsPartial means that the search was stopped, so that more packages may match.
	TotalIsPartial bool `json:"total_is_partial,omitempty"`

	// DeletedSince repeats this filter of the query, because the CLI of the previous release expects that.
	DeletedSince time.Time `json:"deleted_since,omitzero"`

	// KnowsFilters is set if the query HasNewFilters, because the CLI of the previous release expects that.
	KnowsFilters bool `json:"knows_filters,omitempty"`

	// ClosestProduct is set if the product in the query does not exist, and names the most similar one that does.
	ClosestProduct string `json:"closest_product,omitempty"`
}

// PackagesQuery narrows a listing; empty fields match everything. In Product, Version, By and the values of Labels, * stands
// for any text.
type PackagesQuery struct {
	Product     string            `json:"product,omitempty"`
	Version     string            `json:"version,omitempty"`
	Labels      map[string]string `json:"labels,omitempty"` // all of them
	State       catalog.State     `json:"state,omitempty"`
	By          string            `json:"by,omitempty"`          // who pushed it: name or id of the token, user, user@host or address; case does not count
	Since       time.Time         `json:"since,omitzero"`        // opened then or later
	Until       time.Time         `json:"until,omitzero"`        // opened before
	BuiltBefore time.Time         `json:"built_before,omitzero"` // built before then, as catalog.Package.Built says
	LargerThan  int64             `json:"larger_than,omitempty"` // bytes of all files
	Before      catalog.PackageID `json:"before,omitempty"`
	Limit       int               `json:"limit,omitempty"` // 0 means 50; at most 500

	DeletedSince time.Time `json:"deleted_since,omitzero"` // deleted then or later

	UsedSince   time.Time `json:"used_since,omitzero"`   // a debugger downloaded one of its files then or later
	UnusedSince time.Time `json:"unused_since,omitzero"` // pushed before then, and certainly not used since

	Contains string `json:"contains,omitempty"` // has a file with this key, ID or SHA-256
	Pinned   bool   `json:"pinned,omitempty"`   // pinned by a user, by its tag, or with its release

	ExactProduct bool `json:"exact_product,omitempty"` // a * in Product is part of the name

	// Search has words that all must match, in any case. A word matches if it is part of the product, version, branch or tag, or
	// the beginning of the id or of another label.
	Search string `json:"search,omitempty"`

	// Platforms asks for catalog.Package.Platforms, for which the node reads rows of files.
	Platforms bool `json:"-"`

	// Failure requests catalog.Package.Failure.
	Failure bool `json:"-"`

	// Count requests PackagesPage.Total.
	Count bool `json:"-"`
}

// Narrows reports whether the query leaves out packages because of what they are. Patterns that any text matches do not.
func (q PackagesQuery) Narrows() bool {
	for _, pattern := range []string{q.Product, q.Version, q.By} {
		if strings.Trim(pattern, "*") != "" {
			return true
		}
	}
	return q.ExactProduct && q.Product != "" || len(q.Labels) > 0 || q.State != "" || !q.Since.IsZero() || !q.Until.IsZero() || !q.BuiltBefore.IsZero() || q.LargerThan > 0 ||
		strings.TrimSpace(q.Search) != "" || !q.DeletedSince.IsZero() || q.HasNewFilters()
}

// HasNewFilters reports whether the query has a filter that a response confirms with KnowsFilters.
func (q PackagesQuery) HasNewFilters() bool {
	return !q.UsedSince.IsZero() || !q.UnusedSince.IsZero() || q.Contains != "" || q.Pinned
}

// DeleteRequest is POST /api/v1/packages/ID/delete.
type DeleteRequest struct {
	By     string `json:"by,omitempty"`
	Reason string `json:"reason,omitempty"` // recorded with the package

	// UnlessProtected says that a filter has chosen the package. A deletion or purge then fails with a conflict if a release needs the
	// package, even if it was unpinned. An unpin then doesn't allow such a removal by ID either.
	UnlessProtected bool `json:"unless_protected,omitempty"`
}

// KeyPaths returns every lookup path of keys, in order. A name that has keys in two spellings is
// shown as the file has it.
func KeyPaths(keys []symid.Key) []string {
	paths, spellings := []string{}, map[symid.IndexKey]bool{}
	for _, k := range keys {
		if low, ok := k.Lowered(); ok {
			spellings[low.Index()] = true
		}
	}
	for _, k := range keys {
		if len(spellings) == 0 || !spellings[k.Index()] {
			paths = append(paths, k.Paths()...)
		}
	}
	return paths
}

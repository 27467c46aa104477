package api

import (
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/render/remedy"
	"symkeep/internal/upstream"
)

// MaxFindQueries bounds one FindRequest.
const MaxFindQueries = 200

// A FindQuery is GET /api/v1/find?q=&name=, and one of a FindRequest.
type FindQuery struct {
	Q string `json:"q"` // a lookup path, a URL or an ID, as for `symkeep find`
	// Name is that of the file which is meant, for keys that do not say it: other ids
	// of the name are the nearest misses.
	Name string `json:"name,omitempty"`
	// Brief omits the releases from the answer, which is faster.
	Brief bool `json:"brief,omitempty"`
	// Needed says that a push needs the file with this exact key. For a pusher, the node then searches all products, as validation
	// will, and the response has nothing but the answer.
	Needed bool `json:"needed,omitempty"`
	// Local describes the file that the key was read from, so that the node can compare it with the pushed ones.
	Local LocalFile `json:"local,omitzero"`
}

// FindRequest is POST /api/v1/find, which changes nothing: many keys in one request,
// such as those of the modules of a dump.
type FindRequest struct {
	Queries []FindQuery `json:"queries"` // at most MaxFindQueries
	// Behind says that the caller heeds FindResponse.Behind. Others are told that the node is
	// unavailable, where it may be wrong that a key is not served.
	Behind bool `json:"behind,omitempty"`
}

// FindAsRequest is POST /api/v1/find/as, with which an operator gets the answers that a token would get.
type FindAsRequest struct {
	FindRequest
	Token string `json:"token"` // id or label
}

// FindAnswers answers a FindRequest, in the order of its queries.
type FindAnswers struct {
	Answers []FindResponse `json:"answers"`
}

// An Answer says whether a key is served, or else why not.
type Answer string

// Answers, from the best to the worst. A key in packages of several states has the
// first answer of the list that fits.
const (
	AnswerServed      Answer = "served"
	AnswerUpstream    Answer = "upstream"    // no package serves it, but debuggers get a cached file of an upstream
	AnswerUnreachable Answer = "unreachable" // it would be served, but the members that hold the bytes do not answer
	AnswerLost        Answer = "lost"        // it would be served, but no member holds the bytes
	AnswerPartial     Answer = "partial"     // of a bare id only the executable is served, or the served file needs a file that is gone
	AnswerPending     Answer = "pending"     // in a package without a verdict
	AnswerStuck       Answer = "stuck"       // in a package that nobody could validate
	AnswerInterrupted Answer = "interrupted" // in a package that was left open: its push has fallen silent
	AnswerDeleted     Answer = "deleted"     // in a package that was good and deleted
	AnswerFailed      Answer = "failed"      // in a package that failed, deleted or not
	AnswerNeverSeen   Answer = "never-seen"  // in no package on record
	AnswerRefused     Answer = "refused"     // only in the list of missing symbols: debuggers were not allowed to download it
)

// FindResponse answers a FindQuery: who has a key, or why nobody does.
type FindResponse struct {
	Query string      `json:"query"` // as in the request
	Keys  []string    `json:"keys"`  // lookup paths the query can mean
	Found []FoundFile `json:"found"` // the served file, a few others, and for requests with up to 8 keys those of the releases in In

	In   *Occurrences    `json:"contained_in,omitempty"` // missing if no good package has the key
	Code *CodeComparison `json:"code,omitempty"`         // set if the query describes a local binary

	Answer  Answer        `json:"answer,omitempty"`
	Text    string        `json:"text,omitempty"` // the answer as a sentence
	Next    string        `json:"next,omitempty"` // what to do about it; empty when a package serves it
	Note    string        `json:"note,omitempty"` // names a program that was pushed without its PDB, if the query means either file, or a queried local binary without debug info
	Near    []NearMiss    `json:"near,omitempty"` // nearest first
	Waiting []WaitingFile `json:"waiting,omitempty"`

	Advice remedy.Remedy `json:"advice,omitzero"` // Next, for a terminal and for a page

	Upstream  string            `json:"upstream,omitempty"`  // the upstream whose file debuggers get; with AnswerServed, the package has no DWARF
	Upstreams []upstream.Answer `json:"upstreams,omitempty"` // why no upstream serves it

	// EmbedsSource says that debuggers need a token with source access for the served file, although other symbols are open to them.
	EmbedsSource bool `json:"embeds_source,omitempty"`

	// Exempt says why the binary needs no debug information: runtime, system or waiver. It describes the file with the key, or else the
	// most similar one.
	Exempt catalog.Exemption `json:"exempt,omitempty"`

	// Remedy is the part of Next that is about access, for a key that was never seen: a private name, or the limit of the token.
	Remedy  string `json:"remedy,omitempty"`
	Limited bool   `json:"limited,omitempty"` // the token's scope may hide the file

	// Behind says why the node cannot tell whether it knows of everything, such as that
	// there is no leader. What is served is found nevertheless; the rest may be otherwise.
	Behind string `json:"behind,omitempty"`
}

// EmbedsSourceText explains FindResponse.EmbedsSource, after the name of the file.
const EmbedsSourceText = "embeds source code, so a debugger gets it only with a token that may read sources"

// Advise sets Next and Advice.
func (a *FindResponse) Advise(r remedy.Remedy) { a.Next, a.Advice = r.Text, r }

// IsUnknownBuild reports whether the catalog has no file of the build that the key belongs to.
func (a *FindResponse) IsUnknownBuild() bool {
	return a.Answer == AnswerNeverSeen && a.Note == "" && (len(a.Near) == 0 || a.Near[0].Relation == OtherID)
}

// A FoundFile is one file that carries a key asked for.
type FoundFile struct {
	Path      string            `json:"path"`
	Served    bool              `json:"served"` // this one answers the key
	Key       string            `json:"key"`    // the file's lookup path
	Digest    catalog.Digest    `json:"sha256"`
	Candidate catalog.Candidate `json:"candidate"`
	Product   string            `json:"product"`
	Version   string            `json:"version"`
	Findings  []catalog.Finding `json:"findings,omitempty"` // first errors on the file, or else on its package as a whole
	At        time.Time         `json:"verdict_at,omitzero"`
	Holders   []string          `json:"holders,omitempty"` // names of members with a copy
	// Unreachable says that this one would answer the key, but none of its holders runs.
	Unreachable bool `json:"unreachable,omitempty"`
	// Lacks is the key of a file that the served file needs, and that is not served.
	Lacks string `json:"lacks,omitempty"`

	Quality []catalog.Quality `json:"quality,omitempty"` // what a debugger gets from it
	Reason  string            `json:"reason,omitempty"`  // why the package is stuck or was deleted, and by whom
	// DeletedAt is when the package was deleted, KnownUntil when its keys go from the
	// record; both by cluster time, which stands still while there is no leader.
	DeletedAt  time.Time `json:"deleted_at,omitzero"`
	KnownUntil time.Time `json:"known_until,omitzero"`
}

// IsFailedBuild reports whether the similar file is from the requested build, whose package has failed.
func (m NearMiss) IsFailedBuild() bool {
	return m.Relation == OtherArtifact && m.State == catalog.StateFailed
}

// A Relation says in what a near miss differs from the key asked for.
type Relation string

// Relations, the nearest first.
const (
	OtherArtifact Relation = "other-artifact" // same id: the executable instead of the debug information, or the reverse
	OtherForm     Relation = "other-form"     // same id in another format, such as Breakpad text of a PDB
	OtherName     Relation = "other-name"     // same id under another file name
	OtherAge      Relation = "other-age"      // same GUID with another age
	OtherID       Relation = "other-id"       // same file name with another id: another build
)

// A NearMiss is a key on record that is almost the one asked for.
type NearMiss struct {
	Relation Relation          `json:"relation"`
	Key      string            `json:"key"` // the similar lookup path
	Package  catalog.PackageID `json:"package"`
	State    catalog.State     `json:"state"` // of the package: good means that the key is served
	Product  string            `json:"product"`
	Version  string            `json:"version"`
}

// A WaitingFile has the name of the file asked for, in a package whose keys are not
// known yet.
type WaitingFile struct {
	Path    string            `json:"path"`
	Package catalog.PackageID `json:"package"`
	State   catalog.State     `json:"state"`
	Product string            `json:"product"`
	Version string            `json:"version"`
	// ExpiresAt is when an open package expires unless its push goes on.
	ExpiresAt time.Time `json:"expires_at,omitzero"`
}

// Metadata answers GET /metadata of debuginfod: the files that a build id or path leads to. Complete is
// false if there may be more.
type Metadata struct {
	Results  []MetadataFile `json:"results"`
	Complete bool           `json:"complete"`
}

// A MetadataFile is an ELF file of a good package. Its paths begin with a slash.
type MetadataFile struct {
	Type    string            `json:"type"` // executable or debuginfo
	BuildID string            `json:"buildid"`
	File    string            `json:"file"`              // inside the archive, or inside the package if it came in none
	Archive string            `json:"archive,omitempty"` // inside the package
	Package catalog.PackageID `json:"package"`
}

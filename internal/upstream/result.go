package upstream

import (
	"slices"
	"time"

	"symkeep/internal/catalog"
)

// Headers of a node's answer without a file.
const (
	HeaderDown   = "X-Symkeep-Upstream-Down" // see api.HeaderUpstreamDown
	HeaderReason = "X-Symkeep-Reason"        // a quoted string that says why the client does not get a file that an upstream may have
)

// A Finder returns the file for one key from the cache of the cluster, and fetches it if necessary. The fetch continues after the wait.
// checksum is the header SymbolChecksum of the debugger.
type Finder func(checksum string, w Wait) Result

// A Result says what the upstreams have for a key. The caller must not change it.
type Result struct {
	File    *File    `json:"file,omitempty"`    // nil if no file is cached
	Answers []Answer `json:"answers,omitempty"` // in the order of the upstreams; empty if there is a file
}

// A File is a verified file in the cache of a node.
type File struct {
	Upstream   string         `json:"upstream"`
	Digest     catalog.Digest `json:"digest"`
	PackedSize int64          `json:"packed_size"`
	Fetched    time.Time      `json:"fetched"`

	// Entry identifies the file's cache entry (KEY in node/internal/serve/upstream/FORMAT.md). It is zero if the caller can derive it.
	Entry catalog.Digest `json:"entry,omitzero"`
}

// An Answer says what one upstream has for a key.
type Answer struct {
	Upstream string       `json:"upstream"` // its name
	Outcome  Outcome      `json:"outcome"`
	Skip     catalog.Skip `json:"skip,omitempty"`   // of Skipped
	Reason   string       `json:"reason,omitempty"` // of Failed and Down

	Full      bool `json:"full,omitempty"`      // of Failed: the nodes have no space for the file
	Continues bool `json:"continues,omitempty"` // of Down: the upstream may only be slow, so the request continues

	// Redirect is the URL of a file that is Downloading, if debuggers may be redirected to the upstream.
	Redirect string `json:"redirect,omitempty"`
	Cabinet  bool   `json:"cabinet,omitempty"` // Redirect has the name of a cabinet
}

// An Outcome says how far the request to one upstream has come.
type Outcome string

// Outcomes.
const (
	Skipped     Outcome = "skipped"     // the upstream must not be asked for the key
	Unasked     Outcome = "unasked"     // the next request of a debugger may ask it
	Asking      Outcome = "asking"      // its answer has not begun
	Downloading Outcome = "downloading" // a node receives or verifies the file
	Missed      Outcome = "missed"      // it does not have the file
	Failed      Outcome = "failed"      // it has answered with an error or a wrong file
	Down        Outcome = "down"        // it does not answer, or has a temporary error
)

// Reasons to skip an upstream that depend on more than the key.
const (
	SkipChecksum catalog.Skip = "checksum" // the upstream needs the header SymbolChecksum, and the request has none
	SkipSupplier catalog.Skip = "supplier" // the key is for a source file, and the debug file is not from this upstream
	SkipPurged   catalog.Skip = "purged"   // somebody has purged the file in this cluster
)

// With returns the first answer with an outcome, or nil.
func (r Result) With(o Outcome) *Answer {
	for i := range r.Answers {
		if r.Answers[i].Outcome == o {
			return &r.Answers[i]
		}
	}
	return nil
}

// Pending reports whether a request to an upstream is running.
func (r Result) Pending() bool { return r.With(Asking) != nil || r.With(Downloading) != nil }

// Unknown reports whether the wait has ended before a node has answered.
func (r Result) Unknown() bool { return r.File == nil && len(r.Answers) == 0 }

// Continues reports whether an upstream that counts as down may still send the file.
func (r Result) Continues() bool {
	return slices.ContainsFunc(r.Answers, func(a Answer) bool { return a.Continues })
}

// Health says whether an upstream works.
type Health string

// Values of Health.
const (
	HealthUnused  Health = "unused"  // not asked since the start of the node
	HealthOK      Health = "ok"      // the latest request got a file or a miss
	HealthFailing Health = "failing" // the latest request got an error or a wrong file
	HealthDown    Health = "down"    // it does not answer probes
)

// A State describes an upstream as one node or the whole cluster sees it.
type State struct {
	Name   string   `json:"name"`             // of the upstream
	Health Health   `json:"health"`           // in a cluster, the worst of all nodes
	Reason string   `json:"reason,omitempty"` // of HealthFailing and HealthDown
	Nodes  []string `json:"nodes,omitempty"`  // names of the nodes on which it is failing or down

	// Requests to the upstream since the start of each node.
	Hits     int64 `json:"hits"`
	Misses   int64 `json:"misses"`   // requests for files that it doesn't have
	Failures int64 `json:"failures"` // requests that have failed

	Files int64 `json:"files"` // in the cache
	Bytes int64 `json:"bytes"` // compressed size of the cached files
}

// A Test is the result of one probe from one node.
type Test struct {
	Node   string `json:"node"`            // name of the node that ran the test
	TookMS int64  `json:"took_ms"`         // duration of the test in milliseconds
	Error  string `json:"error,omitempty"` // empty if the upstream works
}

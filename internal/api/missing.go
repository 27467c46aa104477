package api

import (
	"context"
	"net/url"
	"strconv"
	"time"

	"symkeep/internal/render/remedy"
	"symkeep/internal/upstream"
)

// Limits of a MissingQuery.
const (
	DefaultMissing = 100
	MaxMissing     = 1_000_000 // more than the nodes remember
)

// A MissingQuery is the query of GET /api/v1/missing?name=&since=&until=&limit=&ignored=.
type MissingQuery struct {
	// Name is a pattern for file names, such as app*.pdb, or a part of a file name. Case is ignored. Empty means all names.
	Name string
	// Since and Until are the first and the last day whose requests count, in UTC. Zero means no limit within the last 31
	// days, which are the only days with counts.
	Since, Until time.Time
	Limit        int  // 0 means DefaultMissing
	Ignored      bool // also return the symbols with ignored names
}

// MissingSymbols answers a MissingQuery.
type MissingSymbols struct {
	Missing []MissingSymbol `json:"missing"` // first the files with Own, then by count
	Total   int             `json:"total"`   // symbols that match, including those beyond the limit
	Days    []MissesOfDay   `json:"days"`    // requests for all that match, from the first day to the last
	Ignored []string        `json:"ignored"` // patterns of names that are omitted

	// Silent has the names of nodes that did not answer. The result does not contain their counts.
	Silent []string `json:"silent,omitempty"`
	// Behind is the reason why the node may be out of date. Then some of the symbols may no longer be
	// missing.
	Behind string `json:"behind,omitempty"`
}

// MissesOfDay is the number of requests for missing symbols on a day in UTC. Each symbol counts once per
// client and hour.
type MissesOfDay struct {
	Day   string `json:"day"`   // like 2026-12-31
	Count int    `json:"count"` // number of requests
}

// A MissingSymbol is a file that debuggers requested and that neither a good package nor the cache of an upstream has, or
// that they were not allowed to download.
type MissingSymbol struct {
	Module string     `json:"module"` // file name; empty if no request contained it
	Role   KeyRole    `json:"role"`
	ID     string     `json:"id"`             // in the form of lookup paths
	Key    string     `json:"key"`            // lookup path, for example for GET /api/v1/find
	Own    bool       `json:"own"`            // a package in the catalog has a file with this name or id
	Count  int        `json:"count"`          // number of requests, once per client and hour
	First  time.Time  `json:"first"`          // time of the first request
	Last   time.Time  `json:"last"`           // time of the last request
	Answer Answer     `json:"answer"`         // why it is missing
	Text   string     `json:"text"`           // the answer as a sentence
	Next   string     `json:"next"`           // what to do
	Note   string     `json:"note,omitempty"` // as in FindResponse
	Near   []NearMiss `json:"near,omitempty"`

	Advice    remedy.Remedy     `json:"advice,omitzero"`     // Next, for a terminal and for a page
	Upstreams []upstream.Answer `json:"upstreams,omitempty"` // why no upstream serves it

	Refusal Refusal `json:"refusal,omitempty"` // set if Answer is AnswerRefused
}

// A Refusal is the reason why a debugger was not allowed to download a file. Nodes store these values.
type Refusal string

// Reasons for refusals.
const (
	RefusedNoToken      Refusal = "no-token"        // symbols need a token, and the request had none
	RefusedInvalidToken Refusal = "invalid-token"   // the request needed a token, but had a revoked, expired or mistyped one
	RefusedSource       Refusal = "source"          // a source file of the module needs a token, and the request had none
	RefusedEmbedded     Refusal = "embedded-source" // the file embeds source code, which the request may not read
	RefusedScope        Refusal = "scope"           // the token is limited to other products, or excludes source files
)

// IgnoreRequest is the body of POST /api/v1/missing/ignore. It changes the patterns of names that are
// omitted.
type IgnoreRequest struct {
	Add    []string `json:"add,omitempty"`    // file names, with * as a wildcard
	Remove []string `json:"remove,omitempty"` // patterns to stop ignoring
}

// IgnoredModules answers an IgnoreRequest.
type IgnoredModules struct {
	Ignored []string `json:"ignored"` // all patterns after the change
}

// Missing returns the symbols that debuggers requested and no package has.
func (c *Client) Missing(ctx context.Context, q MissingQuery) (MissingSymbols, error) {
	v := url.Values{}
	if q.Name != "" {
		v.Set("name", q.Name)
	}
	if !q.Since.IsZero() {
		v.Set("since", q.Since.Format(time.DateOnly))
	}
	if !q.Until.IsZero() {
		v.Set("until", q.Until.Format(time.DateOnly))
	}
	if q.Limit != 0 {
		v.Set("limit", strconv.Itoa(q.Limit))
	}
	if q.Ignored {
		v.Set("ignored", "true")
	}
	return get[MissingSymbols](ctx, c, "/api/v1/missing?"+v.Encode())
}

// IgnoreModules changes which names are omitted from the missing symbols.
func (c *Client) IgnoreModules(ctx context.Context, r IgnoreRequest) (IgnoredModules, error) {
	return post[IgnoredModules](ctx, c, "/api/v1/missing/ignore", r)
}

package api

import (
	"context"
	"net/url"
	"path"
	"slices"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// An AcceptRequest is the body of POST /api/v1/releases/accept. It waives gaps (missing symbols) that a release check reports, either by
// pattern or by listing the gaps of one version.
type AcceptRequest struct {
	Product  string       `json:"product"`
	Patterns []string     `json:"patterns,omitempty"` // as in ReleaseRequest.Ignore
	Version  string       `json:"version,omitempty"`
	Gaps     []ReleaseGap `json:"gaps,omitempty"`   // from a check of Version
	Reason   string       `json:"reason,omitempty"` // why the gaps are accepted; release checks show it
}

// AddGaps adds the gaps that can be accepted, and returns the others.
func (q *AcceptRequest) AddGaps(gaps []ReleaseGap) (others []ReleaseGap) {
	for _, g := range gaps {
		if !g.Acceptable() {
			others = append(others, g)
			continue
		}
		short := ReleaseGap{Kind: g.Kind, Platform: g.Platform, After: g.After, Folder: g.Folder, Files: baseNames(g.Files), Paths: g.Paths}
		q.Gaps = append(q.Gaps, short)
	}
	return others
}

// Acceptable reports whether an acceptance can cover gaps of this kind.
func (k GapKind) Acceptable() bool {
	switch k {
	case "", GapLost, GapOtherBuild, GapFailed, GapUnfinished:
		return false
	}
	return true
}

// Acceptable reports whether an acceptance can cover the gap.
func (g ReleaseGap) Acceptable() bool { return g.Kind.Acceptable() && len(g.Files) > 0 }

// A WithdrawRequest is the body of POST /api/v1/releases/withdraw. It selects the acceptances to remove.
type WithdrawRequest struct {
	Product  string   `json:"product"`
	Patterns []string `json:"patterns,omitempty"` // exactly as stored in the acceptances
	Version  string   `json:"version,omitempty"`  // withdraws all gaps that were accepted in this version

	// Acceptances of several branches or files may share a pattern. These fields limit Patterns to one of them.
	OnlyVersion string `json:"only_version,omitempty"`
	OnlyPath    string `json:"only_path,omitempty"` // limits Patterns to the acceptance of this path
}

// Acceptances is the response to GET /api/v1/releases/accepted. In the response to a change, it lists only the acceptances that were
// stored or withdrawn.
type Acceptances struct {
	Acceptances []catalog.Acceptance `json:"acceptances"`

	// These fields are set after patterns were accepted, so that users notice a pattern that matches nothing.
	Matches []PatternMatches `json:"matches,omitempty"`
	Checked []string         `json:"checked,omitempty"` // the most recently pushed versions, in which the matches were counted

	Reach       string        `json:"reach,omitempty"`       // after gaps were accepted: the versions to which that applies, as sentences
	ReachAdvice remedy.Remedy `json:"reach_advice,omitzero"` // Reach, for a terminal and for a page

	Warning string `json:"warning,omitempty"` // after gaps were accepted for a product that has no packages yet
}

// PatternMatches counts the current gaps that a pattern matches. Each file counts once per platform, however many versions have its gap.
type PatternMatches struct {
	Pattern string `json:"pattern"` // as in the request
	Gaps    int    `json:"gaps"`    // number of files with a gap that it matches
}

// AcceptGaps stores acceptances. It sends several requests if the paths exceed the server's size limit for JSON.
func (c *Client) AcceptGaps(ctx context.Context, q AcceptRequest) (Acceptances, error) {
	files := 0
	for _, g := range q.Gaps {
		files += len(g.Paths)
	}
	if files > catalog.MaxAcceptances { // fail before the first batch is stored
		return Acceptances{}, errmsg.New(catalog.ErrConflict, remedy.Say("accept their directories instead"),
			"cannot accept %d files, the limit is %d", files, catalog.MaxAcceptances)
	}
	var all Acceptances
	for _, batch := range gapBatches(q.Gaps) {
		q.Gaps = batch
		stored, err := post[Acceptances](ctx, c, "/api/v1/releases/accept", q)
		if err != nil {
			return all, err
		}
		stored.Acceptances = append(all.Acceptances, stored.Acceptances...)
		all = stored
	}
	return all, nil
}

// gapBatches splits gaps into batches that each fit in one request, even with the longest paths. It returns at least one batch, which may
// be empty.
func gapBatches(gaps []ReleaseGap) (batches [][]ReleaseGap) {
	const pathsPerBatch = 400
	var batch []ReleaseGap
	size := 0
	for _, g := range gaps {
		if len(g.Paths) == 0 {
			batch = append(batch, g)
		}
		for paths := range slices.Chunk(g.Paths, pathsPerBatch) {
			if size+len(paths) > pathsPerBatch {
				batches = append(batches, batch)
				batch, size = nil, 0
			}
			part := g
			part.Paths, part.Files = paths, baseNames(paths)
			batch = append(batch, part)
			size += len(paths)
		}
	}
	return append(batches, batch)
}

func baseNames(paths []string) (names []string) {
	for _, file := range paths {
		names = append(names, path.Base(file))
	}
	return names
}

// WithdrawAcceptances removes acceptances.
func (c *Client) WithdrawAcceptances(ctx context.Context, q WithdrawRequest) (Acceptances, error) {
	return post[Acceptances](ctx, c, "/api/v1/releases/withdraw", q)
}

// Acceptances returns the acceptances of a product.
func (c *Client) Acceptances(ctx context.Context, product string) (Acceptances, error) {
	return get[Acceptances](ctx, c, "/api/v1/releases/accepted?product="+url.QueryEscape(product))
}

// A WaivedRequest is the body of POST /api/v1/releases/waived, which changes nothing. It describes a push, and its binaries that have no
// line information.
type WaivedRequest struct {
	Product string            `json:"product"`
	Version string            `json:"version"`
	Labels  map[string]string `json:"labels,omitempty"`
	Files   []catalog.File    `json:"files"`
}

// WaivedFiles lists the files of a WaivedRequest that accepted gaps cover.
type WaivedFiles struct {
	Paths []string `json:"paths"` // as in the request
}

// WaivedFiles sends several requests if the files exceed the server's size limit for JSON.
func (c *Client) WaivedFiles(ctx context.Context, q WaivedRequest) (WaivedFiles, error) {
	const filesPerBatch = 200
	var all WaivedFiles
	for batch := range slices.Chunk(q.Files, filesPerBatch) {
		q.Files = batch
		some, err := post[WaivedFiles](ctx, c, "/api/v1/releases/waived", q)
		if err != nil {
			return all, err
		}
		all.Paths = append(all.Paths, some.Paths...)
	}
	return all, nil
}

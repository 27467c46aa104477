package agent

import (
	"context"
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/validate"
)

// excuseWaived applies the product's accepted gaps to a local result, as the cluster will. If the request fails, it assumes that all
// files are waived, which leaves the decision to the cluster. That is not safe if the local result is final.
func (rules clusterRules) excuseWaived(ctx context.Context, r api.Result, files []File, cfg Config) {
	q := api.WaivedRequest{Product: cfg.Product, Version: cfg.Version, Labels: cfg.Labels}
	for _, f := range r.Files {
		if slices.ContainsFunc(f.Findings, validate.IsWaivableError) {
			q.Files = append(q.Files, catalog.File{Path: f.Path, Kind: f.Kind, Arch: f.Arch, IDs: f.IDs})
		}
	}
	if len(q.Files) == 0 || rules.server == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, cfg.Probe)
	defer cancel()
	response, err := rules.server.WaivedFiles(ctx, q)
	waived := map[string]bool{}
	for _, file := range response.Paths {
		waived[file] = true
	}
	for no, f := range r.Files {
		isFinal := cfg.LeaveOut || isNamedBuildSystemFile(files[no])
		mayBeWaived := err != nil && !isFinal // the server didn't respond, so its validation decides
		if waived[f.Path] || mayBeWaived {
			validate.Excuse(f.Findings, cfg.Product, true)
		}
	}
}

package dropin

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"

	"symkeep/agent"
	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/internal/symid"
	"symkeep/internal/validate"
)

// notSent follows the path of a file in a failed package if a zero byte stands for its content.
const notSent = " (not sent)"

// recordFailure pushes all files once more, now with the damaged ones. This package fails, so the cluster sets the status of the
// commit and notifies people as it does for push. The sound files are not uploaded again. They are in the package
// because some errors only show beside them.
func (r *run) recordFailure(ctx context.Context, cfg agent.Config, left []fileError) error {
	servers, err := r.servers.PushServers()
	if err != nil {
		return err
	}
	cfg.Policy = catalog.Policy{Allow: []string{validate.CodeNoLines}} // this package has no transaction label, which would exempt it
	result, err := agent.Push(ctx, cfg, servers, &leftOut{})
	if result.Package != "" && result.Verdict != catalog.Good || errors.Is(err, catalog.ErrUnavailable) || ctx.Err() != nil {
		return err
	}
	// No package can contain a file that is empty or unreadable. A zero byte stands for each file, and the comment has the reasons.
	standIn, err := os.CreateTemp("", "symkeep-")
	if err != nil {
		return err
	}
	defer os.Remove(standIn.Name())
	if err := errors.Join(standIn.Truncate(1), standIn.Close()); err != nil {
		return err
	}
	cfg.Files = slices.DeleteFunc(slices.Clone(cfg.Files), func(given agent.GivenFile) bool {
		return slices.ContainsFunc(left, func(f fileError) bool { return strings.HasPrefix(f.path+"/", given.Path+"/") })
	})
	var reasons []string
	for i, f := range left {
		name := f.path + notSent
		if catalog.CheckPath(name) != nil {
			name = fmt.Sprint("file ", i+1, notSent)
		}
		cfg.Files = append(cfg.Files, agent.GivenFile{Path: name, Local: standIn.Name(), Explicit: true})
		reasons = append(reasons, render.CleanLine(f.String()))
	}
	comment := "Files that could not be uploaded were replaced with one-byte placeholders. " + strings.Join(reasons, "; ")
	cfg.Comment = strings.ToValidUTF8(comment[:min(len(comment), catalog.MaxComment)], "")
	_, err = agent.Push(ctx, cfg, servers, &leftOut{})
	return err
}

// earlierErrors returns the number of damaged files in the last verdict of the same build, unless this call repeats
// that call. Scripts call add once for each extension, and a call for *.exe must not hide that a call for *.pdb has
// failed. version is empty if the script gives none.
func (r *run) earlierErrors(ctx context.Context, cfg agent.Config, version string) (int, error) {
	commit := cfg.Labels[catalog.LabelCommit]
	if commit == "" {
		return 0, nil
	}
	q := api.PackagesQuery{Product: cfg.Product, Version: version, Labels: map[string]string{catalog.LabelCommit: commit}}
	for p, err := range r.servers.EachPackage(ctx, q) {
		switch {
		case err != nil:
			return 0, err
		case len(p.BuildLabels()) > 0: // it has another status
		case p.State == catalog.StateFailed:
			return r.countUnrepaired(ctx, p.ID, cfg.Files)
		case p.State == catalog.StateGood && p.Labels[catalog.LabelLeftOut] == "":
			return 0, nil
		}
	}
	return 0, nil
}

// countUnrepaired returns the number of files with errors in a package, or 0 if a given file has the name of any of its files.
func (r *run) countUnrepaired(ctx context.Context, id catalog.PackageID, given []agent.GivenFile) (n int, err error) {
	names := map[string]bool{}
	for _, f := range given {
		names[symid.Fold(path.Base(f.Path))] = true
	}
	for page := (api.FilesPage{Next: -1}); page.Next != 0; {
		after := page.Next
		err := r.servers.Do(ctx, func(ctx context.Context, c *api.Client) (err error) {
			page, err = c.Files(ctx, id, after)
			return err
		})
		if err != nil {
			return 0, err
		}
		for _, f := range page.Files {
			file := symid.Fold(strings.TrimSuffix(f.Path, notSent))
			if names[path.Base(file)] || names[path.Base(path.Dir(file))] { // the folder may be a compressed file
				return 0, nil
			}
			if slices.ContainsFunc(f.Findings, func(f catalog.Finding) bool { return f.Severity == catalog.Error }) {
				n++
			}
		}
	}
	return n, nil
}

package validation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	"symkeep/internal/catalog"
	"symkeep/internal/validate"
	"symkeep/node/child"
)

const (
	filesPerPage = 400
	maxFetches   = 8 // files of one package that are fetched at the same time
)

// packageFiles returns the files of a package, without their paths on the disk.
func (v *Validator) packageFiles(id catalog.PackageID) (files []child.File, err error) {
	for after := -1; ; {
		page, err := v.fsm.Files(id, after, filesPerPage)
		if err != nil || len(page) == 0 {
			return files, err
		}
		for _, f := range page {
			after = f.No
			files = append(files, child.File{No: f.No, Path: f.Path, Source: f.Source, Size: f.Size, SHA256: f.SHA256})
		}
	}
}

// checkFiles runs a job in a child process, with the results that the members have cached. It fetches the files that have no
// path on the disk. Known files stay on other members, unless a check across the package has to read one of them.
func (v *Validator) checkFiles(ctx context.Context, job child.Validation) (validate.Report, error) {
	job.Store = v.storeResults(job.Files)
	run := func(skip func(child.File) bool) (report validate.Report, incomplete bool, err error) {
		job := job
		job.Files = slices.Clone(job.Files)
		v.addStoredResults(ctx, job.Files)
		release, err := v.fetchFiles(ctx, job.Files, skip)
		defer release()
		if err != nil {
			return report, false, err
		}
		report, err = v.cfg.Child.Validate(ctx, job)
		return report, slices.ContainsFunc(job.Files, func(f child.File) bool { return f.Packed == "" }), err
	}
	report, incomplete, err := run(v.mayStayRemote)
	if err != nil && incomplete && ctx.Err() == nil && !errors.Is(err, child.ErrDied) {
		report, _, err = run(func(child.File) bool { return false })
	}
	return report, err
}

// mayStayRemote reports whether a verdict needs no copy of a file. A local copy and a last copy are always requested,
// because that verifies them.
func (v *Validator) mayStayRemote(f child.File) bool {
	if f.Known == nil {
		return false
	}
	b, err := v.fsm.Blob(f.SHA256)
	return err == nil && len(b.Holders) > 1 && !slices.Contains(b.Holders, v.cfg.Self)
}

// fetchFiles sets the paths of files on this node's disk, and copies them there if necessary. The caller calls release when
// the child process has ended, and also after an error.
func (v *Validator) fetchFiles(ctx context.Context, files []child.File, skip func(child.File) bool) (release func(), err error) {
	type local struct {
		path    string
		release func()
	}
	blobs := map[catalog.Digest]*local{}
	g, gctx := errgroup.WithContext(ctx)
	g.SetLimit(maxFetches)
	for _, f := range files {
		if f.Packed != "" || blobs[f.SHA256] != nil || gctx.Err() != nil || skip(f) {
			continue
		}
		l := &local{}
		blobs[f.SHA256] = l
		g.Go(func() (err error) {
			l.path, l.release, err = v.fetchFile(gctx, f)
			return err
		})
	}
	err = cmp.Or(g.Wait(), ctx.Err())
	for i, f := range files {
		if l := blobs[f.SHA256]; l != nil {
			files[i].Packed = l.path
		}
	}
	return func() {
		for _, l := range blobs {
			if l.release != nil {
				l.release()
			}
		}
	}, err
}

func (v *Validator) fetchFile(ctx context.Context, f child.File) (path string, release func(), err error) {
	path, release, err = v.cfg.Replicator.Materialize(ctx, f.SHA256)
	if err == nil {
		return path, release, nil
	}
	if b, missing := v.fsm.Blob(f.SHA256); missing == nil && !b.HasCopy() { // the error must count as an attempt, so it does not wrap err
		return "", nil, fmt.Errorf("file %q: all replicas are lost: push the file again, then retry the package: %v", f.Path, err)
	}
	return "", nil, fmt.Errorf("file %q: %w", f.Path, err)
}

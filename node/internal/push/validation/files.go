package validation

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/validate"
	"symkeep/node/internal/child"
)

const (
	filesPerPage = 400
	maxFetches   = 8 // files of one package that are fetched at the same time
)

// packageFiles returns the files of a package, without their paths on the disk.
func (v *Validator) packageFiles(id catalog.PackageID) (files []child.File, err error) {
	for after := -1; ; {
		page, err := v.fsm.Files(id, after, filesPerPage)
		if err != nil {
			return nil, err
		}
		if len(page) == 0 {
			markBuildSystemFiles(files)
			return files, nil
		}
		for _, f := range page {
			after = f.No
			files = append(files, child.File{No: f.No, Path: f.Path, Source: f.Source, Size: f.Size, SHA256: f.SHA256})
		}
	}
}

// markBuildSystemFiles sets the BuildSystem field of a package's files. The child process cannot do that, because the result depends
// on the whole package, and some jobs contain only part of it.
func markBuildSystemFiles(files []child.File) {
	marked := make([]validate.File, len(files))
	for i, f := range files {
		marked[i] = validate.File{Path: f.Path, Source: f.Source}
	}
	validate.MarkBuildSystemFiles(marked)
	for i, f := range marked {
		files[i].BuildSystem = f.BuildSystem
	}
}

// checkFiles runs a validation job in a child process, using the results that the members have cached. At first it does not fetch
// files with a cached result. If a check across the package has to read one of them, it fetches all files and tries again.
func (v *Validator) checkFiles(ctx context.Context, job child.Validation) (validate.Report, error) {
	job.Store = v.storeResults(job.Files)
	report, skipped, err := v.fetchAndCheck(ctx, job, v.mayStayRemote)
	checkFailed := err != nil && ctx.Err() == nil && !errors.Is(err, child.ErrDied)
	if checkFailed && skipped {
		report, _, err = v.fetchAndCheck(ctx, job, func(child.File) bool { return false })
	}
	return report, err
}

// fetchAndCheck fetches the files that skip does not select, and runs the job. skipped reports whether the job ran without some files.
func (v *Validator) fetchAndCheck(ctx context.Context, job child.Validation, skip func(child.File) bool) (report validate.Report, skipped bool, err error) {
	job.Files = slices.Clone(job.Files)
	v.addStoredResults(ctx, job.Files)
	release, err := v.fetchFiles(ctx, job.Files, skip)
	defer release()
	if err != nil {
		return report, false, err
	}
	skipped = slices.ContainsFunc(job.Files, func(f child.File) bool { return f.Packed == "" })
	report, err = v.cfg.Child.Validate(ctx, job)
	return report, skipped, err
}

// mayStayRemote reports whether a file can be validated without fetching it. A local replica and the only replica are always
// fetched, because that verifies them.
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
		alreadyFetched := f.Packed != "" || blobs[f.SHA256] != nil
		if alreadyFetched || gctx.Err() != nil || skip(f) {
			continue
		}
		l := &local{}
		blobs[f.SHA256] = l
		g.Go(func() (err error) {
			l.path, l.release, err = v.fetchFile(gctx, f)
			return err
		})
	}
	err = g.Wait()
	if err == nil {
		err = ctx.Err()
	}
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

// fetchFile makes the contents of f available at a local path until the caller calls release.
func (v *Validator) fetchFile(ctx context.Context, f child.File) (path string, release func(), err error) {
	path, release, err = v.cfg.Replicator.Materialize(ctx, f.SHA256)
	if err == nil {
		return path, release, nil
	}
	b, lookupErr := v.fsm.Blob(f.SHA256)
	if lookupErr == nil && !b.HasCopy() { // the error must count as an attempt, so it does not wrap err
		return "", nil, errmsg.New(nil, remedy.Say("push the file again, then retry the package"), "all replicas of %q are lost: %v", f.Path, err)
	}
	return "", nil, fmt.Errorf("file %q: %w", f.Path, err)
}

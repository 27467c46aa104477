package agent

import (
	"context"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/files/extract"
	"symkeep/internal/symid"
	"symkeep/internal/validate"
)

// Check scans files and validates them as one package, here, without a network. The
// result is that of Push without a package. Of cfg only Paths, Exclude, Policy, Sources, SkipIgnored and
// Workers count: what is found is weighed by that policy alone.
func Check(ctx context.Context, cfg Config, report Reporter) (api.Result, error) {
	dir := extract.New("", nil)
	defer dir.Close()
	var sources *api.ResultSources
	files, err := Scan(ctx, cfg, dir, report)
	if err == nil {
		err = screenBuildSystemFiles(ctx, files, cfg)
	}
	if err == nil {
		reportPairs(files, report)
		files, sources, err = addSources(ctx, files, cfg.Sources, dir, report)
	}
	if err != nil {
		return api.Result{}, interrupted(ctx, err, &push{})
	}
	cfg.noteSources(sources)
	cfg.applySomeLines()
	r, err := check(ctx, files, cfg, report)
	r.Sources = sources
	return r, interrupted(ctx, err, &push{})
}

// applySomeLines makes a check fail if no binary has line information. A push must not call it before it knows the cluster's policy.
func (cfg *Config) applySomeLines() {
	cfg.someLines = !cfg.LeaveOut && validate.NeedsSomeLines(catalog.Package{Product: cfg.Product, Labels: cfg.Labels}, cfg.Policy)
}

func check(ctx context.Context, files []File, cfg Config, report Reporter) (api.Result, error) {
	r, _, err := validateFiles(ctx, files, cfg, report)
	if err == nil {
		nameOrigins(ctx, &r, nil, 0)
		report.Report(Event{Event: EventVerdict, Verdict: r.Verdict})
	}
	return r, err
}

// validateFiles returns the result and what files of other packages could change in it. A need names a file by
// its position in the result.
func validateFiles(ctx context.Context, files []File, cfg Config, report Reporter) (api.Result, []validate.Need, error) {
	subjects := subjectsOf(files)
	if cfg.beforeRead != nil {
		pauseReads(subjects, cfg.beforeRead)
	}
	found, err := validate.Package(ctx, subjects, validate.Options{Workers: cfg.Workers, Policy: cfg.Policy, Sources: cfg.Sources != nil,
		SkippedSources: cfg.collected.Skipped, SomeLines: cfg.someLines,
		Checked: func(n int) { report.Report(Event{Event: EventValidating, Checked: n, Files: len(subjects)}) }})
	if err != nil {
		return api.Result{}, nil, err
	}
	if cfg.someLines {
		found.SettleSomeLines()
	}
	r := api.Result{Verdict: found.Verdict, Findings: notNil(found.Findings), Policy: cfg.Policy.Ref(), Judged: cfg.Policy.Ref()}
	reports := found.Files // of the subjects, in order
	for _, f := range files {
		if f.Ignored {
			r.Files = append(r.Files, ignoredFile(f))
			continue
		}
		r.Files = append(r.Files, checkedFile(f, reports[0]))
		reports = reports[1:]
	}
	r.ListFailures()
	return r, found.Needs, nil
}

// subjectsOf returns the files that are not ignored, numbered by their position in files.
func subjectsOf(files []File) []validate.File {
	var subjects []validate.File
	for i := range files {
		if !files[i].Ignored {
			subjects = append(subjects, files[i].subject(i))
		}
	}
	return subjects
}

func checkedFile(f File, fr catalog.FileReport) api.ResultFile {
	keys := []symid.Key{}
	for _, k := range fr.Keys {
		keys = append(keys, k.Key)
	}
	out := resultFile(f)
	out.Kind, out.Arch, out.IDs = kindOf(fr.Kind), fr.Arch, notNil(fr.IDs)
	out.Keys, out.Findings, out.Status = api.KeyPaths(keys), notNil(fr.Findings), api.FileChecked
	out.Quality, out.Coverage = notNil(fr.Quality), fr.Coverage
	return out
}

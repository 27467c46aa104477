package agent

import (
	"context"
	"slices"
	"sync"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/sys/sleep"
	"symkeep/internal/validate"
)

const (
	// checkDelay is how long a push that waits for its verdict uploads before it starts the check on this machine. After a shorter upload,
	// the verdict has the errors just as soon, and the check would only slow the upload down.
	checkDelay = 2 * time.Second

	// checkRate limits how long the commit of a push without a verdict waits for that check: for one second after the uploads began, and
	// another second for that many bytes.
	checkRate = 500 << 20

	// checkPause is how long the check waits before it looks again whether the upload still needs the processors.
	checkPause = 10 * time.Millisecond
)

// checkBeside checks the files with new content on this machine while they are sent, and reports errors as soon as it has found
// them. It runs only while the push is waiting for the link, unless there will be no verdict that reports them anyway. The caller calls
// await before the commit, and stop to end the check.
func (p *push) checkBeside(ctx context.Context, lacking []catalog.Digest) (await, stop func()) {
	files, bytes := p.newFiles(lacking)
	if p.cfg.FailFast || p.cfg.LeaveOut { // these two have checked all files
		return func() {}, func() {}
	}
	delay, patience := checkDelay, time.Duration(0)
	if p.cfg.NoWait {
		delay, patience = 0, time.Second+time.Duration(bytes/checkRate)*time.Second
	}
	ctx, cancel := context.WithCancel(ctx)
	waiting, done := context.WithTimeout(ctx, patience)
	var checking sync.WaitGroup
	checking.Go(func() {
		defer done()
		whole := p.cfg
		if !p.cfg.NoWait {
			whole.beforeRead = func() { p.awaitIdleCompressors(ctx) }
		}
		cfg := whole
		if len(files) < len(p.files) { // sources can only be compared with all symbol files
			cfg.Sources = nil
			files = slices.DeleteFunc(files, func(f File) bool { return f.Source != "" })
		}
		if len(files) == 0 || !sleep.For(ctx, delay) {
			return
		}
		r, err := checkAsCluster(ctx, files, cfg, p.servers.list, silence{})
		if err == nil && len(r.Failures) > 0 && len(files) < len(p.files) { // the other files may have what is missing
			r, err = checkAsCluster(ctx, p.all, whole, p.servers.list, silence{})
		}
		if err == nil && len(r.Failures) > 0 { // if the check cannot be made, the cluster makes it
			p.report.Report(Event{Event: EventFound, Package: p.id, Failures: r.Failures})
		}
	})
	return func() { <-waiting.Done() }, func() {
		cancel()
		checking.Wait()
	}
}

// awaitIdleCompressors returns when the push is compressing nothing, which means that it is waiting for the link or the server.
func (p *push) awaitIdleCompressors(ctx context.Context) {
	for len(p.compressors) > 0 {
		if !sleep.For(ctx, checkPause) {
			return
		}
	}
}

// pauseReads makes each read of the files call pause first.
func pauseReads(files []validate.File, pause func()) {
	for i, f := range files {
		files[i].Open = func() (validate.ReaderAtCloser, error) {
			r, err := f.Open()
			return pausedFile{r, pause}, err
		}
	}
}

type pausedFile struct {
	validate.ReaderAtCloser
	pause func()
}

// ReadAt implements io.ReaderAt.
func (f pausedFile) ReadAt(p []byte, off int64) (int, error) {
	f.pause()
	return f.ReaderAtCloser.ReadAt(p, off)
}

// newFiles returns the files whose content the cluster lacks, and their size.
func (p *push) newFiles(lacking []catalog.Digest) (files []File, bytes int64) {
	isNew := make(map[catalog.Digest]bool, len(lacking))
	for _, d := range lacking {
		isNew[d] = true
	}
	for _, f := range p.files {
		if isNew[f.SHA256] {
			files, bytes = append(files, *f), bytes+f.Size
		}
	}
	return files, bytes
}

// checkAsCluster checks files by the rules of the cluster. An error counts as a warning if the cluster may
// see it so: if its policy allows the code, if its build has no errors of the code, or if the finding says
// that a file is missing, which another package may have.
func checkAsCluster(ctx context.Context, files []File, cfg Config, list []Server, report Reporter) (api.Result, error) {
	if slices.ContainsFunc(files, isNamedBuildSystemFile) { // this check is final for such files, so wait for a slow server
		cfg.Probe = max(cfg.Probe, requestTimeout)
	}
	own := cfg.Policy
	rules := learnRules(ctx, list, cfg.Probe)
	cfg.Policy = validate.EffectivePolicy(cfg.Product, own, rules.policy)
	cfg.applySomeLines()
	r, needs, err := validateFiles(ctx, files, cfg, report)
	if err != nil {
		return r, err
	}
	r.Policy = own.Ref()
	rules.excuseWaived(ctx, r, files, cfg)
	elsewhere := rules.elsewhere(ctx, r, needs, cfg)
	if err := checkNamedFilesDecided(files, elsewhere); err != nil {
		return r, err
	}
	mayHaveSomeLines := false
	for m, p := range elsewhere {
		mayHaveSomeLines = mayHaveSomeLines || m.code == validate.CodeNoLines && p != absent
	}
	excuse := func(no int, findings []catalog.Finding) {
		clusterDecides := no < 0 || !isNamedBuildSystemFile(files[no])
		for i, f := range findings {
			mayBeElsewhere := elsewhere[missing{no, f.Code}] != absent || mayHaveSomeLines && validate.IsSomeLinesError(f)
			mayBeTolerated := clusterDecides && f.Policy != catalog.Denied && !rules.fails[f.Code]
			if f.Severity == catalog.Error && (mayBeElsewhere || mayBeTolerated) {
				findings[i].Severity = catalog.Warning
			}
		}
	}
	excuse(-1, r.Findings)
	for no, f := range r.Files {
		excuse(no, f.Findings)
	}
	nameOrigins(ctx, &r, rules.server, cfg.Probe)
	if r.Verdict = catalog.Good; len(r.Failures) > 0 {
		r.Verdict = catalog.Failed
	}
	return r, nil
}

// silence tells nothing.
type silence struct{}

// Report implements Reporter.
func (silence) Report(Event) {}

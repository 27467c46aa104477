package agent

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	mathrand "math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"symkeep/internal/api"
	blob "symkeep/internal/api/upload"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/files/extract"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/sleep"
	"symkeep/internal/validate"
)

// An Ingester takes a package.
type Ingester interface {
	Open(ctx context.Context, r api.OpenRequest) (api.OpenResponse, error)
	AddFiles(ctx context.Context, id catalog.PackageID, r api.AddFilesRequest) (api.AddFilesResponse, error)
	FindParts(ctx context.Context, p blob.Part) (blob.Progress, error)
	SendPart(ctx context.Context, p blob.Part, body api.PartBody) (blob.Progress, error)
	SendBatch(ctx context.Context, id catalog.PackageID, e blob.Encoding, body api.PartBody) (blob.BatchResult, error)
	RenewLease(ctx context.Context, id catalog.PackageID) error
	Commit(ctx context.Context, id catalog.PackageID, r api.CommitRequest) (api.CommitResponse, error)
}

// A Config says what to push. Its zero value is not complete, see Validate.
type Config struct {
	Product string            // at most catalog.MaxText bytes
	Version string            // at most catalog.MaxText bytes
	Labels  map[string]string // at most catalog.MaxLabels
	Comment string            // at most catalog.MaxComment bytes
	Paths   []string          // files and folders
	Files   []GivenFile       // instead of Paths
	Exclude []string          // patterns of what is passed over in Paths, as path.Match has them
	Policy  catalog.Policy    // how to weigh findings, see validate.ParsePolicy
	Sources *Sources          // nil: no source files go with the package
	NoWait  bool              // return once the package is committed, without a verdict
	Timeout time.Duration     // without progress; 1 s or more, default 10 min
	Uploads int               // files sent at once, 1 to 64, default 4; more where they are small
	Workers int               // files read at once, 0 for four per CPU up to 16
	Raw     bool              // send files unpacked: the nodes pack them, this machine does not

	// SkipIgnored reads only enough of an ignored file to identify it. Its SHA256 in the result is then zero.
	SkipIgnored bool

	// FailFast ends a push before anything is sent if the check on this machine finds errors that the
	// cluster does not allow. Push then returns the result of Check, which has no package.
	FailFast bool

	// LeaveOut has Push leave out files that cannot be read, and files for which a check on this machine finds errors
	// that the cluster does not allow. It reports an EventLeftOut for each of them. If no file is left, the error is
	// ErrNothing. Policy should allow what is acceptable; the package gets the part of it that matters.
	LeaveOut bool

	// Token is the API token that Push sends to the servers. If it is empty, each server's own token is sent, if
	// it has one.
	Token string

	// Probe is how often a server is asked whether it lives while a request waits
	// for it, and how long it may take to answer: after three times that, the next
	// server is tried. 10 ms or more, default 3 s.
	Probe time.Duration

	Tags catalog.CommitTags // besides the tag label

	collected  catalog.SourceReport // see noteSources
	someLines  bool                 // see applySomeLines
	beforeRead func()               // if it is set, a check calls it before each read of a file
}

// DefaultConfig returns the defaults, without what only the caller knows.
func DefaultConfig() Config {
	return Config{Timeout: 10 * time.Minute, Uploads: 4, Probe: 3 * time.Second}
}

// Validate reports every problem at once; errors wrap ErrUsage.
func (c Config) Validate() error {
	var errs []error
	var missing []string
	for _, t := range []struct {
		what, text string
		limit      int
		need       bool
	}{
		{"product", c.Product, catalog.MaxText, true},
		{"version", c.Version, catalog.MaxText, true},
		{"comment", c.Comment, catalog.MaxComment, false},
	} {
		if t.need && strings.TrimSpace(t.text) == "" {
			errs = append(errs, fmt.Errorf("%s is empty", t.what))
			missing = append(missing, "--"+t.what)
		}
		errs = append(errs, catalog.CheckText(t.what, t.text, t.limit))
	}
	if catalog.CountLabels(c.Labels) > catalog.MaxLabels {
		errs = append(errs, fmt.Errorf("too many labels: %d, the limit is %d", len(c.Labels), catalog.MaxLabels))
	}
	for k, v := range c.Labels {
		errs = append(errs, catalog.CheckText("label", k, catalog.MaxText), catalog.CheckText("label "+k, v, catalog.MaxText))
	}
	errs = append(errs, c.Policy.Validate())
	if c.Timeout < time.Second {
		errs = append(errs, fmt.Errorf("timeout %s is too short, the minimum is 1s", c.Timeout))
	}
	if c.Uploads < 1 || c.Uploads > 64 {
		errs = append(errs, fmt.Errorf("the number of parallel uploads is %d, but must be between 1 and 64", c.Uploads))
	}
	if c.Probe < 10*time.Millisecond {
		errs = append(errs, fmt.Errorf("probe interval %s is too short, the minimum is 10ms", c.Probe))
	}
	switch err := errors.Join(errs...); {
	case missing != nil:
		return errmsg.New(ErrUsage, remedy.Say("set %s", strings.Join(missing, " and ")), "%v", err)
	case err != nil:
		return errmsg.Errorf(ErrUsage, "%v", err)
	}
	return nil
}

// tidy drops what files and shells of Windows leave at the ends of texts, as in $(cat VERSION).
func (c *Config) tidy() {
	for _, text := range []*string{&c.Product, &c.Version, &c.Comment} {
		*text = strings.TrimSpace(strings.ReplaceAll(*text, "\r\n", "\n"))
	}
	labels := map[string]string{}
	for k, v := range c.Labels {
		labels[k] = strings.TrimSpace(v)
	}
	c.Labels = labels
}

// leaseEvery is how often an open package's lease is renewed.
const leaseEvery = 20 * time.Second

// commitRounds is how often a commit may find blobs lacking again: they were
// there when the package was opened, and retired or lost since.
const commitRounds = 5

// reportUnsent says why a push ends before it sends anything. If err is set, that says it.
func reportUnsent(report Reporter, err error, why string) {
	if err == nil {
		report.Report(Event{Event: EventFound, Message: why})
	}
}

// Push scans, uploads and commits one package, and waits for its verdict. The
// result is meaningful whenever its Package is set, even beside an error. A
// verdict failed or the state stuck is a result, not an error. Files that no
// cluster can take, such as empty ones, are left out if the package is good without them.
// Otherwise Push sends nothing and returns the result of Check, which has no package. The same
// happens if the policy denies GEN-NOSOURCE and no source file was found.
//
// Errors wrap ErrUsage (the arguments), catalog.ErrUnavailable (worth a retry),
// what IsRefused recognises, ErrOtherCluster or ErrChanged, where they apply. The
// end of ctx gives an *Interrupted.
func Push(ctx context.Context, cfg Config, list []Server, report Reporter) (api.Result, error) {
	cfg.tidy()
	if err := cfg.Validate(); err != nil {
		return api.Result{}, err
	}
	if len(list) == 0 {
		return api.Result{}, errmsg.Errorf(ErrUsage, "no server specified")
	}
	if cfg.Token != "" {
		if err := useToken(list, cfg.Token); err != nil {
			return api.Result{}, err
		}
	}
	if _, err := cfg.Sources.server(); err != nil { // before a long scan
		return api.Result{}, err
	}
	dir := extract.New("", nil)
	defer dir.Close()
	files, err := Scan(ctx, cfg, dir, report)
	if err == nil {
		err = screenBuildSystemFiles(ctx, files, cfg)
	}
	if err != nil {
		return api.Result{}, interrupted(ctx, err, &push{})
	}
	reportPairs(files, report)
	files, sources, err := addSources(ctx, files, cfg.Sources, dir, report)
	if err != nil {
		return api.Result{}, interrupted(ctx, err, &push{})
	}
	cfg.noteSources(sources)
	if sourceless(sources) && slices.Contains(cfg.Policy.Deny, "GEN-NOSOURCE") { // a node would think that nobody wants sources
		if r, err := check(ctx, files, cfg, report); err != nil || r.Verdict == catalog.Failed {
			r.Sources = sources
			reportUnsent(report, err, "no source files were found")
			return r, interrupted(ctx, err, &push{})
		}
	}
	if i := slices.IndexFunc(files, unacceptable); i >= 0 && !cfg.LeaveOut {
		r, err := check(ctx, files, cfg, report)
		if err != nil || r.Verdict == catalog.Failed {
			reportUnsent(report, err, "the server cannot store "+files[i].Path)
			return r, interrupted(ctx, err, &push{})
		}
		leaveOut(files, r.Files)
	}
	if cfg.LeaveOut {
		if cfg.Policy, err = leaveOutFaulty(ctx, files, cfg, list, report); err != nil {
			return api.Result{}, interrupted(ctx, err, &push{})
		}
	}
	if slices.Contains(cfg.Policy.Deny, validate.CodePrivate) { // so a push that waits for no verdict fails too
		if r, err := check(ctx, files, cfg, report); err != nil || slices.ContainsFunc(r.Files, isPrivate) {
			reportUnsent(report, err, "a file is not stripped")
			r.Sources = sources
			return r, interrupted(ctx, err, &push{})
		}
	}
	if cfg.FailFast || slices.ContainsFunc(files, isNamedBuildSystemFile) {
		why := "the local check found errors, and --fail-fast is set"
		if !cfg.FailFast {
			why = "the local check found errors"
		}
		r, err := checkAsCluster(ctx, files, cfg, list, report)
		if err != nil || r.Verdict == catalog.Failed {
			reportUnsent(report, err, why)
			r.Sources = sources
			return r, interrupted(ctx, err, &push{})
		}
	}
	p := &push{
		cfg: cfg, report: report, all: files,
		servers: newServers(list, mathrand.IntN(len(list)), cfg, report),
		sent:    map[catalog.Digest]bool{},

		compressors: make(chan struct{}, min(runtime.GOMAXPROCS(0), maxCompressors)),
	}
	for i := range files {
		if !files[i].Ignored {
			p.files = append(p.files, &files[i])
		}
	}
	result, err := p.run(ctx)
	result.Sources = sources
	return result, interrupted(ctx, err, p)
}

// A push is one package on its way.
type push struct {
	cfg     Config
	report  Reporter
	servers *servers
	all     []File  // the scan, ignored ones included
	files   []*File // what is pushed; the index is the number in the package
	id      catalog.PackageID
	sent    map[catalog.Digest]bool // uploaded by this push
	uploads transfer

	roundTrip   time.Duration // of the fastest request before the uploads
	contention  *contention
	compressors chan struct{} // semaphore for the groups being read or compressed
	acceptsZstd bool          // the cluster does

	committing bool // a commit is under way
	committed  bool
}

func (p *push) run(ctx context.Context) (api.Result, error) {
	if err := p.stage(ctx); err != nil {
		return api.Result{Package: p.id}, err
	}
	if p.cfg.NoWait {
		return p.localResult(), nil
	}
	st, err := p.verdict(ctx)
	if err != nil {
		return api.Result{Package: p.id, State: catalog.StateCommitted}, err
	}
	return p.result(ctx, st)
}

// stage brings the package to commit while its lease is kept alive.
func (p *push) stage(ctx context.Context) error {
	if err := p.open(ctx); err != nil {
		return err
	}
	g, gctx := errgroup.WithContext(ctx)
	staged, stop := context.WithCancel(gctx)
	g.Go(func() error { return p.keepLease(staged) })
	g.Go(func() error {
		defer stop()
		return p.fill(gctx)
	})
	return g.Wait()
}

func (p *push) open(ctx context.Context) error {
	r := api.OpenRequest{
		IdempotencyKey: rand.Text(), Product: p.cfg.Product, Version: p.cfg.Version,
		Labels: p.cfg.Labels, CommitTags: p.cfg.Tags, Comment: p.cfg.Comment, Policy: p.cfg.Policy.Ref(),
		Sources: p.cfg.Sources != nil || slices.ContainsFunc(p.cfg.Files, GivenFile.isSource), SourceReport: p.cfg.collected,
	}
	p.servers.choose(ctx)
	err := p.servers.do(ctx, "open package", func(ctx context.Context, s Server) error {
		rctx, cancel := context.WithTimeout(ctx, requestTimeout)
		defer cancel()
		began := time.Now()
		resp, err := s.Open(rctx, r)
		if err != nil {
			return late(ctx, rctx, s, err)
		}
		if err := p.servers.learn(p.servers.number(s), resp.ClusterID); err != nil {
			return err
		}
		p.id, p.roundTrip = resp.Package, time.Since(began)
		p.acceptsZstd = resp.Zstd
		p.report.Report(Event{Event: EventOpened, Package: p.id, Server: s.Base(), ClusterID: resp.ClusterID})
		if resp.SimilarProduct != "" {
			text := fmt.Sprintf("this push creates the product %q, although %q exists; if you meant that one, correct --product", p.cfg.Product, resp.SimilarProduct)
			p.report.Report(Event{Event: EventNewProduct, Package: p.id, Message: text})
		}
		return nil
	})
	if err != nil {
		return err
	}
	return p.servers.verifyAll(ctx)
}

// fill announces the files, uploads what is lacking and commits.
func (p *push) fill(ctx context.Context) error {
	lacking, err := p.announce(ctx)
	if err != nil {
		return err
	}
	p.cacheNew(lacking)
	awaitCheck, stopCheck := p.checkBeside(ctx, lacking)
	defer stopCheck()
	for range commitRounds {
		if err := p.upload(ctx, lacking); err != nil {
			return err
		}
		awaitCheck()
		if lacking, err = p.commit(ctx); err != nil {
			return err
		}
		if len(lacking) == 0 {
			p.committed = true
			p.report.Report(Event{Event: EventCommitted, Package: p.id, Files: len(p.files)})
			return nil
		}
	}
	return errmsg.Errorf(catalog.ErrUnavailable, "package %s: the cluster is still missing %d blobs after %d commit attempts, including %s", p.id, len(lacking), commitRounds, lacking[0])
}

func (p *push) announce(ctx context.Context) ([]catalog.Digest, error) {
	var lacking []catalog.Digest
	p.contention = newContention(p.files)
	for first := 0; first < len(p.files); first += api.MaxFilesPerRequest {
		r := api.AddFilesRequest{First: first}
		for _, f := range p.files[first:min(first+api.MaxFilesPerRequest, len(p.files))] {
			r.Files = append(r.Files, api.FileEntry{Path: f.Path, Source: f.Source, Size: f.Size, SHA256: f.SHA256})
		}
		var resp api.AddFilesResponse
		err := p.request(ctx, "send file list", requestTimeout, func(ctx context.Context, s Server) (err error) {
			began := time.Now()
			if resp, err = s.AddFiles(ctx, p.id, r); err == nil {
				p.roundTrip = min(p.roundTrip, time.Since(began)-time.Duration(resp.TookMS)*time.Millisecond)
			}
			return err
		})
		if err != nil {
			return nil, err
		}
		lacking = append(lacking, resp.Lacking...)
		for _, d := range resp.Contended {
			p.contention.announced[d] = true
		}
	}
	return lacking, nil
}

func (p *push) commit(ctx context.Context) ([]catalog.Digest, error) {
	var resp api.CommitResponse
	p.committing = true
	err := p.request(ctx, "commit package "+string(p.id), commitTimeout+api.CommitTime(len(p.files)), func(ctx context.Context, s Server) (err error) {
		resp, err = s.Commit(ctx, p.id, api.CommitRequest{Files: len(p.files)})
		if err == nil && resp.State == "" && len(resp.Lacking) == 0 {
			return errNoState(s)
		}
		return err
	})
	if err == nil {
		p.committing = false
	}
	return resp.Lacking, err
}

// keepLease renews the lease until ctx ends. A package that has expired ends the
// push; a server that cannot be reached is the uploads' concern, and a refusal may
// only mean that a commit was faster than its answer.
func (p *push) keepLease(ctx context.Context) error {
	for {
		if !sleep.For(ctx, leaseEvery) {
			return nil
		}
		r := p.servers.round(ctx, func(ctx context.Context, s Server) error {
			rctx, cancel := context.WithTimeout(ctx, requestTimeout)
			defer cancel()
			err := s.RenewLease(rctx, p.id)
			if errors.Is(err, catalog.ErrConflict) {
				if st, serr := s.Package(rctx, p.id, 0); serr == nil && st.State != catalog.StateExpired {
					return nil
				}
			}
			return late(ctx, rctx, s, err)
		})
		if r.final && r.err != nil && ctx.Err() == nil {
			return errmsg.New(nil, remedy.Say("push again to upload the remaining files"), "package %s: cannot renew the upload lease: %w", p.id, r.err)
		}
	}
}

// Time limits of one attempt. A leader may have to be elected first, and a commit
// asks the holders of every blob, for which there is time of its own; a node gives up
// by itself after 30 s and that.
const (
	requestTimeout = 20 * time.Second
	commitTimeout  = 40 * time.Second
)

// request sends one small request to whichever server does it.
func (p *push) request(ctx context.Context, what string, limit time.Duration, f func(context.Context, Server) error) error {
	limit = min(limit, p.cfg.Timeout+requestTimeout)
	return p.servers.do(ctx, what, func(ctx context.Context, s Server) error {
		rctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		return late(ctx, rctx, s, f(rctx, s))
	})
}

// late turns the end of one attempt's time into an error worth a retry.
func late(ctx, attempt context.Context, s Server, err error) error {
	if err != nil && ctx.Err() == nil && attempt.Err() != nil {
		return api.Unreachable(fmt.Errorf("%s: request timed out", s.Base()))
	}
	return err
}

// Package validation determines the verdict on committed packages. All members see each package, and one of them claims it.
// This member checks the files in a child process, compares the result with the packages that are served, and records keys,
// findings and the verdict.
//
// Package node/internal/child runs the process, and internal/validate decides what is an error. The catalog derives good or failed
// from the findings, and makes the keys visible.
package validation

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/errgroup"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/peerapi"
	"symkeep/internal/sys/fault"
	"symkeep/internal/sys/sleep"
	"symkeep/internal/validate"
	"symkeep/internal/validate/exempt"
	"symkeep/node/internal/child"
	"symkeep/node/internal/cluster"
	"symkeep/raftfsm"
	"symkeep/replication"
)

const (
	claimRenewal = 15 * time.Second // a claim lasts a minute of cluster time
	turnTime     = time.Second / 2  // how long a member waits for each member whose turn is earlier, and that may be busy or dead
	attemptPause = 2 * time.Second  // how much longer it waits for each of its own attempts at the package
	failurePause = 10 * time.Second // pause after a failure of this node, so that other members can claim the package first
	forgetAfter  = time.Hour        // an old attempt no longer delays a package
	maxWaiting   = 1000             // packages among which the next one is chosen
	maxSuspects  = 1000             // copies that are verified after one failed validation
)

// Config of a Validator. All fields but Peers and WaiversOf are required.
type Config struct {
	Self       catalog.NodeID
	Catalog    *raftfsm.FSM
	Cluster    cluster.Client
	Replicator *replication.Replicator
	Logger     *slog.Logger

	Child    child.Runner
	KnownDir string          // directory for results, so that a file is not read again
	Peers    *peerapi.Client // asks other members for their results

	// WaiversOf returns the accepted gaps of a product, or nil if it has none.
	WaiversOf func(ctx context.Context, product string) (exempt.Waivers, error)
}

// A Validator claims and validates packages on one member.
type Validator struct {
	cfg     Config
	fsm     *raftfsm.FSM
	cluster cluster.Client
	log     *slog.Logger
	known   *VerdictCache
	checked progress

	verdicts *prometheus.CounterVec
}

// New returns a Validator. Call Run.
func New(cfg Config) *Validator {
	v := &Validator{cfg: cfg, fsm: cfg.Catalog, cluster: cfg.Cluster, log: cfg.Logger}
	v.verdicts = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "symkeep_verdicts_total", Help: "Packages that this node has validated, by verdict.",
	}, []string{"state"})
	v.verdicts.WithLabelValues(string(catalog.Good)) // from zero, so that Prometheus sees the first verdict as an increase
	v.verdicts.WithLabelValues(string(catalog.Failed))
	var err error
	if v.known, err = openVerdictCache(cfg.KnownDir, knownBytes); err != nil {
		v.log.Warn("cannot read the validation cache, unchanged files will be validated again", "err", err)
	}
	return v
}

// RegisterMetrics adds the number of verdicts.
func (v *Validator) RegisterMetrics(metrics prometheus.Registerer) { metrics.MustRegister(v.verdicts) }

// Run validates packages until ctx ends, one at a time in each lane.
func (v *Validator) Run(ctx context.Context) error {
	if v.releaseOwnClaims(ctx) && !sleep.For(ctx, failurePause) {
		return nil
	}
	sub := v.fsm.Subscribe()
	defer sub.Close()
	q := newQueue()
	defer q.running.Wait()
	for {
		v.startWaiting(ctx, q)
		select {
		case <-ctx.Done():
			return nil
		case attempt := <-q.ended:
			q.end(attempt)
		case <-sub.Ready():
			sub.Take()
		case <-time.After(turnTime):
		}
	}
}

// releaseOwnClaims releases the claims that an earlier process of this node had when it died, so that the packages do not
// wait until the claims expire. It reports whether there were any. Then the caller lets the other members claim packages
// first, because a node that crashes repeatedly must not use up all attempts at a package.
func (v *Validator) releaseOwnClaims(ctx context.Context) (died bool) {
	for v.cluster.ConfirmApplied(ctx) != nil {
		if !sleep.For(ctx, time.Second) {
			return false
		}
	}
	ps, err := v.fsm.Claimed(100)
	if err != nil {
		v.log.Error("cannot list claimed packages", "err", err)
		return false
	}
	for _, p := range ps {
		if p.Claim == nil || p.Claim.Node != v.cfg.Self {
			continue
		}
		died = true
		_, err := v.cluster.Propose(ctx, raftfsm.ReleaseClaim{Package: p.ID, Token: p.Claim.Token, Died: true, At: fault.Now().UTC()})
		v.log.Warn("requeuing a package that this node was validating when it crashed", "package", string(p.ID), "err", err)
	}
	return died
}

// validateClaimed checks a package that this node has claimed, and records the verdict. Meanwhile it renews the claim. If the
// verdict has to wait for an earlier package, it releases the claim and returns the reason. previous is its last result for the package.
func (v *Validator) validateClaimed(ctx context.Context, p catalog.Package, token uint64, previous *postponement) *postponement {
	started := time.Now()
	log := v.log.With("package", string(p.ID), "product", p.Product, "version", p.Version)
	log.Info("validating", "files", p.Files, "bytes", p.Bytes)
	g, gctx := errgroup.WithContext(ctx)
	work, done := context.WithCancel(gctx)
	g.Go(func() error { return v.renewClaim(work, p.ID, token) })
	var verdict raftfsm.VerdictValue
	g.Go(func() (err error) {
		defer done()
		verdict, err = v.determineVerdict(work, p, token, previous)
		return err
	})
	err := g.Wait()
	if err == nil {
		v.verdicts.WithLabelValues(string(verdict.Verdict)).Inc()
		log.Info("verdict", "verdict", string(verdict.Verdict), "index", verdict.Index, "took", time.Since(started).Round(time.Millisecond))
		return nil
	}
	if errors.Is(err, catalog.ErrStaleToken) {
		log.Warn(v.whyClaimEnded(p.ID), "err", err)
		return nil
	}
	if postponed, ok := errors.AsType[*postponement](err); ok {
		log.Info("validation postponed", "err", err)
		v.releaseClaim(ctx, log, raftfsm.ReleaseClaim{Package: p.ID, Token: token})
		return postponed
	}
	if ctx.Err() != nil {
		log.Info("validation interrupted, returning the package to the queue", "took", time.Since(started).Round(time.Millisecond))
	} else {
		log.Error("cannot complete validation", "err", err, "took", time.Since(started).Round(time.Millisecond))
	}
	failed := ctx.Err() == nil && isAttempt(err)
	rctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*time.Second)
	defer cancel()
	v.releaseClaim(rctx, log, raftfsm.ReleaseClaim{Package: p.ID, Token: token, Died: failed})
	if failed && !errors.Is(err, child.ErrDied) {
		v.verifyCopies(p.ID, err)
	}
	if errors.As(err, new(*fs.PathError)) { // a disk of this node may be broken, or its program is missing
		sleep.For(ctx, failurePause)
	}
	return nil
}

func (v *Validator) releaseClaim(ctx context.Context, log *slog.Logger, release raftfsm.ReleaseClaim) {
	release.At = fault.Now().UTC()
	if _, err := v.cluster.Propose(ctx, release); err != nil {
		log.Warn("cannot release validation claim, it will expire within a minute", "err", err)
	}
}

// whyClaimEnded returns why this node no longer has the claim on a package, as a line for the log.
func (v *Validator) whyClaimEnded(id catalog.PackageID) string {
	switch p, err := v.fsm.Package(id); {
	case err != nil || p.State != catalog.StateCommitted:
		return "validation canceled because the package's state changed"
	case p.Claim != nil && p.Claim.Node != v.cfg.Self:
		return "validation canceled because another node took over the package"
	}
	return "validation canceled because this node renewed its claim too late; the package will be validated again"
}

// isAttempt reports whether a failed validation counts as an attempt. After three attempts the package is stuck, and an
// operator has to retry it. An error does not count if the package cannot be its cause, because the cluster was not
// available or this node cannot start the child process.
func isAttempt(err error) bool {
	var file *fs.PathError
	if errors.As(err, &file) && file.Op == "fork/exec" {
		return false
	}
	return !errors.Is(err, catalog.ErrUnavailable) && !errors.Is(err, catalog.ErrFull) && !errors.Is(err, api.ErrNotLeader)
}

// verifyCopies has this node's copies of a package verified before their next use, because they may be damaged.
func (v *Validator) verifyCopies(id catalog.PackageID, cause error) {
	files, err := v.fsm.Files(id, -1, maxSuspects)
	if err != nil {
		v.log.Error("cannot list package files", "package", string(id), "err", err)
	}
	for _, f := range files {
		v.cfg.Replicator.Suspect(f.SHA256, cause)
	}
}

// renewClaim renews the claim until ctx ends. It returns an error if the claim is lost.
func (v *Validator) renewClaim(ctx context.Context, id catalog.PackageID, token uint64) error {
	for sleep.For(ctx, claimRenewal) {
		if _, err := v.cluster.Propose(ctx, raftfsm.RenewClaim{Package: id, Token: token}); errors.Is(err, catalog.ErrStaleToken) {
			return err
		}
	}
	return nil
}

func (v *Validator) determineVerdict(ctx context.Context, p catalog.Package, token uint64, previous *postponement) (verdict raftfsm.VerdictValue, err error) {
	files, err := v.packageFiles(p.ID)
	if err != nil {
		return verdict, err
	}
	policy := validate.EffectivePolicy(p.Product, catalog.PolicyOf(p.Policy), catalog.PolicyOf(v.fsm.Settings().Policy)) // later changes apply to later packages
	count, end := v.checked.begin(p.ID)
	defer end()
	job := child.Validation{Files: files, Policy: policy, SkippedSources: p.Sources.Skipped, SomeLines: validate.NeedsSomeLines(p, policy), Progress: count}
	report, err := v.checkFiles(ctx, job)
	if err != nil {
		return verdict, err
	}
	if err := v.cluster.ConfirmApplied(ctx); err != nil { // this node may lack the latest verdicts
		return verdict, err
	}
	seen := v.fsm.AppliedIndex()
	if err := v.excuseFiles(ctx, p, files, &report); err != nil { // before resolveNeeds, which waits for missing files
		return verdict, err
	}
	if err := v.resolveNeeds(p, job, &report, previous); err != nil { // before demoteAltered, because it compares ranks
		return verdict, err
	}
	if err := v.protectServed(ctx, p, files, &report, policy); err != nil {
		return verdict, err
	}
	if err := v.demoteAltered(ctx, p, files, &report, policy); err != nil {
		return verdict, err
	}
	if err := v.demoteBundled(p, files, &report); err != nil {
		return verdict, err
	}
	if err := v.rankSources(p, files, &report, policy); err != nil {
		return verdict, err
	}
	v.nameOrigins(p, files, report.Files)
	if v.fsm.PredatesProtection(p.OpenedIndex) {
		for i := range report.Files {
			report.Files[i] = report.Files[i].WithoutExtensions()
		}
	}
	if !v.fsm.Raised() {
		catalog.DropLayouts(report.Findings)
		for _, file := range report.Files {
			catalog.DropLayouts(file.Findings)
		}
	}
	if err := v.recordReports(ctx, p.ID, token, report.Files); err != nil {
		return verdict, err
	}
	fault.Point("verdict-before-propose")
	verdict, _, err = cluster.Value[raftfsm.VerdictValue](v.cluster.Propose(ctx, raftfsm.RecordVerdict{
		Package: p.ID, Token: token, Files: len(report.Files), Findings: report.Findings, At: fault.Now().UTC(), Policy: policy.Ref(), Seen: seen,
	}))
	fault.Point("verdict-after-propose")
	return verdict, err
}

// Package validation determines the verdict on committed packages. All members see each package, and one of them claims it.
// This member checks the files in a child process, compares the result with the packages that are served, and records keys,
// findings and the verdict.
//
// Package node/child runs the process, and internal/validate decides what is an error. The catalog derives good or failed
// from the findings, and makes the keys visible.
package validation

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/errgroup"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/sys/fault"
	"symkeep/internal/sys/sleep"
	"symkeep/node/child"
	"symkeep/node/cluster"
	"symkeep/node/internal/verdictcache"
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

// Config of a Validator. All fields are required.
type Config struct {
	Self       catalog.NodeID
	Catalog    *raftfsm.FSM
	Cluster    cluster.Client
	Replicator *replication.Replicator
	Logger     *slog.Logger

	Child    child.Runner
	KnownDir string // directory for results, so that a file is not read again
}

// A Validator claims and validates packages on one member.
type Validator struct {
	cfg     Config
	fsm     *raftfsm.FSM
	cluster cluster.Client
	log     *slog.Logger
	known   *verdictcache.Store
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
	if v.known, err = verdictcache.Open(cfg.KnownDir, knownBytes); err != nil {
		v.log.Warn("every file is validated afresh", "err", err)
	}
	return v
}

// RegisterMetrics adds the number of verdicts.
func (v *Validator) RegisterMetrics(metrics prometheus.Registerer) { metrics.MustRegister(v.verdicts) }

// Run validates one package at a time until ctx ends.
func (v *Validator) Run(ctx context.Context) error {
	if v.releaseOwnClaims(ctx) && !sleep.For(ctx, failurePause) {
		return nil
	}
	sub := v.fsm.Subscribe()
	defer sub.Close()
	seen := map[catalog.PackageID]attempts{}
	for {
		worked := v.validateNext(ctx, seen)
		if ctx.Err() != nil {
			return nil
		}
		if worked {
			continue
		}
		select {
		case <-ctx.Done():
			return nil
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
		v.log.Warn("this node died while it validated a package, which goes back to the queue", "package", string(p.ID), "err", err)
	}
	return died
}

// attempts are the attempts of this node to validate one package.
type attempts struct {
	since time.Time // time of the last attempt, or when the package was first seen
	count int
}

// validateNext claims and validates one package, and reports whether it did. Packages that this node has tried before come
// last, and wait longer after each attempt. Their files may be unavailable for a long time, and must not delay other
// packages.
func (v *Validator) validateNext(ctx context.Context, seen map[catalog.PackageID]attempts) bool {
	waiting, err := v.fsm.Claimable(maxWaiting)
	if err != nil {
		v.log.Error("cannot list packages to validate", "err", err)
		return false
	}
	now := time.Now()
	for id, a := range seen {
		if now.Sub(a.since) > forgetAfter {
			delete(seen, id)
		}
	}
	slices.SortStableFunc(waiting, func(a, b catalog.Package) int { return seen[a.ID].count - seen[b.ID].count })
	others, alarms := v.livingOthers(), v.fsm.Alarms()
	for _, p := range waiting {
		a, ok := seen[p.ID]
		if !ok {
			a.since = now
			seen[p.ID] = a
		}
		if now.Sub(a.since) < time.Duration(turn(v.cfg.Self, others, p.ID, alarms))*turnTime+time.Duration(a.count)*attemptPause {
			continue
		}
		claim, _, err := cluster.Value[catalog.Claim](v.cluster.Propose(ctx, raftfsm.ClaimValidation{Package: p.ID, Node: v.cfg.Self}))
		if err != nil {
			continue // another member was faster, or there is no leader
		}
		fault.Point("claim-taken")
		v.validateClaimed(ctx, p, claim.Token)
		seen[p.ID] = attempts{time.Now(), a.count + 1}
		return true
	}
	return false
}

// validateClaimed checks a package that this node has claimed, and records the verdict. Meanwhile it renews the claim.
func (v *Validator) validateClaimed(ctx context.Context, p catalog.Package, token uint64) {
	started := time.Now()
	log := v.log.With("package", string(p.ID), "product", p.Product, "version", p.Version)
	log.Info("validating", "files", p.Files, "bytes", p.Bytes)
	g, gctx := errgroup.WithContext(ctx)
	work, done := context.WithCancel(gctx)
	g.Go(func() error { return v.renewClaim(work, p.ID, token) })
	var verdict raftfsm.VerdictValue
	g.Go(func() (err error) {
		defer done()
		verdict, err = v.determineVerdict(work, p, token)
		return err
	})
	err := g.Wait()
	if err == nil {
		v.verdicts.WithLabelValues(string(verdict.Verdict)).Inc()
		log.Info("verdict", "verdict", string(verdict.Verdict), "index", verdict.Index, "took", time.Since(started).Round(time.Millisecond))
		return
	}
	if errors.Is(err, catalog.ErrStaleToken) {
		log.Warn(v.whyClaimEnded(p.ID), "err", err)
		return
	}
	if ctx.Err() != nil {
		log.Info("validation interrupted, another node goes on", "took", time.Since(started).Round(time.Millisecond))
	} else {
		log.Error("validation did not end", "err", err, "took", time.Since(started).Round(time.Millisecond))
	}
	failed := ctx.Err() == nil && isAttempt(err)
	rctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*time.Second)
	defer cancel()
	if _, err := v.cluster.Propose(rctx, raftfsm.ReleaseClaim{Package: p.ID, Token: token, Died: failed, At: fault.Now().UTC()}); err != nil {
		log.Warn("claim not released, it expires within a minute", "err", err)
	}
	if failed && !errors.Is(err, child.ErrDied) {
		v.verifyCopies(p.ID, err)
	}
	if errors.As(err, new(*fs.PathError)) { // a disk of this node may be broken, or its program is missing
		sleep.For(ctx, failurePause)
	}
}

// whyClaimEnded returns why this node no longer has the claim on a package, as a line for the log.
func (v *Validator) whyClaimEnded(id catalog.PackageID) string {
	switch p, err := v.fsm.Package(id); {
	case err != nil || p.State != catalog.StateCommitted:
		return "validation dropped, the package was changed meanwhile"
	case p.Claim != nil && p.Claim.Node != v.cfg.Self:
		return "validation dropped, another node took the package over"
	}
	return "validation dropped, this node renewed its claim too late: the package is validated again"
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
		v.log.Error("files of a package not listed", "package", string(id), "err", err)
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

func (v *Validator) determineVerdict(ctx context.Context, p catalog.Package, token uint64) (verdict raftfsm.VerdictValue, err error) {
	files, release, err := v.localFiles(ctx, p)
	if err != nil {
		return verdict, err
	}
	defer release()
	v.addStoredResults(files)
	policy := catalog.PolicyOf(p.Policy).Under(catalog.PolicyOf(v.fsm.Settings().Policy)) // later changes apply to later packages
	count, end := v.checked.begin(p.ID)
	defer end()
	report, err := v.cfg.Child.Validate(ctx, child.Validation{Files: files, Policy: policy, Store: v.storeResults(files), Progress: count})
	if err != nil {
		return verdict, err
	}
	if err := v.cluster.ConfirmApplied(ctx); err != nil { // this node may lack the latest verdicts
		return verdict, err
	}
	seen := v.fsm.AppliedIndex()
	if err := v.findNeeded(files, &report); err != nil { // before demoteAltered, because it compares ranks
		return verdict, err
	}
	if err := v.demoteAltered(ctx, p, files, &report, policy); err != nil {
		return verdict, err
	}
	v.nameOrigins(p, files, report.Files)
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

// localFiles copies the files of a package to this node's disk, if necessary. The caller calls release when the child
// process has ended.
func (v *Validator) localFiles(ctx context.Context, p catalog.Package) (files []child.File, release func(), err error) {
	var releases []func()
	releaseAll := func() {
		for _, r := range releases {
			r()
		}
	}
	defer func() {
		if err != nil {
			releaseAll()
		}
	}()
	paths := map[catalog.Digest]string{}
	for after := -1; ; {
		page, err := v.fsm.Files(p.ID, after, 400)
		if err != nil || len(page) == 0 {
			return files, releaseAll, err
		}
		for _, f := range page {
			after = f.No
			if paths[f.SHA256] == "" {
				path, rel, err := v.cfg.Replicator.Materialize(ctx, f.SHA256)
				if err != nil {
					if b, missing := v.fsm.Blob(f.SHA256); missing == nil && !b.HasCopy() { // no member has the file, so the error must count as an attempt, and does not wrap err
						return nil, nil, fmt.Errorf("file %q: no member has a copy any more: push it again, then retry the package: %v", f.Path, err)
					}
					return nil, nil, fmt.Errorf("file %q: %w", f.Path, err)
				}
				releases = append(releases, rel)
				paths[f.SHA256] = path
			}
			files = append(files, child.File{No: f.No, Path: f.Path, Source: f.Source, Size: f.Size, SHA256: f.SHA256, Packed: paths[f.SHA256]})
		}
	}
}

// Package tokens manages the tokens of people and builds, the rules by which CI jobs get tokens, and the setting which
// requests need a token.
//
// The catalog of raftfsm stores the tokens and the rules. Package internal/auth/access creates the secrets, and internal/auth/oidc
// verifies the tokens of CI systems. For each request, symhttp compares the token with the role that the route needs.
package tokens

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"symkeep/internal/auth/audit"
	"symkeep/internal/auth/oidc"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/sys/fault"
	"symkeep/node/internal/cluster"
	"symkeep/raftfsm"
)

// Config of a Registry. The fields from SignIn on are optional.
type Config struct {
	Catalog *raftfsm.FSM
	Cluster cluster.Client
	Logger  *slog.Logger
	// Joined returns an error that wraps catalog.ErrUnavailable while this node is in no cluster.
	Joined func() error
	// Leads reports whether this node leads the cluster.
	Leads func() bool
	// AwaitAll returns when every member that can be reached has applied the command at index.
	AwaitAll func(ctx context.Context, index uint64)
	// SignIn is the login of the web interface, or nil.
	SignIn *oidc.SignIn
	// LocalOnly reports whether this node requires a token from other machines, even if the API is open. It may be nil.
	LocalOnly func() bool
	// Audit is the audit log of this node. New reads the revocations in it.
	Audit *audit.Log
}

// A Registry manages the tokens of the cluster. It is safe for concurrent use.
type Registry struct {
	cfg      Config
	uses     uses
	verifier *oidc.Verifier
	jobs     jobTokens
	logouts  *rate.Limiter
	creating chan struct{} // held while a personal token is created, so that parallel requests respect the limits

	unconfirmed atomic.Pointer[pastRevocations] // nil once the catalog is known to have them
	repeating   chan struct{}                   // held while they are committed
}

// New returns a Registry. Call Run.
func New(cfg Config) *Registry {
	r := &Registry{cfg: cfg, verifier: oidc.NewVerifier(fault.Now), creating: make(chan struct{}, 1), repeating: make(chan struct{}, 1)}
	r.logouts = rate.NewLimiter(rate.Every(time.Minute/logoutsPerMinute), logoutsPerMinute)
	r.loadRevocations()
	return r
}

// lookupTimeout limits how long a request waits for Token.
const lookupTimeout = 2 * time.Second

// Token returns the token whose secret has this hash, and records that it was used. The token may have expired. If this node
// is in no cluster, Token returns the zero value without an error, because a request to join a cluster may have a token of
// that cluster.
func (r *Registry) Token(hash catalog.Digest) (catalog.Token, error) {
	if r.cfg.Joined() != nil {
		return catalog.Token{}, nil
	}
	past := r.unconfirmed.Load() // before the catalog, which has the revocations once this is nil
	t, err := r.cfg.Catalog.Token(hash)
	if errors.Is(err, catalog.ErrNotFound) { // it may have been created a moment ago, on another node
		ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
		defer cancel()
		if err := r.cfg.Cluster.ConfirmApplied(ctx); err != nil {
			return t, err
		}
		t, err = r.cfg.Catalog.Token(hash)
	}
	if err == nil && past.includes(t) {
		return catalog.Token{}, errmsg.Errorf(catalog.ErrNotFound, "there is no such token")
	}
	if err == nil && !t.Expired(fault.Now()) {
		r.uses.record(hash, fault.Now().UTC().Truncate(time.Second))
	}
	return t, err
}

// confirm returns when this node has applied all earlier changes of tokens and settings. It returns an error if the
// cluster does not support tokens.
func (r *Registry) confirm(ctx context.Context) error {
	if err := r.cfg.Joined(); err != nil {
		return err
	}
	if err := r.cfg.Cluster.ConfirmApplied(ctx); err != nil {
		return err
	}
	return r.repeatRevocations(ctx)
}

// changeSettings is cluster.ChangeSettings, but returns when every member that can be reached has applied the change.
func (r *Registry) changeSettings(ctx context.Context, section catalog.Section, plan func() (raftfsm.Command, error)) error {
	res, err := cluster.ChangeSettings(ctx, r.cfg.Cluster, r.cfg.Catalog, section, plan)
	if err == nil {
		r.cfg.AwaitAll(ctx, res.Index)
	}
	return err
}

// proposeToAll commits a command, and returns when every member that can be reached has applied it.
func (r *Registry) proposeToAll(ctx context.Context, cmd raftfsm.Command) error {
	res, err := r.cfg.Cluster.Propose(ctx, cmd)
	if err == nil {
		r.cfg.AwaitAll(ctx, res.Index)
	}
	return err
}

package notify

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/sys/quietlog"
)

// An Outbox is what the worker needs of the replicated state.
type Outbox interface {
	// Settings says who is told.
	Settings() catalog.Settings
	// URL returns the address of the cluster for links and commands, or "" if none is set.
	URL(ctx context.Context) string
	// Alarms returns the active alarms.
	Alarms() []catalog.Alarm
	// Retries changes when somebody asks to retry notices.
	Retries() uint64
	// ClusterTime returns the time by which Notice.Next counts.
	ClusterTime() catalog.ClusterTime
	// NoticesAfter returns at most limit notices in any state, by Seq. It omits those before the oldest pending one.
	NoticesAfter(seq uint64, limit int) ([]catalog.Notice, error)
	// Notice returns one notice.
	Notice(seq uint64) (catalog.Notice, error)
	// CatchUp waits until this node has applied all that the cluster has committed.
	CatchUp(ctx context.Context) error
	// Mark records what became of a notice, through the log.
	Mark(ctx context.Context, m Mark) error
	// GivenUp returns the targets for which any notice is given up. "" stands for all targets of a notice.
	GivenUp(ctx context.Context) ([]string, error)
	// ClearAlarm clears an alarm on all nodes.
	ClearAlarm(ctx context.Context, code catalog.AlarmCode) error
}

// Packages is what the worker needs to know about the packages of notices.
type Packages interface {
	// Subject returns the package of a notice; errors wrap catalog.ErrNotFound for a lost one.
	Subject(n catalog.Notice) (catalog.NoticeSubject, error)
	// Files returns at most limit files with the findings of a notice's verdict, numbered from first on; none at the end.
	Files(n catalog.Notice, first, limit int) ([]catalog.File, error)
	// Platforms returns the value for catalog.Package.Platforms.
	Platforms(p catalog.Package) ([]string, error)
	// FixedFailure returns the failure that p fixed when it became good, if any.
	FixedFailure(ctx context.Context, p catalog.Package) (catalog.Fix, error)
	// FailureNeedsAction reports whether the failed or stuck package p belongs to a release or to the main branch.
	FailureNeedsAction(ctx context.Context, p catalog.Package) (bool, error)
	// CommitStatus returns the event that decides the status of p, among the pushes of the commit that share it: the newest
	// unfixed failure, or else the newest good verdict. Seq is 0 if there is none.
	CommitStatus(ctx context.Context, p catalog.Package, commit string, shares func(catalog.Package) bool) (catalog.CommitStatus, error)
}

// A Mark is the outcome of one attempt to send a notice.
type Mark struct {
	Seq      uint64
	State    catalog.NoticeState
	Attempts int           // including this one
	Delay    time.Duration // of a rate limit: the next leader waits for it
	Error    string        // of this attempt; empty when sent
	Told     []string      // as in catalog.Notice
	Fixes    *catalog.Fix  // likewise
}

// Config of a Worker.
type Config struct {
	Cluster catalog.ClusterID

	Poll       time.Duration // between looks at the outbox; default 1 s
	FirstDelay time.Duration // after the first failure, doubled each time; default 1 s
	MaxPause   time.Duration // longest wait for a relay or server that is down; default 1 min
	Patience   time.Duration // with an attempt that hangs, before another one starts; default 10 s
	MaxDelay   time.Duration // longest wait of a notice that fails while later ones succeed; default 1 h
	AlarmAfter time.Duration // for a receiver that accepts nothing; default 1 h
	KeepFor    time.Duration // from its event until a notice that fails is given up; default 7 days
}

// DefaultConfig returns the defaults.
func DefaultConfig() Config {
	return Config{
		Poll: time.Second, FirstDelay: time.Second, MaxPause: time.Minute, Patience: 10 * time.Second, MaxDelay: time.Hour,
		AlarmAfter: time.Hour, KeepFor: 7 * 24 * time.Hour,
	}
}

// Validate reports every problem at once.
func (c Config) Validate() error {
	var errs []error
	if c.Cluster == "" {
		errs = append(errs, errors.New("notify: the cluster ID is missing"))
	}
	for name, d := range map[string]time.Duration{
		"poll": c.Poll, "first delay": c.FirstDelay, "max pause": c.MaxPause, "patience": c.Patience, "max delay": c.MaxDelay,
		"alarm after": c.AlarmAfter, "keep for": c.KeepFor,
	} {
		if d <= 0 {
			errs = append(errs, fmt.Errorf("notify: %s %v, expected more than 0", name, d))
		}
	}
	return errors.Join(errs...)
}

const (
	batch        = 256 // notices read at once
	filesPage    = 500 // files read at once
	maxErrorText = 1000
	parallel     = 4               // notices for the mail relay or one webhook at the same time
	perToken     = 32              // requests with one token at the same time; GitHub allows 100
	maxHanging   = 32              // further attempts on one channel that have exceeded Config.Patience
	lastChance   = time.Hour       // for a notice that is older than Config.KeepFor, after a retry or a change of leader
	lockout      = 10              // longer pauses, where the relay refuses us
	markFor      = 2 * time.Second // after the end of leadership
)

// A Worker sends what the outbox owes.
type Worker struct {
	cfg    Config
	client client
	Deps
}

// Deps are what a Worker works with. None is optional but Relay, Secrets and Node.
type Deps struct {
	Outbox   Outbox
	Packages Packages
	Relay    *Relay // nil when this node has none: mails wait
	Secrets  SecretFile
	Jitter   func() float64              // 0 to 1, spreads retries
	Node     func(catalog.NodeID) string // name of a node, whatever became of it; nil: its id
	Alarm    func(ctx context.Context, code catalog.AlarmCode, text string) error
	Failing  func(text string) // sets the text of catalog.AlarmNotifyFailing, or clears it with ""; must not block
	Log      *slog.Logger
}

// NewWorker makes a worker; errors are those of Config.Validate.
func NewWorker(cfg Config, d Deps) (*Worker, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	return &Worker{cfg, client{http.DefaultTransport}, d}, nil
}

// Run sends notices, a few at a time in their order, until ctx, which lasts as long as
// this node leads, ends. It returns nil then, and no other time.
func (w *Worker) Run(ctx context.Context) error {
	if w.Relay != nil && w.Relay.insecure {
		w.Log.Warn("mail relay's certificate is not verified", "relay", w.Relay.String())
	}
	d := newDispatcher(w)
	look := time.NewTicker(w.cfg.Poll) // before the first tick, the leader before may still be recording what it sent
	defer look.Stop()
	defer w.Failing("") // the next leader raises it again
	quiet := quietlog.Omit(w.Log)
	for ctx.Err() == nil {
		isTick := false
		select {
		case <-ctx.Done():
			continue
		case a := <-d.ended:
			d.running--
			d.finish(ctx, a)
		case <-look.C:
			isTick = true
		}
		if err := d.poll(ctx, isTick); err != nil && ctx.Err() == nil {
			quiet.Warn("cannot read the notification queue, will retry", "err", err)
		}
	}
	for range d.running {
		<-d.ended
	}
	return nil
}

// Missing says what this node lacks to send notifications when it leads, and what to do. It is empty if nothing is missing.
func (w *Worker) Missing() string {
	s := w.Outbox.Settings()
	var missing []string
	if w.Relay == nil && (len(s.MailTo) > 0 || slices.ContainsFunc(s.NotifyRules, catalog.NotifyRule.Mails)) {
		missing = append(missing, errmsg.Line(errNoRelay))
	}
	for _, r := range s.NotifyRules {
		if r.Secret == "" {
			continue
		}
		if _, err := w.Secrets.Secret(r.Secret); err != nil {
			missing = append(missing, fmt.Sprintf("rule %q: %s", r.Name, errmsg.Line(err)))
		}
	}
	return strings.Join(missing, "; ")
}

// pause returns how long to leave a relay or server alone that did not take a notice for the n-th
// time in a row. One that refuses our login is asked rarely, for it may lock us out.
func (w *Worker) pause(n int, err error, jitter float64) time.Duration {
	if isRefusal(err) { // of the mail relay
		return lockout * w.cfg.MaxPause
	}
	return w.backoff(n-1, w.cfg.MaxPause, jitter)
}

// backoff returns the wait after the failure of attempt n, counted from 0: half
// to all of FirstDelay times 2^n, at most limit.
func (w *Worker) backoff(n int, limit time.Duration, jitter float64) time.Duration {
	d := limit
	if n < 30 {
		d = min(d, w.cfg.FirstDelay<<n)
	}
	return d/2 + time.Duration(float64(d/2)*jitter)
}

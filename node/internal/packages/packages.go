// Package packages shows packages and their files to people and agents, and lets people delete, restore and retry packages.
// Package node/internal/push/ingest creates packages, and node/internal/push/validation gives them their verdict.
package packages

import (
	"context"
	"strings"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/node/internal/cluster"
	"symkeep/node/internal/cluster/members"
	"symkeep/node/internal/serve/explain"
	"symkeep/node/internal/serve/lookup"
	"symkeep/raftfsm"
	"symkeep/raftfsm/view"
)

// Config of a Service. All fields are required.
type Config struct {
	Self    catalog.NodeID
	Catalog *raftfsm.FSM
	Cluster cluster.Client
	Members *members.Directory
	Locator *lookup.Locator
	Checked func() map[catalog.PackageID]int // returns how many files this node has checked, for each package that it validates

	// DescribeFailures sets the Failure of the packages in a list. It may be nil.
	DescribeFailures func(context.Context, []catalog.Package) error
	// Retryable returns the failed packages that a good package has supplied with debug files. It may be nil.
	Retryable func(context.Context, catalog.Package) ([]catalog.PackageID, error)
}

// A Service shows and changes packages. It is safe for concurrent use.
type Service struct {
	cfg     Config
	fsm     *raftfsm.FSM
	cluster cluster.Client

	earlyUnpins earlyUnpins
}

// New returns a Service.
func New(cfg Config) *Service { return &Service{cfg: cfg, fsm: cfg.Catalog, cluster: cfg.Cluster} }

// views returns the part of the catalog that a request may read.
func (s *Service) views(ctx context.Context) view.Views { return s.fsm.Within(access.ScopeOf(ctx)) }

// PackageStatus returns the state of a package. If wait is positive and the package has no verdict, it waits for one. It
// then returns the verdict only when no member can answer 404 for the keys of the package any more.
func (s *Service) PackageStatus(ctx context.Context, id catalog.PackageID, wait time.Duration) (api.PackageStatus, error) {
	p, err := s.FindPackage(ctx, id)
	if err != nil {
		return api.PackageStatus{}, err
	}
	if wait > 0 {
		if p, err = s.awaitVerdict(ctx, id, wait); err != nil {
			return api.PackageStatus{}, err
		}
	}
	st, err := s.statusOf(p)
	if err != nil {
		return st, err
	}
	switch p.State {
	case catalog.StateCommitted:
		if st.Checked, err = s.checkedFiles(ctx, p); err != nil {
			return st, err
		}
		if wait > 0 {
			st.Queue, err = s.queueProgress(ctx, p)
			return st, err
		}
	case catalog.StateGood, catalog.StateFailed:
		if wait > 0 {
			st.LeaseOut = s.cfg.Locator.AwaitVisible(ctx, p.VerdictIndex)
			st.Visible = ctx.Err() == nil // a wait that was cut short proves nothing
			st.PinNotes, err = s.pinNotes(p)
		}
		if err == nil && st.Visible && p.State == catalog.StateGood && s.cfg.Retryable != nil {
			st.Retry, err = s.cfg.Retryable(ctx, p)
		}
	}
	return st, err
}

// prepareRows converts rows of the catalog to what the API shows, in place.
func (s *Service) prepareRows(packages []catalog.Package) (err error) {
	pins := s.fsm.Pins(s.fsm.Settings())
	for i := range packages {
		p := &packages[i]
		p.IdempotencyKey = "" // only the agent that opened the package may know the key
		p.Reason, p.BuiltAt = explain.PackageReason(s.fsm, *p), p.TransactionTime()
		p.UsedAt = s.fsm.LastUse(*p)
		if *p, err = pins.Describe(*p); err != nil {
			return err
		}
	}
	return nil
}

func (s *Service) statusOf(p catalog.Package) (api.PackageStatus, error) {
	rows := []catalog.Package{p}
	err := s.prepareRows(rows)
	st := api.PackageStatus{Package: rows[0]}
	if err != nil || p.State != catalog.StateFailed {
		return st, err
	}
	stored, err := s.fsm.HasFiles(p.ID)
	st.FilesExpired = !stored
	return st, err
}

// awaitVerdict returns the package when it has a verdict. If the time is over or ctx ends first, it returns the package
// without one.
func (s *Service) awaitVerdict(ctx context.Context, id catalog.PackageID, wait time.Duration) (catalog.Package, error) {
	sub := s.fsm.Subscribe()
	defer sub.Close()
	timeout := time.NewTimer(wait)
	defer timeout.Stop()
	for {
		p, err := s.views(ctx).Package(id)
		if err != nil || p.State != catalog.StateOpen && p.State != catalog.StateCommitted {
			return p, err
		}
		select {
		case <-sub.Ready():
			sub.Take()
		case <-timeout.C:
			return p, nil
		case <-ctx.Done():
			return p, nil
		}
	}
}

// checkedFiles returns how many files of a package are checked. While the package is being validated, only the validating
// member knows the number, so checkedFiles asks it.
func (s *Service) checkedFiles(ctx context.Context, p catalog.Package) (int, error) {
	recorded, err := s.fsm.Checked(p.ID)
	if err != nil || recorded > 0 || p.Claim == nil {
		return recorded, err
	}
	if p.Claim.Node == s.cfg.Self {
		return s.cfg.Checked()[p.ID], nil
	}
	st, err := s.cfg.Members.Status(ctx, catalog.Member{ID: p.Claim.Node})
	if err != nil {
		return 0, nil // return the state of the package without the number
	}
	return st.Checking[p.ID], nil
}

// FindPackage returns the row of a package, even if another node has added it a moment ago.
func (s *Service) FindPackage(ctx context.Context, id catalog.PackageID) (catalog.Package, error) {
	ctx, cancel := context.WithTimeout(ctx, lookup.Timeout)
	defer cancel()
	return cluster.FindRow(ctx, s.cluster, func() (catalog.Package, error) { return s.views(ctx).Package(id) })
}

// ListFiles returns one page of a package's files.
func (s *Service) ListFiles(ctx context.Context, id catalog.PackageID, after, limit int) (api.FilesPage, error) {
	p, err := s.FindPackage(ctx, id)
	if err != nil {
		return api.FilesPage{}, err
	}
	if limit <= 0 {
		limit = api.MaxFilesPerRequest
	}
	files, err := s.views(ctx).Files(id, after, min(limit, api.MaxFilesPerRequest))
	page := api.FilesPage{Files: files, Total: p.Files}
	if page.Files == nil {
		page.Files = []catalog.File{}
	}
	if k := len(files); k > 0 && files[k-1].No+1 < p.Files {
		page.Next = files[k-1].No
	}
	return page, err
}

// UndeletePackage restores a deleted package.
func (s *Service) UndeletePackage(ctx context.Context, id catalog.PackageID) error {
	s.earlyUnpins.forget(id)
	if err := s.change(ctx, raftfsm.UndeletePackage{Package: id, By: changedBy(ctx, ""), LimitedTo: cluster.LimitOf(ctx)}); err != nil {
		return err
	}
	if len(s.fsm.Settings().Retention) == 0 {
		return nil
	}
	return s.PinPackage(ctx, id, api.DeleteRequest{Reason: "undeleted, and pinned to keep retention from deleting it again"})
}

// change proposes a command, and returns when no member can answer from a catalog without it.
func (s *Service) change(ctx context.Context, cmd raftfsm.Command) error {
	res, err := s.cluster.Propose(ctx, cmd)
	if err == nil {
		s.cfg.Locator.AwaitVisible(ctx, res.Index)
	}
	return err
}

// RetryPackage puts a stuck or failed package back into the queue for validation.
func (s *Service) RetryPackage(ctx context.Context, id catalog.PackageID) error {
	_, err := s.cluster.Propose(ctx, raftfsm.RetryPackage{Package: id, By: changedBy(ctx, ""), LimitedTo: cluster.LimitOf(ctx)})
	return err
}

// changedBy returns who changes a package, as a text for the catalog: the token, then the name of the user. named is the
// name in the body of the request. It replaces the name in the header.
func changedBy(ctx context.Context, named string) string {
	o := access.CallerOf(ctx).Origin
	if named != "" {
		o.User, o.Host = named, ""
	}
	if len(o.String()) > catalog.MaxText {
		o.Job = ""
	}
	text := o.String()
	if len(text) > catalog.MaxText && len(named) <= catalog.MaxText { // if the name itself is too long, the catalog refuses it
		text = strings.ToValidUTF8(text[:catalog.MaxText], "")
	}
	return text
}

// PackageFailure says whether a failed package needs action, or has been replaced.
func (s *Service) PackageFailure(ctx context.Context, p catalog.Package) (catalog.FailureState, error) {
	list := []catalog.Package{p}
	err := s.describeFailures(ctx, list)
	return list[0].Failure, err
}

func (s *Service) describeFailures(ctx context.Context, list []catalog.Package) error {
	if s.cfg.DescribeFailures == nil {
		return nil
	}
	return s.cfg.DescribeFailures(ctx, list)
}

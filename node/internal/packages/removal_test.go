package packages

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/node/internal/cluster/members"
	"symkeep/node/internal/serve/lookup"
	"symkeep/node/nodetest/clustertest"
	"symkeep/raftfsm"
)

// A shelf is a Service for a catalog of made-up ELF files with one build ID.
type shelf struct {
	*Service
	*clustertest.Cluster
	t      *testing.T
	pushes int
}

func newShelf(t *testing.T, level int) *shelf {
	c := clustertest.NewAt(t, level)
	c.Apply(raftfsm.RemoveMember{ID: clustertest.Away})
	directory := members.New(clustertest.Self, "", c.FSM, nil, nil, time.Now())
	locator := lookup.New(c.FSM, lookup.MissConditions{UpToDate: c.ConfirmApplied}, directory, nil, time.Now())
	t.Cleanup(func() { locator.Close() })
	return &shelf{Service: New(Config{Catalog: c.FSM, Cluster: c, Locator: locator}), Cluster: c, t: t}
}

// The files of a shelf. A pinned program needs the debug file.
const program, debugFile = symid.Executable, symid.Debuginfo

func keyOf(a symid.Artifact) symid.Key { return symid.BuildIDKey("a build ID of 20 byt", a, "") }

// open opens a package. labels are pairs of a name and a value.
func (s *shelf) open(product, version string, labels ...string) catalog.PackageID {
	s.pushes++
	id := catalog.NewPackageID(time.UnixMilli(int64(s.pushes)))
	open := raftfsm.OpenPackage{ID: id, IdempotencyKey: string(id), Product: product, Version: version, Labels: map[string]string{}, LeaseMillis: 1000}
	for pair := range slices.Chunk(labels, 2) {
		open.Labels[pair[0]] = pair[1]
	}
	s.Apply(open)
	return id
}

func (s *shelf) push(product, version string, a symid.Artifact, labels ...string) catalog.PackageID {
	id, digest := s.open(product, version, labels...), catalog.Digest{1, byte(a)}
	s.Apply(raftfsm.AddFiles{Package: id, Files: []raftfsm.FileEntry{{Path: "app", Size: 10, SHA256: digest}}})
	s.Apply(raftfsm.PutReceipts{Receipts: []catalog.Receipt{{Digest: digest, RawSize: 10, Holders: []catalog.NodeID{clustertest.Self},
		Packed: catalog.Packed{SHA256: digest, Size: 5, Container: catalog.ContainerCab}}}})
	s.Apply(raftfsm.CommitPackage{Package: id, Files: 1})
	token := s.Apply(raftfsm.ClaimValidation{Package: id, Node: clustertest.Self}).Index
	report := catalog.FileReport{Kind: catalog.KindELF, Arch: "x64", Keys: []catalog.RankedKey{{Key: keyOf(a), Rank: 5}}}
	s.Apply(raftfsm.AddKeys{Package: id, Token: token, Reports: []catalog.FileReport{report}})
	s.Apply(raftfsm.RecordVerdict{Package: id, Token: token, Files: 1})
	return id
}

func (s *shelf) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *shelf) row(id catalog.PackageID) catalog.Package {
	s.t.Helper()
	p, err := s.FSM.Package(id)
	s.must(err)
	return p
}

func (s *shelf) plan(ctx context.Context, r api.PlanRequest) api.PackagesPlan {
	s.t.Helper()
	plan, err := s.PlanPackages(ctx, r)
	s.must(err)
	return plan
}

// wantRefusal expects that neither a deletion nor a purge changes a package.
func (s *shelf) wantRefusal(when string, id catalog.PackageID, r api.DeleteRequest, want error) {
	s.t.Helper()
	before := s.row(id).State
	for _, err := range []error{s.DeletePackage(s.t.Context(), id, r), s.PurgePackage(s.t.Context(), id, r)} {
		if state := s.row(id).State; !errors.Is(err, want) || state != before {
			s.t.Fatalf("%s: error = %v, and the package is %s, want %v and %s", when, err, state, want, before)
		}
	}
}

func asPusherOf(ctx context.Context, products ...string) context.Context {
	token := catalog.Token{Grant: catalog.Grant{Role: catalog.RolePusher, Products: products}}
	return access.WithScope(access.WithCaller(ctx, access.Caller{Token: token}), token.Scope())
}

var byID, byFilter = api.DeleteRequest{}, api.DeleteRequest{UnlessProtected: true}

func TestRemovalNeedsUnpinByID(t *testing.T) {
	for _, level := range []int{raftfsm.PreviousFeature, raftfsm.MaxFeature} {
		s, ctx := newShelf(t, level), t.Context()
		release, needed := s.push("app", "1", program, "tag", "v1"), s.push("app", "nightly", debugFile)
		s.wantRefusal("a release", release, byID, catalog.ErrConflict)
		s.wantRefusal("without an unpin", needed, byID, catalog.ErrConflict)
		s.must(s.UnpinPackage(ctx, needed, byFilter))
		s.wantRefusal("after an unpin by filter", needed, byID, catalog.ErrConflict)

		s.must(s.UnpinPackage(ctx, needed, byID))
		s.wantRefusal("by filter", needed, byFilter, catalog.ErrConflict)
		if isStored := s.row(needed).RemovableIndex > 0; isStored != s.FSM.Raised() {
			t.Errorf("level %d: the catalog has the unpin: %t", level, isStored)
		}
		s.must(s.UnpinPackage(ctx, needed, byFilter))
		s.wantRefusal("after an unpin by ID and one by filter", needed, byID, catalog.ErrConflict)

		s.must(s.UnpinPackage(ctx, needed, byID))
		s.must(s.PinPackage(ctx, needed, byID))
		s.Apply(raftfsm.PinPackage{Package: needed}) // by filter, on another node
		s.wantRefusal("after a new pin", needed, byID, catalog.ErrConflict)

		s.must(s.UnpinPackage(ctx, needed, byID))
		s.must(s.DeletePackage(ctx, needed, byID))
		s.must(s.UndeletePackage(ctx, needed))
		s.wantRefusal("after an undelete", needed, byID, catalog.ErrConflict)

		s.must(s.UnpinPackage(ctx, needed, byID))
		s.must(s.PurgePackage(ctx, needed, byID))
		if state := s.row(needed).State; state != catalog.StatePurged {
			t.Errorf("level %d: the package is %s, want purged", level, state)
		}
	}
}

func TestAnotherNodeEndsTheUnpin(t *testing.T) {
	s := newShelf(t, raftfsm.MaxFeature)
	s.push("app", "1", program, "tag", "v1")
	needed := s.push("app", "nightly", debugFile)
	s.must(s.UnpinPackage(t.Context(), needed, byID))
	s.Apply(raftfsm.PinPackage{Package: needed})
	s.wantRefusal("after an unpin by filter on another node", needed, byID, catalog.ErrConflict)
}

// A hookedCluster calls a function before each command, and may not be up to date.
type hookedCluster struct {
	*clustertest.Cluster
	before func()
	behind error
}

func (c hookedCluster) ConfirmApplied(context.Context) error { return c.behind }

func (c hookedCluster) Propose(ctx context.Context, cmd raftfsm.Command) (raftfsm.Result, error) {
	c.before()
	return c.Cluster.Propose(ctx, cmd)
}

func TestRemovalNeedsCurrentCatalog(t *testing.T) {
	s := newShelf(t, raftfsm.MaxFeature)
	user, needed, other := s.push("app", "1", program), s.push("app", "2", debugFile), s.push("app", "3", program)
	pinFirst := func(id catalog.PackageID) {
		s.cluster = hookedCluster{Cluster: s.Cluster, before: sync.OnceFunc(func() { s.Apply(raftfsm.PinPackage{Package: id, Pinned: true}) })}
	}
	s.cluster = hookedCluster{Cluster: s.Cluster, before: func() {}, behind: catalog.ErrUnavailable}
	s.wantRefusal("on a node that is behind", needed, byID, catalog.ErrUnavailable)
	pinFirst(user)
	s.wantRefusal("with a pin after the plan", needed, byID, catalog.ErrConflict)
	pinFirst(needed)
	s.must(s.DeletePackage(t.Context(), other, byID)) // with a new plan
}

func TestRemovalOfUnfinishedAndRemovedPackages(t *testing.T) {
	s, ctx := newShelf(t, raftfsm.MaxFeature), t.Context()
	s.wantRefusal("an open package", s.open("app", "1"), byID, catalog.ErrConflict)
	s.push("app", "2", program, "tag", "v2")
	member := s.push("app", "2", debugFile)
	s.Apply(raftfsm.DeletePackage{Package: member})
	s.must(s.DeletePackage(ctx, member, byID)) // a repeated request
	if err := s.PurgePackage(ctx, member, byID); !errors.Is(err, catalog.ErrConflict) {
		t.Errorf("purge of a member in the trash = %v, want ErrConflict", err)
	}
	if err := s.DeletePackage(ctx, catalog.NewPackageID(time.Now()), byID); !errors.Is(err, catalog.ErrNotFound) {
		t.Errorf("deletion of an unknown package = %v, want ErrNotFound", err)
	}
}

func TestPurgeDetachesRecords(t *testing.T) {
	s := newShelf(t, raftfsm.MaxFeature)
	id := s.push("app", "1", program)
	s.Apply(raftfsm.RecordDependencies{Product: "app", Version: "1", Dependencies: []catalog.Dependency{{Name: "lib", Keys: []symid.Key{keyOf(debugFile)}}}})
	s.must(s.PurgePackage(t.Context(), id, byID))
	if records, err := s.FSM.DependenciesOfChecks("app", "1", ""); err != nil || len(records) > 0 {
		t.Errorf("records of the version = %+v, %v, want none", records, err)
	}
}

func TestUndeletePinsOnlyAgainstRules(t *testing.T) {
	s := newShelf(t, raftfsm.MaxFeature)
	id := s.push("app", "1", program)
	for _, hasRules := range []bool{false, true} {
		if hasRules {
			s.Apply(raftfsm.ChangeSettings{Retention: &[]catalog.RetentionRule{{Last: 1}}})
		}
		s.must(s.DeletePackage(t.Context(), id, byID))
		s.must(s.UndeletePackage(t.Context(), id))
		if p := s.row(id); p.State != catalog.StateGood || (p.Pin != "") != hasRules {
			t.Errorf("with rules: %t, the package is %s with the pin %q", hasRules, p.State, p.Pin)
		}
	}
}

func TestPinReleasePinsOnlyGoodMembers(t *testing.T) {
	s := newShelf(t, raftfsm.MaxFeature)
	good, proposed, other, open := s.push("app", "1", program), s.push("app", "1", program, "pr", "7"), s.push("app", "2", program), s.open("app", "1")
	_, err := s.PinRelease(t.Context(), api.PinReleaseRequest{Product: "app", Version: "v1"})
	s.must(err)
	for id, want := range map[catalog.PackageID]bool{good: true, proposed: false, other: false, open: false} {
		if p := s.row(id); (p.Pin != "") != want {
			t.Errorf("%s %s %v has the pin %q, want one: %t", p.State, p.Version, p.Labels, p.Pin, want)
		}
	}
}

func TestPinCommitSkipsExcludedPackages(t *testing.T) {
	s := newShelf(t, raftfsm.MaxFeature)
	s.push("app", "1", program, "tag", "v1", "commit", "aaaaaaa")
	push := func(labels ...string) catalog.PackageID {
		return s.push("app", "1", debugFile, append(labels, "commit", "bbbbbbb")...)
	}
	wanted := push()
	push("pr", "7")
	s.Apply(raftfsm.DeletePackage{Package: push()})
	s.must(s.UnpinPackage(t.Context(), push("tag", "nightly"), byID))
	added, err := s.PinCommit(t.Context(), api.PinCommitRequest{Product: "app", Version: "1", Commit: "bbb"})
	if err != nil || !slices.Equal(added.Packages, []catalog.PackageID{wanted}) {
		t.Errorf("PinCommit = %+v, %v, want only %s", added, err, wanted)
	}
}

func TestProtectionNamesOnlyVisibleReleases(t *testing.T) {
	s := newShelf(t, raftfsm.MaxFeature)
	s.push("secret", "1", program, "tag", "v1")
	needed, spare := s.push("engine", "7", debugFile), s.push("engine", "8", program)
	if p, err := s.PackageProtection(t.Context(), spare); p != nil || err != nil {
		t.Errorf("protection of a spare package = %+v, %v, want none", p, err)
	}
	for ctx, visible := range map[context.Context]bool{t.Context(): true, asPusherOf(t.Context(), "engine"): false} {
		s.must(s.UnpinPackage(ctx, needed, byFilter))
		protection, err := s.PackageProtection(ctx, needed)
		s.must(err)
		kept := s.plan(ctx, api.PlanRequest{Change: api.ChangeDelete, Query: api.PackagesQuery{Product: "engine"}}).Kept
		refusal := s.DeletePackage(ctx, needed, byID)
		s.must(s.UnpinPackage(ctx, needed, byID))
		plan := s.plan(ctx, api.PlanRequest{Change: api.ChangeDelete, Packages: []catalog.PackageID{needed}})
		if len(kept) != 1 || len(plan.Overridden) != 1 || plan.Harmed == 0 {
			t.Fatalf("kept = %+v, plan = %+v, want the protection in both", kept, plan)
		}
		for _, shown := range []string{protection.Reason, fmt.Sprint(protection.Releases), kept[0].Pin, fmt.Sprint(refusal), fmt.Sprint(plan.Overridden), fmt.Sprint(plan.Losses)} {
			if strings.Contains(shown, "secret") != visible {
				t.Errorf("%q, want it to name the release: %t", shown, visible)
			}
		}
	}
}

func TestPlanOverridesOnlyByID(t *testing.T) {
	for _, level := range []int{raftfsm.PreviousFeature, raftfsm.MaxFeature} {
		s := newShelf(t, level)
		release, needed, spare := s.push("app", "1", program, "tag", "v1"), s.push("app", "2", debugFile), s.push("app", "3", program)
		s.must(s.UnpinPackage(t.Context(), needed, byID))
		ids := []catalog.PackageID{release, needed, spare, spare}
		for i, tt := range []struct {
			request    api.PlanRequest
			want       []catalog.PackageID
			overridden int
		}{
			{api.PlanRequest{Packages: ids}, []catalog.PackageID{spare, needed}, 1},
			{api.PlanRequest{Packages: ids, Query: api.PackagesQuery{Product: "app"}}, []catalog.PackageID{spare}, 0},
			{api.PlanRequest{Query: api.PackagesQuery{Product: "app"}}, []catalog.PackageID{spare}, 0},
		} {
			for _, tt.request.Change = range []api.Change{api.ChangeDelete, api.ChangePurge} {
				plan := s.plan(t.Context(), tt.request)
				if !slices.Equal(plan.Packages, tt.want) || plan.Pinned != 3-len(tt.want) || len(plan.Overridden) != tt.overridden || plan.More {
					t.Errorf("level %d, case %d: plan = %+v, want %v", level, i, plan, tt.want)
				}
			}
		}
	}
}

func TestLimitCountsOnlyChangedPackages(t *testing.T) {
	s := newShelf(t, raftfsm.MaxFeature)
	s.push("app", "1", program, "tag", "v1")
	oldest, older := s.push("app", "2", program), s.push("app", "3", program)
	s.push("app", "4", debugFile)
	s.push("app", "5", program, "tag", "v5")
	for limit, want := range map[int][]catalog.PackageID{1: {older}, 2: {older, oldest}} {
		plan := s.plan(t.Context(), api.PlanRequest{Change: api.ChangeDelete, Query: api.PackagesQuery{Product: "app", Limit: limit}})
		if !slices.Equal(plan.Packages, want) || plan.More != (limit == 1) {
			t.Errorf("a deletion of at most %d = %v, more: %t, want %v", limit, plan.Packages, plan.More, want)
		}
		plan = s.plan(t.Context(), api.PlanRequest{Change: api.ChangeUnpin, Query: api.PackagesQuery{Product: "app", Limit: limit}})
		if len(plan.Packages) != limit || plan.More != (limit == 1) {
			t.Errorf("an unpin of at most %d = %v, more: %t", limit, plan.Packages, plan.More)
		}
	}
	if plan := s.plan(t.Context(), api.PlanRequest{Change: api.ChangePin, Query: api.PackagesQuery{Product: "app"}}); len(plan.Packages) != 5 {
		t.Errorf("a pin affects %d packages, want all 5, because it adds a reason to a tag", len(plan.Packages))
	}
}

func TestScopedTokensSeeAndPlanOnlyTheirProducts(t *testing.T) {
	s, ctx := newShelf(t, raftfsm.MaxFeature), asPusherOf(t.Context(), "app")
	own, hidden := s.push("app", "1", program), s.push("secret", "1", program)
	s.push(catalog.SystemProduct, "1", debugFile) // which every pusher may read
	for _, change := range []api.Change{api.ChangePurge, api.ChangePin} {
		plan := s.plan(ctx, api.PlanRequest{Change: change, Query: api.PackagesQuery{State: catalog.StateGood}})
		if !slices.Equal(plan.Packages, []catalog.PackageID{own}) || plan.Forbidden != 1 {
			t.Errorf("%s: plan = %+v, want its own package, and one forbidden", change, plan)
		}
		if _, err := s.PlanPackages(ctx, api.PlanRequest{Change: change, Packages: []catalog.PackageID{hidden}}); !errors.Is(err, catalog.ErrNotFound) {
			t.Errorf("%s of a hidden package = %v, want ErrNotFound", change, err)
		}
	}
	_, statusErr := s.PackageStatus(ctx, hidden, 0)
	_, filesErr := s.ListFiles(ctx, hidden, -1, 0)
	page, err := s.ListPackages(ctx, api.PackagesQuery{})
	if !errors.Is(statusErr, catalog.ErrNotFound) || !errors.Is(filesErr, catalog.ErrNotFound) || err != nil || len(page.Packages) != 2 {
		t.Errorf("status: %v, files: %v, and the list has %d packages, %v, want the package hidden", statusErr, filesErr, len(page.Packages), err)
	}
	for _, p := range page.Packages {
		if p.IdempotencyKey != "" {
			t.Errorf("the list shows the idempotency key %s", p.IdempotencyKey)
		}
	}
}

func TestPurgePlanNamesRemainingCopies(t *testing.T) {
	s := newShelf(t, raftfsm.MaxFeature)
	own, hidden := s.push("app", "1", program), s.push("secret", "1", program)
	purge := api.PlanRequest{Change: api.ChangePurge, Packages: []catalog.PackageID{own}}
	for ctx, visible := range map[context.Context]bool{t.Context(): true, asPusherOf(t.Context(), "app"): false} {
		plan := s.plan(ctx, purge)
		if plan.SharedFiles != 1 || strings.Contains(fmt.Sprint(plan.Remaining), string(hidden)) != visible || plan.Upstreams != "" {
			t.Errorf("plan = %+v, want a shared file, and its other package: %t", plan, visible)
		}
	}
	s.Apply(raftfsm.AddUpstream{Upstream: catalog.Upstream{Name: "former", URL: "https://symbols.example.org", Protocol: catalog.ProtocolSymSrv, Own: true}})
	unlimited, limited := s.plan(t.Context(), purge).Upstreams, s.plan(asPusherOf(t.Context(), "app"), purge).Upstreams
	if !strings.Contains(unlimited, "all readers") || !strings.Contains(limited, "scoped to app") {
		t.Errorf("warnings = %q and %q, want them to say who is blocked", unlimited, limited)
	}
	if plan := s.plan(t.Context(), api.PlanRequest{Change: api.ChangeDelete, Packages: purge.Packages}); plan.SharedFiles > 0 || plan.Upstreams != "" {
		t.Errorf("plan of a deletion = %+v, want nothing about purges", plan)
	}
}

// TestCommandsCarryTheTokensLimit expects that the state machine learns which products the caller may change.
func TestCommandsCarryTheTokensLimit(t *testing.T) {
	s, ctx := newShelf(t, raftfsm.MaxFeature), asPusherOf(t.Context(), "app")
	id, recorder := s.push("app", "1", program), &limitRecorder{Cluster: s.Cluster}
	s.must(s.DeletePackage(ctx, id, byID))
	s.cluster = recorder
	s.must(s.UndeletePackage(ctx, id))
	s.RetryPackage(ctx, id) // the catalog refuses it
	s.must(s.PurgePackage(ctx, id, byID))
	if want := []string{"app", "app", "app"}; !slices.Equal(recorder.products, want) {
		t.Errorf("limits = %q, want %q", recorder.products, want)
	}
}

type limitRecorder struct {
	*clustertest.Cluster
	products []string
}

func (r *limitRecorder) Propose(ctx context.Context, cmd raftfsm.Command) (raftfsm.Result, error) {
	switch c := cmd.(type) {
	case raftfsm.UndeletePackage:
		r.products = append(r.products, c.LimitedTo...)
	case raftfsm.RetryPackage:
		r.products = append(r.products, c.LimitedTo...)
	case raftfsm.PurgePackage:
		r.products = append(r.products, c.LimitedTo...)
	}
	return r.Cluster.Propose(ctx, cmd)
}

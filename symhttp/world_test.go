package symhttp_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/api/health"
	"symkeep/internal/api/upload"
	"symkeep/internal/auth/access"
	"symkeep/internal/auth/audit"
	"symkeep/internal/catalog"
	"symkeep/internal/peerapi"
	"symkeep/internal/serve/deliver"
	"symkeep/internal/store/cab"
	"symkeep/internal/symid"
	"symkeep/symhttp"
	"symkeep/symhttp/apiv1"
)

const (
	clusterID = catalog.ClusterID("7d0c1a52-3f3e-4a39-9a7e-51c3a9b0d001")
	packageID = catalog.PackageID("01JD3ZK8Q2V7M4N5P6R7S8T9W0")
)

// world is everything the servers ask, in memory, with the blobs in real files.
type world struct {
	laterAPIMethods
	laterPeerMethods

	dir string

	mu        sync.Mutex
	deadline  time.Time // of the last commit
	files     map[symid.IndexKey]catalog.Candidate
	locateErr error
	slow      bool            // LocateNow states no miss
	mute      bool            // LocateNow states nothing
	version   uint64          // of files
	looks     int             // of Locate and LocateNow
	reading   func(off int64) // called at each read of a blob; set before the first request
	panics    bool
	openErr   func(n int) error // of the n-th OpenBlob, from 1
	opens     int
	suspects  []catalog.Digest
	remote    bool                      // blobs have no local file
	other     map[catalog.Digest]string // another copy, used once a blob is suspect
	health    []health.Check
	purpose   health.Purpose

	calls    []string // what the API was asked
	callErr  error
	answer   api.Answer // to find
	behind   string
	state    upload.State
	stateErr error
	uploaded bytes.Buffer
	upload   func(u upload.Blob, body io.Reader) (catalog.Receipt, error)
	waiting  chan struct{}

	access    catalog.Access
	accessErr error
	tokens    map[catalog.Digest]catalog.Token
	product   string // of every package
}

func newWorld(t testing.TB) *world {
	return &world{dir: t.TempDir(), files: map[symid.IndexKey]catalog.Candidate{}, other: map[catalog.Digest]string{}}
}

// add packs content and makes it the answer for the keys.
func (w *world) add(t testing.TB, name string, content []byte, keys ...symid.Key) catalog.Candidate {
	t.Helper()
	d := catalog.Digest(sha256.Sum256(content))
	pack(t, w.path(d), name, content)
	c := catalog.Candidate{Package: packageID, Name: name, Digest: d, State: catalog.StateGood}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.version++
	for _, k := range keys {
		w.files[k.Index()] = c
	}
	return c
}

// addAt is add for the file at a path of its package.
func (w *world) addAt(t testing.TB, path string, content []byte, key symid.Key) {
	t.Helper()
	c := w.add(t, symid.BaseName(path), content, key)
	c.Path = path
	w.mu.Lock()
	defer w.mu.Unlock()
	w.files[key.Index()] = c
}

func (w *world) path(d catalog.Digest) string { return filepath.Join(w.dir, d.String()) }

// packs has what pack has made. Many tests want the same files, and packing is slow under
// the race detector.
var packs sync.Map // of func() []byte, by name and digest

// pack writes the packed form of content.
func pack(t testing.TB, path, name string, content []byte) {
	t.Helper()
	id := fmt.Sprintf("%s %x", name, sha256.Sum256(content))
	packed, _ := packs.LoadOrStore(id, sync.OnceValue(func() []byte { return packedForm(t, name, content) }))
	if err := os.WriteFile(path, packed.(func() []byte)(), 0o644); err != nil {
		t.Fatal(err)
	}
}

func packedForm(t testing.TB, name string, content []byte) []byte {
	t.Helper()
	f, err := os.CreateTemp(t.TempDir(), "packed")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	p, err := cab.NewWriter(f, cab.Options{RawSize: int64(len(content)), Name: name})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := p.Write(content); err != nil {
		t.Fatal(err)
	}
	if _, err := p.Close(); err != nil {
		t.Fatal(err)
	}
	b, err := os.ReadFile(f.Name())
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func (w *world) Access() (catalog.Access, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.access, w.accessErr
}

func (w *world) Token(hash catalog.Digest) (catalog.Token, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if t, ok := w.tokens[hash]; ok {
		return t, nil
	}
	return catalog.Token{}, fmt.Errorf("token: %w", catalog.ErrNotFound)
}

func (w *world) Product(context.Context, catalog.PackageID) (string, error) { return w.product, nil }

// grant creates a token and returns its secret.
func (w *world) grant(kind access.Kind, role catalog.Role, products ...string) (secret string) {
	secret = access.NewSecret(kind)
	w.set(func() {
		if w.tokens == nil {
			w.tokens = map[catalog.Digest]catalog.Token{}
		}
		w.tokens[access.Hash(secret)] = catalog.Token{Hash: access.Hash(secret), Debugger: kind == access.Debugger,
			Grant: catalog.Grant{Role: role, Products: products}, Label: "test", Created: time.Now()}
	})
	return secret
}

// session returns the secret of a single sign-on session, which may use every route of its role.
func (w *world) session(role catalog.Role) (secret string) {
	secret = w.grant(access.API, role)
	w.set(func() {
		row := w.tokens[access.Hash(secret)]
		row.Owner = &catalog.TokenOwner{ID: "1", Name: "ada"}
		w.tokens[row.Hash] = row
	})
	return secret
}

func (w *world) ClusterID() catalog.ClusterID { return clusterID }
func (w *world) AppliedIndex() uint64         { return 42 }

func (w *world) Locate(_ context.Context, keys []symid.Key) (catalog.Candidate, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.looks++
	if w.panics {
		panic("locator broke")
	}
	if w.locateErr != nil {
		return catalog.Candidate{}, w.locateErr
	}
	for _, k := range keys {
		if c, ok := w.files[k.Index()]; ok {
			return c, nil
		}
	}
	return catalog.Candidate{}, fmt.Errorf("key %v: %w", keys, catalog.ErrNotFound)
}

func (w *world) LocateNow(keys []symid.Key) (catalog.Candidate, error) {
	c, err := w.Locate(context.Background(), keys)
	if w.mute || errors.Is(err, catalog.ErrNotFound) && w.slow {
		return c, catalog.ErrUnavailable
	}
	if errors.Is(err, catalog.ErrNotFound) {
		err = catalog.ErrNotFound
	}
	return c, err
}

// LocateNowWithin leaves limited requests to Locate, which gets the scope in its context.
func (w *world) LocateNowWithin(catalog.Scope, []symid.Key) (catalog.Candidate, error) {
	return catalog.Candidate{}, catalog.ErrUnavailable
}

func (w *world) HasNoLogins() bool { return false }

func (w *world) Version() uint64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.version
}

func (w *world) StillMissing(version uint64) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return !w.slow && version == w.version
}

// file is a copy on this node, or one that pretends to be far away.
type file struct {
	f    *os.File
	size int64
	far  bool
	read func(off int64)
}

func openBlob(path string, local bool) (deliver.Blob, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", err, catalog.ErrNotFound)
	}
	fi, err := f.Stat()
	if err != nil {
		return nil, err
	}
	return &file{f: f, size: fi.Size(), far: !local}, nil
}

func (b *file) ReadAt(p []byte, off int64) (int, error) {
	if b.read != nil {
		b.read(off)
	}
	return b.f.ReadAt(p, off)
}

func (b *file) Close() error { return b.f.Close() }
func (b *file) Size() int64  { return b.size }

func (b *file) File() *os.File {
	if b.far {
		return nil
	}
	return b.f
}

func (w *world) OpenBlob(_ context.Context, d catalog.Digest) (deliver.Blob, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.opens++
	if w.openErr != nil {
		if err := w.openErr(w.opens); err != nil {
			return nil, err
		}
	}
	path := w.path(d)
	if len(w.suspects) > 0 && w.other[d] != "" {
		path = w.other[d]
	}
	b, err := openBlob(path, !w.remote)
	if err == nil {
		b.(*file).read = w.reading
	}
	return b, err
}

func (w *world) Suspect(d catalog.Digest, _ error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.suspects = append(w.suspects, d)
}

func (w *world) Live(context.Context) []health.Check { return w.checks("") }

func (w *world) Ready(_ context.Context, p health.Purpose) []health.Check { return w.checks(p) }

func (w *world) checks(p health.Purpose) []health.Check {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.purpose = p
	return w.health
}

// called notes a call and returns the error the test wants.
func (w *world) called(format string, args ...any) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.calls = append(w.calls, fmt.Sprintf(format, args...))
	return w.callErr
}

// suspected returns the digests that were reported.
func (w *world) suspected() []catalog.Digest {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.suspects)
}

// every returns every call so far.
func (w *world) every() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.calls)
}

// last returns the last call.
func (w *world) last() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.calls) == 0 {
		return ""
	}
	return w.calls[len(w.calls)-1]
}

func (w *world) set(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.version++
	f()
}

func (w *world) OpenPackage(_ context.Context, r api.OpenRequest) (api.OpenResponse, error) {
	return api.OpenResponse{Package: packageID, State: catalog.StateOpen, ClusterID: clusterID, Index: 7}, w.called("open %s %s %s", r.IdempotencyKey, r.Product, r.Version)
}

func (w *world) AddFiles(_ context.Context, id catalog.PackageID, r api.AddFilesRequest) (api.AddFilesResponse, error) {
	return api.AddFilesResponse{Lacking: []catalog.Digest{{1}}}, w.called("add %s %d %d", id, r.First, len(r.Files))
}

func (w *world) CommitPackage(ctx context.Context, id catalog.PackageID, r api.CommitRequest) (api.CommitResponse, error) {
	w.set(func() { w.deadline, _ = ctx.Deadline() })
	return api.CommitResponse{State: catalog.StateCommitted, Index: 9}, w.called("commit %s %d", id, r.Files)
}

func (w *world) RenewLease(_ context.Context, id catalog.PackageID) error {
	return w.called("lease %s", id)
}

func (w *world) UploadState(_ context.Context, u upload.Blob) (upload.State, error) {
	err := w.called("state %s %s", u.Package, u.Digest)
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.state, errors.Join(err, w.stateErr)
}

func (w *world) Upload(_ context.Context, u upload.Blob, body io.Reader) (catalog.Receipt, error) {
	w.called("upload %s %s %d+%d of %d", u.Package, u.Digest, u.Offset, u.Size, u.Length)
	if w.upload != nil {
		return w.upload(u, body)
	}
	w.uploaded.Reset()
	_, err := w.uploaded.ReadFrom(body)
	return catalog.Receipt{Digest: u.Digest, RawSize: u.Length, Holders: []catalog.NodeID{"n1", "n2"}}, err
}

func (w *world) FindParts(_ context.Context, p upload.Part) (upload.Progress, error) {
	return upload.Progress{}, w.called("find parts %s %s", p.Package, p.Digest)
}

func (w *world) AddPart(_ context.Context, p upload.Part, body []byte) (upload.Progress, error) {
	return upload.Progress{}, w.called("part %s %s %d+%d", p.Package, p.Digest, p.Offset, len(body))
}

func (w *world) AddBatch(_ context.Context, b upload.Batch) (upload.BatchResult, error) {
	return upload.BatchResult{}, w.called("batch %s %d", b.Package, len(b.Body))
}

func (w *world) ArchiveState(_ context.Context, a upload.Archive) error {
	err := w.called("archive state %s %s", a.Package, a.Name)
	w.mu.Lock()
	defer w.mu.Unlock()
	return errors.Join(err, w.stateErr)
}

func (w *world) AddArchive(_ context.Context, a upload.Archive, body io.Reader) (api.ArchiveResponse, error) {
	err := w.called("archive %s %s of %d", a.Package, a.Name, a.Size)
	w.uploaded.Reset()
	_, rerr := w.uploaded.ReadFrom(body)
	return api.ArchiveResponse{Package: a.Package, Files: 3, Added: 2, Ignored: 1}, errors.Join(err, rerr)
}

func (w *world) PackageStatus(ctx context.Context, id catalog.PackageID, wait time.Duration) (api.PackageStatus, error) {
	err := w.called("status %s %v", id, wait)
	if w.waiting != nil && wait > 0 {
		close(w.waiting)
		<-ctx.Done()
	}
	return api.PackageStatus{Package: catalog.Package{ID: id, State: catalog.StateCommitted}}, err
}

func (w *world) ListPackages(_ context.Context, q api.PackagesQuery) (api.PackagesPage, error) {
	period := ""
	if !q.Since.IsZero() {
		period = fmt.Sprintf(" by %s from %s to %s", q.By, q.Since.Format(time.RFC3339), q.Until.Format(time.RFC3339))
	}
	return api.PackagesPage{Packages: []catalog.Package{{ID: packageID}}}, w.called("list %s %s %v %s %s %d%s", q.Product, q.Version, q.Labels, q.State, q.Before, q.Limit, period)
}

func (w *world) Statistics(context.Context) (api.Statistics, error) {
	return api.Statistics{}, w.called("statistics")
}

func (w *world) Usage(context.Context) (api.Usage, error) { return api.Usage{}, w.called("usage") }

func (w *world) ListModules(_ context.Context, q api.SearchQuery) (api.ModuleNames, error) {
	return api.ModuleNames{}, w.called("modules %s %d", q.Text, q.Limit)
}

func (w *world) SearchFiles(_ context.Context, q api.SearchQuery) (api.FileMatches, error) {
	return api.FileMatches{}, w.called("search %s %d", q.Text, q.Limit)
}

func (w *world) ShowModule(_ context.Context, q api.ModuleQuery) (api.ModulePage, error) {
	return api.ModulePage{}, w.called("module %s %s %d", q.Name, q.Before, q.Limit)
}

func (w *world) ListFiles(_ context.Context, id catalog.PackageID, after, limit int) (api.FilesPage, error) {
	return api.FilesPage{Files: []catalog.File{{No: 3, Path: "a/b.pdb"}}}, w.called("files %s %d %d", id, after, limit)
}

func (w *world) FindKeys(_ context.Context, queries []api.FindQuery) ([]api.FindResponse, error) {
	var answers []api.FindResponse
	said := "find"
	for _, q := range queries {
		answers = append(answers, api.FindResponse{Query: q.Q, Answer: w.answer, Behind: w.behind})
		said += " " + q.Q + q.Name
	}
	return answers, w.called("%s", said)
}

func (w *world) PlanPackages(_ context.Context, r api.PlanRequest) (api.PackagesPlan, error) {
	return api.PackagesPlan{Freed: 7}, w.called("plan %s %s %d", r.Change, r.Query.Product, r.Query.LargerThan)
}

func (w *world) DeletePackage(_ context.Context, id catalog.PackageID, r api.DeleteRequest) error {
	return w.called("delete %s %s", id, r.Reason)
}

func (w *world) UndeletePackage(_ context.Context, id catalog.PackageID) error {
	return w.called("undelete %s", id)
}

func (w *world) DiscardPackage(_ context.Context, id catalog.PackageID, r api.DeleteRequest) error {
	return w.called("discard %s %s", id, r.Reason)
}

func (w *world) RetryPackage(_ context.Context, id catalog.PackageID) error {
	return w.called("retry %s", id)
}

func (w *world) ClusterStatus(context.Context) (api.ClusterStatus, error) {
	return api.ClusterStatus{ClusterID: clusterID, Healthy: true}, w.called("cluster")
}

func (w *world) CountCopies(context.Context) (api.RunningCopies, error) {
	return api.RunningCopies{}, w.called("copies")
}

func (w *world) ClientSettings(context.Context) (api.ClientSettings, error) {
	return api.ClientSettings{}, w.called("connect")
}

func (w *world) JoinCluster(_ context.Context, r api.ClusterJoinRequest) error {
	return w.called("join %v", r.Addrs)
}

func (w *world) LeaveCluster(context.Context) error { return w.called("leave") }

func (w *world) RemoveMember(_ context.Context, r api.NodeRequest) error {
	return w.called("remove %s %v", r.Node, r.Force)
}

func (w *world) DrainMember(_ context.Context, r api.NodeRequest) error {
	return w.called("drain %s %v", r.Node, r.Undo)
}

func (w *world) MaintainMember(_ context.Context, r api.NodeRequest) error {
	return w.called("maintenance %s %v %v", r.Node, r.For, r.Undo)
}

func (w *world) TransferLeader(_ context.Context, r api.NodeRequest) error {
	return w.called("transfer %q", r.Node)
}

func (w *world) CheckCluster(context.Context) (api.CheckReport, error) {
	return api.CheckReport{OK: true}, w.called("check")
}

func (w *world) PinPackage(_ context.Context, id catalog.PackageID, r api.DeleteRequest) error {
	return w.called("pin %s %q", id, r.Reason)
}

func (w *world) UnpinPackage(_ context.Context, id catalog.PackageID, _ api.DeleteRequest) error {
	return w.called("unpin %s", id)
}

func (w *world) PackagePlatforms(catalog.Package) ([]string, error) { return nil, nil }

func (w *world) PackageProtection(context.Context, catalog.PackageID) (*api.Protection, error) {
	return nil, nil
}

func (w *world) PackageFailure(_ context.Context, p catalog.Package) (catalog.FailureState, error) {
	return p.Failure, nil
}

func (w *world) PurgePackage(_ context.Context, id catalog.PackageID, r api.DeleteRequest) error {
	return w.called("purge %s %q", id, r.Reason)
}

func (w *world) ShowRetentionTags(context.Context) (api.RetentionTags, error) {
	return api.RetentionTags{}, nil
}

func (w *world) ShowRetention(context.Context) (api.Retention, error) {
	return api.Retention{}, w.called("retention")
}

func (w *world) SetRetention(_ context.Context, r api.RetentionRequest) (api.Retention, error) {
	return api.Retention{Rules: *r.Rules}, w.called("set retention %q", *r.Rules)
}

func (w *world) PreviewRetention(_ context.Context, r api.RetentionRequest) (api.RetentionPreview, error) {
	return api.RetentionPreview{Delete: r.Limit}, w.called("preview %d", r.Limit)
}

func (w *world) AuditLog(_ context.Context, q api.AuditQuery) (api.AuditPage, error) {
	return api.AuditPage{Entries: []audit.Entry{}}, w.called("audit %d", q.Limit)
}

func (w *world) OwnAuditLog(q api.AuditQuery) ([]audit.Entry, error) {
	return []audit.Entry{}, w.called("own audit %d", q.Limit)
}

func (w *world) ClearAlarms(_ context.Context, r api.AlarmRequest) error {
	return w.called("clear %s %s", r.Node, r.Code)
}

func (w *world) PlanLayout(_ context.Context, r api.LayoutRequest) (api.LayoutPlan, error) {
	return api.LayoutPlan{Base: 4}, w.called("plan %v %d", r.Weights, r.Replicas)
}

func (w *world) ApplyLayout(_ context.Context, r api.LayoutRequest) (api.LayoutPlan, error) {
	return api.LayoutPlan{Base: 5}, w.called("apply %v on %d", r.Weights, r.Base)
}

func (w *world) ReplStatus(context.Context) (api.ReplResponse, error) {
	return api.ReplResponse{Paused: true}, w.called("repl")
}

func (w *world) SetRepl(_ context.Context, r api.ReplRequest) (api.ReplResponse, error) {
	return api.ReplResponse{}, w.called("set repl %v %v %v", *r.Paused, r.Scrub, r.Nodes)
}

func (w *world) FeatureStatus(context.Context) (api.FeatureStatus, error) {
	return api.FeatureStatus{Level: 1}, w.called("feature")
}

func (w *world) RaiseFeature(_ context.Context, r api.FeatureRequest) (api.FeatureStatus, error) {
	return api.FeatureStatus{Level: r.Level}, w.called("raise %d", r.Level)
}

func (w *world) ChangeKeys(_ context.Context, r api.KeysRequest) (api.KeysProgress, error) {
	return api.KeysProgress{Done: true}, w.called("keys %s", r.Goal)
}

func (w *world) TakeKeys(_ context.Context, r peerapi.KeysChange) error {
	return w.called("take keys %s from %s", r.Keys, r.From)
}

func (w *world) StepKeys(_ context.Context, r api.KeysRequest) (api.KeysProgress, error) {
	return api.KeysProgress{Done: true}, w.called("step keys %s", r.Goal)
}

func (w *world) ShowMail(context.Context) (api.ClusterMail, error) {
	return api.ClusterMail{}, w.called("mail")
}

func (w *world) SetMail(_ context.Context, r api.MailRequest) (api.ClusterMail, error) {
	return api.ClusterMail{}, w.called("set mail %v %v", r.From, *r.To)
}

func (w *world) ListUpstreams(context.Context) (api.Upstreams, error) {
	return api.Upstreams{}, w.called("upstreams")
}

func (w *world) AddUpstream(_ context.Context, r api.AddUpstreamRequest) (api.Upstreams, error) {
	return api.Upstreams{}, w.called("add upstream %s %v %t", r.Name, r.Never, r.Replace)
}

func (w *world) RemoveUpstream(_ context.Context, r api.RemoveUpstreamRequest) (api.Upstreams, error) {
	return api.Upstreams{}, w.called("remove upstream %s", r.Name)
}

func (w *world) ChangePublicNames(_ context.Context, r api.PublicNamesRequest) (api.Upstreams, error) {
	return api.Upstreams{}, w.called("public names %v %v", r.Add, r.Remove)
}

func (w *world) TestUpstreams(_ context.Context, r api.TestUpstreamsRequest) (api.UpstreamTests, error) {
	return api.UpstreamTests{}, w.called("test upstream %s", r.Name)
}

func (w *world) ShowNotifyRules(context.Context) (api.NotifyRules, error) {
	return api.NotifyRules{}, w.called("notify rules")
}

func (w *world) SetNotifyRule(_ context.Context, r catalog.NotifyRule) (api.NotifyRules, error) {
	return api.NotifyRules{}, w.called("set notify rule %s %v", r.Name, r.To)
}

func (w *world) RemoveNotifyRule(_ context.Context, r api.RemoveNotifyRuleRequest) (api.NotifyRules, error) {
	return api.NotifyRules{}, w.called("remove notify rule %s", r.Name)
}

func (w *world) NotifyQueue(_ context.Context, limit int) (api.NotifyQueue, error) {
	return api.NotifyQueue{}, w.called("notify queue %d", limit)
}

func (w *world) RetryNotices(_ context.Context, r api.NotifyRetryRequest) (api.NotifyRetryResponse, error) {
	return api.NotifyRetryResponse{}, w.called("retry notices %v", r.IDs)
}

func (w *world) TestNotify(_ context.Context, r api.NotifyTestRequest) (api.NotifyTestResponse, error) {
	return api.NotifyTestResponse{}, w.called("test notify %s", r.Rule)
}

func (w *world) ShowPolicy(context.Context) (api.ClusterPolicy, error) {
	return api.ClusterPolicy{Deny: []string{"PDB-AGE"}}, w.called("policy")
}

func (w *world) SetPolicy(_ context.Context, r api.PolicyRequest) (api.ClusterPolicy, error) {
	return api.ClusterPolicy{}, w.called("set policy %v %v", *r.Allow, r.Deny)
}

func (w *world) ShowAccess(context.Context) (api.ClusterAccess, error) {
	return api.ClusterAccess{}, w.called("access")
}

func (w *world) SetAccess(_ context.Context, r api.AccessRequest) (api.ClusterAccess, error) {
	return api.ClusterAccess{}, w.called("set access %+v", r)
}

func (w *world) ListTokens(context.Context) (api.TokensResponse, error) {
	return api.TokensResponse{}, w.called("tokens")
}

func (w *world) CreateToken(_ context.Context, r api.TokenRequest) (api.TokenResponse, error) {
	return api.TokenResponse{Secret: access.NewSecret(access.API), Token: api.Token{ID: "3fa90c11d2e4"}}, w.called("create token %s %s", r.Role, r.Label)
}

func (w *world) RevokeTokens(_ context.Context, r api.RevokeRequest) (api.RevokeResponse, error) {
	return api.RevokeResponse{}, w.called("revoke %s", r.Tokens)
}

func (w *world) ListJobRules(context.Context) (api.JobRules, error) {
	return api.JobRules{}, w.called("job rules")
}

func (w *world) AddJobRule(_ context.Context, r api.JobRule) (api.JobRule, error) {
	return r, w.called("add job rule %s %v", r.Issuer, r.Claims)
}

func (w *world) RemoveJobRule(_ context.Context, r api.RemoveJobRuleRequest) (api.JobRule, error) {
	return api.JobRule{}, w.called("remove job rule %s", r.ID)
}

func (w *world) ExchangeToken(_ context.Context, r api.ExchangeRequest) (api.ExchangeResponse, error) {
	return api.ExchangeResponse{}, w.called("exchange %s", r.IDToken)
}

func (w *world) CheckNode(_ context.Context, ask []catalog.NodeID) (peerapi.Check, error) {
	return peerapi.Check{NowMS: 8}, w.called("check node %s", ask)
}

func (w *world) ScrubNow(context.Context) error { return w.called("scrub") }

func (w *world) HandOver(_ context.Context, to catalog.NodeID) error {
	return w.called("hand over %q", to)
}

func (w *world) RaiseLevel(_ context.Context, level int) error { return w.called("level %d", level) }

func (w *world) Propose(_ context.Context, command []byte, base catalog.Revision) ([]byte, error) {
	return []byte(`{"ok":true}`), w.called("propose %x%s", command, base)
}

func (w *world) ReadIndex(context.Context) (uint64, error) { return 17, w.called("read-index") }

func (w *world) LookupKeys(_ context.Context, keys []symid.IndexKey) (peerapi.LookupResponse, error) {
	return peerapi.LookupResponse{Index: 5, Candidates: []catalog.Candidate{{Name: "a"}}}, w.called("lookup %x", keys)
}

func (w *world) ListMissing(_ context.Context, q api.MissingQuery) (api.MissingSymbols, error) {
	return api.MissingSymbols{}, w.called("missing %s %s %s %d %t", q.Name, q.Since.Format(time.DateOnly), q.Until.Format(time.DateOnly), q.Limit, q.Ignored)
}

func (w *world) IgnoreModules(_ context.Context, r api.IgnoreRequest) (api.IgnoredModules, error) {
	return api.IgnoredModules{}, w.called("ignore %v, not %v", r.Add, r.Remove)
}

func (w *world) PeerMisses(context.Context) (peerapi.Misses, error) {
	return peerapi.Misses{}, w.called("misses")
}

func (w *world) PeerStatus(context.Context) (peerapi.Status, error) {
	return peerapi.Status{Name: "n1", Term: 3}, w.called("peer status")
}

func (w *world) MemberLeaves(_ context.Context, d peerapi.Departure) error {
	return w.called("leaves %s unless needed %t", d.Node, d.UnlessNeeded)
}

func (w *world) OpenCopy(_ context.Context, d catalog.Digest) (deliver.Blob, error) {
	return openBlob(w.path(d), true)
}

func (w *world) HaveCopies(_ context.Context, ds []catalog.Digest) ([]*catalog.Packed, error) {
	have := make([]*catalog.Packed, len(ds))
	have[0] = &catalog.Packed{Size: 5, Container: catalog.ContainerCab}
	return have, w.called("have %d", len(ds))
}

func (w *world) FetchCopy(_ context.Context, d catalog.Digest, r peerapi.FetchRequest) error {
	return w.called("fetch %s from %s", d, r.Source)
}

func (w *world) StoreCopies(_ context.Context, body []byte) ([]*catalog.Packed, error) {
	return nil, w.called("store copies %d", len(body))
}

func (w *world) AdmitMember(_ context.Context, r peerapi.JoinRequest) (peerapi.JoinResponse, error) {
	return peerapi.JoinResponse{ClusterID: clusterID, Leader: "n1"}, w.called("admit %s", r.Member.Name)
}

// testLog shows the server's log of a failed test.
func testLog(t testing.TB) *slog.Logger {
	return slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelDebug}))
}

func testConfig() symhttp.Config {
	cfg := symhttp.DefaultConfig("n1")
	cfg.Version = "test"
	cfg.ReachTimeout = hangLimit / 2 // a test that waits for this limit runs in virtual time
	cfg.DrainTimeout = 5 * time.Second
	return cfg
}

func (w *world) OpenBackup(context.Context) (apiv1.BackupFile, error) {
	if err := w.called("backup"); err != nil {
		return nil, err
	}
	return nil, fmt.Errorf("backup: %w", catalog.ErrUnavailable)
}

func (w *world) BlobStates(_ context.Context, ds []catalog.Digest) ([]api.BlobState, error) {
	return make([]api.BlobState, len(ds)), w.called("states of %d", len(ds))
}

// start runs the public server on a free port until the test ends.
func start(t testing.TB, cfg symhttp.Config, p public) (addr string) {
	t.Helper()
	return startAt(t, cfg, p, listen(t))
}

func startAt(t testing.TB, cfg symhttp.Config, p public, ln net.Listener) (addr string) {
	t.Helper()
	s, err := newPublic(cfg, p)
	if err != nil {
		t.Fatal(err)
	}
	addr, stop := run(t, s, ln)
	t.Cleanup(func() {
		if err := stop(); err != nil {
			t.Errorf("Run = %v, want nil", err)
		}
	})
	return addr
}

// run runs a server; stop asks it to end and returns what Run returned.
func run(t testing.TB, s *symhttp.Server, ln net.Listener) (addr string, stop func() error) {
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- s.Run(ctx, ln) }()
	stop = sync.OnceValue(func() error {
		cancel()
		return <-ended
	})
	t.Cleanup(func() { stop() })
	return ln.Addr().String(), stop
}

// damage overwrites some bytes of a file, at an offset from its end if that is negative.
func damage(t testing.TB, path string, off int64) {
	t.Helper()
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if off < 0 {
		fi, err := f.Stat()
		if err != nil {
			t.Fatal(err)
		}
		off += fi.Size()
	}
	if _, err := f.WriteAt([]byte("damage"), off); err != nil {
		t.Fatal(err)
	}
}

// noise returns n bytes that shrink to about half.
func noise(n int, seed uint64) []byte {
	r := rand.NewPCG(seed, 1)
	b := make([]byte, n+7)
	for i := 0; i < n; i += 8 {
		binary.LittleEndian.PutUint64(b[i:], r.Uint64()&0x0f0f0f0f0f0f0f0f)
	}
	return b[:n:n]
}

func (w *world) Metadata(_ context.Context, key, value string) (api.Metadata, error) {
	if key != "buildid" {
		return api.Metadata{}, catalog.ErrInvalid
	}
	return api.Metadata{Results: []api.MetadataFile{{Type: "executable", BuildID: value, File: "/usr/bin/ls"}}, Complete: true}, nil
}

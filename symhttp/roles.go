package symhttp

import (
	"context"
	"io"
	"net/netip"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/audit"
	"symkeep/internal/catalog"
	"symkeep/internal/deliver"
	"symkeep/internal/health"
	"symkeep/internal/peerapi"
	"symkeep/internal/symid"
	"symkeep/internal/upload"
)

// A Node is what the public server asks.
type Node interface {
	Self
	Gate
	Health
	Locator
	Blobs
	Ingest
	Uploads
	Archives
	Packages
	FileReader
	Watcher
	Missing
	Keeper
	Retention
	Cluster
	Operator
	Layouts
	Tuning
	Notifications
	Policies
	JobRules
	Backups
	Doorkeeper
}

// A Member is what other members ask, by the peer server.
type Member interface {
	Self
	Consensus
	Copies
	Orders
	// AdmitMember lets a node into the cluster.
	AdmitMember(ctx context.Context, r peerapi.JoinRequest) (peerapi.JoinResponse, error)
}

// Self tells who answers. Both may change while the server runs.
type Self interface {
	// ClusterID is empty before the node has a cluster.
	ClusterID() catalog.ClusterID
	// AppliedIndex is the log index that local reads reflect.
	AppliedIndex() uint64
}

// A Locator resolves keys to the file that is served for them.
type Locator interface {
	// Locate returns the served candidate of the first key that has one. An error
	// that wraps catalog.ErrNotFound is a miss the cluster stands for. Any other
	// says that nobody can tell now: the connection is reset.
	Locate(ctx context.Context, keys []symid.Key) (catalog.Candidate, error)
	// LocateNow is Locate without waiting for anybody. Any error but
	// catalog.ErrNotFound itself says that Locate may know better.
	LocateNow(keys []symid.Key) (catalog.Candidate, error)
	// Version names the state of the catalog that LocateNow looks at: while it stays
	// the same, so does the file that is served for a key.
	Version() uint64
	// StillMissing reports whether a miss that LocateNow stated at a version can be
	// stated now without another look.
	StillMissing(version uint64) bool
	// Metadata answers the query of that name of debuginfod clients. A key or value that they do
	// not send is an ErrInvalid.
	Metadata(ctx context.Context, key, value string) (api.Metadata, error)
}

// What a node gives to make answers from.
type (
	Blobs      = deliver.Blobs
	Blob       = deliver.Blob
	Distruster = deliver.Distruster
)

// Ingest takes packages from agents.
type Ingest interface {
	OpenPackage(ctx context.Context, r api.OpenRequest) (api.OpenResponse, error)
	AddFiles(ctx context.Context, id catalog.PackageID, r api.AddFilesRequest) (api.AddFilesResponse, error)
	CommitPackage(ctx context.Context, id catalog.PackageID, r api.CommitRequest) (api.CommitResponse, error)
	RenewLease(ctx context.Context, id catalog.PackageID) error
}

// Uploads stages, packs and replicates the raw bytes of blobs.
type Uploads interface {
	// UploadState returns how much of the blob is acknowledged. It is asked before
	// the body is read: catalog.ErrNotFound or ErrConflict when the package does
	// not take the blob, ErrFull when the disk does not.
	UploadState(ctx context.Context, u upload.Blob) (upload.State, error)
	// Upload appends body, u.Size bytes, at u.Offset. It returns once W members
	// hold the blob. Bytes that arrived before an error stay acknowledged. An
	// offset that is not the acknowledged one is an *upload.OffsetError, unless u.Anew.
	Upload(ctx context.Context, u upload.Blob, body io.Reader) (catalog.Receipt, error)
}

// Archives takes files of packages out of archives.
type Archives interface {
	// ArchiveState is asked before the body is read: nil if AddArchive would take
	// it now, else errors as of UploadState.
	ArchiveState(ctx context.Context, a upload.Archive) error
	// AddArchive reads body, a.Size bytes, and makes its members of use files of
	// the package; all of them or none. What is wrong with the archive wraps
	// catalog.ErrInvalid. Repeating it changes nothing.
	AddArchive(ctx context.Context, a upload.Archive, body io.Reader) (api.ArchiveResponse, error)
}

// Packages shows packages to people and agents.
type Packages interface {
	// PackageStatus holds the answer for up to wait, or until ctx ends, while there
	// is no verdict. The end of ctx is no error: the state as it is comes back.
	PackageStatus(ctx context.Context, id catalog.PackageID, wait time.Duration) (api.PackageStatus, error)
	ListPackages(ctx context.Context, q api.PackagesQuery) (api.PackagesPage, error)
	// PlanPackages selects packages for a change, and changes nothing.
	PlanPackages(ctx context.Context, r api.PlanRequest) (api.PackagesPlan, error)
	// Statistics returns sums over all packages, which may be some minutes old.
	Statistics(ctx context.Context) (api.Statistics, error)
	// Usage returns what takes space on the disks, which may be some minutes old, too.
	Usage(ctx context.Context) (api.Usage, error)
	// ListModules returns names of files that begin with a prefix, and ShowModule the files with a name.
	ListModules(ctx context.Context, prefix string, limit int) (api.ModuleNames, error)
	ShowModule(ctx context.Context, q api.ModuleQuery) (api.ModulePage, error)
	ListFiles(ctx context.Context, id catalog.PackageID, after, limit int) (api.FilesPage, error)
	// FindKeys answers each query in turn; one that is none fails them all.
	FindKeys(ctx context.Context, queries []api.FindQuery) ([]api.FindResponse, error)
}

// Keeper changes what people may change of a package.
type Keeper interface {
	DeletePackage(ctx context.Context, id catalog.PackageID, r api.DeleteRequest) error
	UndeletePackage(ctx context.Context, id catalog.PackageID) error
	RetryPackage(ctx context.Context, id catalog.PackageID) error
	// PinPackage keeps a package from being deleted until UnpinPackage.
	PinPackage(ctx context.Context, id catalog.PackageID, r api.DeleteRequest) error
	UnpinPackage(ctx context.Context, id catalog.PackageID) error
	// PurgePackage deletes a package that nobody can bring back.
	PurgePackage(ctx context.Context, id catalog.PackageID, r api.DeleteRequest) error
}

// Retention shows and changes how long packages are kept.
type Retention interface {
	ShowRetention(ctx context.Context) (api.Retention, error)
	SetRetention(ctx context.Context, r api.RetentionRequest) (api.Retention, error)
	// PreviewRetention changes nothing.
	PreviewRetention(ctx context.Context, r api.RetentionRequest) (api.RetentionPreview, error)
}

// Cluster shows and changes the membership.
type Cluster interface {
	ClusterStatus(ctx context.Context) (api.ClusterStatus, error)
	JoinCluster(ctx context.Context, r api.ClusterJoinRequest) error
	LeaveCluster(ctx context.Context) error
	RemoveMember(ctx context.Context, r api.NodeRequest) error
	DrainMember(ctx context.Context, r api.NodeRequest) error
}

// Operator is what an operator asks of a cluster beside its membership.
type Operator interface {
	// MaintainMember announces that a member will be away, or takes that back.
	MaintainMember(ctx context.Context, r api.NodeRequest) error
	// TransferLeader returns once another node leads: the named one if any is.
	TransferLeader(ctx context.Context, r api.NodeRequest) error
	// CheckCluster looks for what would go wrong next.
	CheckCluster(ctx context.Context) (api.CheckReport, error)
	ClearAlarms(ctx context.Context, r api.AlarmRequest) error
	// AuditLog returns at most limit entries of all members, the newest first.
	AuditLog(ctx context.Context, limit int) (api.AuditPage, error)
}

// Layouts shows and changes where copies belong.
type Layouts interface {
	// PlanLayout changes nothing; the zero request describes the present layout.
	PlanLayout(ctx context.Context, r api.LayoutRequest) (api.LayoutPlan, error)
	// ApplyLayout changes weights and the number of replicas. An error that wraps
	// catalog.ErrConflict says that the layout is not the one planned on.
	ApplyLayout(ctx context.Context, r api.LayoutRequest) (api.LayoutPlan, error)
}

// Tuning shows and changes how the cluster works in the background, and what its
// members may say to each other.
type Tuning interface {
	ReplStatus(ctx context.Context) (api.ReplResponse, error)
	SetRepl(ctx context.Context, r api.ReplRequest) (api.ReplResponse, error)
	FeatureStatus(ctx context.Context) (api.FeatureStatus, error)
	RaiseFeature(ctx context.Context, r api.FeatureRequest) (api.FeatureStatus, error)
	// ChangeKeys does the next step of a change of the cluster key.
	ChangeKeys(ctx context.Context, r api.KeysRequest) (api.KeysProgress, error)
	ShowMail(ctx context.Context) (api.ClusterMail, error)
	// SetMail wants mail addresses, else catalog.ErrInvalid.
	SetMail(ctx context.Context, r api.MailRequest) (api.ClusterMail, error)
}

// Notifications shows and changes who is told of packages, and what waits to be sent.
type Notifications interface {
	ShowNotifyRules(ctx context.Context) (api.NotifyRules, error)
	SetNotifyRule(ctx context.Context, r catalog.NotifyRule) (api.NotifyRules, error)
	RemoveNotifyRule(ctx context.Context, r api.RemoveNotifyRuleRequest) (api.NotifyRules, error)
	NotifyQueue(ctx context.Context) (api.NotifyQueue, error)
	RetryNotices(ctx context.Context, r api.NotifyRetryRequest) (api.NotifyRetryResponse, error)
	// TestNotify sends from this node, whether it leads or not.
	TestNotify(ctx context.Context, r api.NotifyTestRequest) (api.NotifyTestResponse, error)
}

// Policies shows and changes how findings are weighed in every package.
type Policies interface {
	ShowPolicy(ctx context.Context) (api.ClusterPolicy, error)
	// SetPolicy wants codes that exist and may be allowed, else catalog.ErrInvalid.
	SetPolicy(ctx context.Context, r api.PolicyRequest) (api.ClusterPolicy, error)
}

// Doorkeeper shows and changes who may send requests.
type Doorkeeper interface {
	ShowAccess(ctx context.Context) (api.ClusterAccess, error)
	// SetAccess does not close the API while no operator has a token: catalog.ErrConflict.
	SetAccess(ctx context.Context, r api.AccessRequest) (api.ClusterAccess, error)
	ListTokens(ctx context.Context) (api.TokensResponse, error)
	CreateToken(ctx context.Context, r api.TokenRequest) (api.TokenResponse, error)
	RevokeTokens(ctx context.Context, r api.RevokeRequest) (api.RevokeResponse, error)
}

// JobRules decides which CI jobs get in without a stored secret.
type JobRules interface {
	ListJobRules(ctx context.Context) (api.JobRules, error)
	AddJobRule(ctx context.Context, r api.JobRule) (api.JobRule, error)
	RemoveJobRule(ctx context.Context, r api.RemoveJobRuleRequest) (api.JobRule, error)
	// ExchangeToken answers anybody. The error wraps api.ErrRefused unless a rule accepts the job.
	ExchangeToken(ctx context.Context, r api.ExchangeRequest) (api.ExchangeResponse, error)
}

// Health tells whether the node works. Both return one Check per thing looked at
// and must not block for more than a moment.
type Health interface {
	Live(ctx context.Context) []health.Check
	Ready(ctx context.Context, p health.Purpose) []health.Check
}

// Consensus is what members ask a node about the log.
type Consensus interface {
	// Propose hands an encoded command to the log and returns its encoded result.
	// api.ErrNotLeader when this node does not lead. It does not forward.
	Propose(ctx context.Context, command []byte) ([]byte, error)
	ReadIndex(ctx context.Context) (uint64, error)
	// LookupKeys answers only as a leader or under a negative lease.
	LookupKeys(ctx context.Context, keys []symid.IndexKey) (peerapi.LookupResponse, error)
	PeerStatus(ctx context.Context) (peerapi.Status, error)
	// MemberLeaves removes a member. api.ErrNotLeader when this node does not lead.
	MemberLeaves(ctx context.Context, d peerapi.Departure) error
	// PeerMisses returns what debuggers asked this node for in vain.
	PeerMisses(ctx context.Context) (peerapi.Misses, error)
}

// Orders is what members ask a node to do or to find out for an operator.
type Orders interface {
	// CheckNode says how this node is, and whether it reaches the named members.
	CheckNode(ctx context.Context, ask []catalog.NodeID) (peerapi.Check, error)
	// OwnAuditLog returns at most limit entries of this node, the newest first.
	OwnAuditLog(limit int) ([]audit.Entry, error)
	// OwnRequests returns the latest requests of debuggers from an address to this node, and remembers further ones for a while.
	OwnRequests(from netip.Addr) []api.DebuggerRequest
	// ScrubNow begins to verify every copy of this node, and does not wait for it.
	ScrubNow(ctx context.Context) error
	// HandOver makes another voter lead, any if to is empty. api.ErrNotLeader when
	// this node does not lead.
	HandOver(ctx context.Context, to catalog.NodeID) error
	// RaiseLevel raises the feature level. api.ErrNotLeader when this node does not
	// lead.
	RaiseLevel(ctx context.Context, level int) error
	// TakeKeys gives this node other keys. catalog.ErrConflict if it has not those that the leader thinks.
	TakeKeys(ctx context.Context, r peerapi.KeysChange) error
	// StepKeys does the next step of a change of the cluster key. api.ErrNotLeader when this node does not lead.
	StepKeys(ctx context.Context, r api.KeysRequest) (api.KeysProgress, error)
}

// Copies is what members ask a node about its own blobs.
type Copies interface {
	// OpenCopy opens a local, not quarantined copy, else catalog.ErrNotFound.
	OpenCopy(ctx context.Context, d catalog.Digest) (Blob, error)
	// HaveCopies returns one entry per digest, nil where there is no copy.
	HaveCopies(ctx context.Context, ds []catalog.Digest) ([]*catalog.Packed, error)
	// FetchCopy pulls a blob from a member; it returns once the copy is durable
	// and verified.
	FetchCopy(ctx context.Context, d catalog.Digest, r peerapi.FetchRequest) error
}

package node

import (
	"log/slog"
	"net"
	"net/http"
	"os"
	"strings"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/store/blobstore"
	"symkeep/internal/store/bucket"
	"symkeep/node/internal/cluster/consensus"
	"symkeep/node/internal/cluster/gossip/bootstrap"
	"symkeep/node/internal/cluster/members"
	"symkeep/node/internal/datadir"
	"symkeep/node/internal/notifications"
	"symkeep/node/internal/report/diskwatch"
	"symkeep/symhttp/debugger"
	"symkeep/symhttp/gate"
)

// A Config says how one node runs. DefaultConfig fills it, Validate checks it.
type Config struct {
	DataDir string // directory of everything the node keeps; created when missing
	Name    string // unique in the cluster; empty: host name and peer port
	Zone    string // failure domain, free text up to 32 bytes; empty: a member stays in its zone; "-": none

	HTTPAddr   string // host:port of the public server
	PeerAddr   string // host:port of cluster-internal TCP
	GossipAddr string // host:port of memberlist, TCP and UDP
	Advertise  string // host others reach this node at, see members.ParseAdvertisement; a single node defaults to its host name

	// TLSCert and TLSKey are PEM files. With them the public server takes HTTPS beside HTTP, on
	// the same port. Without TLSKey, TLSCert is a PFX file.
	TLSCert, TLSKey string
	TLSPasswordFile string // has the password of the PFX file; empty: it needs none

	Join       []string // gossip addresses of members
	NewCluster Choice   // start a new cluster; automatic: see Node

	// BootstrapExpect lets nodes with the same Join addresses create a cluster, once all those addresses lead to empty nodes and there are
	// at least this many, including this node. The cluster accepts pushes once that many have joined. The default, 0, only joins.
	BootstrapExpect int
	// BootstrapCheck lists further gossip addresses whose nodes must be empty too. A hostname that doesn't exist is ignored.
	BootstrapCheck []string
	// BootstrapRestore makes Run return ErrRestoreNeeded where BootstrapExpect would create an empty cluster.
	BootstrapRestore bool
	// BootstrapRestoreFrom identifies the backup for BootstrapRestore. Nodes create no cluster while they disagree about either.
	BootstrapRestoreFrom string
	standalone           bool // Advertise is a guess, which suits only a single node

	// ClusterKeyFile holds the key with which the nodes of a cluster authenticate each other,
	// ClusterKey is its text. They are read when the node founds or joins a cluster; it keeps a copy.
	ClusterKeyFile, ClusterKey string
	// Secure makes a new or single node on loopback like one that other hosts can reach: with a cluster key and tokens.
	Secure bool
	// InsecureCluster lets the peer and gossip addresses leave loopback without a cluster key:
	// nodes do not authenticate each other then, and other machines need no token unless the cluster requires one.
	InsecureCluster bool

	// AuditLog is the file that gets a line for each change and refused request. Empty: audit.log in DataDir;
	// "-": standard output.
	AuditLog string

	ShareDir string // SymStore tree of hard links; empty: none
	// UnpackedShareDir is a tree of the files of the latest packages, not compressed; empty: none. It takes
	// up to UnpackedShareBytes.
	UnpackedShareDir   string
	UnpackedShareBytes int64
	SMTPURL            string // smtp[s]://user@host:port; empty: this node sends no mail
	SMTPPasswordFile   string
	// NotifySecretsFile has the secrets of webhooks, GitHub and GitLab that rules for notifications name, one a line: NAME SECRET.
	NotifySecretsFile string
	CORSOrigins       []string // whose pages may read symbols in a browser, scheme://host[:port] or "*"; empty: none
	// TrustProxy lists addresses and networks of proxies that say by X-Forwarded-For and
	// X-Forwarded-Proto who a client is and whether it uses TLS.
	TrustProxy []string
	// HostNames lists further names of the cluster, such as symbols.example.org or *.example.org. A browser without a token may
	// change something only under a name that the node knows. IP addresses in the list are added to the node's own certificate.
	HostNames []string

	// LoginIssuer is the URL of an OpenID Connect provider at which people log in to the web interface; LoginClient is the
	// id that symkeep has there. Default none: people need a token.
	LoginIssuer     string
	LoginClient     string
	LoginSecretFile string // with the secret of the client, if it has one
	LoginScopes     string // separated by commas or blanks. Default email and profile, and groups if the provider offers it
	CacheBytes      int64  // bound of the disk cache of unpacked blobs; 0: off
	IndexCacheBytes int64  // bound of the disk cache of indexes for symbolication; 0: only the newest index stays

	UpstreamCacheBytes int64 // bound of the disk cache of files from upstreams; 0: other nodes fetch and store them
	// UpstreamSecretsFile has the secrets that upstreams name, in the form of NotifySecretsFile.
	UpstreamSecretsFile string

	// BackupDir becomes the bucket of a cluster that has none. It is the only directory to which this node writes backups.
	BackupDir       string
	directoryClient bucket.DirectoryClient // nil except in tests

	// BucketCredentialsFile has the secret for the bucket of the cluster. The node reads it again when it changes.
	BucketCredentialsFile string
	// BucketRole lets the node use the AWS role or the Azure identity of its machine for the bucket.
	BucketRole bool
	// BucketCAFile has more certificate authorities for the endpoint of the bucket.
	BucketCAFile    string
	bucketTransport http.RoundTripper // nil except in tests
	firstLevel      int               // lets tests found a cluster at raftfsm.PreviousFeature

	// Settings seed the cluster-wide settings when this node creates the cluster.
	// Later they are compared with the committed ones; a difference is logged for
	// each one that SettingsGiven names.
	Settings      catalog.Settings
	SettingsGiven []string // names of the flags that were given

	Version string // of the program, shown in status

	// ValidatorCommand is the program and the arguments of a process that calls ValidateChild. The node starts one for each
	// job that parses foreign files. There is no default: New refuses an empty command, but does not try to run it.
	ValidatorCommand []string
	ValidatorMemory  int64         // total bytes for validation and indexing, default 2 GiB
	ContainerMemory  int64         // the container's memory limit if that has determined ValidatorMemory, for advice; otherwise 0
	DrainTimeout     time.Duration // how long requests may finish at a stop, default 15 s

	Disk DiskConfig
	// Exit ends the process, with a status, when a node that stops itself does not end
	// in order, as on a disk that hangs; nil: nothing does.
	Exit func(status int)

	Logger *slog.Logger

	network   *network             // nil: systemNetwork
	fs        blobstore.FS         // nil: blobstore.OS
	syncProbe func(*os.File) error // nil except in tests
	wrapLog   consensus.LogWrapper // nil except in tests
}

// A Choice is yes, no, or left to the node.
type Choice int

// Choices.
const (
	Automatic Choice = iota
	Yes
	No
)

// DefaultConfig is a one-node cluster on loopback. Set ValidatorCommand before you pass it to New.
func DefaultConfig() Config {
	return Config{
		DataDir:            "symkeep-data",
		HTTPAddr:           "127.0.0.1:8480",
		PeerAddr:           "127.0.0.1:8481",
		GossipAddr:         "127.0.0.1:8482",
		CacheBytes:         4 << 30,
		IndexCacheBytes:    10 << 30,
		UpstreamCacheBytes: 20 << 30,
		UnpackedShareBytes: 64 << 30,
		Settings:           catalog.DefaultSettings(),
		ValidatorMemory:    2 << 30,
		DrainTimeout:       15 * time.Second,
		Logger:             slog.Default(),
	}
}

// Validate reports every problem at once. Errors wrap catalog.ErrInvalid.
func (c *Config) Validate() error {
	var errs []error
	bad := func(format string, args ...any) {
		errs = append(errs, errmsg.Errorf(catalog.ErrInvalid, format, args...))
	}
	advise := func(advice, format string, args ...any) {
		errs = append(errs, errmsg.New(catalog.ErrInvalid, remedy.Say("%s", advice), format, args...))
	}
	if c.DataDir == "" {
		bad("data-dir is empty")
	}
	for _, a := range []struct{ flag, addr string }{
		{"http-addr", c.HTTPAddr}, {"peer-addr", c.PeerAddr}, {"gossip-addr", c.GossipAddr},
	} {
		host, _, err := net.SplitHostPort(a.addr)
		switch {
		case err != nil:
			bad("%s %q: expected host:port", a.flag, a.addr)
		case members.IsWildcard(host) && c.Advertise == "":
			advise("set --advertise to the hostname or IP address that other hosts use to reach this node", "%s %q listens on all interfaces", a.flag, a.addr)
		}
	}
	if a, err := members.ParseAdvertisement(c.Advertise); err != nil {
		bad("%v", err)
	} else if a.IsLoopback() && c.keyConfig().Reachable() {
		advise("use a reachable hostname or IP address, or bind --peer-addr and --gossip-addr to 127.0.0.1",
			"advertise %q is a loopback address, which other hosts cannot reach", c.Advertise)
	}
	if c.TLSCert == "" && c.TLSKey != "" {
		bad("tls-key %q requires --tls-cert", c.TLSKey)
	}
	if c.TLSPasswordFile != "" && (c.TLSCert == "" || c.TLSKey != "") {
		bad("tls-password-file %q requires a PFX file in --tls-cert, and cannot be combined with --tls-key", c.TLSPasswordFile)
	}
	if c.InsecureCluster && (c.Secure || c.ClusterKeyFile != "" || c.ClusterKey != "") {
		advise("remove it, or remove --secure and --cluster-key-file", "--insecure-cluster cannot be combined with a cluster key")
	}
	if len(c.Zone) > 32 {
		bad("zone %q: too long (%d bytes); the limit is 32", c.Zone, len(c.Zone))
	}
	if err := catalog.CheckText("name", c.Name, 64); err != nil || strings.ContainsAny(c.Name, " \t\n/") {
		bad("name %q: expected at most 64 bytes without spaces or slashes", c.Name)
	}
	if len(c.Join) > 0 && c.NewCluster == Yes {
		bad("--join and --new-cluster cannot be combined: a node either joins a cluster or creates one")
	}
	switch {
	case c.BootstrapExpect < 0:
		bad("bootstrap-expect %d: must not be negative", c.BootstrapExpect)
	case c.BootstrapExpect > 0 && c.NewCluster != Automatic:
		advise("remove --new-cluster, and list all initial nodes in --join", "--bootstrap-expect and --new-cluster cannot be combined")
	case c.BootstrapExpect > 0 && len(c.Join) == 0:
		bad("--bootstrap-expect requires --join with the gossip addresses of all initial nodes")
	}
	for _, a := range c.BootstrapCheck {
		if _, _, err := net.SplitHostPort(a); err != nil {
			bad("bootstrap-check %q: expected a gossip address as host:port", a)
		}
	}
	for _, a := range c.Join {
		if _, _, err := net.SplitHostPort(a); err != nil {
			bad("join %q: expected a member's gossip address as host:port", a)
		}
	}
	if err := debugger.Origins(c.CORSOrigins).Validate(); err != nil {
		bad("cors-origin: %v", err)
	}
	if _, err := gate.ParseProxies(c.TrustProxy); err != nil {
		bad("trust-proxy: %v", err)
	}
	for _, name := range c.HostNames {
		if err := gate.CheckHostName(name); err != nil && net.ParseIP(name) == nil {
			bad("host-name %v", err)
		}
	}
	if c.LoginIssuer == "" && c.LoginClient+c.LoginSecretFile+c.LoginScopes != "" {
		bad("--login-client, --login-secret-file and --login-scopes require --login-issuer, the identity provider's URL")
	}
	if c.UnpackedShareDir != "" && c.UnpackedShareBytes <= 0 {
		bad("share-unpacked-bytes %d: must be greater than 0", c.UnpackedShareBytes)
	}
	if _, err := c.backupDirectory(); err != nil {
		bad("backup-dir %q: %v", c.BackupDir, err)
	}
	if c.CacheBytes < 0 {
		bad("cache-bytes %d: must not be negative", c.CacheBytes)
	}
	if c.IndexCacheBytes < 0 {
		bad("index-cache-bytes %d: must not be negative", c.IndexCacheBytes)
	}
	if c.UpstreamCacheBytes < 0 {
		bad("upstream-cache-bytes %d: must not be negative", c.UpstreamCacheBytes)
	}
	if err := c.keyConfig().Check(); err != nil {
		errs = append(errs, err)
	}
	if err := c.Settings.Validate(); err != nil {
		errs = append(errs, err)
	}
	if err := notifications.CheckAddresses(append([]string{c.Settings.MailFrom}, c.Settings.MailTo...)); err != nil {
		errs = append(errs, err)
	}
	return errmsg.Join(errs...)
}

// keyConfig returns what matters for the cluster key.
func (c *Config) keyConfig() datadir.KeyConfig {
	return datadir.KeyConfig{
		DataDir: c.DataDir, HTTPAddr: c.HTTPAddr, PeerAddr: c.PeerAddr, GossipAddr: c.GossipAddr, File: c.ClusterKeyFile, Text: c.ClusterKey,
		Secure: c.Secure, Insecure: c.InsecureCluster, Founds: c.foundsCluster(),
	}
}

// foundsCluster reports whether a node with a fresh data directory starts a new
// cluster: when told to, or when it listens for other nodes only on loopback and nobody is
// to be joined. A lost volume must not become an empty second cluster.
func (c *Config) foundsCluster() bool {
	switch c.NewCluster {
	case Yes:
		return true
	case No:
		return false
	}
	for _, a := range []string{c.PeerAddr, c.GossipAddr} {
		if host, _, err := net.SplitHostPort(a); err != nil || !catalog.IsLoopback(host) {
			return false
		}
	}
	return len(c.Join) == 0
}

// nodeName returns the configured name, or host name and peer port.
func (c *Config) nodeName(peerAddr string) string {
	if c.Name != "" {
		return c.Name
	}
	host, err := os.Hostname()
	if err != nil || len(host) > 48 {
		host = "node"
	}
	_, port, _ := net.SplitHostPort(peerAddr)
	return host + "-" + port
}

// bootstrapSettings returns what nodes must agree on before they create a cluster.
func (c *Config) bootstrapSettings() bootstrap.Settings {
	return bootstrap.Settings{Expect: c.BootstrapExpect, Restore: c.BootstrapRestore, RestoreFrom: c.BootstrapRestoreFrom, Cluster: c.Settings}
}

// A DiskConfig says how a node treats its disk. The zero value is right for all but tests.
type DiskConfig = diskwatch.Settings

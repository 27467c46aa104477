package main

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"symkeep/internal/auth/audit"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/notify"
	"symkeep/internal/render/remedy"
	"symkeep/internal/store/blobstore"
	"symkeep/internal/sys/defuse"
	"symkeep/node"
	"symkeep/ops"
)

// nodeFlags are the values of flags that need more than to be copied.
type nodeFlags struct {
	newCluster          bool
	logLevel, logFormat string
	diskFullAt          float64
	restoreFrom         string
	hold                []string
}

// clusterKeyEnv may hold the cluster key, where containers get their secrets that way.
const clusterKeyEnv = "SYMKEEP_CLUSTER_KEY"

func newNodeCommand() *cobra.Command {
	cfg := node.DefaultConfig()
	var given nodeFlags
	cmd := &cobra.Command{
		Use:   "node",
		Short: "run a symbol server node",
		Long: "Run a symbol server in the foreground until it is interrupted. Without flags, this starts a\n" +
			"single-node cluster that listens on localhost and stores its data in ./symkeep-data. With\n" +
			"--http-addr :8480, other machines can reach it, and need a token for everything but symbols.\n\n" +
			"To build a larger cluster, start the first node with --new-cluster and the others with --join. A\n" +
			"node started with --join never creates a cluster of its own, unless you add --bootstrap-expect.\n" +
			"That flag lets you start all nodes with the same settings, as in Kubernetes.",
		Example: "  symkeep node\n" +
			"  symkeep node --http-addr :8480\n" +
			"  symkeep node --data-dir /var/lib/symkeep --advertise sym1.example.org \\\n" +
			"    --http-addr :8480 --peer-addr :8481 --gossip-addr :8482 \\\n" +
			"    --new-cluster\n" +
			"  symkeep node --data-dir /var/lib/symkeep --advertise sym2.example.org \\\n" +
			"    --http-addr :8480 --peer-addr :8481 --gossip-addr :8482 \\\n" +
			"    --join sym1.example.org:8482 --cluster-key-file cluster.key",
		Args: ops.Args(0, 0, ""),
		RunE: func(cmd *cobra.Command, _ []string) error {
			host := nodeHost(cmd.Context())
			log := newNodeLog(host.Log, given.logFormat)
			if err := completeConfig(cmd.Flags(), given, log, &cfg); err != nil {
				return err
			}
			defer log.Flush(time.Second)
			cmd.SetErr(log)                // for the error with which the node ends
			signal.Ignore(syscall.SIGPIPE) // it would end the node when the reader of the log ends, such as journald
			switch {
			case slices.Contains(given.hold, cfg.Name):
				return holdNode(cmd.Context(), cfg)
			case given.restoreFrom != "":
				return explainOwner(cfg.DataDir, runRestoredNode(cmd.Context(), given.restoreFrom, cfg))
			}
			return explainOwner(cfg.DataDir, runNode(cmd.Context(), cfg))
		},
	}
	addNodeFlags(cmd.Flags(), &cfg, &given)
	return cmd
}

func runNode(ctx context.Context, cfg node.Config) error {
	n, err := node.New(cfg)
	if errors.Is(err, catalog.ErrInvalid) || errors.Is(err, notify.ErrBadURL) {
		return ops.Usage("%w", err)
	}
	if err != nil {
		return err
	}
	if cfg.TLSCert != "" {
		defer onHangup(n.ReloadCertificate)()
	}
	nodeHost(ctx).Opened(cfg.DataDir)
	return n.Run(ctx)
}

// onHangup calls f at each SIGHUP until stop, instead of ending the process.
func onHangup(f func()) (stop func()) {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGHUP)
	go func() {
		for range signals {
			f()
		}
	}()
	return func() {
		signal.Stop(signals)
		close(signals)
	}
}

func addNodeFlags(f *pflag.FlagSet, cfg *node.Config, given *nodeFlags) {
	f.StringVar(&cfg.DataDir, "data-dir", cfg.DataDir, "store the node's data in `DIR`")
	f.StringVar(&cfg.Zone, "zone", "", "failure domain, such as a rack, so that replicas are spread across zones; omit it to keep the current zone, or pass - to clear it")
	f.StringVar(&cfg.Name, "name", "", "node name, which must be unique in the cluster (default: hostname and peer port)")
	f.StringVar(&cfg.HTTPAddr, "http-addr", cfg.HTTPAddr, "listen on `ADDR` for debuggers, the API, the web interface, health checks and metrics")
	f.StringVar(&cfg.TLSCert, "tls-cert", "", "serve HTTPS with the certificate in this PEM or PFX `FILE`; the same port still accepts HTTP")
	f.StringVar(&cfg.TLSKey, "tls-key", "", "read the private key for --tls-cert from this PEM `FILE`; not needed with PFX")
	f.StringVar(&cfg.TLSPasswordFile, "tls-password-file", "", "read the password for a PFX certificate from `FILE`")
	f.StringVar(&cfg.PeerAddr, "peer-addr", cfg.PeerAddr, "listen on `ADDR` for Raft and replication traffic between nodes (TCP)")
	f.StringVar(&cfg.GossipAddr, "gossip-addr", cfg.GossipAddr, "listen on `ADDR` for node discovery and failure detection (TCP and UDP)")
	f.StringVar(&cfg.Advertise, "advertise", "", "tell others to reach this node at `HOST`, or at HOST:HTTP,PEER,GOSSIP if ports are mapped; a single node defaults to its hostname")
	f.StringSliceVar(&cfg.Join, "join", nil, "join an existing cluster through the members with these gossip addresses (`ADDR[,ADDR]`)")
	f.IntVar(&cfg.BootstrapExpect, "bootstrap-expect", 0, "create the cluster if all --join addresses lead to empty nodes, and accept pushes once `N` nodes, including this one, have joined it")
	f.StringSliceVar(&cfg.BootstrapCheck, "bootstrap-check", nil, "with --bootstrap-expect, also require that any nodes at these gossip addresses are empty (`ADDR[,ADDR]`), such as a DNS name for all pods")
	f.StringSliceVar(&given.hold, "hold", nil, "if --name is one of `NAME[,NAME]`, only answer health checks, so that commands such as fsck can use the data directory in a container")
	f.StringVar(&given.restoreFrom, "restore-from", "", "if the data directory is empty, restore the cluster from the bucket or backup directory at `URL|DIR`")
	f.BoolVar(&given.newCluster, "new-cluster", false, "create a new cluster, which is the default with an empty data directory and the default peer and gossip addresses; set it to false to wait for 'symkeep cluster join'")
	f.StringVar(&cfg.ClusterKeyFile, "cluster-key-file", "", "read the cluster key from `FILE` (or set SYMKEEP_CLUSTER_KEY); copy security/cluster.key from a member's data directory, or generate a key for a new cluster with 'openssl rand -hex 32'")
	f.BoolVar(&cfg.Secure, "secure", false, "give a new or single node a cluster key and require tokens, even on localhost, as behind a reverse proxy")
	f.BoolVar(&cfg.InsecureCluster, "insecure-cluster", false, "run without a cluster key or tokens, which gives full control to anyone who can reach the node")
	f.StringVar(&cfg.AuditLog, "audit-log", "", "write the audit log to `FILE`, or - for standard output (default: audit.log in --data-dir)")
	f.StringVar(&cfg.ShareDir, "share-dir", "", "maintain a SymStore-style tree of hard links in `DIR`, which must be on the same file system as --data-dir")
	f.StringVar(&cfg.UnpackedShareDir, "share-unpacked-dir", "", "keep uncompressed files from the latest packages in `DIR`, for file share clients that cannot decompress them")
	f.Var(&ops.SizeFlag{Bytes: &cfg.UnpackedShareBytes}, "share-unpacked-bytes", "maximum size of --share-unpacked-dir")
	f.StringSliceVar(&cfg.CORSOrigins, "cors-origin", nil, "allow web pages from `ORIGIN[,ORIGIN]` to read symbols, such as https://profiler.firefox.com, or * for any origin")
	f.StringSliceVar(&cfg.HostNames, "host-name", nil, "accept changes from browsers through these extra hostnames when authentication is off (`NAME[,NAME]`, such as *.example.org); IP addresses in the list are added to the built-in TLS certificate")
	f.StringSliceVar(&cfg.TrustProxy, "trust-proxy", nil, "trust X-Forwarded-For and X-Forwarded-Proto from reverse proxies in `CIDR[,CIDR]`")
	f.StringVar(&cfg.SMTPURL, "smtp-url", "", "send email through the SMTP server at `URL`, in the form "+notify.URLForm+"; options: "+notify.URLOptions)
	f.StringVar(&cfg.LoginIssuer, "login-issuer", "", "enable single sign-on for the web interface, using the OpenID Connect provider at `URL`")
	f.StringVar(&cfg.LoginClient, "login-client", "", "client `ID` registered with the OpenID Connect provider")
	f.StringVar(&cfg.LoginSecretFile, "login-secret-file", "", "read the OpenID Connect client secret from `FILE`")
	f.StringVar(&cfg.LoginScopes, "login-scopes", "", "request `SCOPE[,SCOPE]` in addition to openid (default: email, profile and, if the provider supports it, groups)")
	f.StringVar(&cfg.NotifySecretsFile, "notify-secrets", "", "read the secrets for notification rules from `FILE`, one NAME SECRET pair per line")
	f.StringVar(&cfg.SMTPPasswordFile, "smtp-password-file", "", "read the SMTP password, OAuth client secret or Google service account JSON key from `FILE`")
	f.Var(&ops.SizeFlag{Bytes: &cfg.CacheBytes}, "cache-bytes", "maximum size of the disk cache for decompressed files; 0 disables it")
	f.Var(&ops.SizeFlag{Bytes: &cfg.IndexCacheBytes}, "index-cache-bytes", "maximum size of the disk cache for symbolication indexes")
	f.Var(&ops.SizeFlag{Bytes: &cfg.ValidatorMemory}, "validator-memory", "total memory for the processes that validate packages and build indexes; the default is lower in a container with little memory")
	f.Var(&ops.SizeFlag{Bytes: &cfg.UpstreamCacheBytes}, "upstream-cache-bytes", "maximum size of this node's cache for upstream files; 0 leaves upstream downloads to other nodes")
	f.StringVar(&cfg.BackupDir, "backup-dir", "", "back up continuously to the existing `DIR`, such as a network mount, unless the cluster has a backup location; all nodes must see it at the same path")
	f.StringVar(&cfg.BucketCredentialsFile, "bucket-credentials-file", "", "read the bucket's S3 keys or Azure SAS token from `FILE`")
	f.BoolVar(&cfg.BucketRole, "bucket-role", false, "access the bucket with the AWS role or Azure identity of this machine or pod")
	f.StringVar(&cfg.BucketCAFile, "bucket-ca-file", "", "trust the CA certificate in this PEM `FILE` for the bucket endpoint")
	f.StringVar(&cfg.UpstreamSecretsFile, "upstream-secrets", "", "read the secrets for upstream servers from `FILE`, one NAME SECRET pair per line")
	f.IntVar(&cfg.Settings.Replicas, "replicas", cfg.Settings.Replicas, "number of replicas to keep of each blob (new clusters only)")
	f.StringVar(&cfg.Settings.MailFrom, "mail-from", "", "send email from `ADDRESS` (new clusters only)")
	f.StringSliceVar(&cfg.Settings.MailTo, "mail-to", nil, "send email notifications to `ADDRESS[,ADDRESS]` (new clusters only)")
	f.StringVar(&given.logLevel, "log-level", "info", "minimum log level: debug, info, warn or error")
	f.StringVar(&given.logFormat, "log-format", "text", "log format: text or json")
	f.Float64Var(&given.diskFullAt, "disk-full-at", 0, "reject pushes above this fraction of disk usage (0 to 1), and scale the other thresholds to match; for tests")
	f.DurationVar(&cfg.Disk.HungAfter, "disk-hung-after", 0, "exit if a disk write takes longer than this; for tests")
	for _, name := range []string{"disk-full-at", "disk-hung-after"} {
		f.MarkHidden(name)
	}
}

// completeConfig adds what the flags do not say by themselves.
func completeConfig(flags *pflag.FlagSet, given nodeFlags, out io.Writer, cfg *node.Config) error {
	for _, f := range []string{"replicas", "mail-from", "mail-to"} {
		if flags.Changed(f) {
			cfg.SettingsGiven = append(cfg.SettingsGiven, f)
		}
	}
	if flags.Changed("new-cluster") {
		cfg.NewCluster = node.No
		if given.newCluster {
			cfg.NewCluster = node.Yes
		}
	}
	if runtime.GOOS == "windows" && len(cfg.Join) > 0 {
		return errmsg.New(ops.ErrUsage, remedy.Say("to build a cluster, restore its backup on Linux"),
			"--join is not supported on Windows, where a node can only run standalone")
	}
	if len(given.hold) > 0 && cfg.Name == "" {
		return ops.Usage("--hold requires --name")
	}
	if cfg.ValidatorMemory < minValidatorMemory {
		return ops.Usage("--validator-memory is only %d bytes: expected at least 128MiB, such as 4GiB", cfg.ValidatorMemory)
	}
	log, err := newLogger(out, given.logLevel, given.logFormat)
	if err != nil {
		return err
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	if cfg.Disk.Marks, err = diskMarks(given.diskFullAt); err != nil {
		return err
	}
	cfg.ClusterKey = os.Getenv(clusterKeyEnv)
	cfg.Logger, cfg.Version, cfg.Exit = log, buildVersion(), os.Exit
	cfg.ValidatorCommand = []string{self, validateCommandName}
	fitMemory(cfg, flags.Changed("validator-memory"))
	return nil
}

// diskMarks moves every mark of the disk with the one at which pushes are refused; 0
// leaves them.
func diskMarks(fullAt float64) (blobstore.Marks, error) {
	if fullAt < 0 || fullAt > 1 {
		return blobstore.Marks{}, ops.Usage("invalid --disk-full-at %g: expected a fraction from 0 to 1", fullAt)
	}
	m := blobstore.DefaultMarks()
	if fullAt > 0 {
		by := fullAt / m.Ingest
		m = blobstore.Marks{Warn: m.Warn * by, Rebalance: m.Rebalance * by, Ingest: fullAt, ReadOnly: min(1, m.ReadOnly*by)}
	}
	return m, nil
}

// newNodeLog returns the writer of a node's log, which goes to out. It does not block the node when nobody
// reads the log.
func newNodeLog(out io.Writer, format string) *audit.Lines {
	write := func(line []byte) error {
		_, err := io.WriteString(out, defuse.Text(string(line)))
		return err
	}
	return audit.NewLines(write, func(n int) []byte {
		var line bytes.Buffer
		if log, err := newLogger(&line, "warn", format); err == nil {
			log.Warn("log lines were dropped because the log was not being read", "lines", n)
		}
		return line.Bytes()
	})
}

func newLogger(out io.Writer, level, format string) (*slog.Logger, error) {
	var l slog.Level
	if err := l.UnmarshalText([]byte(strings.ToUpper(level))); err != nil {
		return nil, ops.Usage("invalid --log-level %q: expected debug, info, warn or error", level)
	}
	opts := &slog.HandlerOptions{Level: l}
	switch format {
	case "text":
		return slog.New(slog.NewTextHandler(out, opts)), nil
	case "json":
		return slog.New(slog.NewJSONHandler(out, opts)), nil
	}
	return nil, ops.Usage("invalid --log-format %q: expected text or json", format)
}

package main

import (
	"bytes"
	"errors"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"runtime"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"symkeep/internal/auth/audit"
	"symkeep/internal/catalog"
	"symkeep/internal/notify"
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
}

// clusterKeyEnv may hold the cluster key, where containers get their secrets that way.
const clusterKeyEnv = "SYMKEEP_CLUSTER_KEY"

func newNodeCommand() *cobra.Command {
	cfg := node.DefaultConfig()
	var given nodeFlags
	cmd := &cobra.Command{
		Use:   "node",
		Short: "run a node",
		Long: "Runs one node until it is interrupted. Without flags it is a cluster of one node on loopback,\n" +
			"with its data in ./symkeep-data. With --join, the node joins an existing cluster, and never\n" +
			"creates a new one.",
		Example: "  symkeep node\n" +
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
			if given.restoreFrom != "" {
				if err := restoreNode(cmd.Context(), given.restoreFrom, cfg); err != nil {
					return err
				}
			}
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
			host.Opened(cfg.DataDir)
			return n.Run(cmd.Context())
		},
	}
	addNodeFlags(cmd.Flags(), &cfg, &given)
	return cmd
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
	f.StringVar(&cfg.DataDir, "data-dir", cfg.DataDir, "`DIR` for all data of the node")
	f.StringVar(&cfg.Zone, "zone", "", "failure domain, such as a rack; copies of a blob are stored in different zones; without this flag a member stays in its zone, and - removes it from the zone")
	f.StringVar(&cfg.Name, "name", "", "name, unique in the cluster (default host name and peer port)")
	f.StringVar(&cfg.HTTPAddr, "http-addr", cfg.HTTPAddr, "public `ADDR`: debuggers, /api/v1, health, metrics")
	f.StringVar(&cfg.TLSCert, "tls-cert", "", "PEM or PFX `FILE` with the certificate for HTTPS at --http-addr, which also accepts HTTP")
	f.StringVar(&cfg.TLSKey, "tls-key", "", "PEM `FILE` with the key of --tls-cert, unless that is a PFX file")
	f.StringVar(&cfg.TLSPasswordFile, "tls-password-file", "", "`FILE` with the password of the PFX file in --tls-cert")
	f.StringVar(&cfg.PeerAddr, "peer-addr", cfg.PeerAddr, "cluster-internal TCP `ADDR`: raft and /peer/v1")
	f.StringVar(&cfg.GossipAddr, "gossip-addr", cfg.GossipAddr, "memberlist `ADDR`, TCP and UDP")
	f.StringVar(&cfg.Advertise, "advertise", "", "`HOST` at which others reach this node, or HOST:HTTP,PEER,GOSSIP with the ports of a port mapping; required if the node listens on all addresses")
	f.StringSliceVar(&cfg.Join, "join", nil, "gossip `ADDR[,ADDR]` of members to join")
	f.StringVar(&given.restoreFrom, "restore-from", "", "if the data directory is empty, start a new cluster from the backup in the bucket at this `URL`")
	f.BoolVar(&given.newCluster, "new-cluster", false, "create a new cluster (default on loopback with an empty data directory; =false waits for 'symkeep cluster join')")
	f.StringVar(&cfg.ClusterKeyFile, "cluster-key-file", "", "`FILE` with the cluster key: a copy of security/cluster.key in the data directory of a member, or for a new cluster the output of openssl rand -hex 32; SYMKEEP_CLUSTER_KEY may contain the key itself")
	f.BoolVar(&cfg.Secure, "secure", false, "protect a new cluster on loopback, too: nodes authenticate each other, clients need tokens")
	f.BoolVar(&cfg.InsecureCluster, "insecure-cluster", false, "allow peer and gossip addresses that other hosts can reach, without a cluster key: every host that reaches them can change everything")
	f.StringVar(&cfg.AuditLog, "audit-log", "", "`FILE` for the audit log, - for standard output (default audit.log in --data-dir)")
	f.StringVar(&cfg.ShareDir, "share-dir", "", "`DIR` for a tree of hard links in the layout of SymStore; must be on the same file system as --data-dir")
	f.StringVar(&cfg.UnpackedShareDir, "share-unpacked-dir", "", "`DIR` for uncompressed files of the latest packages, for clients of a file share that cannot uncompress files")
	f.Var((*sizeValue)(&cfg.UnpackedShareBytes), "share-unpacked-bytes", "size limit of --share-unpacked-dir")
	f.StringSliceVar(&cfg.CORSOrigins, "cors-origin", nil, "let web pages of `ORIGIN[,ORIGIN]` read symbols, such as https://profiler.firefox.com, or * for any (default none)")
	f.StringSliceVar(&cfg.HostNames, "host-name", nil, "further `NAME[,NAME]` under which browsers may change an open cluster, such as symbols.example.org or *.example.org")
	f.StringSliceVar(&cfg.TrustProxy, "trust-proxy", nil, "trust X-Forwarded-For and X-Forwarded-Proto from proxies at `CIDR[,CIDR]` (default none)")
	f.StringVar(&cfg.SMTPURL, "smtp-url", "", "mail relay `URL`, "+notify.URLForm+"; options: "+notify.URLOptions)
	f.StringVar(&cfg.LoginIssuer, "login-issuer", "", "`URL` of the OpenID Connect provider at which people log in to the web interface")
	f.StringVar(&cfg.LoginClient, "login-client", "", "client `ID` of symkeep at the provider")
	f.StringVar(&cfg.LoginSecretFile, "login-secret-file", "", "`FILE` with the secret that belongs to --login-client, if it has one")
	f.StringVar(&cfg.LoginScopes, "login-scopes", "", "request `SCOPE[,SCOPE]` and openid at a login (default email and profile, and groups if the provider offers it)")
	f.StringVar(&cfg.NotifySecretsFile, "notify-secrets", "", "`FILE` with the secrets for rules of `symkeep notify`, one per line: NAME SECRET")
	f.StringVar(&cfg.SMTPPasswordFile, "smtp-password-file", "", "`FILE` with the relay's password, the client secret for OAuth, or the JSON key of a Google service account")
	f.Var((*sizeValue)(&cfg.CacheBytes), "cache-bytes", "size limit of the disk cache of unpacked files; 0 turns it off")
	f.Var((*sizeValue)(&cfg.IndexCacheBytes), "index-cache-bytes", "size limit of the disk cache of indexes for symbolication")
	f.Var((*sizeValue)(&cfg.ValidatorMemory), "validator-memory", "memory limit of each process that checks a package or builds an index")
	f.Var((*sizeValue)(&cfg.UpstreamCacheBytes), "upstream-cache-bytes", "size limit of this node's cache of files from upstreams; with 0, other nodes fetch them")
	f.StringVar(&cfg.BucketCredentialsFile, "bucket-credentials-file", "", "`FILE` with the keys for S3 or the SAS token for Azure, for `symkeep bucket set`")
	f.BoolVar(&cfg.BucketRole, "bucket-role", false, "use the AWS role or the Azure identity of this machine or pod for the bucket")
	f.StringVar(&cfg.BucketCAFile, "bucket-ca-file", "", "PEM `FILE` with the certificate authority of the bucket's endpoint")
	f.StringVar(&cfg.UpstreamSecretsFile, "upstream-secrets", "", "`FILE` with the secrets for `symkeep upstream add`, one per line: NAME SECRET")
	f.IntVar(&cfg.Settings.Replicas, "replicas", cfg.Settings.Replicas, "copies of each blob, for a new cluster")
	f.StringVar(&cfg.Settings.MailFrom, "mail-from", "", "sender `ADDRESS` of mail, for a new cluster")
	f.StringSliceVar(&cfg.Settings.MailTo, "mail-to", nil, "`ADDRESS[,ADDRESS]` of people who get mail, for a new cluster")
	f.StringVar(&given.logLevel, "log-level", "info", "debug, info, warn or error")
	f.StringVar(&given.logFormat, "log-format", "text", "text or json")
	f.Float64Var(&given.diskFullAt, "disk-full-at", 0, "share of the disk, 0 to 1, above which pushes are refused; changes the other limits in proportion; for tests")
	f.DurationVar(&cfg.Disk.HungAfter, "disk-hung-after", 0, "how long a write may take before the node ends; for tests")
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
		return ops.Usage("join: clusters on Windows are not supported, so this node works alone: for a cluster, restore its backup on Linux")
	}
	if cfg.ValidatorMemory < 128<<20 {
		return ops.Usage("validator-memory: found %d bytes, wanted 128MiB or more, such as 4GiB", cfg.ValidatorMemory)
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
	os.Unsetenv(clusterKeyEnv) // child processes read files of strangers
	cfg.Logger, cfg.Version, cfg.Exit = log, buildVersion(), os.Exit
	cfg.ValidatorCommand = []string{self, validateCommandName}
	return nil
}

// diskMarks moves every mark of the disk with the one at which pushes are refused; 0
// leaves them.
func diskMarks(fullAt float64) (blobstore.Marks, error) {
	if fullAt < 0 || fullAt > 1 {
		return blobstore.Marks{}, ops.Usage("disk-full-at %g: wanted a share of 0 to 1", fullAt)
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
			log.Warn("lines of this log are missing, because nobody read it", "lines", n)
		}
		return line.Bytes()
	})
}

func newLogger(out io.Writer, level, format string) (*slog.Logger, error) {
	var l slog.Level
	if err := l.UnmarshalText([]byte(strings.ToUpper(level))); err != nil {
		return nil, ops.Usage("log-level %q: wanted debug, info, warn or error", level)
	}
	opts := &slog.HandlerOptions{Level: l}
	switch format {
	case "text":
		return slog.New(slog.NewTextHandler(out, opts)), nil
	case "json":
		return slog.New(slog.NewJSONHandler(out, opts)), nil
	}
	return nil, ops.Usage("log-format %q: wanted text or json", format)
}

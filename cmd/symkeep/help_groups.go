package main

// A group is a section of a help text on a terminal.
type group struct {
	title string
	names string // of commands or flags, with blanks between them
}

// commandGroups has the sections for the commands with many subcommands. Subcommands that are not listed come last.
var commandGroups = map[string][]group{
	"symkeep": {
		{"Build", "push check release findings package import symstore"},
		{"Debug", "debug symbolicate find missing fetch"},
		{"Operate", "node service status settings cluster token upstream notify retention usage bucket backup fsck"},
		{"Authentication", "login whoami logout"},
	},
	"symkeep cluster": {
		{"Health", "status check alarms audit wait"},
		{"Members", "members join leave remove drain undrain maintenance transfer-leader recover"},
		{"Security", "access trust secure key"},
		{"Settings", "policy mail url"},
		{"Advanced", "layout repl feature"},
	},
}

// flagGroups has the sections for the commands with many flags. Flags that are not listed follow, and then commonFlags.
var flagGroups = map[string][]group{
	"symkeep push": {
		{"Package", "product version branch tag label comment"},
		{"Files", "exclude sources source-root source-index"},
		{"Verdict", "require allow deny fail-fast no-wait timeout"},
	},
	"symkeep check": {
		{"Files", "exclude sources source-root"},
		{"Verdict", "require allow deny"},
	},
	"symkeep notify set": {
		{"When", "product branch on"},
		{"Email", "to domain"},
		{"Webhooks and commit status", "webhook format github gitlab api secret"},
	},
	"symkeep upstream add": {
		{"Requests", "protocol kind only never needs-checksum forbidden-is-miss redirect"},
		{"Connection", "authority secret allow-anonymous proxy proxy-secret allow-host"},
	},
	"symkeep node": {
		{"Node", "name data-dir zone hold"},
		{"Addresses", "http-addr peer-addr gossip-addr advertise"},
		{"Cluster", "new-cluster restore-from join bootstrap-expect bootstrap-check replicas cluster-key-file secure insecure-cluster"},
		{"HTTPS, proxies and browsers", "tls-cert tls-key tls-password-file trust-proxy host-name cors-origin"},
		{"Single sign-on (OpenID Connect)", "login-issuer login-client login-secret-file login-scopes"},
		{"Notifications", "smtp-url smtp-password-file mail-from mail-to notify-secrets"},
		{"Upstreams", "upstream-secrets"},
		{"Backups", "backup-dir bucket-credentials-file bucket-role bucket-ca-file"},
		{"File shares", "share-dir share-unpacked-dir share-unpacked-bytes"},
		{"Logs", "log-level log-format audit-log"},
	},
}

var commonFlags = []group{
	{"Server", "server token-file ca"},
	{"General", "json verbose quiet diagnostics config help"},
	{"Tuning", "uploads workers raw parallel cache-bytes index-cache-bytes upstream-cache-bytes validator-memory"},
}

package render

import (
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"symkeep/internal/auth/audit"
	"symkeep/internal/catalog"
)

const (
	actionPush   = "POST /api/v1/packages"
	actionLogin  = "POST /api/v1/token/exchange"
	actionLogout = "POST /api/v1/logout"
)

// A phrase describes an action in the audit log.
type phrase struct {
	do, did, what string
	field         string // of the request; its value follows what
}

var phrases = map[string]phrase{
	actionPush:                                    {"push", "pushed", "a package", ""},
	actionLogin:                                   {"log", "logged", "in with OpenID Connect", ""},
	audit.ActionLogin:                             {"log", "logged", "in", ""},
	actionLogout:                                  {"log", "logged", "out", ""},
	audit.ActionDownload:                          {"download", "downloaded", "symbols", ""},
	"retention delete":                            {"delete", "deleted", "a package", ""},
	"POST /api/v1/packages/*/delete":              {"delete", "deleted", "a package", ""},
	"POST /api/v1/packages/*/discard":             {"discard", "discarded", "an unfinished push", ""},
	"POST /api/v1/packages/*/undelete":            {"restore", "restored", "a package", ""},
	"POST /api/v1/packages/*/purge":               {"purge", "purged", "a package", ""},
	"POST /api/v1/packages/*/pin":                 {"pin", "pinned", "a package", ""},
	"POST /api/v1/packages/*/unpin":               {"unpin", "unpinned", "a package", ""},
	"POST /api/v1/packages/*/retry":               {"validate", "validated", "a package again", ""},
	"POST /api/v1/releases/accept":                {"accept", "accepted", "gaps in", "product"},
	"POST /api/v1/releases/withdraw":              {"withdraw", "withdrew", "accepted gaps in", "product"},
	"POST /api/v1/personal-tokens":                {"create", "created", "the personal token", "name"},
	"POST /api/v1/personal-tokens/revoke":         {"revoke", "revoked", "the personal token", "id"},
	"PUT /api/v1/packages/*/lost/*":               {"restore", "restored", "a lost file", ""},
	"POST /api/v1/releases/pin":                   {"pin", "pinned", "a release", ""},
	"POST /api/v1/releases/dependencies/withdraw": {"withdraw", "withdrew", "dependencies of a release", ""},
	"POST /api/v1/releases/dependencies":          {"record", "recorded", "the dependencies of a release", ""},
	"POST /api/v1/missing/ignore":                 {"change", "changed", "the ignored names", ""},
	"POST /api/v1/tokens":                         {"create", "created", "the token", "label"},
	"POST /api/v1/tokens/revoke":                  {"revoke", "revoked", "the token", "tokens"},
	"POST /api/v1/cluster/access":                 {"set", "set", "the access requirements", ""},
	"POST /api/v1/cluster/trust":                  {"add", "added", "the trust rule", "label"},
	"POST /api/v1/cluster/trust/remove":           {"remove", "removed", "the trust rule", "id"},
	"POST /api/v1/cluster/retention":              {"set", "set", "the retention rules", ""},
	"POST /api/v1/cluster/settings":               {"apply", "applied", "a settings file", ""},
	"POST /api/v1/cluster/policy":                 {"set", "set", "the policy", ""},
	"POST /api/v1/cluster/mail":                   {"set", "set", "the email settings", ""},
	"POST /api/v1/cluster/notify":                 {"set", "set", "a notification rule", ""},
	"POST /api/v1/cluster/notify/remove":          {"remove", "removed", "the notification rule", "name"},
	"POST /api/v1/cluster/notify/retry":           {"retry", "retried", "notifications", ""},
	"POST /api/v1/cluster/notify/test":            {"send", "sent", "a test notification", ""},
	"POST /api/v1/cluster/upstreams":              {"add", "added", "an upstream", ""},
	"POST /api/v1/cluster/upstreams/remove":       {"remove", "removed", "the upstream", "name"},
	"POST /api/v1/cluster/upstreams/public":       {"change", "changed", "the public names", ""},
	"POST /api/v1/cluster/upstreams/test":         {"test", "tested", "upstreams", ""},
	"POST /api/v1/cluster/alarms/clear":           {"clear", "cleared", "alarms", ""},
	"POST /api/v1/cluster/maintenance":            {"change", "changed", "maintenance mode for node", "node"},
	"POST /api/v1/cluster/drain":                  {"change", "changed", "the drain state of node", "node"},
	"POST /api/v1/cluster/remove":                 {"remove", "removed", "the node", "node"},
	"POST /api/v1/cluster/join":                   {"make", "made", "a node join", ""},
	"POST /api/v1/cluster/leave":                  {"make", "made", "a node leave", ""},
	"POST /api/v1/cluster/transfer-leader":        {"transfer", "transferred", "leadership", ""},
	"POST /api/v1/cluster/layout/apply":           {"change", "changed", "the layout", ""},
	"POST /api/v1/cluster/repl":                   {"change", "changed", "the repair or scrub settings", ""},
	"POST /api/v1/cluster/feature":                {"raise", "raised", "the feature level", ""},
	"POST /api/v1/cluster/keys":                   {"run", "ran", "a cluster key change step", ""},
	"GET /api/v1/backup":                          {"download", "downloaded", "a backup", ""},
	"POST /api/v1/backup/saved":                   {"report", "reported", "a complete backup", ""},
	"PUT /api/v1/blobs/*":                         {"upload", "uploaded", "a lost blob", ""},
	"POST /api/v1/bucket/set":                     {"set", "set", "the backup location", ""},
	"POST /api/v1/bucket/remove":                  {"remove", "removed", "the backup location", ""},
	"POST /api/v1/bucket/take-over":               {"take", "took", "over the backup location", ""},
	"POST /api/v1/bucket/backup":                  {"start", "started", "a backup", ""},
	"POST /api/v1/bucket/compare":                 {"compare", "compared", "the backup location with the catalog", ""},
	"POST /api/v1/bucket/compare/all":             {"start", "started", "a verification of the whole backup", ""},
	"POST /api/v1/bucket/discard":                 {"discard", "discarded", "a kept backup", ""},

	"POST /api/v1/bucket/take-over/despite-newer": {"take", "took", "over the backup location despite a newer backup", ""},
}

// ownAction returns the action of an entry, or actionPush for a request of an uploader of another project.
func ownAction(e audit.Entry) string {
	if _, path, _ := strings.Cut(e.Action, " "); strings.HasPrefix(path, "/api/") && !strings.HasPrefix(path, "/api/v1/") {
		return actionPush
	}
	return e.Action
}

// IsRoutine reports whether an entry of the audit log is about a push, a login or a logout.
func IsRoutine(e audit.Entry) bool {
	return ownAction(e) == actionPush || e.Action == actionLogin || e.Action == audit.ActionLogin || e.Action == actionLogout
}

// AuditEntry returns what somebody did or tried, and the other fields of the request or its error.
func AuditEntry(e audit.Entry) (what, details string) {
	if e.Outcome == audit.Missing {
		return "The log is missing " + Count(e.Missing, "line") + " here", ""
	}
	if e.Outcome == audit.Done && e.Change != "" {
		return e.Change, ""
	}
	p, ok := phrases[ownAction(e)]
	if !ok {
		p = phrase{do: "send", did: "sent", what: e.Action}
	}
	var fields map[string]json.RawMessage
	_ = json.Unmarshal(e.Details, &fields) // many entries have no details
	what = strings.TrimSpace(p.what + " " + plainValue(fields[p.field]))
	if e.Outcome != audit.Done {
		return "tried to " + p.do + " " + what, catalog.OldRefusal(e.Error)
	}
	var rest []string
	if l := e.Login; l != nil {
		rest = []string{"trust rule: " + strings.Join(l.Rules, " "), "token: " + l.Token}
	}
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		inRow := name == p.field || e.Object != "" && (name == "product" || name == "version")
		isDetail := name != "labels" && name != "unless_protected"
		if value := plainValue(fields[name]); value != "" && !inRow && isDetail {
			rest = append(rest, describeField(name, value))
		}
	}
	return p.did + " " + what, strings.Join(rest, ", ")
}

// describeField returns a field of a request as text. The names of durations end in _ms.
func describeField(name, value string) string {
	ms, err := strconv.ParseInt(value, 10, 64)
	if short, isDuration := strings.CutSuffix(name, "_ms"); isDuration && err == nil {
		name, value = short, Duration(time.Duration(ms)*time.Millisecond)
	}
	return strings.ReplaceAll(name, "_", " ") + ": " + value
}

// plainValue returns a text or a list of texts without the syntax of JSON, and other values as they are.
func plainValue(value json.RawMessage) string {
	var text string
	var list []string
	switch {
	case json.Unmarshal(value, &text) == nil:
		return text
	case json.Unmarshal(value, &list) == nil:
		return strings.Join(list, " ")
	}
	return string(value)
}

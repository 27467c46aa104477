package symhttp_test

import (
	"strings"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/symhttp"
	"symkeep/symhttp/gate"
)

// routeRoles repeats routes with their lowest role and their audit setting, so that nobody changes these by accident. A new route
// needs no row.
const routeRoles = `
GET  /api/v1/openapi.json                 reader    refusal
POST /api/v1/packages                     pusher    body
GET  /api/v1/packages                     reader    refusal
GET  /api/v1/packages/*                   reader    refusal
POST /api/v1/packages/*/files             pusher    refusal
GET  /api/v1/packages/*/files             reader    refusal
PUT  /api/v1/packages/*/blobs/*           pusher    refusal
GET  /api/v1/packages/*/blobs/*           pusher    refusal
PUT  /api/v1/packages/*/blobs             pusher    refusal
PUT  /api/v1/packages/*/archives/*        pusher    refusal
POST /api/v1/packages/*/commit            pusher    refusal
POST /api/v1/packages/*/lease             pusher    refusal
POST /api/v1/packages/plan                reader    refusal
POST /api/v1/packages/*/delete            pusher    body
POST /api/v1/packages/*/purge             pusher    body
POST /api/v1/packages/*/discard           pusher    body
POST /api/v1/packages/*/pin               pusher    body
POST /api/v1/packages/*/unpin             pusher    body
POST /api/v1/packages/*/undelete          pusher    request
POST /api/v1/packages/*/retry             pusher    request
POST /api/v1/releases/check               reader    refusal
POST /api/v1/releases/accept              pusher    body
POST /api/v1/releases/withdraw            pusher    body
POST /api/v1/releases/waived              reader    refusal
POST /api/v1/releases/dependencies        pusher    request
POST /api/v1/releases/pin                 pusher    body
POST /api/v1/releases/dependencies/withdraw pusher  body
GET  /api/v1/find                         reader    refusal
POST /api/v1/find                         reader    refusal
POST /api/v1/find/as                      operator  refusal
POST /api/v1/find/file                    reader    refusal
POST /api/v1/symbolicate                  reader    refusal
POST /api/v1/symbolicate/file             reader    refusal
GET  /api/v1/debugger-requests            reader    refusal
GET  /api/v1/connect                      anybody   refusal
GET  /api/v1/findings                     reader    refusal
GET  /api/v1/whoami                       reader    refusal
GET  /api/v1/missing                      reader    refusal
GET  /api/v1/statistics                   reader    refusal
GET  /api/v1/shares/transactions/*        reader    refusal
GET  /api/v1/usage                        reader    refusal
GET  /api/v1/modules                      reader    refusal
GET  /api/v1/modules/*                    reader    refusal
POST /api/v1/missing/ignore               operator  body
GET  /api/v1/cluster                      reader    refusal
GET  /api/v1/cluster/settings             operator  refusal
POST /api/v1/cluster/settings             operator  change
POST /api/v1/cluster/settings/preview     operator  refusal
POST /api/v1/cluster/join                 operator  body
POST /api/v1/cluster/leave                operator  request
POST /api/v1/cluster/remove               operator  body
POST /api/v1/cluster/drain                operator  body
POST /api/v1/cluster/maintenance          operator  body
POST /api/v1/cluster/transfer-leader      operator  body
GET  /api/v1/cluster/retention            reader    refusal
GET  /api/v1/cluster/retention/tags       reader    refusal
POST /api/v1/cluster/retention            operator  body
POST /api/v1/cluster/retention/preview    reader    refusal
GET  /api/v1/cluster/audit                operator  refusal
GET  /api/v1/cluster/check                reader    refusal
POST /api/v1/cluster/alarms/clear         operator  body
GET  /api/v1/cluster/layout               reader    refusal
POST /api/v1/cluster/layout/plan          reader    refusal
POST /api/v1/cluster/layout/apply         operator  body
GET  /api/v1/cluster/repl                 reader    refusal
POST /api/v1/cluster/repl                 operator  body
GET  /api/v1/cluster/policy               reader    refusal
POST /api/v1/cluster/policy               operator  body
GET  /api/v1/cluster/mail                 reader    refusal
POST /api/v1/cluster/mail                 operator  body
GET  /api/v1/cluster/notify               operator  refusal
POST /api/v1/cluster/notify               operator  request
POST /api/v1/cluster/notify/remove        operator  body
GET  /api/v1/cluster/notify/queue         reader    refusal
POST /api/v1/cluster/notify/retry         operator  body
POST /api/v1/cluster/notify/test          operator  body
GET  /api/v1/cluster/upstreams            operator  refusal
POST /api/v1/cluster/upstreams            operator  request
POST /api/v1/cluster/upstreams/public     operator  request
POST /api/v1/cluster/upstreams/remove     operator  body
POST /api/v1/cluster/upstreams/test       operator  body
GET  /api/v1/cluster/access               reader    refusal
POST /api/v1/cluster/access               operator  body
GET  /api/v1/tokens                       operator  refusal
POST /api/v1/tokens                       operator  body
POST /api/v1/tokens/revoke                operator  body
GET  /api/v1/cluster/trust                operator  refusal
POST /api/v1/cluster/trust                operator  body
POST /api/v1/cluster/trust/remove         operator  body
POST /api/v1/token/exchange               anybody   request
GET  /api/v1/programs                     anybody   refusal
GET  /api/v1/programs/*                   anybody   refusal
GET  /api/v1/cluster/feature              reader    refusal
POST /api/v1/cluster/feature              operator  body
POST /api/v1/cluster/keys                 operator  request
GET  /api/v1/backup                       operator  request
GET  /api/v1/pprof/*                      operator  request
GET  /api/v1/blobs/*                      operator  refusal
POST /api/v1/blobs                        operator  refusal
POST /api/v1/replicas/check               operator  refusal
POST /api/v1/packages/*/lost              pusher    refusal
PUT  /api/v1/packages/*/lost/*            pusher    request
POST /api/v1/releases/needs               reader    refusal
GET  /api/v1/personal-tokens              reader    refusal
POST /api/v1/personal-tokens              reader    body
POST /api/v1/personal-tokens/revoke       reader    body
POST /api/v1/logout                       reader    request
POST /peer/v1/join                        member    refusal
POST /peer/v1/leave                       member    refusal
POST /peer/v1/propose                     member    refusal
POST /peer/v1/read-index                  member    refusal
GET  /peer/v1/lookup                      member    refusal
GET  /peer/v1/status                      member    refusal
GET  /peer/v1/missing                     member    refusal
GET  /peer/v1/check                       member    refusal
GET  /peer/v1/audit                       member    refusal
GET  /peer/v1/debugger-requests           member    refusal
POST /peer/v1/have                        member    refusal
GET  /peer/v1/blobs/*                     member    refusal
POST /peer/v1/blobs/*/fetch               member    refusal
POST /peer/v1/blobs                       member    refusal
POST /peer/v1/scrub                       member    refusal
POST /peer/v1/transfer-leader             member    refusal
POST /peer/v1/feature                     member    refusal
POST /peer/v1/keys                        member    refusal
POST /peer/v1/keys/step                   member    refusal
`

// pinnedRoutes returns the role and the audit setting in routeRoles by method and path.
func pinnedRoutes() map[string][2]string {
	all := map[string][2]string{}
	for line := range strings.Lines(strings.TrimSpace(routeRoles)) {
		f := strings.Fields(line)
		all[f[0]+" "+f[1]] = [2]string{f[2], f[3]}
	}
	return all
}

func TestRouteRoles(t *testing.T) {
	t.Parallel()
	routes := allRoutes(t)
	for name, want := range pinnedRoutes() {
		r, ok := routes[name]
		if got := [2]string{string(r.Role), string(r.Audit)}; !ok {
			t.Errorf("%s is no route", name)
		} else if got != want {
			t.Errorf("%s has the role and the audit setting %q, want %q", name, got, want)
		}
	}
}

// TestRouteRules checks the rules for all routes of /api/v1, whether routeRoles has them or not. Only a route in that table may be
// open to anybody, or omit changes from the audit log.
func TestRouteRules(t *testing.T) {
	t.Parallel()
	pinned := pinnedRoutes()
	for name, r := range allRoutes(t) {
		if _, ok := pinned[name]; ok || r.Role == gate.Member {
			continue
		}
		if r.Role == gate.Anybody {
			t.Errorf("%s needs no token: if that is intended, add it to routeRoles", name)
		}
		if r.Method != "GET" && r.Role != catalog.RoleReader && r.Audit == symhttp.AuditRefusal {
			t.Errorf("%s changes something, but is not in the audit log: if that is intended, add it to routeRoles", name)
		}
	}
}

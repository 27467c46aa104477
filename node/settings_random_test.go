package node

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/oidc/oidctest"
	"symkeep/internal/catalog"
	"symkeep/internal/testenv/fulltest"
	"symkeep/internal/testenv/memnet"
	"symkeep/raftfsm"
)

// TestSettingsFileMoves makes random settings with the single requests. Their file must give the same settings to a new server, and
// to one that has those of the previous round.
func TestSettingsFileMoves(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		issuer, address := oidctest.NewOn(t, listen(t)).URL, "http://"+deadAddr(t)
		used := startSettingsNode(t)
		for seed := range uint64(fulltest.Rounds(5, 100)) {
			source, fresh := startSettingsNode(t), startSettingsNode(t)
			randomSettings{rand.New(rand.NewPCG(seed, 0)), source, issuer, address}.set()
			want := source.showSettings()
			if _, err := used.leader.Propose(t.Context(), raftfsm.ChangeSettings{MailTo: &[]string{}, NotifyRules: &[]catalog.NotifyRule{}}); err != nil {
				t.Fatal(err) // a file may not remove the last receiver of alarms
			}
			used.mustApply("upstreams: []") // the secrets may then go to other addresses
			for _, n := range []*testNode{source, fresh, used} {
				changes := n.mustApply(want)
				if got := n.showSettings(); got != want || n == source && changes.Applied {
					t.Fatalf("seed %d: after %+v, the settings are\n%s\nwant\n%s", seed, changes, got, want)
				}
				if again := n.mustApply(want); again.Applied || len(again.Changes) > 0 {
					t.Fatalf("seed %d: the second run = %+v, want no changes", seed, again)
				}
			}
			if got, want := storedSettings(t, fresh), storedSettings(t, source); got != want {
				t.Fatalf("seed %d: the catalog has\n%s\nwant\n%s", seed, got, want)
			}
			source.halt()
			fresh.halt()
		}
	})
}

// storedSettings describes the settings without the help of the file.
func storedSettings(t *testing.T, n *testNode) string {
	s := n.fsm.Settings()
	policy := catalog.PolicyOf(s.Policy)
	s.FormerPinTags, s.NewReceivers, s.Policy, s.PinTags = nil, nil, nil, s.PinPatterns()
	s.RepairDelay = s.RepairAfter().Milliseconds()
	rules, err := n.fsm.JobRules()
	if err != nil {
		t.Fatal(err)
	}
	for id, rule := range rules {
		rule.Creator, rule.Created = "", time.Time{}
		rules[id] = rule
	}
	return fmt.Sprintf("%+v\n%v\n%+v\n%+v\n%q", s, policy, rules, n.fsm.Upstreams(), n.fsm.PublicNames())
}

type randomSettings struct {
	*rand.Rand
	n               *testNode
	issuer, address string
}

// awkwardNames mean something else in YAML, or in a list of names.
var awkwardNames = []string{"app", "My App", "all", "a,b", "no", "null", "1.10", "007", "#x", "a: b", "it's", `"q"`, "é", "[x]", "##[x]", "- x", "!x", "&x", "a=b"}

func oneOf[T any](r randomSettings, values ...T) T { return values[r.IntN(len(values))] }

func someOf[T any](r randomSettings, atLeast int, values ...T) (some []T) {
	for _, i := range r.Perm(len(values))[:min(len(values), atLeast+r.IntN(3))] {
		some = append(some, values[i])
	}
	return some
}

func (r randomSettings) must(_ any, err error) {
	r.n.t.Helper()
	if err != nil {
		r.n.t.Fatal(err)
	}
}

func (r randomSettings) set() {
	ctx, c := r.n.t.Context(), r.n.c
	r.must(c.SetAccess(ctx, api.AccessRequest{API: api.AccessToken, Debuggers: oneOf(r, "open", "token"), Sources: oneOf(r, "", "open", "token")}))
	r.must(c.SetMail(ctx, api.MailRequest{
		From: new("symkeep@example.org"), To: new(someOf(r, 0, "a@example.org", `"Doe, J" <j@example.org>`)), URL: new(oneOf(r, "", "https://symbols.example.org")),
	}))
	r.must(c.SetPolicy(ctx, api.PolicyRequest{Allow: new(someOf(r, 0, "SYM-EMPTY", "ELF-DWO")), Deny: new(someOf(r, 0, "SYM-NAME", "PDB-NOLINES"))}))
	r.must(c.ApplyLayout(ctx, api.LayoutRequest{Base: r.n.fsm.Layout().Version, Replicas: 1 + r.IntN(16)}))
	r.must(c.SetRepl(ctx, api.ReplRequest{RepairRate: new(oneOf[int64](r, 0, 1000, 50<<20)), ScrubRate: new(r.Int64N(1 << 40)), Delay: new(r.Int64N(3) * 5_400_001)}))
	r.must(c.IgnoreModules(ctx, api.IgnoreRequest{Add: someOf(r, 0, append(slices.Clone(awkwardNames), "*.pdb")...)}))
	r.must(c.ChangePublicNames(ctx, api.PublicNamesRequest{Add: someOf(r, 1, "Vendor.DLL", "a.exe.pdb", "b.dll.dll", "libc.so.6", "no")}))
	var rules []string
	for i := range r.IntN(4) {
		rule := catalog.RetentionRule{Product: oneOf(r, awkwardNames...), Branch: oneOf(r, "", "feature/*"), Days: r.IntN(40), Last: 1 + r.IntN(9)}
		rules = append(rules, rule.String()+oneOf(r, "", " imported=yes", " label=pr=*", " version=*nightly*"))
		r.must(c.SetNotifyRule(ctx, r.notifyRule(fmt.Sprint(oneOf(r, awkwardNames...), i))))
		r.must(c.AddJobRule(ctx, r.jobRule(i)))
		r.must(c.AddUpstream(ctx, api.AddUpstreamRequest{Upstream: r.upstream(fmt.Sprint(9 - i))}))
	}
	r.must(c.SetRetention(ctx, api.RetentionRequest{Rules: &rules, PinTags: oneOf(r, nil, &[]string{}, &[]string{"release-*", "v*"})}))
}

func (r randomSettings) notifyRule(name string) catalog.NotifyRule {
	rule := oneOf(r,
		catalog.NotifyRule{To: someOf(r, 1, "author", "pusher", "Ann <ann@example.org>"), Domains: someOf(r, 0, "*.example.org")},
		catalog.NotifyRule{To: []string{catalog.TargetWebhook + r.address + "/hook"}, Secret: oneOf(r, "", "chat"), Format: oneOf(r, catalog.FormatFull, catalog.FormatTeams)},
		catalog.NotifyRule{To: []string{catalog.TargetWebhook + r.address + "/T000/{secret}"}, Secret: "chat"},
		catalog.NotifyRule{To: []string{oneOf(r, "github", "gitlab")}, Repos: someOf(r, 1, "*", "acme/app"), API: r.address, Secret: "status"},
	)
	rule.Name, rule.On = name, someOf(r, 0, catalog.OutcomeGood, catalog.OutcomeFailed, catalog.OutcomeStuck)
	r.must(nil, rule.Select([]string{catalog.FormatNames(someOf(r, 0, awkwardNames...))}, someOf(r, 0, "main", "release/*")))
	return rule
}

func (r randomSettings) jobRule(i int) api.JobRule {
	rule := oneOf(r,
		api.JobRule{Role: catalog.RoleOperator},
		api.JobRule{Role: oneOf(r, catalog.RolePusher, catalog.RolePushOnly), Products: someOf(r, 0, awkwardNames...)},
		api.JobRule{Role: catalog.RoleReader, NoSources: oneOf(r, true, false), PersonalTokenMillis: oneOf[int64](r, 0, 90_000, 90*24*3_600_000)},
	)
	rule.Issuer, rule.Audience, rule.Label = r.issuer, oneOf(r, "symkeep", "1234"), oneOf(r, "", fmt.Sprint(oneOf(r, awkwardNames...), i))
	rule.Claims = map[string]string{"id": fmt.Sprint(i), oneOf(r, "ref", "email", "true", "a.b"): oneOf(r, "*@example.org", "true", "True", "010")}
	return rule
}

func (r randomSettings) upstream(name string) catalog.Upstream {
	u := oneOf(r,
		catalog.Upstream{Own: true, Only: someOf(r, 0, "*.pdb", "yes")},
		catalog.Upstream{Never: someOf(r, 1, "acme*", "*x", "1e3"), Redirect: true, NeedsChecksum: true, ForbiddenIsMiss: true},
		catalog.Upstream{Protocol: catalog.ProtocolDebuginfod, Kinds: []catalog.SymbolKind{catalog.SymbolELFDebug}, Secret: "sdk", AllowAnonymous: oneOf(r, true, false)},
		catalog.Upstream{Only: []string{"sdk*"}, Proxy: r.address, ProxySecret: "proxy", AllowHosts: []string{"[::1]:9000"}},
	)
	u.Name, u.URL = name, r.address+oneOf(r, "", "/store")
	return u
}

package settings

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/oidc"
	"symkeep/internal/catalog"
	"symkeep/internal/sys/bytesize"
)

// A file is the YAML form of the settings. A nil section is absent. Most keys are named after the flags of the single commands.
type file struct {
	Access        *accessSection   `yaml:"access,omitempty"`
	URL           *string          `yaml:"url,omitempty"`
	Policy        *policySection   `yaml:"policy,omitempty"`
	Replicas      *int             `yaml:"replicas,omitempty"`
	Repair        *repairSection   `yaml:"repair,omitempty"`
	Mail          *mailSection     `yaml:"mail,omitempty"`
	Notifications *[]notifyEntry   `yaml:"notifications,omitempty"`
	Retention     *[]string        `yaml:"retention,omitempty"`
	PinTags       *[]string        `yaml:"pin-tags,omitempty"`
	Trust         *[]trustEntry    `yaml:"trust,omitempty"`
	Upstreams     *[]upstreamEntry `yaml:"upstreams,omitempty"`
	PublicNames   *[]string        `yaml:"public-names,omitempty"`
	IgnoredMisses *[]string        `yaml:"ignored-misses,omitempty"`
	Bucket        *bucketSection   `yaml:"bucket,omitempty"`
}

type accessSection struct {
	API       string `yaml:"api,omitempty"`
	Debuggers string `yaml:"debuggers,omitempty"`
	Sources   string `yaml:"sources,omitempty"`
}

// sourcesAuto is the default for accessSection.Sources: source files need a token whenever the API does.
const sourcesAuto = "auto"

type policySection struct {
	Allow []string `yaml:"allow"`
	Deny  []string `yaml:"deny"`
}

type repairSection struct {
	Delay     string `yaml:"delay,omitempty"`
	Rate      string `yaml:"rate,omitempty"`
	ScrubRate string `yaml:"scrub-rate,omitempty"`
}

type mailSection struct {
	From string   `yaml:"from"`
	To   []string `yaml:"to"`
}

type notifyEntry struct {
	Name     string                `yaml:"name"`
	Products []string              `yaml:"products,omitempty"`
	Branches []string              `yaml:"branches,omitempty"`
	Events   []catalog.Outcome     `yaml:"events,omitempty"` // YAML 1.1 would read the flag's name, on, as true
	To       []string              `yaml:"to,omitempty"`
	Domains  []string              `yaml:"domains,omitempty"`
	Webhook  string                `yaml:"webhook,omitempty"`
	Format   catalog.WebhookFormat `yaml:"format,omitempty"`
	GitHub   []string              `yaml:"github,omitempty"`
	GitLab   []string              `yaml:"gitlab,omitempty"`
	API      string                `yaml:"api,omitempty"`
	Secret   string                `yaml:"secret,omitempty"`
}

type trustEntry struct {
	Label          string            `yaml:"label,omitempty"`
	GitHub         string            `yaml:"github,omitempty"` // only read; it stands for an issuer and a claim
	GitLab         string            `yaml:"gitlab,omitempty"` // likewise
	Issuer         string            `yaml:"issuer,omitempty"`
	KeysURL        string            `yaml:"jwks-url,omitempty"`
	Audience       string            `yaml:"audience,omitempty"`
	Claims         map[string]string `yaml:"claims,omitempty"`
	LiteralClaims  bool              `yaml:"literal-claims,omitempty"` // * is no wildcard, as in the rules of older versions
	Role           string            `yaml:"role"`
	Products       []string          `yaml:"products,omitempty"`
	NoSources      bool              `yaml:"no-sources,omitempty"`
	PersonalTokens string            `yaml:"personal-tokens,omitempty"`
}

// An upstreamEntry has the same fields as catalog.Upstream, so that the compiler finds one that is missing.
type upstreamEntry struct {
	Name            string               `yaml:"name"`
	URL             string               `yaml:"url,omitempty"`
	Protocol        catalog.Protocol     `yaml:"protocol,omitempty"`
	Kinds           []catalog.SymbolKind `yaml:"kinds,omitempty"`
	Only            []string             `yaml:"only,omitempty"`
	Never           []string             `yaml:"never,omitempty"`
	Offers          []string             `yaml:"offers,omitempty"`
	ForbiddenIsMiss bool                 `yaml:"forbidden-is-miss,omitempty"`
	NeedsChecksum   bool                 `yaml:"needs-checksum,omitempty"`
	Redirect        bool                 `yaml:"redirect,omitempty"`
	Authority       string               `yaml:"authority,omitempty"`
	Secret          string               `yaml:"secret,omitempty"`
	Proxy           string               `yaml:"proxy,omitempty"`
	ProxySecret     string               `yaml:"proxy-secret,omitempty"`
	AllowHosts      []string             `yaml:"allow-hosts,omitempty"`
	Own             bool                 `yaml:"own,omitempty"`
	AllowAnonymous  bool                 `yaml:"allow-anonymous,omitempty"`
}

type bucketSection struct {
	URL              *string `yaml:"url"`
	KeepLocal        string  `yaml:"keep-local,omitempty"`
	AllowUnversioned bool    `yaml:"allow-unversioned,omitempty"`
}

// keepAll is the default for bucketSection.KeepLocal: no file becomes cold.
const keepAll = "all"

// fileOf returns a file with all sections. Its webhook URLs may contain secrets.
func fileOf(s state) file {
	policy := catalog.PolicyOf(s.Policy)
	return file{
		Access:        accessSectionOf(s.Access),
		URL:           &s.URL,
		Policy:        &policySection{policy.Allow, policy.Deny},
		Replicas:      &s.Replicas,
		Repair:        &repairSection{durationText(s.RepairAfter()), rateText(s.RepairRate), rateText(s.ScrubRate)},
		Mail:          &mailSection{s.MailFrom, s.MailTo},
		Notifications: new(convert(s.NotifyRules, notifyEntryOf)),
		Retention:     new(convert(s.Retention, catalog.RetentionRule.String)),
		PinTags:       new(activePinTags(s.Settings)),
		Trust:         new(convert(byLabel(s.trust), func(id string) trustEntry { return trustEntryOf(s.trust[id]) })),
		Upstreams:     new(convert(s.upstreams, func(u catalog.Upstream) upstreamEntry { return upstreamEntry(u) })),
		PublicNames:   new([]string(s.publicNames)),
		IgnoredMisses: &s.IgnoredModules,
		Bucket:        bucketSectionOf(s.bucket.BucketSettings),
	}
}

func convert[From, To any](list []From, f func(From) To) (converted []To) {
	for _, element := range list {
		converted = append(converted, f(element))
	}
	return converted
}

func accessSectionOf(a catalog.Access) *accessSection {
	shown := api.NewClusterAccess(a, false)
	section := &accessSection{API: shown.API, Debuggers: shown.Debuggers, Sources: sourcesAuto}
	switch {
	case a.Sources:
		section.Sources = api.AccessToken
	case a.SourcesOpen:
		section.Sources = api.AccessOpen
	}
	return section
}

func notifyEntryOf(r catalog.NotifyRule) notifyEntry {
	e := notifyEntry{
		Name: r.Name, Products: nameTexts(r.ProductPatterns()), Branches: nameTexts(r.BranchPatterns()), Events: r.On,
		Domains: r.Domains, Webhook: r.Webhook(), Format: r.Format, API: r.API, Secret: r.Secret,
	}
	switch {
	case slices.Contains(r.To, catalog.TargetGitHub):
		e.GitHub = r.Repos
	case slices.Contains(r.To, catalog.TargetGitLab):
		e.GitLab = r.Repos
	case e.Webhook == "":
		e.To = r.To
	}
	return e
}

// nameTexts returns the texts that catalog.ParseNames reads as names.
func nameTexts(names []string) []string {
	return convert(names, func(name string) string { return catalog.FormatNames([]string{name}) })
}

// byLabel returns the IDs of trust rules in an order that is the same on every cluster.
func byLabel(rules map[string]catalog.JobRule) []string {
	return slices.SortedFunc(maps.Keys(rules), func(a, b string) int {
		return cmp.Or(cmp.Compare(rules[a].Label, rules[b].Label), cmp.Compare(a, b))
	})
}

func trustEntryOf(r catalog.JobRule) trustEntry {
	e := trustEntry{
		Label: r.Label, Issuer: r.Issuer, KeysURL: r.KeysURL, Audience: r.Audience, Claims: r.Claims,
		LiteralClaims: oidc.HasWildcard(r.Claims) && !r.Wildcards, Role: string(r.Role), Products: nameTexts(r.Products), NoSources: r.NoSources,
	}
	if r.PersonalTokenMillis > 0 {
		e.PersonalTokens = lifetimeText(r.PersonalTokenLimit())
	}
	return e
}

func bucketSectionOf(b catalog.BucketSettings) *bucketSection {
	section := &bucketSection{URL: &b.URL, KeepLocal: keepAll, AllowUnversioned: b.AllowUnversioned}
	if b.IsDirectory() { // it is an option of the nodes
		section.URL = new("")
	}
	if b.KeepLocalMillis > 0 {
		section.KeepLocal = lifetimeText(time.Duration(b.KeepLocalMillis) * time.Millisecond)
	}
	return section
}

func rateText(bytesPerSecond int64) string {
	if bytesPerSecond == 0 {
		return ""
	}
	return bytesize.Format(bytesPerSecond) + "/s"
}

// durationText is like Duration.String, but omits the zeros at the end.
func durationText(d time.Duration) string {
	text := d.String()
	if strings.HasSuffix(text, "m0s") {
		text = strings.TrimSuffix(text, "0s")
	}
	if strings.HasSuffix(text, "h0m") {
		text = strings.TrimSuffix(text, "0m")
	}
	return text
}

// lifetimeText returns the exact text for api.ParseLifetime.
func lifetimeText(d time.Duration) string {
	const day = 24 * time.Hour
	if d%day == 0 {
		return fmt.Sprintf("%dd", d/day)
	}
	return durationText(d)
}

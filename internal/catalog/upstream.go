package catalog

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/symid"
	"symkeep/internal/sys/lazyre"
)

// A Protocol says how the paths of an upstream are formed.
type Protocol string

// Protocols of upstreams.
const (
	ProtocolSymSrv     Protocol = "symsrv"     // name/id/name, and Breakpad text in the same tree
	ProtocolDebuginfod Protocol = "debuginfod" // buildid/ID/...
	ProtocolBreakpad   Protocol = "breakpad"   // name/id/stem.sym
)

// An Upstream is another symbol server, which nodes ask for the keys that no package has. It contains no secret,
// only the names of secrets, which each node reads from a file.
type Upstream struct {
	Name     string       `json:"name"`            // unique among the upstreams
	URL      string       `json:"url"`             // base of the lookup paths, without a slash at the end
	Protocol Protocol     `json:"protocol"`        // if it is empty in a request, the node chooses one
	Kinds    []SymbolKind `json:"kinds,omitempty"` // the server has only these; empty: all kinds of the protocol

	// Patterns as in MatchPattern, for a file name or its stem, in any letter case. Skips applies them.
	Only   []string `json:"only,omitempty"`   // send only these names, even if they are private
	Never  []string `json:"never,omitempty"`  // never send these names or source paths
	Offers []string `json:"offers,omitempty"` // the server has only these names; see Privacy

	ForbiddenIsMiss bool `json:"forbidden_is_miss,omitempty"` // the server answers 403 for a missing file, as buckets do
	NeedsChecksum   bool `json:"needs_checksum,omitempty"`    // the server refuses requests without the header SymbolChecksum
	Redirect        bool `json:"redirect,omitempty"`          // if a download takes long, a node may redirect its client to the server

	Authority   string `json:"authority,omitempty"`    // PEM certificates that nodes trust for this server, besides those of the system
	Secret      string `json:"secret,omitempty"`       // name of a secret: USER:PASSWORD for Basic authentication, or else a bearer token
	Proxy       string `json:"proxy,omitempty"`        // URL of an HTTP or SOCKS5 proxy; empty: as the environment of each node says
	ProxySecret string `json:"proxy_secret,omitempty"` // name of a secret: USER:PASSWORD for the proxy

	// AllowHosts has each HOST or HOST:PORT to which the server may redirect nodes although its address is private. Feature level 10.
	AllowHosts []string `json:"allow_hosts,omitempty"`

	// Own says that the server belongs to the same organization, as a former server or a main site does. Nodes send it private names,
	// and use the paths of all protocols. Limited tokens get none of its files. Feature level 14.
	Own bool `json:"own,omitempty"`

	// AllowAnonymous lets requests without a token read the symbols of a server that needs a secret. Feature level 20.
	AllowAnonymous bool `json:"allow_anonymous,omitempty"`
}

// Bounds of the list of upstreams.
const (
	MaxUpstreams        = 32
	MaxUpstreamPatterns = 200      // in each list of one upstream
	MaxAuthority        = 32 << 10 // bytes
)

// A Skip is the reason why nodes do not ask an upstream for a key.
type Skip string

// Reasons to skip an upstream.
const (
	SkipKind    Skip = "kind"    // the upstream has no files of this kind
	SkipNever   Skip = "never"   // the name matches Never
	SkipOnly    Skip = "only"    // the name does not match Only or Offers
	SkipPrivate Skip = "private" // the name belongs to a pushed file, or may belong to an internal source file
)

// A Privacy says which third-party servers may see a file name.
type Privacy int

// Levels of privacy.
const (
	NamePublic   Privacy = iota // all of them
	NameOfBinary                // it was pushed without debug information, so it is sent only if it is a vendor's, and only to that vendor
	NamePrivate                 // the cluster has had debug information for it, so none of them
)

// Skips returns the reason why a node must not ask the upstream for a key, or "" if it may ask. It calls privacyOf
// last, and only if the request would contain the name.
// The keys of one symid.Lookup may differ in the result: a debuginfod can be asked only for those with a build id.
func (u Upstream) Skips(k symid.Key, privacyOf func(name string) Privacy) Skip {
	if !u.has(k) {
		return SkipKind
	}
	if u.Own {
		return u.skipsOwn(k)
	}
	if u.Protocol == ProtocolDebuginfod { // its requests contain no name, only the path of a source file
		if k.Kind == symid.KindSource && (matchesName(u.Never, k.Name) || matchesName(u.Never, symid.BaseName(k.Name))) {
			return SkipNever
		}
		return ""
	}
	switch {
	case matchesName(u.Never, k.Name):
		return SkipNever
	case matchesName(u.Only, k.Name), slices.Contains(u.Only, "*"): // the key of an ELF debug file has no name
		return ""
	case len(u.Only) > 0, len(u.Offers) > 0 && !matchesName(u.Offers, k.Name):
		return SkipOnly
	case SymbolKindOf(k) == SymbolSource && !slices.Contains(u.Kinds, SymbolSource): // a key with a hash does not say whose source it is
		return SkipPrivate
	case k.Name != "" && !u.maySee(k.Name, privacyOf(k.Name)):
		return SkipPrivate
	}
	return ""
}

func (u Upstream) maySee(name string, p Privacy) bool {
	return p == NamePublic || p == NameOfBinary && matchesName(u.Offers, name) && matchesName(redistributed, name)
}

// SomePresetMaySee reports whether a name may be sent to at least one of the public servers.
func SomePresetMaySee(name string, p Privacy) bool {
	return slices.ContainsFunc(Presets(), func(u Upstream) bool { return u.maySee(name, p) })
}

// SeesEveryUnknownName reports whether a third-party server would receive the name of every file that was never pushed.
func (u Upstream) SeesEveryUnknownName() bool {
	hasName := func(k SymbolKind) bool { return k != SymbolELFDebug && k != SymbolDSYM }
	queriedByName := u.Protocol != ProtocolDebuginfod && (len(u.Kinds) == 0 || slices.ContainsFunc(u.Kinds, hasName))
	return queriedByName && !u.Own && len(u.Only)+len(u.Never)+len(u.Offers) == 0
}

// skipsOwn applies the patterns of an own upstream. Only says nothing about keys that consist of an id, or about their sources.
func (u Upstream) skipsOwn(k symid.Key) Skip {
	switch {
	case matchesName(u.Never, k.Name), matchesName(u.Never, symid.BaseName(k.Name)):
		return SkipNever
	case len(u.Only) > 0 && k.Name != "" && k.Kind != symid.KindSource && !matchesName(u.Only, k.Name):
		return SkipOnly
	}
	return ""
}

// HiddenFrom reports whether a scope gets no symbols from the upstream, which may have any product. If debuggers need no token,
// a scope that only lacks the sources is what anybody may read.
func (u Upstream) HiddenFrom(s Scope, a Access) bool {
	return (u.Own || u.Secret != "") && len(s.Products) > 0 || u.Own && s.NoSources && a.Debuggers
}

// NeedsToken reports whether the upstream's files are hidden from requests without a token, because the server itself needs a secret.
func (u Upstream) NeedsToken() bool {
	return (u.Secret != "" || u.HasTokenInURL()) && !u.AllowAnonymous
}

// HasTokenInURL reports whether the URL contains a token of another cluster in the form for debuggers, /t/TOKEN. Older versions
// accepted that.
func (u Upstream) HasTokenInURL() bool { return tokenInPath().MatchString(u.URL) }

var tokenInPath = lazyre.New(`(?i)/t/sk[td]_`)

// IsPreset reports whether the upstream is one of the public servers of Presets.
func (u Upstream) IsPreset() bool {
	return slices.ContainsFunc(Presets(), func(p Upstream) bool { return strings.EqualFold(p.URL, u.URL) })
}

// possibleKinds returns the kinds of files for which nodes know a path at the upstream. It is nil for an unknown protocol.
func (u Upstream) possibleKinds() []SymbolKind {
	if u.Own && u.Protocol.Kinds() != nil {
		return symSrvKinds
	}
	return u.Protocol.Kinds()
}

// has reports whether the protocol has a path for the key, and the server has files of its kind.
func (u Upstream) has(k symid.Key) bool {
	switch {
	case u.Own:
	case u.Protocol == ProtocolDebuginfod && k.Kind != symid.KindBuildID && k.Kind != symid.KindSource,
		u.Protocol != ProtocolDebuginfod && k.Kind == symid.KindSource:
		return false
	}
	return u.HasKind(SymbolKindOf(k))
}

// HasKind reports whether the server has files of a kind.
func (u Upstream) HasKind(kind SymbolKind) bool {
	if len(u.Kinds) > 0 {
		return slices.Contains(u.Kinds, kind)
	}
	return slices.Contains(u.possibleKinds(), kind)
}

func matchesName(patterns []string, name string) bool {
	if len(patterns) == 0 || name == "" {
		return false
	}
	name = symid.Lower(name)
	forms := append(Stems(name), name)
	if at := strings.Index(name, ".so."); at > 0 {
		forms = append(forms, name[:at+len(".so")])
	}
	return slices.ContainsFunc(patterns, func(p string) bool { return slices.ContainsFunc(forms, NewPattern(symid.Lower(p)).Match) })
}

// Details describes the optional settings for people, one in each text.
func (u Upstream) Details() (texts []string) {
	add := func(set bool, text string) {
		if set {
			texts = append(texts, text)
		}
	}
	add(u.Own, "internal server: receives requests for private names and source files over all protocols; hidden from scoped tokens")
	add(len(u.Only) > 0, "only: "+strings.Join(u.Only, ", "))
	add(len(u.Never) > 0, "never: "+strings.Join(u.Never, ", "))
	add(len(u.Offers) > 0 && len(u.Only) == 0, "names: "+strings.Join(u.Offers, ", "))
	add(len(u.Kinds) > 0, "kinds: "+JoinKinds(u.Kinds))
	add(u.Secret != "", "secret: "+u.Secret)
	add(u.NeedsToken(), "debuggers need a token for its files")
	add(u.AllowAnonymous, "its symbols need no token")
	add(u.Proxy != "", "proxy: "+u.Proxy)
	add(u.ProxySecret != "", "proxy secret: "+u.ProxySecret)
	add(len(u.AllowHosts) > 0, "may redirect nodes to: "+strings.Join(u.AllowHosts, ", "))
	add(u.Authority != "", "uses a custom CA certificate")
	add(u.ForbiddenIsMiss, "403 is treated as a miss")
	add(u.NeedsChecksum, "queried only if the debugger sends a checksum")
	add(u.Redirect, "debuggers may be redirected to it")
	return texts
}

// Apply uses these forms, so they must not depend on the version of Go, as package url does.
var (
	upstreamNameForm = lazyre.New(`^[a-z0-9][a-z0-9._-]{0,63}$`)
	upstreamURLForm  = lazyre.New(`^(https?)://(\[[0-9A-Fa-f:.]+\]|[0-9A-Za-z._-]+)(:[0-9]{1,5})?(/([0-9A-Za-z._~+@(),=-]|%[0-9A-Fa-f]{2})+)*$`)
	proxyURLForm     = lazyre.New(`^(https?|socks5h?)://(\[[0-9A-Fa-f:.]+\]|[0-9A-Za-z._-]+)(:[0-9]{1,5})?$`)
	hostForm         = lazyre.New(`^(\[[0-9A-Fa-f:.]{2,45}\]|[0-9A-Za-z._-]{1,253})(:[0-9]{1,5})?$`)
	secretNameForm   = lazyre.New(`^([0-9A-Za-z][0-9A-Za-z._-]{0,63})?$`)
)

// Validate reports the first problem of the upstream. Errors wrap ErrInvalid. They quote no URL and no name of a
// secret, because a user may have written a password there.
func (u Upstream) Validate() error {
	if !upstreamNameForm().MatchString(u.Name) {
		return errmsg.Errorf(ErrInvalid, "invalid upstream name: expected up to 64 lowercase letters, digits, dots, dashes and underscores, such as vendor-sdk")
	}
	for _, check := range []func() error{u.checkConnection, u.checkKinds, u.checkPatterns, u.checkHosts} {
		if err := check(); err != nil {
			return errmsg.Errorf(ErrInvalid, "upstream %s: %w", u.Name, err)
		}
	}
	return nil
}

// CheckChecksum returns an error if NeedsChecksum can have no effect. The catalog accepts such an upstream.
func (u Upstream) CheckChecksum() error {
	if u.NeedsChecksum && !u.HasKind(SymbolPortablePDB) {
		return errmsg.New(nil, remedy.Say("omit --needs-checksum, or change --kind or --protocol"),
			"only portable PDBs have a checksum, and this upstream does not serve them")
	}
	return nil
}

func (u Upstream) checkConnection() error {
	url := upstreamURLForm().FindStringSubmatch(u.URL)
	switch {
	case url == nil || len(u.URL) > MaxText:
		return errmsg.New(nil, remedy.Say("put credentials in a secret (--secret)"),
			"expected a URL such as https://symbols.example.org/store, without a query string")
	case u.Proxy != "" && (len(u.Proxy) > MaxText || !proxyURLForm().MatchString(u.Proxy)):
		return errmsg.New(nil, remedy.Say("put credentials in a secret (--proxy-secret)"),
			"expected a proxy URL such as http://proxy.example.org:3128")
	case !secretNameForm().MatchString(u.Secret) || !secretNameForm().MatchString(u.ProxySecret):
		return errors.New("expected the name of a secret, such as vendor-token, not its value")
	case u.ProxySecret != "" && u.Proxy == "":
		return errors.New("--proxy-secret requires --proxy")
	case u.AllowAnonymous && u.Secret == "":
		return errors.New("--allow-anonymous requires --secret")
	case u.Secret != "" && url[1] == "http" && !IsLoopback(strings.Trim(url[2], "[]")):
		return errmsg.New(nil, remedy.Say("use https"), "http would send the secret unencrypted")
	case u.Secret != "" && u.Redirect:
		return errors.New("--redirect cannot be combined with --secret, because redirected debuggers do not know the secret")
	case u.Own && u.Redirect:
		return errors.New("--redirect cannot be combined with --own, because redirected debuggers could download purged files")
	case len(u.Authority) > MaxAuthority:
		return errmsg.New(nil, remedy.Say("include only this server's CA"),
			"the CA certificates take up %d bytes, but the limit is %d", len(u.Authority), MaxAuthority)
	case strings.Contains(u.Authority, "PRIVATE KEY"):
		return errors.New("the CA file contains a private key; it must contain only certificates")
	}
	return nil
}

func (u Upstream) checkHosts() error {
	if len(u.AllowHosts) > MaxUpstreamPatterns {
		return fmt.Errorf("too many allowed hosts (%d); the limit is %d", len(u.AllowHosts), MaxUpstreamPatterns)
	}
	if slices.ContainsFunc(u.AllowHosts, func(host string) bool { return !hostForm().MatchString(host) }) {
		return errors.New("--allow-host: expected a host such as objects.example.org or 10.1.2.3:9000, without a scheme, path or wildcard")
	}
	return nil
}

func (u Upstream) checkKinds() error {
	kinds := u.possibleKinds()
	if kinds == nil {
		return fmt.Errorf("protocol %.32q: expected symsrv, debuginfod or breakpad", u.Protocol)
	}
	for i, k := range u.Kinds {
		if !slices.Contains(kinds, k) || slices.Contains(u.Kinds[:i], k) {
			return errmsg.New(nil, remedy.Say("list each kind at most once"),
				"kind %.32q: the %s protocol supports %s", k, u.Protocol, JoinKinds(kinds))
		}
	}
	return nil
}

func (u Upstream) checkPatterns() error {
	if u.Protocol == ProtocolDebuginfod && !u.Own && len(u.Only)+len(u.Offers) > 0 {
		return errors.New("--only does not work with debuginfod, whose requests contain a build ID but no file name")
	}
	for _, patterns := range [][]string{u.Only, u.Never, u.Offers} {
		if len(patterns) > MaxUpstreamPatterns {
			return fmt.Errorf("too many patterns (%d); the limit is %d per list", len(patterns), MaxUpstreamPatterns)
		}
		for _, p := range patterns {
			if p == "" || CheckText("pattern", p, symid.MaxName) != nil || p != strings.TrimSpace(p) || strings.ContainsAny(p, "?[;'\"\n\t") {
				return fmt.Errorf("pattern %.64q: expected a single name such as acme*.pdb, without quotation marks; the only wildcard is *", p)
			}
			if u.Protocol != ProtocolDebuginfod && !u.Own && strings.ContainsAny(p, `/\`) {
				return fmt.Errorf("pattern %.64q can never match, because requests contain file names without directories", p)
			}
		}
	}
	return nil
}

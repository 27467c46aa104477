package catalog

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"symkeep/internal/errmsg"
)

// Access says which requests need a token. The zero value asks for none. Tokens exist since feature
// level 6.
type Access struct {
	API       bool `json:"api,omitempty"`       // /api/v1 and /metrics
	Debuggers bool `json:"debuggers,omitempty"` // lookups of symbols
	Sources   bool `json:"sources,omitempty"`   // source files, even if other requests need none; since feature level 12

	// SourcesOpen records an operator's choice that source files need no token although the API does. It exists since feature level 20.
	SourcesOpen bool `json:"sources_open,omitempty"`
}

// Stricter returns the access that requires a token wherever a or other does.
func (a Access) Stricter(other Access) Access {
	a.API = a.API || other.API
	a.Debuggers = a.Debuggers || other.Debuggers
	a.Sources = a.Sources || other.Sources
	a.SourcesOpen = a.SourcesOpen && other.SourcesOpen
	return a
}

// A Role says what the owner of a token may do. Each role includes the ones before it.
type Role string

// Roles.
const (
	RoleReader   Role = "reader"   // sees packages, findings and the state of the cluster
	RolePusher   Role = "pusher"   // also pushes, deletes, undeletes and retries packages of its products
	RoleOperator Role = "operator" // also changes the cluster

	// RolePushOnly is RolePusher with a restriction: it cannot destroy anything, and reads source files only where anonymous
	// users can.
	//
	// It is a role name and not a separate field, because older programs reject an unknown role, but may drop an
	// unknown field. It exists since feature level 17.
	RolePushOnly Role = "push-only"
)

var roles = []Role{RoleReader, RolePusher, RoleOperator}

// ParseRole reads the name of a role. The error wraps ErrInvalid.
func ParseRole(s string) (Role, error) {
	if r := Role(strings.ToLower(s)); slices.Contains(roles, r.base()) {
		return r, nil
	}
	return "", errmsg.Errorf(ErrInvalid, "role %.64q: expected reader, pusher or operator, or push-only for CI jobs", s)
}

// Includes reports whether r ranks at least as high as other. RolePushOnly ranks as RolePusher, and Grant.MayDestroy tells them
// apart. An unknown role includes none.
func (r Role) Includes(other Role) bool {
	rank := slices.Index(roles, r.base())
	return rank >= 0 && rank >= slices.Index(roles, other.base())
}

// base returns the role without its restriction.
func (r Role) base() Role {
	if r == RolePushOnly {
		return RolePusher
	}
	return r
}

// Grant is what a token or a rule for CI jobs allows.
type Grant struct {
	Role     Role     `json:"role"`
	Products []string `json:"products,omitempty"` // that it may read, and that a pusher may change; none means all of them

	NoSources bool `json:"no_sources,omitempty"` // a reader gets no source files

	// PusherOf lists the products for which a RolePushOnly grant has the full pusher role. A login gets such a grant if it
	// matches trust rules with both roles.
	PusherOf []string `json:"pusher_of,omitempty"`
}

// MaxProducts bounds Grant.Products.
const MaxProducts = 64

// Validate refuses a grant that means nothing. Errors wrap ErrInvalid.
func (g Grant) Validate() error {
	if _, err := ParseRole(string(g.Role)); err != nil {
		return err
	}
	if len(g.Products) > 0 && g.Role.base() != RolePusher && g.Role != RoleReader {
		return errmsg.Errorf(ErrInvalid, "role %s: only pusher, reader and debugger tokens can be scoped to products", g.Role)
	}
	if g.NoSources && g.Role != RoleReader {
		return errmsg.Errorf(ErrInvalid, "role %s: source access can only be denied to readers and debuggers", g.Role)
	}
	if len(g.Products) > MaxProducts || slices.Contains(g.Products, "") {
		return errmsg.Errorf(ErrInvalid, "%d products: expected at most %d non-empty names", len(g.Products), MaxProducts)
	}
	for _, p := range g.Products {
		if err := CheckText("product", p, MaxText); err != nil {
			return err
		}
	}
	return nil
}

// MayChange reports whether the grant allows to push and to change packages of a product.
func (g Grant) MayChange(product string) bool {
	return g.Role.Includes(RolePusher) && (len(g.Products) == 0 || slices.Contains(g.Products, product))
}

// MayDestroy reports whether the grant allows every change to a product's packages, including deletion.
func (g Grant) MayDestroy(product string) bool {
	if g.Role == RolePushOnly {
		return slices.Contains(g.PusherOf, product)
	}
	return g.MayChange(product)
}

// A Token is a row about a secret that lets its owner in. The secret itself is not stored.
type Token struct {
	Hash     Digest `json:"hash"`               // SHA-256 of the secret
	Debugger bool   `json:"debugger,omitempty"` // a secret for debuggers, which reads symbols and nothing else
	Grant
	Label   string    `json:"label"`             // says who uses it
	Creator string    `json:"creator,omitempty"` // as Caller.String of internal/auth/access
	Created time.Time `json:"created"`
	Expires time.Time `json:"expires,omitzero"` // zero: never
	Used    time.Time `json:"used,omitzero"`    // last use, to the hour or so

	Owner    *TokenOwner `json:"owner,omitempty"`
	Personal bool        `json:"personal,omitempty"` // its owner created it, and it is revoked with its trust rules

	// LoginRules has the IDs of the trust rules that admitted a CI job or a person. It exists since feature level 20.
	LoginRules []string `json:"login_rules,omitempty"`

	// AlsoReads has the grants of the reader rules that a login has matched. It is not stored: see WithRules.
	AlsoReads []Grant `json:"-"`
}

// TokenIDLen is the length of a token's id.
const TokenIDLen = 12

// ID names the token for people: the first 12 hexadecimal digits of its hash. It tells nothing of the secret.
func (t Token) ID() string { return hex.EncodeToString(t.Hash[:TokenIDLen/2]) }

// Expired reports whether the token has expired.
func (t Token) Expired(now time.Time) bool { return !t.Expires.IsZero() && !now.Before(t.Expires) }

// Validate refuses a row that cannot be stored. Errors wrap ErrInvalid.
func (t Token) Validate() error {
	if t.Hash.IsZero() || t.Created.IsZero() {
		return errmsg.Errorf(ErrInvalid, "token %q: the hash or the creation time is missing", t.Label)
	}
	if t.Debugger && t.Role != RoleReader {
		return errmsg.Errorf(ErrInvalid, "token %q: the role is %s, but a debugger token must have the reader role", t.Label, t.Role)
	}
	if t.Personal && (t.Role != RoleReader || t.Owner == nil || len(t.Owner.Rules) == 0) {
		return errmsg.Errorf(ErrInvalid, "token %q: a personal token must have the reader role, an owner and a trust rule", t.Label)
	}
	if err := t.Grant.Validate(); err != nil {
		return err
	}
	if err := CheckText("label", t.Label, 128); err != nil {
		return err
	}
	return CheckText("creator", t.Creator, MaxText)
}

// A JobRule lets CI jobs in without a stored secret: a job whose OIDC token was signed by the issuer for
// the audience, and has all the claims, gets a token for an hour.
type JobRule struct {
	Issuer   string            `json:"issuer"` // https URL, as in the claim iss
	Audience string            `json:"audience"`
	Claims   map[string]string `json:"claims"` // such as repository_id; numbers and booleans as JSON writes them
	Grant
	Label   string    `json:"label,omitempty"`
	Creator string    `json:"creator,omitempty"`
	Created time.Time `json:"created"`

	// The following fields exist since feature level 17.

	// Wildcards makes * in a claim value match any text. Older rules lack it, so that an upgrade admits nobody new.
	Wildcards bool `json:"wildcards,omitempty"`
	// KeysURL is where the issuer's signing keys are. If it is empty, they are discovered on the issuer's host.
	KeysURL string `json:"jwks_url,omitempty"`
	// PersonalTokenMillis is PersonalTokenLimit in milliseconds.
	PersonalTokenMillis int64 `json:"personal_tokens_ms,omitempty"`
}

// MaxJobRules bounds the rules of a cluster.
const MaxJobRules = 200

// Validate refuses a rule that would let in more than one project. Errors wrap ErrInvalid.
func (r JobRule) Validate() error {
	u, err := url.Parse(r.Issuer)
	if err != nil || u.Host == "" || u.User != nil || u.RawQuery != "" || (u.Scheme != "https" && u.Scheme != "http") || len(r.Issuer) > MaxText {
		return errmsg.Errorf(ErrInvalid, "issuer %.80q: expected a URL such as https://token.actions.githubusercontent.com", r.Issuer)
	}
	if r.Audience == "" || len(r.Claims) == 0 || len(r.Claims) > MaxLabels {
		return errmsg.Errorf(ErrInvalid, "issuer %s: found audience %q and %d claims, but a rule needs an audience and 1 to %d claims; without a claim, any user of the issuer could log in",
			r.Issuer, r.Audience, len(r.Claims), MaxLabels)
	}
	if err := r.Grant.Validate(); err != nil {
		return err
	}
	texts := map[string]string{"audience": r.Audience, "label": r.Label, "creator": r.Creator, "JWKS URL": r.KeysURL}
	for name, value := range r.Claims {
		if name == "" || value == "" {
			return errmsg.Errorf(ErrInvalid, "issuer %s: claim %q is %q, expected NAME=VALUE", r.Issuer, name, value)
		}
		texts["claim name"], texts["claim "+name] = name, value
	}
	for what, text := range texts {
		if CheckText(what, text, MaxText) != nil { // its text depends on the order of the map
			return errmsg.Errorf(ErrInvalid, "issuer %s: a value is not plain UTF-8 text, or is longer than %d bytes", r.Issuer, MaxText)
		}
	}
	return nil
}

// An Origin says who made a change and from where.
type Origin struct {
	Token string `json:"token,omitempty"` // id of the token, empty where none is needed
	Label string `json:"label,omitempty"` // of the token
	Addr  string `json:"addr,omitempty"`  // address that the request came from

	// As the client describes itself; nobody has checked it.
	User string `json:"user,omitempty"`
	Host string `json:"host,omitempty"` // name of the client's machine, as the client reports it
	Job  string `json:"job,omitempty"`  // URL of the CI job

	// Pipeline is the id of the job's pipeline on GitLab; since feature level 8. It is not a label, because nodes of
	// earlier versions would make an unknown label a part of the name of the commit status.
	Pipeline int64 `json:"pipeline,omitempty"`

	// Repository is the web address of the Git repository that was built, and Checkout its folder on the machine that pushed;
	// since feature level 11. Like Pipeline, they cannot be labels.
	Repository string `json:"repository,omitempty"`
	Checkout   string `json:"checkout,omitempty"`

	// JobName is the same in each run of a CI job. Run names one attempt of a workflow, if its jobs may share a name. Since feature level 14.
	JobName string `json:"job_name,omitempty"`
	Run     string `json:"run,omitempty"`

	// Commit is HEAD of the Git checkout from which a package without LabelCommit was pushed; since feature level 18. The checkout
	// may have nothing to do with the build, so only PinnedRelease uses it.
	Commit string `json:"commit,omitempty"`

	// These decide only whether a build can turn red; since feature level 19. As labels, they would make retention rules match.
	Branch        string `json:"branch,omitempty"`         // of a push without LabelBranch
	DefaultBranch string `json:"default_branch,omitempty"` // of the repository
	Proposed      bool   `json:"proposed,omitempty"`       // the job builds a proposed change, but the push has no LabelChange
}

// String is the origin for people, such as "nightly (token 3fa90c11d2e4), builder@build7, https://ci/job/7". It is
// empty if nothing is known.
func (o Origin) String() string {
	var parts []string
	add := func(s string) {
		if s != "" {
			parts = append(parts, s)
		}
	}
	if o.Token != "" {
		add(strings.TrimSpace(fmt.Sprintf("%s (token %s)", o.Label, o.Token)))
	}
	switch {
	case o.User != "" && o.Host != "":
		add(o.User + "@" + o.Host)
	default:
		add(o.User + o.Host)
	}
	add(o.Job)
	if len(parts) == 0 {
		return o.Addr
	}
	return strings.Join(parts, ", ")
}

// Pusher is the origin without the CI job and with the address, such as "nightly (token 3fa90c11d2e4),
// builder@build7 from 192.0.2.7".
func (o Origin) Pusher() string {
	o.Job = ""
	if s := o.String(); s != o.Addr && o.Addr != "" {
		return s + " from " + o.Addr
	}
	return o.String()
}

// LoginLabel begins the label of a token that a person got by a login at an OpenID Connect provider. A mail address or name follows.
const LoginLabel = "login of"

// Who names the origin in a few words: by the token, because the server knows it, else the user and host, else the address.
func (o Origin) Who() string {
	return cmp.Or(o.Label, o.Token, Origin{User: o.User, Host: o.Host, Addr: o.Addr}.String())
}

// Validate refuses texts that cannot be stored. Errors wrap ErrInvalid.
func (o Origin) Validate() error {
	for _, t := range []struct{ what, text string }{
		{"token", o.Token}, {"label", o.Label}, {"address", o.Addr}, {"user", o.User}, {"host", o.Host}, {"job", o.Job},
		{"repository", o.Repository}, {"checkout", o.Checkout}, {"job name", o.JobName}, {"run", o.Run}, {"commit", o.Commit},
		{"branch", o.Branch}, {"default branch", o.DefaultBranch},
	} {
		if err := CheckText("origin: "+t.what, t.text, MaxText); err != nil {
			return err
		}
	}
	return nil
}

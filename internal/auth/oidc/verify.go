// Package oidc is about the OpenID Connect tokens by which a CI system says which job speaks. A node verifies
// them and compares their claims with the rules of operators; a job finds its own token. People log in with
// such a token too, which a SignIn gets from their provider.
package oidc

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// Audience is the audience of tokens and rules unless somebody names another one.
const Audience = "symkeep"

// MaxToken bounds a token, in bytes. Those of CI systems have 1 to 3 KiB, and those of people about 100 bytes more for each group.
const MaxToken = 512 << 10

// algorithms all use public keys. An issuer cannot add others, such as none or HS256.
var algorithms = []string{oidc.RS256, oidc.RS384, oidc.RS512, oidc.ES256, oidc.ES384, oidc.ES512,
	oidc.PS256, oidc.PS384, oidc.PS512, oidc.EdDSA}

// keysFor is how long the keys of an issuer are used before they are fetched again. If a token names an unknown
// key, they are fetched at once.
const keysFor = time.Hour

// A Signer is an issuer, together with the location of its signing keys.
type Signer struct {
	Issuer  string
	KeysURL string // empty to discover the keys on the issuer's host
}

// SignerOf returns whose signature a rule trusts.
func SignerOf(r catalog.JobRule) Signer { return Signer{r.Issuer, r.KeysURL} }

// A Verifier verifies tokens of issuers that the caller trusts, and caches their keys. It is safe for concurrent
// use.
type Verifier struct {
	now func() time.Time

	mu      sync.Mutex
	issuers map[Signer]*issuer
}

// NewVerifier returns a Verifier that knows no keys yet.
func NewVerifier(now func() time.Time) *Verifier {
	return &Verifier{now: now, issuers: map[Signer]*issuer{}}
}

// CheckIssuer refuses an issuer whose keys somebody on the network could replace. The error wraps
// catalog.ErrInvalid.
func CheckIssuer(name string) error {
	u, err := url.Parse(name)
	switch {
	case err != nil || u.Host == "":
		return errmsg.Errorf(catalog.ErrInvalid, "issuer %.80q: expected a URL such as https://token.actions.githubusercontent.com", name)
	case u.Scheme == "https", u.Scheme == "http" && catalog.IsLoopback(u.Hostname()):
		return nil
	}
	return errmsg.Errorf(catalog.ErrInvalid, "issuer %.80q: must use https, because its signing keys could be tampered with over http", name)
}

// IssuerOf returns the issuer that a token names. It verifies nothing.
func IssuerOf(token string) (string, error) {
	parts := strings.Split(token[:min(len(token), MaxToken+1)], ".")
	if len(token) > MaxToken || len(parts) != 3 {
		return "", fmt.Errorf("ID token: found %d bytes in %d parts, expected a JWT of at most %d bytes with 3 dot-separated parts", len(token), len(parts), MaxToken)
	}
	var claims struct {
		Issuer string `json:"iss"`
	}
	payload, err := base64.RawURLEncoding.DecodeString(parts[1])
	if err != nil || json.Unmarshal(payload, &claims) != nil || claims.Issuer == "" {
		return "", errors.New("ID token: the issuer is missing, expected an OpenID Connect token")
	}
	return claims.Issuer, nil
}

// UnverifiedClaims returns what a token says, or nil if it is malformed. The result is for logs, and must not decide anything.
func UnverifiedClaims(token string) (claims Claims) {
	parts := strings.Split(token[:min(len(token), MaxToken)], ".")
	if len(parts) != 3 {
		return nil
	}
	payload, err := base64.RawURLEncoding.DecodeString(parts[1])
	if err != nil || json.Unmarshal(payload, &claims) != nil {
		return nil
	}
	return claims
}

// Verify returns the claims of a token if the issuer has signed it and it has not expired. It does not compare
// the audience: Match does. If the keys of the issuer cannot be fetched, the error wraps catalog.ErrUnavailable.
// Any other error is about the token, and its text may be shown to the sender.
func (v *Verifier) Verify(ctx context.Context, signer Signer, token string) (Claims, error) {
	name := signer.Issuer
	verifier, err := v.issuer(signer).current(ctx)
	if err != nil {
		return nil, err
	}
	var keys error
	t, err := verifier.Verify(context.WithValue(ctx, keyError{}, &keys), token)
	var expired *oidc.TokenExpiredError
	switch {
	case err == nil:
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case errors.Is(keys, catalog.ErrUnavailable):
		return nil, keys
	case errors.As(err, &expired):
		return nil, errmsg.New(nil, remedy.Say("request a new one"),
			"the ID token expired at %s (the current time is %s)", expired.Expiry.UTC().Format(time.RFC3339), v.now().UTC().Format(time.RFC3339))
	case hasSharedSecret(token):
		return nil, errmsg.New(nil, remedy.Say("select a signing key for this application at the provider, or the algorithm RS256"),
			"ID token from issuer %s is not valid: it is signed with the client secret instead of a private key", name)
	default:
		text, _, _ := strings.Cut(strings.TrimPrefix(err.Error(), "oidc: "), "; expected") // a list of algorithms
		return nil, fmt.Errorf("ID token from issuer %s is not valid: %s", name, text)
	}
	var claims Claims
	if err := t.Claims(&claims); err != nil {
		return nil, fmt.Errorf("ID token from issuer %s: cannot read the claims: %v", name, err)
	}
	return claims, nil
}

// hasSharedSecret reports whether a token claims to be signed with an HMAC. Authentik does that if no signing key is selected.
func hasSharedSecret(token string) bool {
	first, _, _ := strings.Cut(token, ".")
	var header struct {
		Algorithm string `json:"alg"`
	}
	decoded, err := base64.RawURLEncoding.DecodeString(first)
	return err == nil && json.Unmarshal(decoded, &header) == nil && strings.HasPrefix(header.Algorithm, "HS")
}

// VerifyForRules is like Verify, but tries each set of keys that the issuer's rules trust. It also returns the rules that trust the
// token's signature. It never contacts an issuer that has no rule.
func (v *Verifier) VerifyForRules(ctx context.Context, rules map[string]catalog.JobRule, issuer, token string) (Claims, map[string]catalog.JobRule, error) {
	var claims Claims
	failure := Untrusted(issuer)
	valid := map[Signer]bool{}
	trusting := map[string]catalog.JobRule{}
	for _, id := range slices.Sorted(maps.Keys(rules)) {
		signer := SignerOf(rules[id])
		if _, tried := valid[signer]; !tried && signer.Issuer == issuer {
			verified, err := v.Verify(ctx, signer, token)
			valid[signer] = err == nil
			if err == nil {
				claims = verified
			} else if !errors.Is(failure, catalog.ErrUnavailable) { // an outage takes precedence, because a retry may succeed
				failure = err
			}
		}
		if valid[signer] {
			trusting[id] = rules[id]
		}
	}
	if len(trusting) == 0 {
		return nil, nil, failure
	}
	return claims, trusting, nil
}

// Probe checks that the signing keys can be fetched. The error wraps catalog.ErrUnavailable if they cannot, and
// catalog.ErrInvalid if the issuer's tokens name another issuer.
func (v *Verifier) Probe(ctx context.Context, signer Signer) error {
	i := v.newIssuer(signer) // bypasses the cache
	keysURL, err := i.locateKeys(ctx)
	if err != nil {
		return err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, keysURL, nil)
	if err != nil {
		return i.unavailable(err)
	}
	resp, err := i.site.client().Do(req)
	if err != nil {
		return i.unavailable(err)
	}
	defer resp.Body.Close()
	var set struct{ Keys []json.RawMessage } // RFC 7517, section 5
	if json.NewDecoder(resp.Body).Decode(&set) != nil || len(set.Keys) == 0 {
		return i.unavailable(fmt.Errorf("%.200q does not contain a JSON Web Key Set", keysURL))
	}
	return nil
}

func (v *Verifier) issuer(signer Signer) *issuer {
	v.mu.Lock()
	defer v.mu.Unlock()
	i := v.issuers[signer]
	if i == nil {
		i = v.newIssuer(signer)
		v.issuers[signer] = i
	}
	return i
}

func (v *Verifier) newIssuer(signer Signer) *issuer {
	site := newSite(cmp.Or(signer.KeysURL, signer.Issuer), v.now)
	return &issuer{name: signer.Issuer, keysURL: signer.KeysURL, site: site, now: v.now}
}

// An issuer is one with the keys that it had lately.
type issuer struct {
	name    string
	keysURL string // empty to use discovery
	site    *site
	now     func() time.Time

	mu       sync.Mutex
	verifier *oidc.IDTokenVerifier
	since    time.Time
}

// current returns a verifier whose keys are not older than keysFor.
func (i *issuer) current(ctx context.Context) (*oidc.IDTokenVerifier, error) {
	i.mu.Lock()
	known, since := i.verifier, i.since
	i.mu.Unlock()
	if known != nil && i.now().Sub(since) < keysFor {
		return known, nil
	}
	keysURL, err := i.locateKeys(ctx)
	if err != nil {
		return nil, err
	}
	ctx = oidc.ClientContext(ctx, i.site.client())
	keys := keySet{oidc.NewRemoteKeySet(ctx, keysURL), i}
	verifier := oidc.NewVerifier(i.name, keys, &oidc.Config{SkipClientIDCheck: true, SupportedSigningAlgs: algorithms, Now: i.now})
	i.mu.Lock()
	defer i.mu.Unlock()
	i.verifier, i.since = verifier, i.now()
	return verifier, nil
}

// locateKeys returns the URL of the signing keys.
func (i *issuer) locateKeys(ctx context.Context) (string, error) {
	if err := CheckIssuer(i.name); err != nil {
		return "", err
	}
	if i.keysURL != "" {
		return i.keysURL, nil
	}
	ctx = oidc.ClientContext(ctx, i.site.client())
	provider, err := oidc.NewProvider(ctx, i.name)
	if other, ok := errors.AsType[*oidc.IssuerMismatchError](err); ok {
		return "", errmsg.New(catalog.ErrInvalid, remedy.Say("trust that URL instead"),
			"issuer %s identifies itself as %.200q", i.name, other.Discovered)
	}
	if err != nil {
		return "", i.unavailable(err)
	}
	var about struct {
		Keys string `json:"jwks_uri"`
	}
	if err := provider.Claims(&about); err != nil {
		return "", i.unavailable(err)
	}
	return about.Keys, nil
}

func (i *issuer) unavailable(err error) error {
	if request, ok := errors.AsType[*url.Error](err); ok {
		err = request.Err
	}
	return errmsg.Errorf(catalog.ErrUnavailable, "issuer %s: a node cannot fetch its signing keys: %v", i.name, err)
}

// A keySet tells the caller of Verify why a signature was not verified. The library reports it as text only.
type keySet struct {
	*oidc.RemoteKeySet
	issuer *issuer
}

type keyError struct{}

// VerifySignature implements oidc.KeySet.
func (k keySet) VerifySignature(ctx context.Context, token string) ([]byte, error) {
	payload, err := k.RemoteKeySet.VerifySignature(ctx, token)
	if errors.Is(err, catalog.ErrUnavailable) {
		*ctx.Value(keyError{}).(*error) = k.issuer.unavailable(err)
	}
	return payload, err
}

package tokens

import (
	"context"
	"encoding/hex"
	"errors"
	"time"

	"symkeep/internal/auth/access"
	"symkeep/internal/auth/nodeauth"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/sys/fault"
	"symkeep/raftfsm"
)

// sessionLife is how long a browser stays logged in, unless its token ends earlier.
const sessionLife = 12 * time.Hour

// logoutsPerMinute limits the logouts that a node records, because any reader can cause them.
const logoutsPerMinute = 30

// Browsers creates and checks the cookies of the web interface. A login needs no leader, so that operators can look at a cluster that
// has none.
type Browsers struct {
	Tokens  *Registry
	Keys    *nodeauth.Keys
	Cluster func() catalog.ClusterID
}

// SessionCookie returns the name of the cookie. It differs between clusters, because browsers share cookies between the ports of a host.
func (b Browsers) SessionCookie() string {
	hash := access.Hash(string(b.Cluster()))
	return "symkeep_session_" + hex.EncodeToString(hash[:6])
}

// BeginSession returns the value and the expiry of a new cookie for a valid token. tokenExpires is zero if the token never expires.
func (b Browsers) BeginSession(secret string, tokenExpires time.Time) (cookie string, expires time.Time) {
	expires = fault.Now().Add(sessionLife)
	if !tokenExpires.IsZero() && tokenExpires.Before(expires) {
		expires = tokenExpires
	}
	return access.SealSession(b.Keys.Ring().SessionKeys(b.Cluster())[0], secret, expires), expires
}

// OpenSession returns the session in a cookie. The caller must still check its token. The error wraps catalog.ErrNotFound if the
// session has ended or never existed. A node without a cluster returns the zero value.
func (b Browsers) OpenSession(cookie string) (access.Session, error) {
	if b.Tokens.cfg.Joined() != nil {
		return access.Session{}, nil
	}
	sealed, ok := access.ParseSession(cookie)
	if !ok {
		return access.Session{}, errNoSuchSession
	}
	hashes, err := b.Tokens.hashesWith(sealed.HashPrefix())
	if err != nil {
		return access.Session{}, err
	}
	for _, hash := range hashes {
		for _, key := range b.Keys.Ring().SessionKeys(b.Cluster()) {
			if s, ok := sealed.Open(key, hash); ok {
				return s, b.Tokens.checkSession(s)
			}
		}
	}
	return access.Session{}, errNoSuchSession
}

var errNoSuchSession = errmsg.Errorf(catalog.ErrNotFound, "there is no such session")

// hashesWith returns the hashes of the present and revoked tokens that begin with a prefix.
func (r *Registry) hashesWith(prefix []byte) ([]catalog.Digest, error) {
	hashes, err := r.cfg.Catalog.TokenHashes(prefix)
	if err != nil || len(hashes) > 0 {
		return hashes, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	if err := r.cfg.Cluster.ConfirmApplied(ctx); err != nil { // the token may have been created a moment ago, on another node
		return nil, err
	}
	return r.cfg.Catalog.TokenHashes(prefix)
}

// checkSession returns an error if a session has expired, or if recordLogout has ended it.
func (r *Registry) checkSession(s access.Session) error {
	_, err := r.cfg.Catalog.Token(s.ID)
	_, revoked := errors.AsType[*catalog.RevokedError](err)
	switch {
	case err == nil, revoked, !fault.Now().Before(s.Expires):
		return errNoSuchSession
	case errors.Is(err, catalog.ErrNotFound):
		return nil
	}
	return err
}

// recordLogout ends one session of a token on all nodes, by adding its ID to the revoked tokens. The catalog revokes only what it
// contains, so the session first gets a row. That row has already expired, and no secret has its hash.
func (r *Registry) recordLogout(ctx context.Context, session catalog.Digest, t catalog.Token) error {
	if !r.logouts.Allow() {
		return errmsg.Errorf(catalog.ErrUnavailable, "the limit of %d logouts per minute has been reached", logoutsPerMinute)
	}
	row := catalog.Token{
		Hash: session, Label: t.Label, Grant: catalog.Grant{Role: catalog.RoleReader}, Created: t.Created, Expires: t.Created,
		Owner: &catalog.TokenOwner{}, // marks it as a session, which the catalog forgets before other revoked tokens
	}
	if _, err := r.cfg.Cluster.Propose(ctx, raftfsm.PutToken{Token: row}); err != nil {
		return err
	}
	return r.proposeToAll(ctx, raftfsm.RevokeTokens{Hashes: []catalog.Digest{session}, KeepLabels: true})
}

package tokens

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/auth/audit"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/fault"
)

const (
	jobTokenLife  = time.Hour        // lifetime of the token for a CI job
	jobTokenReuse = jobTokenLife / 2 // a token that expires sooner is not used for another job
	maxLabel      = 128              // bytes, as catalog.Token.Validate wants

	// jobTokensMinute limits how many tokens this node creates for CI jobs per minute. They are removed after three hours at
	// the latest, so the tokens of three nodes stay below raftfsm.MaxTokens.
	jobTokensMinute = 30
)

// jobLabel begins the label of a token for a CI job.
const jobLabel = "CI job"

// IsForJob reports whether a token was created for one CI job.
func IsForJob(t catalog.Token) bool {
	return !t.Personal && !t.Expires.IsZero() && t.Expires.Sub(t.Created) <= jobTokenLife
}

// A holder is the person or the run of CI jobs that gets a token.
type holder struct {
	label   string
	subject string              // of a person, because two people may have the same label
	owner   *catalog.TokenOwner // only after single sign-on in a browser

	login audit.Login // for the audit log
}

// jobToken returns a token for a CI job or a person. All jobs of one run share a token, and get the same token if they request it again.
// Each browser gets its own session, so that a logout ends no other.
func (r *Registry) jobToken(ctx context.Context, issuer string, who holder, grant catalog.Grant) (api.TokenResponse, error) {
	if who.owner != nil {
		return r.newJobToken(ctx, who, grant)
	}
	key := fmt.Sprintf("%s %q %q %#v %q", issuer, who.label, who.subject, grant, who.login.Rules)
	if t, found := r.jobs.find(key); found {
		if _, err := r.cfg.Catalog.Token(access.Hash(t.Secret)); err == nil { // it was not revoked
			return t, nil
		}
	}
	t, err := r.newJobToken(ctx, who, grant)
	if err == nil {
		r.jobs.add(key, t)
	}
	return t, err
}

func (r *Registry) newJobToken(ctx context.Context, who holder, grant catalog.Grant) (api.TokenResponse, error) {
	if err := r.jobs.countNew(); err != nil {
		return api.TokenResponse{}, err
	}
	t := catalog.Token{Label: who.label, Grant: grant, Owner: who.owner}
	if len(who.login.Rules) > 1 || grant.Role == catalog.RoleOperator {
		t.LoginRules = who.login.Rules
	}
	return r.createToken(ctx, t, jobTokenLife.Milliseconds())
}

// LocksOut reports whether an operator who has logged in through a trust rule could no longer do so if the rules changed from old to next.
func LocksOut(t catalog.Token, old, next map[string]catalog.JobRule) bool {
	removed, kept := 0, 0
	for id, rule := range old {
		mayAdmit := rule.Role == catalog.RoleOperator && (t.LoginRules == nil || slices.Contains(t.LoginRules, id))
		if _, stays := next[id]; mayAdmit && stays {
			kept++
		} else if mayAdmit {
			removed++
		}
	}
	if t.LoginRules != nil {
		return removed > 0 && kept == 0
	}
	// A login from below feature level 20 does not name its rules, so it may depend on any of them.
	isLogin := IsForJob(t) && (strings.HasPrefix(t.Label, jobLabel) || strings.HasPrefix(t.Label, catalog.LoginLabel))
	return isLogin && removed > 0
}

// shorten appends words of text to the label, as long as the label does not become too long. The text is from the issuer, so
// shorten stops at a word with invalid characters.
func shorten(label, text string) string {
	for _, word := range strings.Fields(text) {
		if len(label)+1+len(word) > maxLabel || catalog.CheckText("", word, maxLabel) != nil {
			break
		}
		label += " " + word
	}
	return label
}

// jobTokens caches the tokens that this node created for CI jobs.
type jobTokens struct {
	mu     sync.Mutex
	minute time.Time // when count was reset
	count  int
	tokens map[string]api.TokenResponse // by issuer, job and grant; expired entries are removed when a token is added
}

// find returns the token that was created for key, if it is valid for at least jobTokenReuse.
func (j *jobTokens) find(key string) (api.TokenResponse, bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	t, found := j.tokens[key]
	return t, found && t.Expires.Sub(fault.Now()) >= jobTokenReuse
}

func (j *jobTokens) add(key string, t api.TokenResponse) {
	j.mu.Lock()
	defer j.mu.Unlock()
	maps.DeleteFunc(j.tokens, func(_ string, old api.TokenResponse) bool { return old.Expires.Sub(fault.Now()) < jobTokenReuse })
	if j.tokens == nil {
		j.tokens = map[string]api.TokenResponse{}
	}
	j.tokens[key] = t
}

// countNew counts a new token. It returns an error if this minute has too many.
func (j *jobTokens) countNew() error {
	j.mu.Lock()
	defer j.mu.Unlock()
	if now := time.Now(); now.Sub(j.minute) >= time.Minute {
		j.minute, j.count = now, 0
	}
	if j.count >= jobTokensMinute {
		return errmsg.New(catalog.ErrUnavailable, remedy.Say("try again in a minute"), "the limit of %d logins per minute has been reached", j.count)
	}
	j.count++
	return nil
}

package notify

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/wneessen/go-mail/smtp"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/lazyre"
	"symkeep/internal/sys/textfile"
)

// credentials log in at the relay. They are safe for concurrent use.
type credentials interface {
	// mechanisms returns the SASL mechanisms to try, in order, if the relay offers the given ones.
	mechanisms(offered []string) []string
	// logIn makes one attempt on an encrypted connection.
	logIn(ctx context.Context, conn *smtp.Client, mechanism string) error
	// advice says which settings to check after a refused login.
	advice() string
}

// jsonObject matches the start of a JSON object. A password may begin with a brace, too.
var jsonObject = lazyre.New(`^\s*\{\s*"\w+"\s*:`)

// parseCredentials parses the lines of the password file. Errors do not quote them.
func (r *Relay) parseCredentials(lines []string) (credentials, error) {
	if text := strings.Join(lines, "\n"); jsonObject().MatchString(text) {
		if r.clientID != "" {
			return nil, errmsg.New(nil, remedy.Say("to use a Google service account, remove token-url and client-id from --smtp-url"),
				"expected only the client secret, but found JSON")
		}
		return serviceAccount(r.user, text)
	}
	secret, err := textfile.Secret(lines)
	switch {
	case err != nil:
		return nil, err
	case r.clientID != "":
		return r.clientCredentials(strings.TrimSpace(secret)), nil
	}
	return &passwordLogin{host: r.host, user: r.user, password: func() string { return secret }}, nil
}

// passwordMechanisms lists the mechanisms for a password, the preferred one first.
var passwordMechanisms = []string{"SCRAM-SHA-256", "PLAIN", "LOGIN", "SCRAM-SHA-256-PLUS", "SCRAM-SHA-1-PLUS", "SCRAM-SHA-1", "NTLM", "CRAM-MD5"}

// maxLogins limits the attempts for one mail, because a relay may lock the account if the password is wrong.
const maxLogins = 3

// A passwordLogin tries several mechanisms, because relays offer some that cannot work with their store of passwords:
// SCRAM fails if the relay has only a hash of another kind, or asks saslauthd.
type passwordLogin struct {
	host, user string
	password   func() string          // a function, so that no format verb can reach the text
	worked     atomic.Pointer[string] // the mechanism of the last successful login
}

func (p *passwordLogin) mechanisms(offered []string) []string {
	var usable []string
	if worked := p.worked.Load(); worked != nil && slices.Contains(offered, *worked) {
		usable = append(usable, *worked)
	}
	for _, m := range passwordMechanisms {
		if len(usable) < maxLogins && slices.Contains(offered, m) && !slices.Contains(usable, m) {
			usable = append(usable, m)
		}
	}
	return usable
}

func (p *passwordLogin) logIn(_ context.Context, conn *smtp.Client, mechanism string) error {
	state, _ := conn.TLSConnectionState()
	var auth smtp.Auth
	switch mechanism {
	case "SCRAM-SHA-256":
		auth = smtp.ScramSHA256Auth(p.user, p.password())
	case "PLAIN":
		auth = smtp.PlainAuth("", p.user, p.password(), p.host, false)
	case "LOGIN":
		auth = smtp.LoginAuth(p.user, p.password(), p.host, false)
	case "SCRAM-SHA-256-PLUS":
		auth = smtp.ScramSHA256PlusAuth(p.user, p.password(), &state)
	case "SCRAM-SHA-1-PLUS":
		auth = smtp.ScramSHA1PlusAuth(p.user, p.password(), &state)
	case "SCRAM-SHA-1":
		auth = smtp.ScramSHA1Auth(p.user, p.password())
	case "NTLM":
		auth = smtp.NTLMAuth(p.user, p.password(), "")
	case "CRAM-MD5":
		auth = smtp.CRAMMD5Auth(p.user, p.password())
	}
	if err := conn.Auth(auth); err != nil {
		return err
	}
	p.worked.Store(&mechanism)
	return nil
}

func (*passwordLogin) advice() string {
	return "check the user in --smtp-url and the password in --smtp-password-file, then restart the node"
}

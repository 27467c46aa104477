package notify_test

import (
	"context"
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"symkeep/internal/errmsg"
	"symkeep/internal/notify"
)

const (
	mailboxUser  = "symkeep@corp.example"
	clientSecret = "hunter2~+&="
)

// serviceKey is short, because a long key is expensive.
var serviceKey = sync.OnceValues(func() (*rsa.PrivateKey, error) { return rsa.GenerateKey(rand.Reader, 1024) })

// A provider issues access tokens, and accepts only the latest.
//
// /entra follows learn.microsoft.com/entra/identity-platform/v2-oauth2-client-creds-grant-flow, and /google follows
// developers.google.com/identity/protocols/oauth2/service-account. /info tells a mail server whose token it has.
type provider struct {
	url      string
	key      *rsa.PrivateKey
	issued   atomic.Int32
	lifetime atomic.Int32 // seconds
}

func startProvider(t *testing.T) *provider {
	key, err := serviceKey()
	if err != nil {
		t.Fatal(err)
	}
	p, mux := &provider{key: key}, http.NewServeMux()
	p.lifetime.Store(3599)
	mux.HandleFunc("POST /entra", p.entra)
	mux.HandleFunc("POST /google", p.google)
	mux.HandleFunc("GET /info", func(w http.ResponseWriter, r *http.Request) {
		if r.FormValue("token") != p.token() {
			answerJSON(w, http.StatusUnauthorized, `{"error":"invalid_token"}`)
			return
		}
		answerJSON(w, http.StatusOK, `{"email":"`+mailboxUser+`"}`)
	})
	s := httptest.NewServer(mux)
	t.Cleanup(s.Close)
	p.url = s.URL
	return p
}

func answerJSON(w http.ResponseWriter, status int, body string) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	io.WriteString(w, body)
}

// token returns the latest token. Every second token is as long as those of Entra ID.
func (p *provider) token() string {
	n := int(p.issued.Load())
	return fmt.Sprintf("eyJ%d.%s", n, strings.Repeat("x", n%2*1500))
}

func (p *provider) issue(w http.ResponseWriter) {
	p.issued.Add(1)
	answerJSON(w, http.StatusOK, fmt.Sprintf(`{"token_type":"Bearer","expires_in":%d,"access_token":%q}`, p.lifetime.Load(), p.token()))
}

func (p *provider) entra(w http.ResponseWriter, r *http.Request) {
	switch {
	case r.PostFormValue("grant_type") != "client_credentials" || r.PostFormValue("client_id") != "app":
		answerJSON(w, http.StatusBadRequest, `{"error":"unauthorized_client"}`)
	case r.PostFormValue("client_secret") != clientSecret:
		answerJSON(w, http.StatusUnauthorized, `{"error":"invalid_client","error_description":"AADSTS7000215: Invalid client secret provided.\r\nTrace ID: 1"}`)
	case r.PostFormValue("scope") != "https://outlook.office365.com/.default":
		answerJSON(w, http.StatusBadRequest, `{"error":"invalid_scope"}`)
	default:
		p.issue(w)
	}
}

func (p *provider) google(w http.ResponseWriter, r *http.Request) {
	claims, err := p.verify(r.PostFormValue("assertion"))
	switch {
	case r.PostFormValue("grant_type") != "urn:ietf:params:oauth:grant-type:jwt-bearer":
		answerJSON(w, http.StatusBadRequest, `{"error":"unsupported_grant_type"}`)
	case err != nil || claims.Iss != "robot@project.example" || claims.Aud != p.url+"/google":
		answerJSON(w, http.StatusBadRequest, `{"error":"invalid_grant","error_description":"Invalid JWT Signature."}`)
	case claims.Sub != mailboxUser || claims.Scope != "https://mail.google.com/":
		answerJSON(w, http.StatusUnauthorized, `{"error":"unauthorized_client"}`)
	default:
		p.issue(w)
	}
}

type assertionClaims struct{ Iss, Sub, Aud, Scope string }

// verify returns the claims of a JWT that the service account has signed with RS256.
func (p *provider) verify(assertion string) (claims assertionClaims, err error) {
	parts := strings.Split(assertion, ".")
	if len(parts) != 3 {
		return claims, errors.New("not a JWT")
	}
	payload, _ := base64.RawURLEncoding.DecodeString(parts[1])
	signature, _ := base64.RawURLEncoding.DecodeString(parts[2])
	hash := sha256.Sum256([]byte(parts[0] + "." + parts[1]))
	err = errors.Join(json.Unmarshal(payload, &claims), rsa.VerifyPKCS1v15(&p.key.PublicKey, crypto.SHA256, hash[:], signature))
	return claims, err
}

// keyFile returns the JSON key of a service account, with a byte order mark and CRLF.
func (p *provider) keyFile(tokenURL string) string {
	der, _ := x509.MarshalPKCS8PrivateKey(p.key)
	text, _ := json.MarshalIndent(map[string]string{
		"type": "service_account", "client_id": "1234", "client_email": "robot@project.example", "token_uri": tokenURL,
		"private_key": string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})),
	}, "", "  ")
	return "\ufeff" + strings.ReplaceAll(string(text), "\n", "\r\n")
}

// relays returns a relay with client credentials and a relay with a service account.
func (p *provider) relays(t *testing.T, s *server) map[string]*notify.Relay {
	const form = "smtp://" + mailboxUser + "@%s?ca=CA"
	return map[string]*notify.Relay{
		"Microsoft": relay(t, s, form+"&client-id=app&token-url="+p.url+"/entra", clientSecret),
		"Google":    relay(t, s, form, p.keyFile(p.url+"/google")),
	}
}

// oauthServer starts a relay that accepts only the latest token of p. The sources are those of oauth.go.
func oauthServer(t *testing.T, p *provider, refusal string) *server {
	return startServer(t, &server{starttls: true, offers: "LOGIN XOAUTH2", auth: func(mechanism, response string) string {
		if mechanism == "XOAUTH2" && response == "user="+mailboxUser+"\x01auth=Bearer "+p.token()+"\x01\x01" {
			return ""
		}
		return refusal
	}})
}

const (
	exchangeBadToken = "535 5.7.3 Authentication unsuccessful"
	gmailBadToken    = "535 5.7.8 Username and Password not accepted. - gsmtp"
)

func TestOAuthCachesAndRenewsTokens(t *testing.T) {
	t.Parallel()
	for name, refusal := range map[string]string{"Microsoft": exchangeBadToken, "Google": gmailBadToken} {
		p := startProvider(t)
		s := oauthServer(t, p, refusal)
		r := p.relays(t, s)[name]
		send := func(step string, tokens int32, logins string) {
			before := p.issued.Load()
			_, err := r.Send(t.Context(), message())
			if n, tried := p.issued.Load()-before, s.tried(); err != nil || n != tokens || tried != logins {
				t.Errorf("%s, %s: Send = %v after %d new tokens and the logins %q, want success after %d and %q", name, step, err, n, tried, tokens, logins)
			}
		}
		send("first mail", 1, "XOAUTH2")
		send("token is cached", 0, "XOAUTH2")
		p.issued.Add(2)
		p.lifetime.Store(30)
		send("token is revoked", 1, "XOAUTH2 XOAUTH2")
		send("token expires soon", 1, "XOAUTH2")
	}
}

func TestOAuthErrors(t *testing.T) {
	t.Parallel()
	p := startProvider(t)
	s := oauthServer(t, p, exchangeBadToken)
	broken := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch secret := r.PostFormValue("client_secret"); r.URL.Path {
		case "/moved":
			http.Redirect(w, r, p.url+"/entra", http.StatusTemporaryRedirect)
		case "/echo":
			answerJSON(w, http.StatusBadRequest, `{"error_description":"bad `+secret+`"}`)
		case "/empty":
			answerJSON(w, http.StatusOK, `{}`)
		default:
			http.Error(w, r.PostForm.Encode(), http.StatusBadGateway)
		}
	}))
	defer broken.Close()
	const client = "&client-id=app&token-url="
	for _, tt := range []struct{ user, options, secret, cause, advice string }{
		{mailboxUser, client + p.url + "/entra", "hunter2", "AADSTS7000215", "--smtp-password-file"},
		{mailboxUser, client + p.url + "/entra&scope=other", clientSecret, "invalid_scope", "scope in --smtp-url"},
		{"other", client + p.url + "/entra", clientSecret, "5.7.3", "Add-MailboxPermission"},
		{mailboxUser, client + broken.URL + "/moved", clientSecret, "307", "token-url"},
		{mailboxUser, client + broken.URL + "/echo", clientSecret, "bad SECRET", "token-url"},
		{mailboxUser, client + broken.URL + "/proxy", clientSecret, "502", "HTTPS_PROXY"},
		{"other", "", p.keyFile(p.url + "/google"), "unauthorized_client", "client 1234 needs domain-wide delegation"},
		{mailboxUser, "", p.keyFile(broken.URL + "/empty"), "no access_token", "--smtp-password-file"},
	} {
		r := relay(t, s, "smtp://"+tt.user+"@%s?ca=CA"+tt.options, tt.secret)
		_, err := r.Send(t.Context(), message())
		text := fmt.Sprintf("%s %+v %#v", errmsg.Line(err), *r, *r)
		if !errors.Is(err, notify.ErrDown) || !strings.Contains(errmsg.Line(err), tt.cause) || !strings.Contains(errmsg.Line(err), tt.advice) {
			t.Errorf("Send error = %v, want ErrDown with %q and %q", err, tt.cause, tt.advice)
		}
		if strings.Contains(text, "hunter2") || strings.Contains(text, "eyJ") || strings.Contains(text, "PRIVATE") {
			t.Errorf("a secret shows in %s", text)
		}
	}
}

// TestWorkerAlarmsAboutLogin checks that mail waits after a refused login, and that an alarm is raised at once.
func TestWorkerAlarmsAboutLogin(t *testing.T) {
	t.Parallel()
	p := startProvider(t)
	s := oauthServer(t, p, exchangeBadToken)
	for _, options := range []string{"", "&client-id=app&token-url=" + p.url + "/entra"} {
		o := newOutbox(1)
		stop, log := start(t, o, relay(t, s, "smtp://bot@%s?ca=CA"+options, "hunter2"), nil)
		eventually(t, func() bool { return o.failingText() != "" })
		alarm := o.failingText()
		stop()
		if len(o.pending()) != 1 || !strings.Contains(alarm, "--smtp-password-file") || strings.Contains(alarm, "hunter2") {
			t.Errorf("options %q: pending %d, alarm %q, want a waiting mail and advice on the login", options, o.pending(), alarm)
		}
		if strings.Contains(log.String(), "hunter2") {
			t.Errorf("the log shows the secret:\n%s", log)
		}
	}
}

// TestOAuthEndsWithContext checks that a provider that hangs does not delay the end of a leader's term.
func TestOAuthEndsWithContext(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	hangs := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		r.ParseForm()
		cancel()
		<-r.Context().Done()
	}))
	defer hangs.Close()
	p := startProvider(t)
	r := relay(t, oauthServer(t, p, gmailBadToken), "smtp://bot@%s?ca=CA", p.keyFile(hangs.URL))
	if _, err := r.Send(ctx, message()); !errors.Is(err, context.Canceled) {
		t.Errorf("Send error = %v, want %v", err, context.Canceled)
	}
}

package notify

import (
	"cmp"
	"context"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"net/textproto"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/wneessen/go-mail/smtp"
	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"
	"golang.org/x/oauth2/jwt"

	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
)

// The sources are learn.microsoft.com/exchange/client-developer/legacy-protocols/how-to-authenticate-an-imap-pop-smtp-application-by-using-oauth
// and developers.google.com/gmail/imap/xoauth2-protocol.
const (
	xoauth2           = "XOAUTH2"
	microsoftTokenURL = "https://login.microsoftonline.com/TENANT/oauth2/v2.0/token"
	microsoftScope    = "https://outlook.office365.com/.default"
	gmailScope        = "https://mail.google.com/" // SMTP does not accept the scope gmail.send
)

const (
	tokenTimeout = 30 * time.Second // to fetch a token
	tokenMargin  = time.Minute      // a token is renewed this long before it expires

	maxCommand       = 510 // bytes without CRLF: RFC 5321 section 4.5.3.1.4
	shownTokenAnswer = 400 // bytes of the provider's answer in an error
)

// A tokenLogin logs in with an OAuth access token, which it caches until it expires or the relay refuses it.
type tokenLogin struct {
	user        string
	fetch       func(context.Context) (*oauth2.Token, error) // errors contain no secret
	fetchAdvice string                                       // if the provider issues no token
	loginAdvice string                                       // if the relay refuses a new token
	cached      atomic.Pointer[oauth2.Token]
}

// clientCredentials returns a login for an application of Microsoft 365 (RFC 6749 section 4.4).
func (r *Relay) clientCredentials(secret string) credentials {
	cfg := &clientcredentials.Config{
		ClientID: r.clientID, ClientSecret: secret, TokenURL: r.tokenURL, Scopes: []string{cmp.Or(r.scope, microsoftScope)},
		AuthStyle: oauth2.AuthStyleInParams,
	}
	return &tokenLogin{
		user: r.user,
		fetch: func(ctx context.Context) (*oauth2.Token, error) {
			token, err := cfg.Token(ctx)
			return token, tokenError(err, secret)
		},
		fetchAdvice: "check token-url, client-id and scope in --smtp-url. If the client secret is wrong or has expired, " +
			"write a new secret's value to --smtp-password-file, and restart the node",
		loginAdvice: "the user in --smtp-url must be a mailbox that the application can access. In Microsoft 365, " +
			"grant the SMTP.SendAsApp permission, then run New-ServicePrincipal and Add-MailboxPermission",
	}
}

// serviceAccount returns a login for the JSON key of a Google service account that acts for user (RFC 7523). Google
// does not accept client credentials.
func serviceAccount(user, text string) (credentials, error) {
	var key struct {
		Type       string `json:"type"`
		ClientID   string `json:"client_id"`
		Email      string `json:"client_email"`
		KeyID      string `json:"private_key_id"`
		PrivateKey string `json:"private_key"`
		TokenURL   string `json:"token_uri"`
	}
	const wanted = "expected a Google service account key, as downloaded from the Cloud console"
	switch err := json.Unmarshal([]byte(text), &key); {
	case err != nil: // it may quote the key
		return nil, errors.New("malformed JSON, " + wanted)
	case key.Type != "service_account":
		return nil, errors.New(`JSON without "type": "service_account", ` + wanted)
	case key.Email == "" || !isTokenURL(key.TokenURL) || !isPrivateKey(key.PrivateKey):
		return nil, errors.New("client_email, token_uri or private_key is missing or malformed, " + wanted)
	}
	cfg := &jwt.Config{
		Email: key.Email, PrivateKey: []byte(key.PrivateKey), PrivateKeyID: key.KeyID, Subject: user, Scopes: []string{gmailScope}, TokenURL: key.TokenURL,
	}
	advice := fmt.Sprintf("the user in --smtp-url must be a Google Workspace user, and the client %s needs domain-wide delegation for the scope %s", key.ClientID, gmailScope)
	return &tokenLogin{
		user: user,
		fetch: func(ctx context.Context) (*oauth2.Token, error) {
			token, err := cfg.TokenSource(ctx).Token()
			return token, tokenError(err, key.PrivateKey)
		},
		fetchAdvice: advice + ". Also check the clock, and that the key in --smtp-password-file was not deleted",
		loginAdvice: advice,
	}, nil
}

func isPrivateKey(text string) bool {
	block, _ := pem.Decode([]byte(text))
	if block == nil {
		return false
	}
	_, err := x509.ParsePKCS8PrivateKey(block.Bytes)
	_, errPKCS1 := x509.ParsePKCS1PrivateKey(block.Bytes)
	return err == nil || errPKCS1 == nil
}

// mechanisms allows a second attempt if the first one uses a cached token, which may have been revoked.
func (t *tokenLogin) mechanisms(offered []string) []string {
	switch {
	case !slices.Contains(offered, xoauth2):
		return nil
	case isFresh(t.cached.Load()):
		return []string{xoauth2, xoauth2}
	}
	return []string{xoauth2}
}

func (t *tokenLogin) logIn(ctx context.Context, conn *smtp.Client, _ string) error {
	token, err := t.token(ctx)
	if err != nil {
		return err
	}
	err = sendToken(conn.Text, t.user, token.AccessToken)
	if isRefusal(err) { // only a new token has the permissions that an administrator has added since
		t.cached.CompareAndSwap(token, nil)
	}
	return err
}

// sendToken speaks XOAUTH2. A long token needs a line of its own (RFC 4954 section 4), which go-mail does not do. Gmail
// sends another challenge before it refuses a token, and expects an empty line.
func sendToken(conn *textproto.Conn, user, token string) error {
	response := base64.StdEncoding.EncodeToString([]byte("user=" + user + "\x01auth=Bearer " + token + "\x01\x01"))
	lines := []string{"AUTH XOAUTH2 " + response, ""}
	if len(lines[0]) > maxCommand {
		lines = []string{"AUTH XOAUTH2", response, ""}
	}
	for _, line := range lines {
		if err := conn.PrintfLine("%s", line); err != nil {
			return err
		}
		if code, _ := conn.R.Peek(3); string(code) != "334" { // ReadResponse would refuse a code without text
			_, _, err := conn.ReadResponse(235)
			return err
		}
		if _, err := conn.ReadLine(); err != nil {
			return err
		}
	}
	return errors.New("the relay sent too many challenges")
}

func (t *tokenLogin) advice() string { return t.loginAdvice }

func (t *tokenLogin) token(ctx context.Context) (*oauth2.Token, error) {
	if token := t.cached.Load(); isFresh(token) {
		return token, nil
	}
	ctx, cancel := context.WithTimeout(ctx, tokenTimeout)
	defer cancel()
	token, err := t.fetch(context.WithValue(ctx, oauth2.HTTPClient, tokenClient(ctx)))
	switch {
	case errors.Is(err, errNoToken):
		return nil, errmsg.Advise(err, remedy.Say("%s", t.fetchAdvice))
	case err != nil:
		return nil, errmsg.New(nil, remedy.Say("the node must be able to reach the token URL, directly or through HTTPS_PROXY"),
			"cannot fetch an OAuth token: %v", err)
	case token.AccessToken == "":
		return nil, errmsg.New(nil, remedy.Say("%s", t.fetchAdvice), "%w: its response contains no access_token", errNoToken)
	}
	t.cached.Store(token)
	return token, nil
}

func isFresh(token *oauth2.Token) bool {
	return token != nil && (token.Expiry.IsZero() || time.Until(token.Expiry) > tokenMargin)
}

// errNoToken is wrapped by errors about a provider that refuses the request.
var errNoToken = errors.New("the provider issued no token")

// tokenError shortens an error of package oauth2 to the fields of RFC 6749 section 5.2. The rest of the answer is
// left out, because the error page of a proxy may repeat the request.
func tokenError(err error, secret string) error {
	var answer *oauth2.RetrieveError
	if !errors.As(err, &answer) {
		return err
	}
	var body struct {
		Code        string `json:"error"`
		Description string `json:"error_description"`
	}
	_ = json.Unmarshal(answer.Body, &body) // the status is enough
	text := strings.ReplaceAll(answer.Response.Status+" "+body.Code+" "+body.Description, secret, "SECRET")
	text = render.Clip(strings.TrimSpace(oneLine(text)), shownTokenAnswer)
	if status := answer.Response.StatusCode; status >= http.StatusInternalServerError || status == http.StatusTooManyRequests {
		return errors.New(text)
	}
	return fmt.Errorf("%w: %s", errNoToken, text)
}

// tokenClient returns a client whose requests end with ctx, which package jwt ignores. It follows no redirect, because
// requests contain secrets.
func tokenClient(ctx context.Context) *http.Client {
	return &http.Client{
		Transport: roundTripFunc(func(req *http.Request) (*http.Response, error) {
			return http.DefaultTransport.RoundTrip(req.WithContext(ctx))
		}),
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

type roundTripFunc func(*http.Request) (*http.Response, error)

func (f roundTripFunc) RoundTrip(req *http.Request) (*http.Response, error) { return f(req) }

package notify

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/textproto"
	"slices"
	"strings"

	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/lazyre"
)

// Errors wrap the step of the conversation that failed, if the advice depends on it.
var (
	errGreeting = errors.New("greeting")
	errEHLO     = errors.New("EHLO")
	errLogin    = errors.New("login")
	errSender   = errors.New("sender")
)

// shownRelayAnswer limits the text before the advice, in bytes. Exchange adds kilobytes of diagnostics.
const shownRelayAnswer = 500

// Answers whose code does not tell their meaning. The patterns match the code, a space and the text. The sources are
// "Gmail SMTP errors and codes" (support.google.com/a/answer/3726730), Microsoft's pages about Exchange Online, and
// RFC 3463.
var (
	senderQuota   = lazyre.New(`(?is)^\d+ 5\.(4\.5|1\.90|7\.23[23])\b|SubmissionQuotaExceeded|(daily|hourly|sending|relay|rate) (limit|quota)`)
	otherQuota    = lazyre.New(`(?i)^\d+ 5\.2\.2\b|\bquota\b|mailbox (is )?full`)
	badEHLO       = lazyre.New(`(?i)[ (](helo|ehlo)[ )/]`)
	smtpAuthOff   = lazyre.New(`(?i)SmtpClientAuthentication is disabled`)
	passwordsOff  = lazyre.New(`(?i)^\d+ 5\.7\.30\b|basic authentication is`)
	appPassword   = lazyre.New(`(?i)application-specific password`)
	foreignSender = lazyre.New(`(?i)^\d+ 5\.(7\.60|2\.252)\b|SendAsDenied|sender address rejected`)
	loginNeeded   = lazyre.New(`(?i)^530 |^\d+ 5\.7\.57\b|authentication (is )?required|relay(ing)? (access )?(denied|not permitted)`)
)

// answered reports whether err wraps an answer of the relay that matches a pattern.
func answered(err error, pattern lazyre.Regexp) bool {
	var answer *textproto.Error
	return errors.As(err, &answer) && pattern().MatchString(fmt.Sprintf("%d %s", answer.Code, answer.Msg))
}

// isRefusal reports whether the relay answered with 5xx.
func isRefusal(err error) bool {
	var answer *textproto.Error
	return errors.As(err, &answer) && answer.Code >= 500
}

func isRefusedLogin(err error) bool { return errors.Is(err, errLogin) && isRefusal(err) }

// isPermanent reports whether the relay will never accept a recipient. A quota ends, and operators can correct the
// name in EHLO, which Postfix refuses only at RCPT.
func isPermanent(err error) bool {
	return isRefusal(err) && !answered(err, senderQuota) && !answered(err, otherQuota) && !answered(err, badEHLO)
}

// unlessAnswered adds ErrDown to an error, unless the relay refuses only this message. That includes 451, which some
// content gets each time. After 421 and 452 (RFC 5321 section 4.2.2), or at the sender's quota, it accepts no message.
func unlessAnswered(err error) error {
	var answer *textproto.Error
	if errors.As(err, &answer) && answer.Code != 421 && answer.Code != 452 && !answered(err, senderQuota) {
		return err
	}
	return fmt.Errorf("%w: %w", ErrDown, err)
}

// advise adds the setting that helps to an error, if there is one.
func (r *Relay) advise(err error) error {
	if advice := cmp.Or(r.adviceOnAnswer(err), r.adviceOnConnection(err)); !advice.IsZero() {
		return errmsg.New(err, advice, "%s", render.Clip(err.Error(), shownRelayAnswer))
	}
	return err
}

const (
	adviceEHLO  = "add ?ehlo=NAME to --smtp-url, with this host's fully qualified name"
	adviceOAuth = "use OAuth: add ?client-id=ID&token-url=URL to --smtp-url, and write the client secret to --smtp-password-file"
)

func (r *Relay) adviceOnAnswer(err error) remedy.Remedy {
	switch {
	case answered(err, senderQuota):
		return remedy.Say("the sender has exceeded its quota, so email is queued. `symkeep notify rules` shows which rules send email")
	case answered(err, badEHLO), errors.Is(err, errEHLO) && errors.As(err, new(*textproto.Error)):
		return remedy.Say(adviceEHLO)
	case answered(err, smtpAuthOff):
		return remedy.Say("run Set-CASMailbox %s -SmtpClientAuthenticationDisabled $false in Exchange Online", r.user)
	case answered(err, passwordsOff):
		return remedy.Say(adviceOAuth)
	case answered(err, appPassword):
		return remedy.Say("write an app password, or the JSON key of a service account, to --smtp-password-file")
	case isRefusedLogin(err):
		return remedy.Say("%s", r.credentials.advice())
	case answered(err, loginNeeded) && r.user == "":
		return remedy.Say("add a user to --smtp-url and set --smtp-password-file, or configure the relay to accept email from this host")
	case answered(err, foreignSender), errors.Is(err, errSender) && isRefusal(err):
		return remedy.ChangeSender.With()
	}
	return remedy.Remedy{}
}

func (r *Relay) adviceOnConnection(err error) remedy.Remedy {
	var network *net.OpError
	switch {
	case errors.As(err, new(*textproto.Error)):
		return remedy.Remedy{}
	case errors.As(err, new(x509.HostnameError)):
		return remedy.Say("use a hostname in --smtp-url that matches the certificate, or add ?insecure-tls=1 to skip the check")
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return remedy.Say("add ?ca=FILE to --smtp-url, or ?insecure-tls=1 to skip the check")
	case errors.As(err, new(tls.RecordHeaderError)) && r.implicit:
		return remedy.Say("this port does not use implicit TLS: use smtp:// in --smtp-url")
	case errors.Is(err, errGreeting) && !r.implicit:
		return remedy.Say("if this port uses implicit TLS, like port 465, use smtps:// in --smtp-url")
	case errors.As(err, &network) && network.Op == "dial":
		return remedy.Say("check the host and the port in --smtp-url")
	}
	return remedy.Remedy{}
}

// noMechanism returns the error about a relay that offers no login for our credentials.
func (r *Relay) noMechanism(offered string) error {
	_, isToken := r.credentials.(*tokenLogin)
	switch {
	case offered == "":
		return errmsg.New(nil, remedy.Say("use port 587 in --smtp-url, or remove the user and --smtp-password-file"),
			"the relay does not offer authentication")
	case isToken:
		return errmsg.New(nil, remedy.Say("write a password to --smtp-password-file, and remove the OAuth options from --smtp-url"),
			"the relay offers the authentication methods %q, but not XOAUTH2", offered)
	case slices.Contains(strings.Fields(offered), xoauth2):
		return errmsg.New(nil, remedy.Say(adviceOAuth), "the relay offers the authentication methods %q, none of which accepts a password", offered)
	}
	return errmsg.New(nil, remedy.Say("use another relay or port in --smtp-url"),
		"the relay offers the authentication methods %q, expected one of %s", offered, strings.Join(passwordMechanisms, " "))
}

package notify_test

import (
	"errors"
	"net"
	"net/netip"
	"strings"
	"testing"

	"symkeep/internal/errmsg"
	"symkeep/internal/notify"
)

// postfixEHLO is the answer to RCPT with reject_non_fqdn_helo_hostname: postfix.org/postconf.5.html.
const postfixEHLO = "504 5.5.2 <sym1>: Helo command rejected: need fully-qualified hostname"

func TestEHLOName(t *testing.T) {
	for _, tt := range []struct{ host, local, want string }{
		{"sym1.example.org", "10.1.2.3:1", "sym1.example.org"},
		{"sym1", "10.1.2.3:1", "[10.1.2.3]"},
		{"", "[::ffff:10.1.2.3]:1", "[10.1.2.3]"},
		{"my_host.example.org", "[fe80::1%eth0]:1", "[IPv6:fe80::1]"},
		{"localhost.localdomain", "10.1.2.3:1", "[10.1.2.3]"},
		{"10.9.9.9", "10.1.2.3:1", "[10.1.2.3]"},
	} {
		if got := notify.EHLOName(tt.host, net.TCPAddrFromAddrPort(netip.MustParseAddrPort(tt.local))); got != tt.want {
			t.Errorf("EHLOName(%q, %s) = %q, want %q", tt.host, tt.local, got, tt.want)
		}
	}
}

func TestSendEHLO(t *testing.T) {
	s := startServer(t, &server{starttls: true})
	for options, want := range map[string]string{"": ".", "&ehlo=sym1.example.org": "sym1.example.org", "&ehlo=192.0.2.1": "[192.0.2.1]"} {
		if _, err := relay(t, s, "smtp://%s?ca=CA"+options, "").Send(t.Context(), message()); err != nil {
			t.Fatal(err)
		}
		if got := (<-s.got).ehlo; !strings.Contains(got, want) {
			t.Errorf("options %q: EHLO %s, want %q in it", options, got, want)
		}
	}
}

// TestSendTriesMechanisms checks the order of logins for two mails. Cyrus SASL offers SCRAM and CRAM-MD5 even if it
// uses saslauthd, which can check only PLAIN and LOGIN (the FAQ at cyrusimap.org/sasl).
func TestSendTriesMechanisms(t *testing.T) {
	t.Parallel()
	const all = "CRAM-MD5 SCRAM-SHA-1 LOGIN PLAIN SCRAM-SHA-256"
	for _, tt := range []struct{ offers, works, refusal, first, second string }{
		{all, "PLAIN", "535 5.7.8 no", "SCRAM-SHA-256 PLAIN", "PLAIN"},
		{"plain login", "LOGIN", "454 4.7.0 later", "PLAIN LOGIN", "LOGIN"},
		{"GSSAPI CRAM-MD5", "CRAM-MD5", "", "CRAM-MD5", "CRAM-MD5"},
		{all, "", "535 5.7.8 no", "SCRAM-SHA-256 PLAIN LOGIN", "SCRAM-SHA-256 PLAIN LOGIN"},
	} {
		s := startServer(t, &server{starttls: true, offers: tt.offers, auth: func(mechanism, _ string) string {
			if mechanism == tt.works {
				return ""
			}
			return tt.refusal
		}})
		r := relay(t, s, "smtp://bot@%s?ca=CA", "pw")
		for _, want := range []string{tt.first, tt.second} {
			_, err := r.Send(t.Context(), message())
			if got := s.tried(); got != want || (err == nil) != (tt.works != "") {
				t.Errorf("%q works of %s: Send tries %s, error = %v, want %s", tt.works, tt.offers, got, err, want)
			}
		}
	}
}

// TestSendAdvice checks that errors name the setting that helps. The answers are from "Gmail SMTP errors and codes"
// (support.google.com/a/answer/3726730), and from Microsoft's pages about SMTP AUTH in Exchange Online.
func TestSendAdvice(t *testing.T) {
	t.Parallel()
	const open, login = "smtp://%s", "smtp://bot@%s?ca=CA"
	always := func(answer string) func(string) string { return func(string) string { return answer } }
	refusesLogin := func(offers, answer string) *server {
		return &server{starttls: true, offers: offers, auth: func(string, string) string { return answer }}
	}
	refusesData := func(answer string) *server { return &server{data: func(int, string) string { return answer }} }
	closes := make(chan struct{})
	close(closes)
	for _, tt := range []struct {
		server    *server
		url, want string
	}{
		{&server{starttls: true}, open, "?ca=FILE to --smtp-url, or ?insecure-tls=1"},
		{&server{implicit: true}, "smtps://%s", "?ca=FILE"},
		{&server{}, "smtps://%s", "use smtp://"},
		{&server{hang: closes}, open, "use smtps://"},
		{&server{}, login, "does not offer STARTTLS"},
		{&server{starttls: true}, login, "does not offer authentication"},
		{&server{rcpt: always(postfixEHLO)}, open, "?ehlo=NAME"},
		{&server{ehlo: always("421 4.7.0 Try again later, closing connection. (EHLO) - gsmtp")}, open, "?ehlo=NAME"},
		{&server{starttls: true, password: "other"}, login, "the password in --smtp-password-file"},
		{&server{mail: "530 5.7.57 Client not authenticated to send mail"}, open, "add a user to --smtp-url"},
		{&server{rcpt: always("554 5.7.1 Relay access denied")}, open, "add a user to --smtp-url"},
		{&server{mail: "553 no"}, open, "mail set --from"},
		{refusesLogin("LOGIN XOAUTH2", "550 5.7.30 Basic authentication is not supported for Client Submission."), login, "?client-id=ID&token-url=URL"},
		{refusesLogin("XOAUTH2", ""), login, "?client-id=ID&token-url=URL"},
		{refusesLogin("GSSAPI", ""), login, "expected one of SCRAM-SHA-256 PLAIN"},
		{refusesLogin("PLAIN", ""), login + "&client-id=c&token-url=http://127.0.0.1:0", "but not XOAUTH2"},
		{refusesLogin("LOGIN", "535 5.7.139 Authentication unsuccessful, SmtpClientAuthentication is disabled for the Tenant."), login, "Set-CASMailbox bot"},
		{refusesLogin("PLAIN", "534 5.7.9 Application-specific password required. - gsmtp"), login, "an app password"},
		{refusesData("554 5.2.252 SendAsDenied; " + strings.Repeat("0.35250:D8360000, ", 200)), open, "mail set --from"},
		{refusesData(gmailQuota), open, "its quota"},
	} {
		password := ""
		if strings.Contains(tt.url, "bot@") {
			password = "pw"
		}
		refused, err := relay(t, startServer(t, tt.server), tt.url, password).Send(t.Context(), message())
		if len(refused) > 0 {
			err = refused[0].Err
		}
		if err == nil || !strings.Contains(errmsg.Line(err), tt.want) || len(errmsg.Line(err)) > 1000 { // the queue stores no more
			t.Errorf("Send error = %v, want a short one with %q", err, tt.want)
		}
	}
}

func TestSendAdviceOnAddress(t *testing.T) {
	s := startServer(t, &server{starttls: true})
	r := relay(t, s, "smtp://other.example?ca=CA%.0s", "")
	conn, err := net.Dial("tcp", s.addr)
	if err != nil {
		t.Fatal(err)
	}
	r.Over(conn)
	if _, err := r.Send(t.Context(), message()); !errors.Is(err, notify.ErrDown) || !strings.Contains(errmsg.Line(err), "that matches the certificate") {
		t.Errorf("Send to a relay with another name = %v, want advice on the name", err)
	}
}

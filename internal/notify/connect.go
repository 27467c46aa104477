package notify

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"strings"
	"time"

	"github.com/wneessen/go-mail/smtp"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/lazyre"
)

// A line is the current connection to the relay. It breaks when ctx ends, also in the middle of a greeting, and is
// closed after every error. go-mail does neither.
type line struct {
	conn net.Conn
	stop func() bool
}

// replace closes the previous connection, and uses conn.
func (l *line) replace(ctx context.Context, conn net.Conn) {
	l.close()
	l.conn = conn
	l.stop = context.AfterFunc(ctx, func() { _ = conn.Close() })
}

// linger leaves the relay a moment to answer after the end of ctx: it has the whole
// message, which would be sent again.
func (l *line) linger(ctx context.Context) {
	if l.stop() {
		l.stop = context.AfterFunc(ctx, func() { _ = l.conn.SetDeadline(time.Now().Add(lastAnswer)) })
	}
}

func (l *line) close() {
	if l.conn != nil {
		l.stop()
		_ = l.conn.Close()
	}
}

// connect returns a connection on which the relay expects a mail. If a login fails, it tries the next mechanism on a
// new connection, because go-mail ends the conversation.
func (r *Relay) connect(ctx context.Context, l *line) (*smtp.Client, error) {
	conn, err := r.greet(ctx, l)
	if err != nil || r.user == "" {
		return conn, err
	}
	if r.credentials == nil {
		return nil, errors.New("no password loaded")
	}
	_, offered := conn.Extension("AUTH")
	mechanisms := r.credentials.mechanisms(strings.Fields(strings.ToUpper(offered)))
	if len(mechanisms) == 0 {
		return nil, r.noMechanism(offered)
	}
	var failure error
	for i, mechanism := range mechanisms {
		if i > 0 {
			if conn, err = r.greet(ctx, l); err != nil {
				break
			}
		}
		if err = r.credentials.logIn(ctx, conn, mechanism); err == nil {
			return conn, nil
		}
		if isRefusal(err) || !isRefusal(failure) { // the caller must see a refusal, to retry rarely
			failure = fmt.Errorf("%w with %s: %w", errLogin, mechanism, err)
		}
	}
	return nil, failure
}

// greet connects, sends EHLO and starts TLS. With a user, the connection that it returns is always encrypted.
func (r *Relay) greet(ctx context.Context, l *line) (*smtp.Client, error) {
	raw, err := r.dial(ctx)
	if err != nil {
		return nil, err
	}
	l.replace(ctx, raw)
	if err := raw.SetDeadline(time.Now().Add(commandTimeout)); err != nil {
		return nil, err
	}
	conn, err := smtp.NewClient(raw, r.host)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errGreeting, err)
	}
	name := r.ehlo
	if name == "" {
		host, _ := os.Hostname() // the address is used instead
		name = ehloName(host, raw.LocalAddr())
	}
	if err := errors.Join(conn.UpdateDeadline(commandTimeout), conn.Hello(name)); err != nil {
		return nil, fmt.Errorf("%w %s: %w", errEHLO, name, err)
	}
	switch offered, _ := conn.Extension("STARTTLS"); {
	case r.implicit:
	case offered:
		if err := conn.StartTLS(r.tlsConfig()); err != nil {
			return nil, fmt.Errorf("STARTTLS: %w", err)
		}
	case r.user != "":
		return nil, errmsg.New(nil, remedy.Say("use port 587 or smtps:// in --smtp-url, or remove the user"),
			"the relay does not offer STARTTLS, which is required for authentication")
	}
	return conn, nil
}

// dial connects by TCP, and for smtps with TLS on top.
func (r *Relay) dial(ctx context.Context) (net.Conn, error) {
	tcp, addr := &net.Dialer{Timeout: connectTimeout}, r.address().Host
	switch {
	case r.Dial != nil:
		return r.Dial(ctx, "tcp", addr)
	case r.implicit:
		return (&tls.Dialer{NetDialer: tcp, Config: r.tlsConfig()}).DialContext(ctx, "tcp", addr)
	}
	return tcp.DialContext(ctx, "tcp", addr)
}

// ehloName returns the host name if it is fully qualified, and otherwise the local address of the connection.
// RFC 5321 section 4.1.4 allows nothing else.
func ehloName(host string, local net.Addr) string {
	if isDomain(host) && strings.Contains(host, ".") && !isAddress(host) && !strings.HasPrefix(strings.ToLower(host), "localhost.") {
		return host
	}
	addr, err := netip.ParseAddrPort(local.String())
	if err != nil { // a network in memory
		return "[127.0.0.1]"
	}
	return addressLiteral(addr.Addr())
}

// addressLiteral writes an address as RFC 5321 section 4.1.3 does.
func addressLiteral(ip netip.Addr) string {
	if ip = ip.WithZone("").Unmap(); ip.Is6() {
		return "[IPv6:" + ip.String() + "]"
	}
	return "[" + ip.String() + "]"
}

// parseEHLO returns the argument of EHLO for a name or an address, which may be written as an address literal.
func parseEHLO(s string) (string, bool) {
	if ip, err := netip.ParseAddr(strings.TrimPrefix(strings.Trim(s, "[]"), "IPv6:")); err == nil {
		return addressLiteral(ip), true
	}
	return s, isDomain(s)
}

// domainSyntax is Domain of RFC 5321 section 4.1.2.
var domainSyntax = lazyre.New(`^[[:alnum:]]+(-+[[:alnum:]]+)*(\.[[:alnum:]]+(-+[[:alnum:]]+)*)*$`)

func isDomain(s string) bool { return len(s) <= 255 && domainSyntax().MatchString(s) }

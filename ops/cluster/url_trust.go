package cluster

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/ops"
)

const handshakeTimeout = 5 * time.Second

// warnOfURL says if the new address of the cluster does not work for logins or for debuggers, which hide such errors from their users.
func (r *remote) warnOfURL(ctx context.Context, env ops.Env, address string) {
	u, err := url.Parse(address)
	if err != nil || address == "" {
		return
	}
	var s api.ClientSettings
	_ = r.Servers.Try(ctx, handshakeTimeout, func(ctx context.Context, c *api.Client) (_ bool, err error) { // older nodes lack the route
		s, err = c.ClientSettings(ctx)
		_, host, _ := strings.Cut(c.Base(), "://")
		s.Nodes = append(s.Nodes, host)
		return err == nil, err
	})
	s.URL = address
	if warning := r.loginWarning(s); warning != "" {
		render.Wrap(env.Stderr, "warning: ", warning)
	}
	debuggersGetHTTP := s.Certificate == api.CertificateOwn && s.URLHasNodePort() && !s.Access.ClosesSources()
	if u.Scheme != "https" || debuggersGetHTTP {
		return
	}
	if why := distrust(ctx, u, s, nil); why != "" {
		render.Wrap(env.Stderr, "warning: ", "the Connect page now gives this address to debuggers, but "+why+
			". Install a certificate that their machines trust, either on a reverse proxy or with --tls-cert")
	}
}

// loginWarning returns why the commands in notifications may not work for this user, or "".
func (r *remote) loginWarning(s api.ClientSettings) string {
	if s.Access.API != api.AccessToken {
		return ""
	}
	address := s.LoginURL()
	clients, _ := r.Servers.Clients() // they have just been used
	if slices.ContainsFunc(clients, func(c *api.Client) bool { return strings.EqualFold(c.Base(), address) }) {
		return ""
	}
	if !strings.HasPrefix(address, "https:") {
		return "links and commands in notifications require a login, which is not safe over http: set an https URL"
	}
	return "commands in notifications now use " + address + ". A saved login applies only to the addresses it was created for, so include this one when you run `symkeep login`"
}

// distrust returns why debuggers would refuse an https address, or "". It connects to the address only if that has the host of a node or
// of the server of this command, or if an operator gave the nodes a certificate. roots is nil for the authorities of the system.
func distrust(ctx context.Context, u *url.URL, s api.ClientSettings, roots *x509.CertPool) string {
	const own = "they will not trust the cluster's self-signed certificate until ca.crt is installed on each machine"
	known := catalog.IsLoopback(u.Hostname()) || slices.ContainsFunc(s.Nodes, func(node string) bool {
		return strings.EqualFold((&url.URL{Host: node}).Hostname(), u.Hostname())
	})
	switch {
	case known || s.Certificate == api.CertificateGiven:
	case s.Certificate == api.CertificateOwn:
		return own + ", so the address works only if it belongs to a proxy with a different certificate"
	default:
		return "" // the nodes have no HTTPS, so it belongs to a proxy
	}
	cluster := x509.NewCertPool()
	if cluster.AppendCertsFromPEM([]byte(s.Authority)) && handshake(ctx, u, cluster) == nil {
		return own // even if this machine has installed it
	}
	switch err := handshake(ctx, u, roots); {
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return fmt.Sprintf("this machine does not trust its certificate (%v)", err)
	case err != nil:
		return fmt.Sprintf("this machine could not retrieve its certificate (%v)", err)
	}
	return ""
}

func handshake(ctx context.Context, u *url.URL, roots *x509.CertPool) error {
	dialer := tls.Dialer{NetDialer: &net.Dialer{Timeout: handshakeTimeout}, Config: &tls.Config{RootCAs: roots}}
	conn, err := dialer.DialContext(ctx, "tcp", net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "443")))
	if err == nil {
		conn.Close()
	}
	return err
}

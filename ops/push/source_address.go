package push

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"strings"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/nodeauth"
	"symkeep/internal/catalog"
	"symkeep/internal/sys/sleep"
	"symkeep/ops"
)

// indexPatience is how long indexAddress retries if no server is available, as during a restart.
const indexPatience = 4 * time.Second

// indexAddress returns the address for a source index: the cluster's URL, or else the first server of the push. Debuggers reject the
// cluster's own certificate, so the scheme is chosen as on the Connect page. A PDB keeps its address for years, so indexAddress fails
// instead of guessing.
func indexAddress(ctx context.Context, servers *ops.Servers, first string, notes io.Writer) (string, error) {
	until := time.Now().Add(indexPatience)
	s, err := ops.Ask(ctx, servers, clientSettings)
	for errors.Is(err, catalog.ErrUnavailable) && time.Now().Before(until) && sleep.For(ctx, time.Second/2) {
		s, err = ops.Ask(ctx, servers, clientSettings)
	}
	if err != nil {
		return "", fmt.Errorf("determine the source index URL: %w", err)
	}
	address := first
	switch {
	case s.URL != "":
		address = clusterAddress(ctx, s, first)
	case !strings.HasPrefix(first, "https:"):
		return first, nil
	case isLoopbackURL(first):
		fmt.Fprintln(notes, "source URLs will only work on this machine, and debuggers must trust its certificate: use --source-index=URL to set another address")
	case s.Certificate == api.CertificateOwn:
		address = s.DebuggerURL(first)
	}
	wanted := cmp.Or(s.URL, first)
	switch {
	case s.Access.ClosesSources():
		fmt.Fprintln(notes, "source URLs contain no token, so run debuggers with `symkeep debug`")
	case strings.HasPrefix(wanted, "https:") && strings.HasPrefix(address, "http:"):
		fmt.Fprintln(notes, "source URLs use http because debuggers do not trust the cluster's self-signed certificate")
	}
	return address, nil
}

// clusterAddress returns the cluster's URL with the scheme that debuggers need.
func clusterAddress(ctx context.Context, s api.ClientSettings, first string) string {
	address := s.DebuggerURL(first)
	mayBeAlias := s.Certificate == api.CertificateOwn && address == s.URL && s.URLHasNodePort() // a DNS alias of the nodes
	if mayBeAlias && hasOwnCertificate(ctx, s.URL) {
		return s.DebuggerURL(s.URL)
	}
	return address
}

func isLoopbackURL(address string) bool {
	u, err := url.Parse(address)
	return err == nil && catalog.IsLoopback(u.Hostname())
}

// hasOwnCertificate reports whether the server at an https address presents a certificate that a cluster has made. It sends no token.
func hasOwnCertificate(ctx context.Context, address string) bool {
	if !strings.HasPrefix(address, "https:") {
		return false
	}
	c, err := api.NewClient(address)
	if err != nil {
		return false
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(ctx, indexPatience)
	defer cancel()
	a, err := c.Authority(ctx)
	return err == nil && a.Certificate != nil && nodeauth.IsAuthority(a.Certificate)
}

// clientSettings returns the settings of a cluster with the kind of certificate that this client sees, which may belong to a proxy.
func clientSettings(c *api.Client, ctx context.Context) (api.ClientSettings, error) {
	s, err := c.ClientSettings(ctx)
	if err != nil || !strings.HasPrefix(c.Base(), "https:") {
		return s, err
	}
	a, err := c.Authority(ctx)
	if a.Certificate != nil {
		s.Certificate = api.CertificateGiven
		if nodeauth.IsAuthority(a.Certificate) {
			s.Certificate = api.CertificateOwn
		}
	}
	return s, err
}

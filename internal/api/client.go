package api

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
)

// A Client speaks /api/v1 to one server. It keeps connections open between calls.
// Every method blocks until the answer, an error or the end of ctx. Errors are
// *Error when the server answered, and wrap the catalog's sentinels.
type Client struct {
	caller
	fresh *http.Client // no connection is used twice

	short atomic.Pointer[time.Time] // since when a shortage is known that lasts; nil: none is
}

// NewClient returns a client of the server at base, such as
// http://symbols:8480. Proxies of the environment are honoured.
func NewClient(base string) (*Client, error) {
	u, err := url.Parse(base)
	if err == nil && u.Port() != "" {
		_, err = strconv.ParseUint(u.Port(), 10, 16)
	}
	if err != nil || (u.Scheme != "http" && u.Scheme != "https") || u.Host == "" {
		host := base[strings.LastIndex(base, "@")+1:] // what is before may be a password
		return nil, errmsg.Errorf(catalog.ErrInvalid, "server %q: expected a URL such as http://symbols:8480", host)
	}
	t := http.DefaultTransport.(*http.Transport).Clone()
	t.DialContext = (&net.Dialer{Timeout: 4 * time.Second, KeepAlive: 15 * time.Second}).DialContext
	t.MaxIdleConnsPerHost = 64 // as many as an agent sends files at once
	t.DisableCompression = true
	t.ExpectContinueTimeout = 2 * time.Second
	t.OnProxyConnectResponse = checkTunnel
	once := t.Clone()
	once.DisableKeepAlives = true
	return &Client{
		caller: caller{base: access.Redact(strings.TrimRight(u.Redacted(), "/")), http: &http.Client{Transport: t, CheckRedirect: stay}, typed: true, user: u.User},
		fresh:  &http.Client{Transport: once, CheckRedirect: stay},
	}, nil
}

// A DialFunc opens a connection, as net.Dialer.DialContext does.
type DialFunc func(ctx context.Context, network, addr string) (net.Conn, error)

// UseDialer makes a client of NewClient open all connections with dial, and ignore proxies. Call it before the first request.
func (c *Client) UseDialer(dial DialFunc) {
	for _, h := range []*http.Client{c.http, c.fresh} {
		t := h.Transport.(*http.Transport)
		t.Proxy, t.DialContext = nil, dial
	}
}

// Base returns the URL the client was made with, for people: a password is crossed out.
func (c *Client) Base() string { return c.base }

// Unwrap returns c. It lets package agent reach the client inside a type that embeds it.
func (c *Client) Unwrap() *Client { return c }

// Close drops idle connections.
func (c *Client) Close() { c.http.CloseIdleConnections() }

// Live asks the server whether it lives, over a connection of its own. Any answer
// will do, be it that the server is not well or that of a proxy before it.
func (c *Client) Live(ctx context.Context) error {
	req, err := c.request(ctx, "GET", "/livez", nil)
	if err != nil {
		return err
	}
	resp, err := c.fresh.Do(req)
	if err != nil {
		return fmt.Errorf("%s: %w", c.base, &unreachable{cause: err})
	}
	return resp.Body.Close()
}

// Open opens a package, or finds the one its idempotency key opened.
func (c *Client) Open(ctx context.Context, r OpenRequest) (OpenResponse, error) {
	var out OpenResponse
	h, err := c.call(ctx, "POST", "/api/v1/packages", r, &out)
	if err == nil {
		err = c.belongs(h, out.ClusterID)
	}
	return out, c.explain(ctx, err)
}

// AddFiles announces files and returns which blobs the cluster lacks.
func (c *Client) AddFiles(ctx context.Context, id catalog.PackageID, r AddFilesRequest) (AddFilesResponse, error) {
	out, err := post[AddFilesResponse](ctx, c, packagePath(id, "/files"), r)
	return out, c.explain(ctx, err)
}

// Commit makes the package ready for validation.
func (c *Client) Commit(ctx context.Context, id catalog.PackageID, r CommitRequest) (CommitResponse, error) {
	out, err := post[CommitResponse](ctx, c, packagePath(id, "/commit"), r)
	return out, c.explain(ctx, err)
}

// RenewLease keeps an open package from expiring.
func (c *Client) RenewLease(ctx context.Context, id catalog.PackageID) error {
	_, err := c.call(ctx, "POST", packagePath(id, "/lease"), nil, nil)
	return err
}

// Package returns the state of a package. With a wait it is held on the server
// until there is a verdict or the wait is over.
func (c *Client) Package(ctx context.Context, id catalog.PackageID, wait time.Duration) (PackageStatus, error) {
	path := packagePath(id, "")
	if wait > 0 {
		path += "?wait=" + wait.String()
	}
	return get[PackageStatus](ctx, c, path)
}

// Files returns one page of a package's files after the given number; -1 starts.
func (c *Client) Files(ctx context.Context, id catalog.PackageID, after int) (FilesPage, error) {
	return get[FilesPage](ctx, c, packagePath(id, "/files?after="+strconv.Itoa(after)))
}

// Packages lists packages, newest first.
func (c *Client) Packages(ctx context.Context, q PackagesQuery) (PackagesPage, error) {
	v := url.Values{}
	for name, s := range map[string]string{"product": q.Product, "version": q.Version, "state": string(q.State), "by": q.By, "search": q.Search, "before": string(q.Before), "contains": q.Contains} {
		if s != "" {
			v.Set(name, s)
		}
	}
	for name, t := range map[string]time.Time{"since": q.Since, "until": q.Until, "built_before": q.BuiltBefore, "deleted_since": q.DeletedSince,
		"used_since": q.UsedSince, "unused_since": q.UnusedSince} {
		if !t.IsZero() {
			v.Set(name, t.UTC().Format(time.RFC3339Nano))
		}
	}
	for k, s := range q.Labels {
		v.Add("label", k+"="+s)
	}
	for name, isSet := range map[string]bool{"failure": q.Failure, "platforms": q.Platforms, "pinned": q.Pinned, "exact_product": q.ExactProduct, "count": q.Count} {
		if isSet {
			v.Set(name, "true")
		}
	}
	if q.LargerThan > 0 {
		v.Set("larger_than", strconv.FormatInt(q.LargerThan, 10))
	}
	if q.Limit > 0 {
		v.Set("limit", strconv.Itoa(q.Limit))
	}
	return get[PackagesPage](ctx, c, "/api/v1/packages?"+v.Encode())
}

// Delete hides a package; its keys stop being served on every node.
func (c *Client) Delete(ctx context.Context, id catalog.PackageID, r DeleteRequest) error {
	_, err := c.call(ctx, "POST", packagePath(id, "/delete"), r, nil)
	return err
}

// Discard ends an unfinished push, so that its version no longer waits for it.
func (c *Client) Discard(ctx context.Context, id catalog.PackageID, r DeleteRequest) error {
	_, err := c.call(ctx, "POST", packagePath(id, "/discard"), r, nil)
	return err
}

// Undelete brings a deleted package back while its blobs are kept.
func (c *Client) Undelete(ctx context.Context, id catalog.PackageID) error {
	_, err := c.call(ctx, "POST", packagePath(id, "/undelete"), nil, nil)
	return err
}

// Purge deletes a package and its files for good.
func (c *Client) Purge(ctx context.Context, id catalog.PackageID, r DeleteRequest) error {
	_, err := c.call(ctx, "POST", packagePath(id, "/purge"), r, nil)
	return err
}

// Pin keeps a package from being deleted.
func (c *Client) Pin(ctx context.Context, id catalog.PackageID, r DeleteRequest) error {
	_, err := c.call(ctx, "POST", packagePath(id, "/pin"), r, nil)
	return err
}

// Unpin lets a package be deleted again.
func (c *Client) Unpin(ctx context.Context, id catalog.PackageID, r DeleteRequest) error {
	_, err := c.call(ctx, "POST", packagePath(id, "/unpin"), r, nil)
	return err
}

// Retry sends a stuck or failed package to validation again.
func (c *Client) Retry(ctx context.Context, id catalog.PackageID) error {
	_, err := c.call(ctx, "POST", packagePath(id, "/retry"), nil, nil)
	return err
}

// FindAll answers up to MaxFindQueries queries in one request.
func (c *Client) FindAll(ctx context.Context, queries []FindQuery) ([]FindResponse, error) {
	out, err := post[FindAnswers](ctx, c, "/api/v1/find", FindRequest{queries, true})
	return c.answersTo(queries, out, err)
}

// FindAs is FindAll within the limit of the token with an id or label. It needs an operator.
func (c *Client) FindAs(ctx context.Context, token string, queries []FindQuery) ([]FindResponse, error) {
	out, err := post[FindAnswers](ctx, c, "/api/v1/find/as", FindAsRequest{FindRequest{queries, true}, token})
	return c.answersTo(queries, out, err)
}

func (c *Client) answersTo(queries []FindQuery, out FindAnswers, err error) ([]FindResponse, error) {
	if err == nil && len(out.Answers) != len(queries) {
		err = errmsg.Errorf(catalog.ErrUnavailable, "%s: received %d results for %d queries", c.base, len(out.Answers), len(queries))
	}
	return out.Answers, err
}

// Find tells who has a key, or why nobody does. The query is one that
// symid.ParseQuery reads.
func (c *Client) Find(ctx context.Context, query FindQuery) (FindResponse, error) {
	v := url.Values{"q": {query.Q}, "behind": {"true"}}
	if query.Name != "" {
		v.Set("name", query.Name)
	}
	return get[FindResponse](ctx, c, "/api/v1/find?"+v.Encode())
}

// Cluster returns the state of the cluster as this server sees it.
func (c *Client) Cluster(ctx context.Context) (ClusterStatus, error) {
	var out ClusterStatus
	h, err := c.call(ctx, "GET", "/api/v1/cluster", nil, &out)
	if err == nil {
		err = c.belongs(h, out.ClusterID)
	}
	return out, err
}

// ClusterJoin tells a running fresh node to join the cluster at gossip addresses.
func (c *Client) ClusterJoin(ctx context.Context, r ClusterJoinRequest) error {
	_, err := c.call(ctx, "POST", "/api/v1/cluster/join", r, nil)
	return err
}

// ClusterLeave makes this server's node leave the cluster for good, if it has that name: a
// balancer may lead to another one each time.
func (c *Client) ClusterLeave(ctx context.Context, name string) error {
	_, err := c.call(ctx, "POST", "/api/v1/cluster/leave?"+url.Values{"node": {name}}.Encode(), nil, nil)
	return err
}

// ClusterRemove removes a member that will not come back.
func (c *Client) ClusterRemove(ctx context.Context, r NodeRequest) error {
	_, err := c.call(ctx, "POST", "/api/v1/cluster/remove", r, nil)
	return err
}

// ClusterDrain moves a member's copies elsewhere, or takes it back.
func (c *Client) ClusterDrain(ctx context.Context, r NodeRequest) error {
	_, err := c.call(ctx, "POST", "/api/v1/cluster/drain", r, nil)
	return err
}

// get sends a GET request and returns the decoded answer.
func get[Answer any](ctx context.Context, c *Client, path string) (out Answer, err error) {
	_, err = c.call(ctx, "GET", path, nil, &out)
	return out, err
}

// post sends a request as JSON and returns the decoded answer.
func post[Answer any](ctx context.Context, c *Client, path string, request any) (out Answer, err error) {
	_, err = c.call(ctx, "POST", path, request, &out)
	return out, err
}

func packagePath(id catalog.PackageID, rest string) string {
	return "/api/v1/packages/" + url.PathEscape(string(id)) + rest
}

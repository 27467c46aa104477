package api

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// maxAnswer bounds a JSON answer.
const maxAnswer = 64 << 20

// caller sends JSON requests to one base URL. Client and Endpoint use it.
type caller struct {
	base  string // without a trailing slash, and without a password: it goes into logs
	http  *http.Client
	typed bool          // somebody gave the base: no node need be behind it
	user  *url.Userinfo // of requests, with the password
	token atomic.Pointer[clientToken]

	reachedNode atomic.Bool // a node has responded at base, so the address is right

	logins singleflight.Group
}

// A clientToken is the token that a client sends.
type clientToken struct {
	secret string
	until  *time.Time // its end, if the client got it for its CI job; nil for a token from the user
}

// request makes a request for a path below the base.
func (c *caller) request(ctx context.Context, method, path string, body io.Reader) (*http.Request, error) {
	req, err := http.NewRequestWithContext(ctx, method, c.base+path, body)
	if err != nil {
		return nil, err
	}
	c.addCredentials(req)
	if info := clientInfo(ctx); info != "" && c.typed {
		req.Header.Set(HeaderClient, info)
	}
	if base := RevisionOf(ctx); base != "" {
		req.Header.Set(HeaderRevision, string(base))
	}
	return req, nil
}

// call sends in as JSON, unless it is nil or already a body, and decodes the
// answer into out, unless that is nil. An answer that is not a success comes back
// as *Error. Failures to reach the server wrap catalog.ErrUnavailable.
func (c *caller) call(ctx context.Context, method, path string, in, out any) (http.Header, error) {
	var body io.Reader
	switch v := in.(type) {
	case nil:
	case []byte:
		body = bytes.NewReader(v)
	default:
		b, err := json.Marshal(v)
		if err != nil {
			return nil, err
		}
		body = bytes.NewReader(b)
	}
	req, err := c.request(ctx, method, path, body)
	if err != nil {
		return nil, err
	}
	if in != nil {
		req.Header.Set("Content-Type", "application/json")
	}
	if path == symbolicatePath && req.ContentLength > 64<<10 { // a node that refuses a large body unread resets the connection
		req.Header.Set("Expect", "100-continue")
	}
	resp, err := c.do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if out == nil {
		if _, err = io.Copy(io.Discard, io.LimitReader(resp.Body, 1<<20)); err != nil && ctx.Err() == nil {
			err = fmt.Errorf("%s%s: the response is truncated: %w", c.base, path, &unreachable{cause: err})
		}
		return resp.Header, err
	}
	err = json.NewDecoder(io.LimitReader(resp.Body, maxAnswer)).Decode(out)
	switch {
	case err == nil:
		_, _ = io.CopyN(io.Discard, resp.Body, 64) // the connection is reused only if the end of a chunked body was read
		return resp.Header, nil
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case c.typed && !c.reachedNode.Load() && isStrange(resp, err):
		return nil, c.wrongServer()
	}
	return nil, errmsg.Errorf(catalog.ErrUnavailable, "%s%s: the response is truncated or not JSON: %v", c.base, path, err)
}

// decodeAnswer decodes the JSON answer of the server at base.
func decodeAnswer(base string, r io.Reader, out any) error {
	if err := json.NewDecoder(io.LimitReader(r, maxAnswer)).Decode(out); err != nil {
		return errmsg.Errorf(catalog.ErrUnavailable, "%s: the response is truncated or not JSON: %v", base, err)
	}
	return nil
}

// send sends req and turns every status but a success into *Error.
func (c *caller) send(req *http.Request) (*http.Response, error) {
	resp, err := c.http.Do(req)
	if err != nil {
		return nil, c.sendError(req, err)
	}
	if resp.Header.Get(HeaderNode) != "" {
		c.reachedNode.Store(true)
	}
	if resp.StatusCode < 300 {
		return resp, nil
	}
	defer resp.Body.Close()
	e := c.readError(resp)
	e.Node = cmp.Or(e.Node, resp.Header.Get(HeaderNode))
	e.isOnlyNode = resp.Header.Get(HeaderOnlyNode) != ""
	switch {
	case resp.Header.Get(HeaderNode) == "":
		through, bypass := c.through(req)
		e.Reword(e.Text+through, either(e.Remedy, bypass))
	case e.Code == CodeRefused && c.typed && !strings.HasSuffix(req.URL.Path, exchangePath): // that says what is wrong with the CI job
		c.explainRefusal(e)
	case c.typed && IsUnknownRoute(e): // a caller would think that the object of its request does not exist
		e.Code = CodeWrongServer
		e.Reword(fmt.Sprintf("%s: the server does not support %s %s", c.base, req.Method, req.URL.Path), remedy.Say("if it runs an older version, upgrade it"))
	}
	return nil, e
}

// stay is the CheckRedirect of all clients: the API never redirects, and a POST that
// follows a proxy's redirect becomes a GET.
func stay(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }

// readError makes an *Error of an answer, whatever its body is: a proxy in front
// of a node answers with pages of its own.
func (c *caller) readError(resp *http.Response) *Error {
	b, _ := io.ReadAll(io.LimitReader(resp.Body, 64<<10))
	e := &Error{}
	var wrapped ErrorBody
	if json.Unmarshal(b, &wrapped) == nil && wrapped.Error != nil && wrapped.Error.Code != "" {
		e = wrapped.Error
		if e.Text == "" {
			e.Reword(catalog.OldErrorText(e.Message), remedy.Remedy{})
		}
	} else {
		e.Code = codeOf(resp.StatusCode)
		text := strings.TrimSpace(string(b))
		if len(text) > 200 || strings.HasPrefix(text, "<") {
			text = ""
		}
		u := resp.Request.URL
		e.Reword(strings.TrimSpace(fmt.Sprintf("%s://%s%s: returned %s %s", u.Scheme, u.Host, u.Path, resp.Status, text)), remedy.Remedy{})
		if resp.Header.Get(HeaderNode) == "" && e.Code != CodeUnavailable {
			why, r := c.explainStatus(resp.StatusCode)
			e.Reword(e.Text+": "+why, r)
			switch resp.StatusCode {
			case http.StatusNotFound, http.StatusMethodNotAllowed, http.StatusNotImplemented:
				if c.typed { // a peer is a node, whoever answers
					e.Code = CodeWrongServer
				}
			case http.StatusBadRequest: // no node has found fault with the request
				e.Code = CodeWrongServer
			}
		}
	}
	if e.Code == CodeWrongServer && c.typed && wantsHTTPS(resp, b) {
		e.Reword(c.base+": this port requires HTTPS", remedy.Say("use https://"))
	}
	if to := resp.Header.Get("Location"); resp.StatusCode < 400 && to != "" {
		e.Code = CodeWrongServer
		e.Reword(fmt.Sprintf("the server returned %s and redirects to %.200s", resp.Status, to), remedy.Say("use that address for --server"))
	}
	e.Status, e.miss = resp.StatusCode, readMissHeaders(resp.Header)
	return e
}

// codeOf is the code of an answer that has none, as that to a HEAD.
func codeOf(status int) string {
	if status == http.StatusConflict { // the first one with it says more than is known
		return CodeConflict
	}
	for _, c := range codes {
		if c.status == status {
			return c.code
		}
	}
	switch status {
	case http.StatusBadGateway, http.StatusGatewayTimeout, http.StatusTooManyRequests, http.StatusRequestTimeout:
		return CodeUnavailable
	case http.StatusUnauthorized, http.StatusForbidden, http.StatusProxyAuthRequired:
		return CodeRefused
	}
	return CodeInternal
}

package api

import (
	"context"
	"maps"
	"net/http"
)

// An Endpoint sends requests without a token to one node. The client of /peer/v1 uses it, so that its errors are the same as
// those of a Client: an *Error if the node refuses a request, and catalog.ErrUnavailable if the node does not answer.
type Endpoint struct{ caller caller }

// NewEndpoint returns an Endpoint that sends requests with t to base, a URL without a trailing slash.
func NewEndpoint(base string, t http.RoundTripper) *Endpoint {
	return &Endpoint{caller{base: base, http: &http.Client{Transport: t, CheckRedirect: stay}}}
}

// Call sends in as JSON, or unchanged if it is a []byte, and decodes the answer into out. Both may be nil.
func (e *Endpoint) Call(ctx context.Context, method, path string, in, out any) error {
	_, err := e.caller.call(ctx, method, path, in, out)
	return err
}

// Get sends a GET request with additional headers. The caller closes the body of the answer.
func (e *Endpoint) Get(ctx context.Context, path string, header http.Header) (*http.Response, error) {
	req, err := e.caller.request(ctx, "GET", path, nil)
	if err != nil {
		return nil, err
	}
	maps.Copy(req.Header, header)
	return e.caller.do(req)
}

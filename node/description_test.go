package node

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"runtime"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/getkin/kin-openapi/openapi3filter"
	"github.com/getkin/kin-openapi/routers"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
)

// A described sends requests to a node, and compares the requests and the answers with the API description of the node.
type described struct {
	*testNode
	doc  *openapi3.T
	vars map[string]string // values of the variable elements of paths
}

// testDescription sends every GET request of the API description, and some others.
func testDescription(t *testing.T, n *testNode) {
	f := breakpad(90, 1000)
	id := n.push("described", f)
	_, text := n.get("/api/v1/openapi.json")
	doc, err := openapi3.NewLoader().LoadFromData(text)
	if err != nil {
		t.Fatal(err)
	}
	d := described{n, doc, map[string]string{"id": string(id), "digest": f.digest().String(), "name": f.path, "no": "0", "number": "1", "kind": "heap", "system": runtime.GOOS + "-" + runtime.GOARCH}}
	for name, schema := range doc.Components.Schemas {
		for field, property := range schema.Value.Properties {
			if property.Value.Description == "" {
				t.Errorf("the field %s of %s has no description: see TestDescriptions in symhttp/openapi", field, name)
			}
		}
	}
	query := map[string]string{
		"/api/v1/find":          "q=" + url.QueryEscape(f.lookup()) + "&name=" + f.path,
		"/api/v1/packages":      "product=app&version=1&state=good&limit=2",
		"/api/v1/packages/{id}": "wait=1s",

		"/api/v1/releases/accepted":     "product=app",
		"/api/v1/releases/alerts":       "product=app",
		"/api/v1/releases/dependencies": "product=app&version=1",
	}
	for path, item := range doc.Paths.Map() {
		status := http.StatusOK
		if path == "/api/v1/packages/{id}/blobs/{digest}" {
			status = http.StatusConflict // the package is not open
		}
		if path == "/api/v1/bucket/backups" {
			status = http.StatusConflict // the cluster has no bucket
		}
		if path == "/api/v1/personal-tokens" {
			status = http.StatusForbidden // it requires single sign-on
		}
		if item.Get != nil {
			d.call("GET", path, query[path], nil, status)
		}
	}
	d.call("GET", "/api/v1/find", "q=nothing", nil, 400)
	d.call("POST", "/api/v1/find", "", api.FindRequest{Queries: []api.FindQuery{{Q: f.lookup()}, {Q: breakpad(91, 10).lookup()}}}, 200)
	d.call("POST", "/api/v1/packages", "", api.OpenRequest{IdempotencyKey: "described", Product: "app", Version: "1"}, 200)
	d.call("POST", "/api/v1/packages/{id}/files", "", api.AddFilesRequest{Files: []api.FileEntry{f.entry()}}, 409)
	d.call("POST", "/api/v1/cluster/layout/plan", "", api.LayoutRequest{Replicas: 2}, 200)
	d.call("POST", "/api/v1/cluster/policy", "", api.PolicyRequest{}, 200)
	d.call("POST", "/api/v1/blobs", "", api.BlobsRequest{Digests: []catalog.Digest{f.digest(), {}}}, 200)
	d.call("POST", "/api/v1/packages/{id}/delete", "", nil, 200)
}

// call sends a request for a path of the description. If body is nil, the request has no body.
func (d described) call(method, path, query string, body any, status int) {
	d.t.Helper()
	var sent []byte
	if body != nil {
		var err error
		if sent, err = json.Marshal(body); err != nil {
			d.t.Fatal(err)
		}
	}
	target := d.c.Base() + path + "?" + query
	for name, value := range d.vars {
		target = strings.ReplaceAll(target, "{"+name+"}", value)
	}
	req, err := http.NewRequestWithContext(d.t.Context(), method, target, bytes.NewReader(sent))
	if err != nil {
		d.t.Fatal(err)
	}
	if body != nil {
		req.Header.Set("Content-Type", "application/json")
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		d.t.Fatal(err)
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != status {
		d.t.Errorf("%s %s = %d %.300q, %v; want %d", method, path, resp.StatusCode, answer, err, status)
	}
	req.Body = io.NopCloser(bytes.NewReader(sent))
	in := &openapi3filter.RequestValidationInput{
		Request:    req,
		PathParams: d.vars,
		Route:      &routers.Route{Spec: d.doc, Path: path, PathItem: d.doc.Paths.Value(path), Method: method, Operation: d.doc.Paths.Value(path).GetOperation(method)},
		Options:    &openapi3filter.Options{AuthenticationFunc: openapi3filter.NoopAuthenticationFunc, IncludeResponseStatus: true},
	}
	if err := openapi3filter.ValidateRequest(d.t.Context(), in); err != nil {
		d.t.Errorf("request %s %s is not as described: %v", method, path, err)
	}
	out := &openapi3filter.ResponseValidationInput{RequestValidationInput: in, Status: resp.StatusCode, Header: resp.Header, Options: in.Options}
	if err := openapi3filter.ValidateResponse(context.Background(), out.SetBodyBytes(answer)); err != nil {
		d.t.Errorf("answer of %s %s is not as described: %v\n%.500s", method, path, err, answer)
	}
}

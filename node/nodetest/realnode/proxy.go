package realnode

import (
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"symkeep/internal/api"
)

// An Intercept may delay or change a request, or respond to it and return true. It must keep no model of the server: it drops,
// cuts or replaces single responses, and leaves the rest to the node.
type Intercept func(w http.ResponseWriter, r *http.Request) (responded bool)

// Proxy starts a proxy in front of the node, and stops it when the test ends.
func (n *Node) Proxy(t *testing.T, intercept Intercept) *httptest.Server {
	t.Helper()
	ln, err := n.listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	handler := func(w http.ResponseWriter, r *http.Request) {
		if !intercept(w, r) {
			n.Forward(w, r)
		}
	}
	proxy := &httptest.Server{Listener: ln, Config: &http.Server{Handler: http.HandlerFunc(handler)}}
	proxy.Start()
	t.Cleanup(proxy.Close)
	return proxy
}

// RoundTrip sends a request that a proxy has received to the node.
func (n *Node) RoundTrip(r *http.Request) (*http.Response, error) {
	out := r.Clone(r.Context())
	out.RequestURI, out.URL.Scheme, out.URL.Host = "", "http", n.cfg.HTTPAddr
	transport := &http.Transport{DialContext: n.Dial, DisableKeepAlives: true, ExpectContinueTimeout: time.Minute}
	return transport.RoundTrip(out)
}

// Forward passes a request to the node, and its response to the client.
func (n *Node) Forward(w http.ResponseWriter, r *http.Request) {
	n.relay(w, r, func(body io.Reader) {
		if _, err := io.Copy(w, body); err != nil {
			DropConnection()
		}
	})
}

// Rewrite is Forward, but lets edit change the JSON response. Use it only for requests that succeed.
func Rewrite[T any](n *Node, w http.ResponseWriter, r *http.Request, edit func(*T)) {
	n.relay(w, r, func(body io.Reader) {
		var response T
		if json.NewDecoder(body).Decode(&response) != nil {
			DropConnection()
		}
		edit(&response)
		json.NewEncoder(w).Encode(response)
	})
}

func (n *Node) relay(w http.ResponseWriter, r *http.Request, writeBody func(io.Reader)) {
	resp, err := n.RoundTrip(r)
	if err != nil {
		DropConnection()
	}
	defer resp.Body.Close()
	maps.Copy(w.Header(), resp.Header)
	w.Header().Del("Content-Length")
	w.WriteHeader(resp.StatusCode)
	writeBody(resp.Body)
}

// DropConnection ends a request without a response.
func DropConnection() { panic(http.ErrAbortHandler) }

// Fail sends a node's response for an error that is hard to provoke.
func Fail(w http.ResponseWriter, err error) {
	e := api.NewError(err, "n1")
	w.Header().Set(api.HeaderNode, e.Node)
	w.WriteHeader(e.Status)
	json.NewEncoder(w).Encode(api.ErrorBody{Error: e})
}

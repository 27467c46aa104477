package cluster_test

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/ops"
)

// TestRotateWaits checks that the command requests a new key until every member has it, and then does not request another
// one. While a member is missing, the change has not started.
func TestRotateWaits(t *testing.T) {
	t.Parallel()
	answers := []api.KeysProgress{
		{Missing: []string{"n3 does not answer"}, Links: "TLS with key a"},
		{Links: "TLS with key a, accepts TLS with key b"},
		{Done: true, Links: "TLS with key b"},
	}
	var asked []string
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var got api.KeysRequest
		if err := json.NewDecoder(r.Body).Decode(&got); err != nil || len(asked) == len(answers) {
			t.Errorf("request %d: %+v, %v", len(asked)+1, got, err)
			return
		}
		json.NewEncoder(w).Encode(answers[len(asked)])
		asked = append(asked, got.Goal)
	}))
	defer s.Close()
	var said bytes.Buffer
	root := newRoot(ops.Env{Stdout: io.Discard, Stderr: &said})
	root.SetArgs([]string{"cluster", "key", "rotate", "--server", s.URL})
	if err := root.ExecuteContext(t.Context()); err != nil {
		t.Fatal(err)
	}
	if want := []string{api.KeysRotate, api.KeysRotate, api.KeysFinish}; !slices.Equal(asked, want) {
		t.Errorf("the command asked for %q, want %q", asked, want)
	}
	if !strings.Contains(said.String(), "waiting: n3 does not answer") {
		t.Errorf("the command says %q, want whom it waits for", said.String())
	}
}

package cluster_test

import (
	"bytes"
	"encoding/json"
	"errors"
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
	said := wantGoals(t, "key rotate --yes", []api.KeysProgress{
		{Missing: []string{"n3 does not answer"}, Links: "TLS with key a"},
		{Links: "TLS with key a, accepts TLS with key b"},
		{Done: true, Links: "TLS with key b"},
	}, api.KeysRotate, api.KeysRotate, api.KeysFinish)
	if !strings.Contains(said, "waiting: n3 does not answer") {
		t.Errorf("the command says %q, want whom it waits for", said)
	}
}

func TestRotateNeedsYes(t *testing.T) {
	t.Parallel()
	s := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { t.Errorf("the command sent %s", r.URL) }))
	defer s.Close()
	var said bytes.Buffer
	root := newRoot(ops.Env{Stdout: io.Discard, Stderr: &said})
	root.SetArgs([]string{"cluster", "key", "rotate", "--timeout", "1s", "--server", s.URL})
	if err := root.ExecuteContext(t.Context()); !errors.Is(err, ops.ErrNeedsYes) || !strings.Contains(said.String(), "ca.crt") {
		t.Errorf("cluster key rotate = %v, %q, want ErrNeedsYes and what would break", err, &said)
	}
}

// TestSecureReplacesFirstKey expects a second key, but only if the first one may have been sent unencrypted.
func TestSecureReplacesFirstKey(t *testing.T) {
	t.Parallel()
	wantGoals(t, "secure", []api.KeysProgress{{Done: true, WasPlain: true}, {}, {Done: true}}, api.KeysSecure, api.KeysRotate, api.KeysFinish)
	wantGoals(t, "secure", []api.KeysProgress{{Done: true}}, api.KeysSecure)
}

// wantGoals runs a cluster command against a server with the given answers, and returns what it prints to standard error.
func wantGoals(t *testing.T, command string, answers []api.KeysProgress, want ...string) string {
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
	root.SetArgs(strings.Fields("cluster " + command + " --server " + s.URL))
	if err := root.ExecuteContext(t.Context()); err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(asked, want) {
		t.Errorf("the command asked for %q, want %q", asked, want)
	}
	return said.String()
}

package ops_test

import (
	"bytes"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"symkeep/internal/api"
	"symkeep/ops"
	"symkeep/ops/cluster"
)

// newRoot returns a program that has the commands of this package, and those of cluster, which use most of the shared parts.
func newRoot(env ops.Env) *cobra.Command {
	root := ops.Group("symkeep", "", ops.Commands(env)...)
	root.AddCommand(cluster.Command(env))
	root.SilenceErrors, root.SilenceUsage = true, true
	return root
}

// respondWith starts a server that gives fixed responses, for a test of what a command sends or prints. It returns the URL.
func respondWith(t *testing.T, response func(*http.Request) any) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(api.HeaderNode, "n1")
		json.NewEncoder(w).Encode(response(r))
	}))
	t.Cleanup(server.Close)
	return server.URL
}

// needed are arguments that a command cannot do without, by its path.
var needed = map[string][]string{
	"symkeep package show":            {"01JD3Z8QGQ4T6V2W8XN5RAYE7B"},
	"symkeep package delete":          {"01JD3Z8QGQ4T6V2W8XN5RAYE7B"},
	"symkeep package undelete":        {"01JD3Z8QGQ4T6V2W8XN5RAYE7B"},
	"symkeep package retry":           {"01JD3Z8QGQ4T6V2W8XN5RAYE7B"},
	"symkeep cluster join":            {"10.0.0.1:8482"},
	"symkeep cluster drain":           {"n2"},
	"symkeep cluster undrain":         {"n2"},
	"symkeep cluster remove":          {"n2"},
	"symkeep cluster maintenance on":  {"n2"},
	"symkeep cluster maintenance off": {"n2"},
	"symkeep cluster layout plan":     {"--replicas", "2"},
	"symkeep cluster layout apply":    {"--replicas", "2"},
	"symkeep cluster repl set-rate":   {"--repair", "1MiB"},
	"symkeep cluster wait":            {"--timeout", "30s"},
	"symkeep cluster transfer-leader": {},
	"symkeep cluster alarms clear":    {},
	"symkeep cluster mail show":       {},
	"symkeep cluster mail set":        {"--to", "a@corp.example"},
	"symkeep cluster url show":        {},
	"symkeep cluster url set":         {"https://symbols.example.org"},
	"symkeep cluster url remove":      {},
	"symkeep cluster feature raise":   {},
	"symkeep cluster access":          {},
	"symkeep token create":            {"--role", "reader", "ann"},
	"symkeep token list":              {},
	"symkeep token revoke":            {"ann"},
	"symkeep cluster repl scrub":      {"--wait"},
	"symkeep cluster repl pause":      {},
	"symkeep cluster repl resume":     {},
	"symkeep cluster repl status":     {},
	"symkeep cluster layout show":     {},
	"symkeep cluster leave":           {},
	"symkeep cluster members":         {},
	"symkeep cluster status":          {},
	"symkeep cluster check":           {},
	"symkeep cluster feature":         {},
	"symkeep cluster alarms":          {},
	"symkeep package list":            {},
	"symkeep missing":                 {},
	"symkeep missing ignore":          {"a.pdb"},
}

// Every command that asks a server ends with 5 when it is refused, at once and
// without a word on standard output.
func TestRefused(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		refusal := api.NewError(api.ErrRefused, "n1")
		w.Header().Set(api.HeaderNode, refusal.Node)
		w.WriteHeader(refusal.Status)
		json.NewEncoder(w).Encode(api.ErrorBody{Error: refusal})
	}))
	defer server.Close()
	var visit func(c *cobra.Command, f func(path string))
	visit = func(c *cobra.Command, f func(path string)) {
		if c.Flags().Lookup("server") != nil {
			f(c.CommandPath())
		}
		for _, s := range c.Commands() {
			visit(s, f)
		}
	}
	seen := 0
	visit(newRoot(ops.Env{}), func(path string) {
		args, known := needed[path]
		if !known {
			return // not one of the cluster's
		}
		seen++
		var stdout, stderr bytes.Buffer
		root := newRoot(ops.Env{Stdout: &stdout, Stderr: &stderr, Now: time.Now})
		root.SetArgs(append(append(strings.Fields(path)[1:], args...), "--server", server.URL, "--json"))
		err := root.ExecuteContext(t.Context())
		if code := ops.ExitCode(err); code != ops.ExitRefused || stdout.Len() > 0 {
			t.Errorf("%s: exit status %d (%v), standard output %q, want %d and nothing", path, code, err, stdout.String(), ops.ExitRefused)
		}
	})
	if seen != len(needed) {
		t.Errorf("%d commands were tried, want %d: which one is gone?", seen, len(needed))
	}
}

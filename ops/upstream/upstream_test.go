package upstream_test

import (
	"encoding/json"
	"encoding/pem"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	protocol "symkeep/internal/upstream"
	"symkeep/ops"
	"symkeep/ops/upstream"
)

// run runs the command against a node that gives one answer. It returns the body of the request, the output with the error, and the
// exit status.
func run[A any](t *testing.T, answer A, args ...string) (request, output string, status int) {
	t.Helper()
	bodies := make(chan []byte, 1)
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		bodies <- body
		w.Header().Set("Content-Type", "application/json")
		json.NewEncoder(w).Encode(answer)
	}))
	defer node.Close()
	var out strings.Builder
	c := upstream.Command(ops.Env{Stdout: &out, Stderr: &out})
	c.SilenceUsage = true
	c.SetErr(&out)
	c.SetArgs(append(args, "--server", node.URL))
	err := c.ExecuteContext(t.Context())
	status = ops.ExitCode(err)
	out.WriteString(errmsg.RemedyOf(err).Text)
	close(bodies)
	return string(<-bodies), strings.Join(strings.Fields(out.String()), " "), status
}

func wantTexts(t *testing.T, got string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !strings.Contains(got, text) {
			t.Errorf("%q lacks %q", got, text)
		}
	}
}

func TestAddPreset(t *testing.T) {
	request, output, _ := run(t, api.Upstreams{}, "add", "Microsoft", "--never", "acme*,b", "--never", "c")
	wantTexts(t, request, `"name":"microsoft"`, `"url":"https://msdl.microsoft.com/download/symbols"`, `"never":["acme*","b","c"]`)
	wantTexts(t, output, "upstream microsoft was added", "never: acme*, b, c", "next: symkeep upstream test microsoft")
	request, _, _ = run(t, api.Upstreams{}, "add", "microsoft", "--needs-checksum", "--allow-host", "a, b:9000")
	wantTexts(t, request, `"needs_checksum":true`, `"allow_hosts":["a","b:9000"]`)
}

func TestAddRefusesBeforeSending(t *testing.T) {
	for want, args := range map[string][]string{
		"presets (microsoft, nuget": {"windows"},
		"put a NAME before it":      {"https://me:hunter2@example.org"},
		"--secret":                  {"sdk", "https://me:hunter2@example.org"},
		"import --follow":           {"sdk", `\\server\symbols`},
		"a file share":              {"sdk", "smb://me:hunter2@server/symbols"},
		"or directory":              {`S:\symbols`},
		"mount the bucket":          {"sdk", "https://example.org/store?sv=1&sig=hunter2"},
		"without a scheme":          {"sdk", "https://example.org", "--allow-host", "https://me:hunter2@example.org"},
		"only portable PDBs":        {"debian", "--needs-checksum"},
		"--only is empty":           {"microsoft", "--only", ""},
		"the URL is empty":          {"microsoft", ""},
		"symsrv, debuginfod":        {"sdk", "https://example.org", "--protocol", "ftp"},
		"no certificate found":      {"sdk", "https://example.org", "--authority", "upstream_test.go"},
	} {
		request, output, status := run(t, api.Upstreams{}, append([]string{"add"}, args...)...)
		if status != ops.ExitUsage || request != "" || !strings.Contains(output, want) || strings.Contains(output, "hunter2") {
			t.Errorf("add %v = status %d with %q, sent %q; want a usage error with %q", args, status, output, request, want)
		}
	}
}

func TestAuthorityWithoutItsKey(t *testing.T) {
	server := httptest.NewTLSServer(nil)
	defer server.Close()
	der := server.Certificate().Raw
	certificate := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
	withKey := append(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: []byte("key")}), certificate...)
	for _, content := range [][]byte{der, withKey} {
		path := filepath.Join(t.TempDir(), "ca")
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
		request, output, _ := run(t, api.Upstreams{}, "add", "sdk", "https://example.org", "--authority", path)
		var sent api.AddUpstreamRequest
		if err := json.Unmarshal([]byte(request), &sent); err != nil || sent.Authority != string(certificate) {
			t.Errorf("add sent %q, and printed %q; want only the certificate", request, output)
		}
	}
}

func TestList(t *testing.T) {
	_, output, _ := run(t, api.Upstreams{}, "list")
	wantTexts(t, output, "no upstream", "microsoft")
	_, output, _ = run(t, api.Upstreams{
		Upstreams: []catalog.Upstream{{Name: "sdk", URL: "https://example.org", Protocol: catalog.ProtocolSymSrv, Only: []string{"sdk*"}}},
		States:    []protocol.State{{Name: "sdk", Health: protocol.HealthDown, Reason: "status 503", Nodes: []string{"n2"}, Files: 7}},
	}, "list")
	wantTexts(t, output, "sdk down 7", "only: sdk*", "upstream sdk is down on n2: status 503")
}

func TestSteps(t *testing.T) {
	request, output, status := run(t, api.UpstreamTests{
		Upstreams: []api.UpstreamTest{{Name: "sdk", URL: "https://example.org", Nodes: []protocol.Test{{Node: "n1", TookMS: 20}, {Node: "n2", Error: "status 401"}}}},
		File:      &api.FindResponse{Query: "KEY", Upstreams: []protocol.Answer{{Upstream: "sdk", Outcome: protocol.Skipped, Skip: catalog.SkipPrivate}}},
	}, "test", "sdk", "KEY")
	wantTexts(t, request, `"name":"sdk"`, `"key":"KEY"`)
	wantTexts(t, output, "from n1: ok, responded in 20ms", "from n2: failed: status 401", "upstream sdk is not queried: private name", "the test failed")
	if status != ops.ExitFailure {
		t.Errorf("exit status = %d, want %d", status, ops.ExitFailure)
	}
}

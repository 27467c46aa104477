package main

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"github.com/spf13/pflag"

	"symkeep/agent"
	"symkeep/internal/api"
	"symkeep/ops"
)

// SYMKEEP_SOURCE_INDEX accepts the values of other switches, such as the True of MSBuild and PowerShell.
func TestSourceIndexAsSwitch(t *testing.T) {
	const first = "http://first:8480"
	server, err := api.NewClient(first)
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	for value, want := range map[string]string{firstServer: first, "true": first, "True": first, "1": first, "False": "", "0": "", "": "", "http://other": "http://other"} {
		flags := sourceFlags{wanted: true, index: value}
		if got, err := flags.parse([]agent.Server{server}); err != nil || got.Index != want {
			t.Errorf("--source-index=%s gives %+v, %v; want the index %q", value, got, err, want)
		}
	}
}

// Behind a proxy with another certificate, the index keeps https, although the node reports its own certificate.
func TestIndexAddressBehindProxy(t *testing.T) {
	proxy := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		json.NewEncoder(w).Encode(api.ClientSettings{Certificate: api.CertificateOwn})
	}))
	defer proxy.Close()
	ca := filepath.Join(t.TempDir(), "ca.crt")
	var servers ops.Servers
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	servers.Add(flags)
	if err := errors.Join(os.WriteFile(ca, proxy.Certificate().Raw, 0o600), flags.Parse([]string{"--server", proxy.URL, "--ca", ca})); err != nil {
		t.Fatal(err)
	}
	const first = "https://symbols.example.org"
	if got, err := indexAddress(t.Context(), &servers, first, io.Discard); err != nil || got != first {
		t.Errorf("indexAddress = %q, %v; want %q", got, err, first)
	}
}

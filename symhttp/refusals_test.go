package symhttp_test

import (
	"context"
	"io"
	"strings"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/serve/misses"
	"symkeep/internal/upstream"
)

// TestRefusals sends requests that need a token, and checks their last status and why they are listed as refused.
func TestRefusals(t *testing.T) {
	t.Parallel()
	const source, symsrv = "/buildid/" + buildID + "/source/a.c", "User-Agent: Microsoft-Symbol-Server/10.0"
	closedSources, closedSymbols := catalog.Access{API: true}, catalog.Access{API: true, Debuggers: true}
	wrong, password := bearer(access.NewSecret(access.Debugger)), "PASSWORD"
	for _, tt := range []struct {
		name     string
		access   catalog.Access
		path     string
		requests [][]string
		status   int
		want     api.Refusal
	}{
		{"embedded source", closedSources, pdbPath, [][]string{{symsrv}}, 401, api.RefusedEmbedded},
		{"embedded source for gdb", closedSources, pdbPath, [][]string{{elfutils("0.188")}}, 406, api.RefusedEmbedded},
		{"embedded source for dotnet-symbol", closedSources, pdbPath, [][]string{nil}, 404, api.RefusedEmbedded},
		{"source file", closedSources, source, [][]string{{elfutils("0.188")}}, 406, api.RefusedSource},
		{"source file with a wrong token", closedSources, source, [][]string{{symsrv, wrong}}, 401, api.RefusedInvalidToken},
		{"closed symbols", closedSymbols, pdbPath, [][]string{nil, nil}, 401, api.RefusedNoToken},
		{"closed symbols with a wrong token", closedSymbols, pdbPath, [][]string{{wrong}}, 401, api.RefusedInvalidToken},
		{"password on request", closedSymbols, pdbPath, [][]string{{symsrv}, {symsrv, password}}, 200, ""},
		{"browser", closedSymbols, pdbPath, [][]string{{"Accept: " + browser}}, 401, ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w := newWorld(t)
			pdb := "Microsoft C/C++ MSF 7.00\r\n\x1aDS\x00\x00\x00" + strings.Repeat("\x00", 4096)
			w.add(t, "foo.pdb", []byte(pdb), pdbKey)
			w.access = tt.access
			secret, p := w.grant(access.Debugger, catalog.RoleReader), w.public(t)
			p.Misses, p.Config.Refusals = misses.New(), misses.New()
			p.EmbedsSource = func(context.Context, io.ReaderAt, int64) (bool, error) { return true, nil }
			addr, status := start(t, testConfig(), p), 0
			for _, lines := range tt.requests {
				if len(lines) > 1 && lines[1] == password {
					lines = []string{lines[0], basic("_", secret)}
				}
				status = ask(t, addr, "GET", tt.path, lines...).StatusCode
			}
			var got api.Refusal
			for _, m := range p.Config.Refusals.All(time.Now()) {
				got += m.Refusal
			}
			if notFound := p.Misses.All(time.Now()); status != tt.status || got != tt.want || len(notFound) > 0 {
				t.Errorf("status %d, refusal %q, misses %v, want %d and only %q", status, got, notFound, tt.status, tt.want)
			}
		})
	}
}

func TestInvalidDebuggerTokenIsReported(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.add(t, "foo.pdb", []byte("symbols"), pdbKey)
	addr, lines := audited(t, w.public(t))
	for range 3 {
		ask(t, addr, "GET", "/t/skd_TOKEN"+pdbPath).want(t, 200, []byte("symbols"), nil)
	}
	ask(t, addr, "GET", "/t/skd_TOKEN"+exePath).want(t, 404, nil, map[string]string{upstream.HeaderInvalidToken: "true"})
	if got := lines(); len(got) != 1 || !strings.Contains(got[0], "mistyped") {
		t.Errorf("audit log = %q, want one line about the token", got)
	}
}

package webui

import (
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"symkeep/internal/api"
)

func TestDebuggerAddresses(t *testing.T) {
	const own, given, token = api.CertificateOwn, api.CertificateGiven, api.AccessToken
	for _, tt := range []struct {
		visited, forwarded, certificate, access, set string
		want                                         string
		trust                                        bool // the page has the steps to trust the certificate
	}{
		{visited: "https://b:8480", certificate: own, want: "http://b:8480 http://a:8480"},
		{visited: "http://a:8480", want: "http://a:8480 http://b:8480"},
		{visited: "https://balancer", certificate: own, want: "http://balancer:443"},
		{visited: "https://[::1]:1", certificate: own, want: "http://[::1]:1"},
		{visited: "https://a:8480", certificate: given, want: "https://a:8480"},
		{visited: "https://proxy", forwarded: "https", certificate: own, want: "https://proxy"},
		{visited: "http://proxy", forwarded: "https", want: "https://proxy"},
		{visited: "http://proxy", forwarded: "http", certificate: own, access: token, want: "http://proxy"},
		{visited: "https://a:8480", certificate: own, set: "https://proxy/", want: "https://proxy"},
		{visited: "https://a:8480", certificate: own, set: "https://b:8480", want: "http://b:8480"},
		{visited: "https://alias:8480", certificate: own, set: "https://alias:8480", want: "http://alias:8480"},
		{visited: "https://a:8480", certificate: own, set: "https://proxy:8480", want: "https://proxy:8480"},
		{visited: "https://a:8480", certificate: own, access: token, set: "http://b:8480", want: "https://b:8480", trust: true},
		{visited: "https://a:8480", certificate: given, set: "https://b:8480", want: "https://b:8480"},
		{visited: "http://a:8480", certificate: own, access: token, want: "https://a:8480", trust: true},
		{visited: "http://a:8480", certificate: given, access: token, want: "https://a:8480"},
		{visited: "http://localhost:1", certificate: given, access: token, want: "http://localhost:1"},
		{visited: "http://c:8480", access: token, want: "http://c:8480"},
	} {
		r := httptest.NewRequest("GET", tt.visited, nil)
		r.Header.Set("X-Forwarded-Proto", tt.forwarded)
		s := newServer(api.ClientSettings{URL: tt.set, Certificate: tt.certificate, Access: api.ClusterAccess{Debuggers: tt.access}, Nodes: []string{"a:8480", "b:8480"}}, r)
		if got, p := strings.Join(s.debuggers, " "), s.preparation(); got != tt.want || (!p.Plain && p.Authority != "") != tt.trust {
			t.Errorf("%+v: debuggers get %s and %+v", tt, got, p)
		}
	}
}

func TestSettingsForClosedSources(t *testing.T) {
	c := api.ClientSettings{Certificate: api.CertificateOwn, Access: api.ClusterAccess{Debuggers: api.AccessOpen, Sources: api.AccessToken}}
	s := newServer(c, httptest.NewRequest("GET", "http://a:8480/", nil))
	if !s.token || !s.open || s.withToken || s.debuggers[0] != "http://a:8480" {
		t.Errorf("got %+v, wanted settings that give symbols without a token or a trusted certificate", s)
	}
}

// TestTokenNeedsHTTPS asks for the settings with a token, and expects none that would send it unencrypted to another machine.
func TestTokenNeedsHTTPS(t *testing.T) {
	const own, closed = api.CertificateOwn, api.AccessToken
	for _, tt := range []struct{ visited, certificate, symbols, set, want string }{
		{visited: "http://a:8480", certificate: own, want: "https://_:skd_TOKEN@a:8480 "},
		{visited: "http://a:8480", certificate: api.CertificateGiven, want: "https://_:skd_TOKEN@a:8480 "},
		{visited: "http://localhost:8480", certificate: own, want: "http://_:skd_TOKEN@localhost:8480 "},
		{visited: "https://a:8480", certificate: own, set: "https://proxy", want: "https://_:skd_TOKEN@proxy "},
		{visited: "https://a:8480", certificate: own, set: "http://proxy", want: "=http://proxy "},
		{visited: "https://a:8480", certificate: own, set: "http://proxy", symbols: closed},
	} {
		access := api.ClusterAccess{Debuggers: tt.symbols, Sources: closed}
		c := api.ClientSettings{URL: tt.set, Certificate: tt.certificate, Access: access, Nodes: []string{"a:8480", "b:8480"}}
		direct, others := newServer(c, httptest.NewRequest("GET", tt.visited+"/ui/connect?sources=1", nil)).choices(linuxDesktop)
		if tt.want == "" && (direct != nil || len(others) > 0) || tt.want != "" && !strings.Contains(direct.Settings[0], tt.want) {
			t.Errorf("%+v: the settings are %+v", tt, direct)
		}
		all := fmt.Sprint(direct, others)
		if strings.Contains(all, tokenPlaceholder) && strings.Contains(all, "http://") && !strings.Contains(tt.visited, "localhost") {
			t.Errorf("%+v: the settings have a token and plain HTTP: %s", tt, all)
		}
	}
}

func TestChoicesFollowVisitor(t *testing.T) {
	for agent, want := range map[string]string{"(Windows NT 10.0)": "setx _NT_SYMBOL_PATH", "(Macintosh; Intel)": "dsym-for-uuid", "(X11; Linux)": "export DEBUGINFOD_URLS"} {
		r := httptest.NewRequest("GET", "http://a:8480/", nil)
		r.Header.Set("User-Agent", "Mozilla/5.0 "+agent)
		direct, others := newServer(api.ClientSettings{}, r).choices(desktopOf(r))
		if !strings.Contains(direct.Settings[0], want) || strings.Contains(fmt.Sprint(others), direct.Settings[0]) {
			t.Errorf("%s: the second choice is %q, want %s, and only there", agent, direct.Settings, want)
		}
	}
}

func TestRefusesCertificate(t *testing.T) {
	refusal := api.DebuggerRequest{RefusedCertificate: true}
	for age, want := range map[time.Duration]bool{time.Millisecond: false, time.Minute: true} {
		if got := refusesCertificate([]api.DebuggerRequest{refusal, {AgeMillis: age.Milliseconds()}}); got != want {
			t.Errorf("refusesCertificate = %v for a refusal %v after a request", got, age)
		}
	}
}

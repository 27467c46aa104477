package api_test

import (
	"testing"

	"symkeep/internal/api"
)

func TestLoginURL(t *testing.T) {
	secure := api.ClientSettings{Certificate: api.CertificateOwn, Access: api.ClusterAccess{API: api.AccessToken}, Nodes: []string{"a:8480"}}
	for configured, want := range map[string]string{
		"":                          "",
		"http://a:8480":             "https://a:8480",
		"http://alias:8480":         "https://alias:8480",
		"https://proxy":             "https://proxy",
		"http://proxy":              "http://proxy",
		"http://proxy:8480/symbols": "http://proxy:8480/symbols",
	} {
		secure.URL = configured
		if got := secure.LoginURL(); got != want {
			t.Errorf("LoginURL() for %q = %q, want %q", configured, got, want)
		}
		open := secure
		open.Access.API = api.AccessOpen
		if got := open.LoginURL(); got != configured {
			t.Errorf("LoginURL() for %q without tokens = %q, want it unchanged", configured, got)
		}
	}
}

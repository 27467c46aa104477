package cluster

import (
	"crypto/x509"
	"encoding/pem"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"symkeep/internal/api"
)

func TestDistrust(t *testing.T) {
	secure, plain := httptest.NewTLSServer(nil), httptest.NewServer(nil)
	defer secure.Close()
	defer plain.Close()
	trusting, empty := x509.NewCertPool(), x509.NewCertPool()
	trusting.AddCert(secure.Certificate())
	authority := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: secure.Certificate().Raw})
	for _, tt := range []struct {
		address  string
		settings api.ClientSettings
		roots    *x509.CertPool
		want     string
	}{
		{secure.URL, api.ClientSettings{Certificate: api.CertificateGiven}, trusting, ""},
		{secure.URL, api.ClientSettings{Certificate: api.CertificateOwn}, trusting, ""}, // a proxy
		{secure.URL, api.ClientSettings{Certificate: api.CertificateOwn, Authority: string(authority)}, trusting, "ca.crt"},
		{secure.URL, api.ClientSettings{Certificate: api.CertificateGiven}, empty, "does not trust"},
		{plain.URL, api.ClientSettings{}, empty, "could not retrieve its certificate"},
	} {
		u, _ := url.Parse(tt.address)
		if got := certificateProblem(t.Context(), u, tt.settings, tt.roots); !strings.Contains(got, tt.want) || (got == "") != (tt.want == "") {
			t.Errorf("certificateProblem(%s, %+v) = %q, want %q", u, tt.settings, got, tt.want)
		}
	}
}

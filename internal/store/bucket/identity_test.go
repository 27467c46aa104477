package bucket_test

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sync/errgroup"

	"symkeep/internal/store/bucket"
	"symkeep/internal/store/bucket/buckettest"
	"symkeep/internal/sys/sleep"
)

// A tokenServer on loopback follows the managed identity of App Service, and the flow for client credentials of Microsoft Entra.
// It also accepts the deletion of any blob with a token.
type tokenServer struct {
	*httptest.Server
	client                   string       // unique, because azidentity has one cache for the process
	refuse, lifetime, issued atomic.Int64 // a status, seconds, and a count
}

// newTokenServer replaces all variables of Azure with those of a managed identity at the new server.
func newTokenServer(t *testing.T) *tokenServer {
	s := &tokenServer{client: rand.Text()}
	s.lifetime.Store(3600)
	s.Server = httptest.NewTLSServer(s)
	t.Cleanup(s.Close)
	for _, variable := range os.Environ() {
		name, _, _ := strings.Cut(variable, "=")
		switch family, _, _ := strings.Cut(name, "_"); family {
		case "AZURE", "IDENTITY", "MSI", "IMDS", "MSAL":
			t.Setenv(name, "")
		}
	}
	for name, value := range map[string]string{
		"IDENTITY_ENDPOINT": s.URL + "/managed", "IDENTITY_HEADER": "proof", "AZURE_CLIENT_ID": s.client,
		"AZURE_AUTHORITY_HOST": s.URL, "AZURE_TENANT_ID": "tenant", "AZURE_STORAGE_SERVICE_ENDPOINT": s.URL + "/test",
	} {
		t.Setenv(name, value)
	}
	return s
}

func (s *tokenServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	const audience = "https://storage.azure.com"
	managed := r.Header.Get("X-Identity-Header") == "proof" && r.FormValue("resource") == audience
	workload := r.FormValue("client_assertion") == "proof" && strings.Contains(r.FormValue("scope"), audience+"/.default")
	switch bearer := r.Header.Get("Authorization"); {
	case strings.HasSuffix(r.URL.Path, "/forbidden"):
		http.Error(w, "<Error><Code>AuthorizationPermissionMismatch</Code><Message>"+bearer+"</Message></Error>", http.StatusForbidden)
	case r.Method == http.MethodDelete && strings.HasPrefix(bearer, "Bearer eyJ"):
		w.Header().Set("X-Ms-Request-Id", "1")
	case strings.HasSuffix(r.URL.Path, "/openid-configuration"):
		fmt.Fprintf(w, `{"issuer":"%s/v2.0","token_endpoint":"%[1]s/token","authorization_endpoint":"%[1]s/authorize"}`, "https://"+r.Host+"/tenant")
	case s.refuse.Load() != 0:
		http.Error(w, `{"error":"not_now"}`, int(s.refuse.Load()))
	case (managed || workload) && r.FormValue("client_id") == s.client:
		s.issued.Add(1)
		now, encode := time.Now().Unix(), base64.RawURLEncoding.EncodeToString
		claims := fmt.Appendf(nil, `{"aud":%q,"iss":"https://sts.windows.net/tenant/","iat":%d,"nbf":%[2]d,"exp":%d}`, audience, now, now+s.lifetime.Load())
		expiry := fmt.Sprintf(`"expires_in":%d,"refresh_in":%d`, s.lifetime.Load(), s.lifetime.Load()/2)
		fmt.Fprintf(w, `{"token_type":"Bearer","access_token":"%s.%s.x",%s}`, encode([]byte(`{"alg":"RS256"}`)), encode(claims), expiry)
	default:
		w.WriteHeader(http.StatusUnauthorized)
	}
}

// access reaches only this server, whatever azidentity chooses.
func (s *tokenServer) access(t *testing.T) bucket.Access {
	return bucket.Access{Role: true, Transport: network(func(r *http.Request) (*http.Response, error) {
		if origin := r.URL.Scheme + "://" + r.URL.Host; origin != s.URL {
			t.Errorf("a request for %s", origin)
			return nil, errors.ErrUnsupported
		}
		return s.Client().Transport.RoundTrip(r)
	})}
}

func TestAzureIdentity(t *testing.T) {
	for _, kind := range []string{"managed", "workload"} {
		t.Run(kind, func(t *testing.T) {
			s := newTokenServer(t)
			if kind == "workload" {
				t.Setenv("AZURE_FEDERATED_TOKEN_FILE", file(t, "proof"))
				t.Setenv("IDENTITY_HEADER", "wrong")
			}
			b := open(t, buckettest.AzureURL(s.URL), s.access(t))
			for status, want := range map[int64]error{400: bucket.ErrRefused, 429: bucket.ErrUnavailable, 503: bucket.ErrUnavailable} {
				s.refuse.Store(status)
				wantError(t, b.Delete(t.Context(), "key"), want, "not_now")
			}
			// The instance metadata service responds with 404 while it is being updated. From Entra, it means a wrong URL.
			s.refuse.Store(http.StatusNotFound)
			notFound := map[string]error{"managed": bucket.ErrUnavailable, "workload": bucket.ErrRefused}
			wantError(t, b.Delete(t.Context(), "key"), notFound[kind], "not_now")
			s.refuse.Store(0)
			s.lifetime.Store(60) // so short that the next request renews it
			must(t, b.Delete(t.Context(), "key"))
			s.lifetime.Store(3600)
			var group errgroup.Group
			for range 8 {
				group.Go(func() error { return b.Delete(t.Context(), "key") })
			}
			if err := group.Wait(); err != nil || s.issued.Load() != 2 {
				t.Errorf("%d tokens, want 2: %v", s.issued.Load(), err)
			}
			err := b.Delete(t.Context(), "forbidden")
			wantError(t, err, bucket.ErrRefused, "(Bearer ***)")
			wantError(t, err, bucket.ErrRefused, "Storage Blob Data Contributor")
		})
	}
}

// The error has to come before the 15 s that a node allows for the test of a bucket.
func TestSilentTokenServer(t *testing.T) {
	s := newTokenServer(t)
	synctest.Test(t, func(t *testing.T) {
		b := open(t, buckettest.AzureURL(s.URL), bucket.Access{Role: true, Transport: network(func(r *http.Request) (*http.Response, error) {
			<-r.Context().Done()
			return nil, r.Context().Err()
		})})
		ctx, cancel := context.WithTimeout(t.Context(), 15*time.Second)
		defer cancel()
		wantError(t, b.Delete(ctx, "key"), bucket.ErrUnavailable, "could not get a token")
		time.Sleep(time.Minute) // the token request times out
	})
}

// delayed calls the server without a network, for tests in virtual time. Each token request first waits for delay().
func (s *tokenServer) delayed(delay func() time.Duration) bucket.Access {
	return bucket.Access{Role: true, Transport: network(func(r *http.Request) (*http.Response, error) {
		if r.URL.Path == "/managed" && !sleep.For(r.Context(), delay()) {
			return nil, r.Context().Err()
		}
		recorder := httptest.NewRecorder()
		s.ServeHTTP(recorder, r)
		response := recorder.Result()
		response.Request = r
		return response, nil
	})}
}

func TestSlowTokenServer(t *testing.T) {
	s := newTokenServer(t)
	synctest.Test(t, func(t *testing.T) {
		b := open(t, buckettest.AzureURL(s.URL), s.delayed(func() time.Duration { return 50 * time.Second }))
		wantError(t, b.Delete(t.Context(), "key"), bucket.ErrUnavailable, "could not get a token")
		time.Sleep(time.Minute)
		must(t, b.Delete(t.Context(), "key"))
	})
}

func TestValidTokenOutlastsTokenServer(t *testing.T) {
	s := newTokenServer(t)
	s.lifetime.Store(24 * 3600)
	synctest.Test(t, func(t *testing.T) {
		var hanging atomic.Bool
		var requests atomic.Int64
		b := open(t, buckettest.AzureURL(s.URL), s.delayed(func() time.Duration {
			requests.Add(1)
			if hanging.Load() {
				return time.Hour
			}
			return time.Millisecond
		}))
		must(t, b.Delete(t.Context(), "key"))

		time.Sleep(13 * time.Hour) // a refresh is due after half of the token's lifetime
		hanging.Store(true)
		for range 120 {
			start := time.Now()
			must(t, b.Delete(t.Context(), "key"))
			if waited := time.Since(start); waited > 0 {
				t.Fatalf("a request waited %v, although the token is valid", waited)
			}
			time.Sleep(time.Second)
		}
		if got := requests.Load(); got != 3 {
			t.Errorf("%d token requests, want the first one and two refreshes", got)
		}

		time.Sleep(12 * time.Hour)
		wantError(t, b.Delete(t.Context(), "key"), bucket.ErrUnavailable, "could not get a token")
		hanging.Store(false)
		time.Sleep(time.Minute)
		must(t, b.Delete(t.Context(), "key"))
	})
}

// The test only calls Open, which sends no request.
func TestAzureIdentityNeedsItsVariables(t *testing.T) {
	for want, variables := range map[string]map[string]string{
		"is not allowed":  {"AZURE_STORAGE_SERVICE_ENDPOINT": ""},
		"ENDPOINT=https":  {"AZURE_STORAGE_SERVICE_ENDPOINT": "https://127.0.0.1"},
		"both or neither": {"IDENTITY_HEADER": ""},
		"outside Azure":   {"IDENTITY_HEADER": "", "IDENTITY_ENDPOINT": ""},
		"AZURE_TENANT_ID": {"AZURE_FEDERATED_TOKEN_FILE": "absent", "AZURE_TENANT_ID": ""},
		"open absent":     {"AZURE_FEDERATED_TOKEN_FILE": "absent"},
	} {
		s := newTokenServer(t)
		for name, value := range variables {
			t.Setenv(name, value)
		}
		u, err := bucket.Parse(buckettest.AzureURL(s.URL))
		must(t, err)
		_, err = bucket.Open(u, s.access(t))
		wantError(t, err, bucket.ErrRefused, want)
	}
}

package bucket_test

import (
	"bytes"
	"crypto/md5"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"symkeep/internal/store/bucket"
	"symkeep/internal/store/bucket/buckettest"
)

// A network answers in the process, so that retries and stalls take virtual time.
type network func(*http.Request) (*http.Response, error)

func (n network) RoundTrip(r *http.Request) (*http.Response, error) { return n(r) }

func answer(status int, body string) (*http.Response, error) {
	return &http.Response{StatusCode: status, Status: fmt.Sprint(status, " X"), Header: http.Header{}, Body: io.NopCloser(strings.NewReader(body))}, nil
}

func onS3(t *testing.T, n network) *bucket.Bucket {
	return open(t, buckettest.S3URL("http://bucket.invalid"), bucket.Access{CredentialsFile: buckettest.Credentials(t), Transport: n})
}

func onAzure(t *testing.T, n network) *bucket.Bucket {
	return open(t, buckettest.AzureURL("http://bucket.invalid"), bucket.Access{CredentialsFile: file(t, "http://bucket.invalid?sv=1&sig="+buckettest.SecretKey), Transport: n})
}

func TestSASGoesOnlyToNamedEndpoints(t *testing.T) {
	credentials := file(t, "# https://other.invalid\nBlobEndpoint=https://Named.invalid/acme\nsv=1&sig=x")
	for options, want := range map[string]bool{
		"":                                     true,
		"?endpoint=https://named.invalid/acme": true,
		"?endpoint=http://named.invalid":       false,
		"?endpoint=https://named.invalid:8":    false,
		"?endpoint=https://other.invalid":      false,
	} {
		sent := false
		b := open(t, "azure://acme/symbols"+options, bucket.Access{CredentialsFile: credentials, Transport: network(func(*http.Request) (*http.Response, error) {
			sent = true
			return answer(http.StatusForbidden, "")
		})})
		if err := b.Delete(t.Context(), "key"); sent != want {
			t.Errorf("%q: sent = %t, want %t", options, sent, want)
		} else if !sent {
			wantError(t, err, bucket.ErrRefused, "BlobEndpoint=")
		}
	}
}

func TestErrorAnswers(t *testing.T) {
	coded := func(code string) string {
		return "<Error><Code>" + code + "</Code><Message>sig=" + buckettest.SecretKey + "</Message></Error>"
	}
	synctest.Test(t, func(t *testing.T) {
		for _, c := range []struct {
			status int
			body   string
			kind   error
			text   string
		}{
			{404, "<html>Not Found</html>", bucket.ErrRefused, "endpoint"},
			{404, "", bucket.ErrRefused, "endpoint"},
			{200, "<html>Log in</html>", bucket.ErrRefused, "endpoint"},
			{302, "", bucket.ErrRefused, "endpoint"},
			{404, coded("NoSuchBucket"), bucket.ErrRefused, "create"},
			{403, coded("AccessDenied"), bucket.ErrRefused, "permissions"},
			{403, coded("InvalidObjectState"), bucket.ErrArchived, "lifecycle"},
			{409, coded("BlobArchived"), bucket.ErrArchived, "lifecycle"},
			{409, coded("BlobImmutableDueToPolicy"), bucket.ErrRefused, "without an immutability policy"},
			{400, coded("KMS.DisabledException"), bucket.ErrRefused, "KMS key"},
			{413, "<html>", bucket.ErrRefused, "16 MiB"},
			{503, coded("SlowDown"), bucket.ErrUnavailable, "503 SlowDown"},
			{502, "<html>", bucket.ErrUnavailable, "502 Bad Gateway"},
			{0, "", bucket.ErrUnavailable, "no progress for 30s"},
		} {
			n := func(r *http.Request) (*http.Response, error) {
				if c.status == 0 {
					<-r.Context().Done()
					return nil, r.Context().Err()
				}
				return answer(c.status, c.body)
			}
			for _, b := range []*bucket.Bucket{onS3(t, n), onAzure(t, n)} {
				_, err := get(t, b, "key", 0)
				wantError(t, err, c.kind, c.text)
				wantError(t, b.Put(t.Context(), "key", strings.NewReader("x"), 1), c.kind, c.text)
				wantError(t, b.List(t.Context(), "", nil), c.kind, c.text)
				wantError(t, b.Delete(t.Context(), "key"), c.kind, c.text)
			}
		}
	})
}

func TestWrongRegion(t *testing.T) {
	_, err := onS3(t, func(*http.Request) (*http.Response, error) {
		return answer(400, "<Error><Code>AuthorizationHeaderMalformed</Code><Region>eu-west-1</Region></Error>")
	}).Check(t.Context())
	wantError(t, err, bucket.ErrRefused, "region=eu-west-1")
}

func TestStyles(t *testing.T) {
	for style, want := range map[string]string{"path": "https://s3.invalid/symbols/a/key", "host": "https://symbols.s3.invalid/a/key"} {
		n := network(func(r *http.Request) (*http.Response, error) {
			if r.URL.String() != want || !strings.Contains(r.Header.Get("Authorization"), "/north/s3/") {
				t.Errorf("%s: %s, %v", style, r.URL, r.Header)
			}
			return answer(204, "")
		})
		b := open(t, "s3://symbols/a?endpoint=https://s3.invalid&region=north&style="+style, bucket.Access{CredentialsFile: buckettest.Credentials(t), Transport: n})
		must(t, b.Delete(t.Context(), "key"))
	}
}

func TestRetries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, requests := buckettest.NewMemory(), 0
		_, err := onS3(t, func(r *http.Request) (*http.Response, error) {
			resp, err := m.RoundTrip(r)
			switch requests++; requests % 3 {
			case 1:
				return answer(503, "")
			case 2:
				return nil, io.ErrUnexpectedEOF
			}
			return resp, err
		}).Check(t.Context())
		must(t, err)
	})
}

type trickle struct{ io.ReadCloser }

func (r trickle) Read(p []byte) (int, error) {
	time.Sleep(20 * time.Second)
	return r.ReadCloser.Read(p[:1])
}

func TestSlowUploadIsNoStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		put(t, onS3(t, func(r *http.Request) (*http.Response, error) {
			r.Body = trickle{r.Body}
			resp, err := buckettest.NewMemory().RoundTrip(r)
			return resp, errors.Join(err, r.Context().Err())
		}), "key", random(10))
	})
}

func TestFailedUploadIsAborted(t *testing.T) {
	s := buckettest.Double(t)
	b := open(t, s.URL, bucket.Access{CredentialsFile: s.CredentialsFile})
	wantError(t, b.Put(t.Context(), "key", strings.NewReader("short"), 1<<30), io.EOF, "read the file")
	if n := s.Proxy.Count("DELETE", "key"); n != 1 {
		t.Errorf("%d requests to abort, want 1", n)
	}
}

func TestServerWithoutListV2(t *testing.T) {
	m := buckettest.NewMemory()
	b := onS3(t, func(r *http.Request) (*http.Response, error) {
		r.URL.RawQuery = strings.Replace(r.URL.RawQuery, "list-type", "ignored", 1)
		return m.RoundTrip(r)
	})
	fill(t, b)
	if n := count(t, b, ""); n != filled {
		t.Errorf("%d objects, want %d", n, filled)
	}
}

func TestCheckFindsUnsuitableServers(t *testing.T) {
	for text, change := range map[string]func(*http.Request){
		"Range":         func(r *http.Request) { r.Header.Del("Range") },
		"does not list": func(r *http.Request) { r.URL.RawQuery = strings.Replace(r.URL.RawQuery, "check", "other", 1) },
		"after deleting": func(r *http.Request) {
			if r.Method == http.MethodDelete {
				r.URL.Path += "-other"
			}
		},
		"incorrect Content-MD5": func(r *http.Request) {
			if r.Body != nil {
				data, _ := io.ReadAll(r.Body)
				sum := md5.Sum(data)
				r.Body = io.NopCloser(bytes.NewReader(data))
				r.Header.Set("Content-MD5", base64.StdEncoding.EncodeToString(sum[:]))
			}
		},
	} {
		m := buckettest.NewMemory()
		_, err := onS3(t, func(r *http.Request) (*http.Response, error) {
			change(r)
			return m.RoundTrip(r)
		}).Check(t.Context())
		wantError(t, err, bucket.ErrRefused, text)
	}
}

func TestReaderAtRandomOffsets(t *testing.T) {
	b, data := buckettest.Double(t).Open(t), random(12<<20+5)
	put(t, b, "key", data)
	r := b.Reader(t.Context(), "key", int64(len(data)))
	var readers sync.WaitGroup
	for range 4 {
		readers.Go(func() {
			for range 15 {
				offset, p := rand.N(len(data)), make([]byte, rand.N(1<<20))
				want := data[offset:min(offset+len(p), len(data))]
				if n, err := r.ReadAt(p, int64(offset)); !bytes.Equal(p[:n], want) || errors.Is(err, io.EOF) != (n < len(p)) {
					t.Errorf("%d bytes at %d: got %d, %v", len(p), offset, n, err)
				}
			}
		})
	}
	readers.Wait()
	r.Close()
	if _, err := r.ReadAt(make([]byte, 1), 0); err == nil {
		t.Error("a closed reader reads")
	}
}

func TestPrivateCA(t *testing.T) {
	server := httptest.NewTLSServer(buckettest.NewMemory())
	defer server.Close()
	a := bucket.Access{CredentialsFile: buckettest.Credentials(t)}
	wantError(t, open(t, buckettest.S3URL(server.URL), a).Delete(t.Context(), "key"), bucket.ErrRefused, "private CA")
	a.CAFile = file(t, "\ufeff"+string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})))
	put(t, open(t, buckettest.S3URL(server.URL), a), "key", nil)
}

func TestReplacedCredentials(t *testing.T) {
	path := file(t, "\xff\xfe"+strings.Join(strings.Split("access_key=old\r\nsecret_key=old\r\n", ""), "\x00")+"\x00")
	b := open(t, buckettest.Double(t).URL, bucket.Access{CredentialsFile: path})
	wantError(t, b.Delete(t.Context(), "key"), bucket.ErrRefused, "InvalidAccessKeyId")
	must(t, os.WriteFile(path, []byte("\ufeff"+buckettest.S3Credentials), 0o600))
	put(t, b, "key", nil)
}

// The stand-in follows "Container credential provider" in the reference guide of the AWS SDKs. No request leaves the process.
func TestRoleOnlyOnRequest(t *testing.T) {
	for _, name := range []string{"AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", "AWS_CONTAINER_AUTHORIZATION_TOKEN"} {
		t.Setenv(name, "")
	}
	t.Setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", "http://127.0.0.1/role")
	t.Setenv("AWS_ACCESS_KEY_ID", buckettest.AccessKey)
	t.Setenv("AWS_SECRET_ACCESS_KEY", buckettest.SecretKey)
	status := http.StatusNotFound
	n := network(func(r *http.Request) (*http.Response, error) {
		if r.URL.Path == "/role" {
			return answer(status, `{"AccessKeyId":"testkey","SecretAccessKey":"s","Token":"session","Expiration":"2100-01-01T00:00:00Z"}`)
		}
		if r.Header.Get("X-Amz-Security-Token") != "session" {
			t.Error("the request has no session token")
		}
		return buckettest.NewMemory().RoundTrip(r)
	})
	b := open(t, buckettest.S3URL("http://bucket.invalid"), bucket.Access{Role: true, Transport: n})
	wantError(t, b.Delete(t.Context(), "key"), bucket.ErrRefused, "attach a role")
	status = http.StatusOK
	put(t, b, "key", nil)
	_, err := bucket.Open(b.URL(), bucket.Access{Transport: n})
	wantError(t, err, bucket.ErrRefused, "no credentials")
}

func TestSASExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // begins on 2000-01-01
		path, want := file(t, "http://bucket.invalid?si=policy&sig=signature"), time.Date(2000, 1, 2, 0, 0, 0, 0, time.UTC)
		n := network(func(*http.Request) (*http.Response, error) { return answer(403, "") })
		b := open(t, buckettest.AzureURL("http://bucket.invalid"), bucket.Access{CredentialsFile: path, Transport: n})
		if !b.CredentialsExpire().IsZero() || !onS3(t, n).CredentialsExpire().IsZero() {
			t.Error("credentials without an end expire")
		}
		for _, end := range []string{"2000-01-02", "2000-01-02T00%3A00Z", "2000-01-02T01:00:00+01:00", "2000-01-02T00:00:00.0000000Z"} {
			must(t, os.WriteFile(path, []byte("http://bucket.invalid?sig=signature&se="+end), 0o600))
			if got := b.CredentialsExpire(); !got.Equal(want) {
				t.Errorf("se=%s: got %s", end, got)
			}
		}
		wantError(t, b.Delete(t.Context(), "key"), bucket.ErrRefused, "permissions")
		time.Sleep(25 * time.Hour)
		wantError(t, b.Delete(t.Context(), "key"), bucket.ErrRefused, "expired at 2000-01-02T00:00:00Z")
	})
}

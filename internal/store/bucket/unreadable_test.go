package bucket_test

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"symkeep/internal/errmsg"
	"symkeep/internal/store/bucket"
	"symkeep/internal/store/bucket/buckettest"
)

func TestUnreadableObject(t *testing.T) {
	for _, tt := range []struct {
		name           string
		object, others int // status of each read, see FailReads
		healsAfter     time.Duration
		want           error
	}{
		{"no body", 200, 0, time.Hour, bucket.ErrUnreadable},
		{"internal error", 500, 0, time.Hour, bucket.ErrUnreadable},
		{"short failure", 500, 0, 20 * time.Second, nil},
		{"all objects fail", 200, 200, time.Hour, bucket.ErrUnavailable},
		{"slow down", 503, 0, time.Hour, bucket.ErrUnavailable},
		{"too many requests", 429, 0, time.Hour, bucket.ErrUnavailable},
		{"denied", 403, 0, time.Hour, bucket.ErrRefused},
	} {
		synctest.Test(t, func(t *testing.T) {
			server := buckettest.NewMemory()
			u, _ := bucket.Parse(buckettest.S3URL("http://127.0.0.1:1"))
			b, err := bucket.Open(u, bucket.Access{CredentialsFile: buckettest.Credentials(t), Transport: server, Patience: 5 * time.Minute})
			if err != nil {
				t.Fatal(err)
			}
			for key, status := range map[string]int{"object": tt.object, "other": tt.others} {
				b.Put(t.Context(), key, strings.NewReader("content"), 7)
				server.FailReads(key, status)
			}
			heal := time.AfterFunc(tt.healsAfter, func() { server.FailReads("object", 0) })
			defer heal.Stop()
			body, _, err := b.Get(t.Context(), "object", 0)
			if err == nil {
				_, err = io.ReadAll(body)
				body.Close()
			}
			_, statErr := b.Stat(t.Context(), "object")
			if !errors.Is(err, tt.want) || !errors.Is(statErr, tt.want) {
				t.Errorf("%s: Get = %v, Stat = %v, want %v", tt.name, err, statErr, tt.want)
			}
		})
	}
}

// truncatedMisses is a link on which the response "no such key" is always cut off.
type truncatedMisses struct{ *buckettest.Memory }

func (l truncatedMisses) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := l.Memory.RoundTrip(r)
	if err == nil && resp.StatusCode == http.StatusNotFound {
		resp.Body = io.NopCloser(iotest.ErrReader(io.ErrUnexpectedEOF))
	}
	return resp, err
}

func TestMissingObjectIsNotUnreadable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		u, _ := bucket.Parse(buckettest.S3URL("http://127.0.0.1:1"))
		b, err := bucket.Open(u, bucket.Access{CredentialsFile: buckettest.Credentials(t), Transport: truncatedMisses{buckettest.NewMemory()}})
		if err != nil {
			t.Fatal(err)
		}
		b.Put(t.Context(), "object2", strings.NewReader("content"), 7)
		if _, err := b.Stat(t.Context(), "object"); !errors.Is(err, bucket.ErrUnavailable) {
			t.Errorf("Stat = %v, want ErrUnavailable", err)
		}
	})
}

func TestFullBucketAdvice(t *testing.T) {
	for code, status := range map[string]int{"QuotaExceeded": 403, "XMinioStorageFull": 507, "AccessDenied": 403} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { buckettest.Refuse(w, status, code) }))
		defer server.Close()
		full := buckettest.Server{DirectURL: buckettest.S3URL(server.URL), CredentialsFile: buckettest.Credentials(t)}
		err := full.Open(t).Put(t.Context(), "object", strings.NewReader("x"), 1)
		if !errors.Is(err, bucket.ErrRefused) || !strings.Contains(errmsg.Line(err), "raising the quota") {
			t.Errorf("Put after %s = %v, want advice on making room", code, err)
		}
	}
}

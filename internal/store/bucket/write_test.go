package bucket_test

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"symkeep/internal/errmsg"
	"symkeep/internal/store/bucket"
	"symkeep/internal/store/bucket/buckettest"
)

func TestPace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 100_000
		m, data, requests, paced := buckettest.NewMemory(), bytes.NewReader(random(size)), 0, 0
		b := onS3(t, func(r *http.Request) (*http.Response, error) {
			if requests++; requests == 1 { // a real stall still counts
				io.CopyN(io.Discard, r.Body, size)
				<-r.Context().Done()
				return nil, r.Context().Err()
			}
			return m.RoundTrip(r)
		})
		began, slept := time.Now(), time.Duration(0)
		must(t, b.PutPaced(t.Context(), "key", data, size, func(ctx context.Context, n int) error {
			if paced += n; n > 16<<10 {
				t.Errorf("a piece has %d bytes", n)
			}
			time.Sleep(time.Hour)
			slept += time.Hour
			return ctx.Err()
		}))
		if stalled := time.Since(began) - slept; paced != 2*size || stalled > time.Minute {
			t.Errorf("paced %d bytes and stalled for %s, want %d and 30s", paced, stalled, 2*size)
		}
		wantError(t, b.PutPaced(t.Context(), "other", data, size, func(context.Context, int) error { return io.ErrClosedPipe }), io.ErrClosedPipe, "other")
		if requests != 3 {
			t.Errorf("%d requests, want 3", requests)
		}
	})
}

func TestLimitOfAProxy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := buckettest.NewMemory()
		m.Limit.Store(16<<20 - 1)
		wantError(t, onS3(t, m.RoundTrip).CheckLargePut(t.Context()), bucket.ErrRefused, "16 MiB")
		resets := onS3(t, func(r *http.Request) (*http.Response, error) {
			if r.ContentLength > 1<<20 {
				return nil, io.ErrClosedPipe
			}
			return m.RoundTrip(r)
		})
		wantError(t, resets.CheckLargePut(t.Context()), bucket.ErrUnavailable, "16 MiB")
		m.Down.Store(true)
		if err := resets.CheckLargePut(t.Context()); err == nil || strings.Contains(errmsg.Line(err), "MiB") {
			t.Errorf("got %v for an outage, want an error without the size", err)
		}
	})
}

func withOptions(t *testing.T, options string, n network) *bucket.Bucket {
	return open(t, buckettest.S3URL("http://bucket.invalid")+options, bucket.Access{CredentialsFile: buckettest.Credentials(t), Transport: n})
}

func TestEncryption(t *testing.T) {
	m := buckettest.NewMemory()
	m.DemandSSE.Store(true)
	plain := onS3(t, m.RoundTrip)
	_, err := plain.Check(t.Context())
	wantError(t, err, bucket.ErrRefused, "sse=AES256")
	wantError(t, err, bucket.ErrRefused, "kms=ARN")
	for options, headers := range map[string][2]string{
		"&sse=AES256":        {"AES256"},
		"&kms=alias/symbols": {"aws:kms", "alias/symbols"},
		"&sse=aws:kms:dsse&kms=arn:aws:kms:eu-west-1:1:key/a-b": {"aws:kms:dsse", "arn:aws:kms:eu-west-1:1:key/a-b"},
	} {
		b := withOptions(t, options, func(r *http.Request) (*http.Response, error) {
			var want [2]string // S3 refuses the headers in other requests
			if r.Method == http.MethodPut && r.URL.RawQuery == "" || r.URL.Query().Has("uploads") {
				want = headers
			}
			const name = "x-amz-server-side-encryption"
			got, signed := [2]string{r.Header.Get(name), r.Header.Get(name + "-aws-kms-key-id")}, strings.Contains(r.Header.Get("Authorization"), name)
			if got != want || signed != (want == headers) {
				t.Errorf("%s %s: %q, signed = %t, want %q", r.Method, r.URL, got, signed, want)
			}
			return m.RoundTrip(r)
		})
		_, err := b.Check(t.Context())
		must(t, err)
		put(t, b, "parts", make([]byte, 16<<20+1))
		if !b.URL().Encrypts() || plain.URL().Encrypts() || !b.URL().SamePlace(plain.URL()) {
			t.Errorf("%s must differ from %s only in encryption", b.URL(), plain.URL())
		}
	}
}

func TestAdviceAfterALongDenial(t *testing.T) {
	b := withOptions(t, "&sse=aws:kms", func(*http.Request) (*http.Response, error) {
		return answer(403, "<Error><Code>AccessDenied</Code><Message>"+strings.Repeat("long ", 200)+"</Message></Error>")
	})
	wantError(t, b.Put(t.Context(), "key", strings.NewReader(""), 0), bucket.ErrRefused, "kms:GenerateDataKey")
	_, err := b.Stat(t.Context(), "key")
	wantError(t, err, bucket.ErrRefused, "kms:Decrypt")
}

package bucket_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"symkeep/internal/store/bucket"
	"symkeep/internal/store/bucket/buckettest"
)

func TestStatReusesTheConnection(t *testing.T) {
	b := buckettest.Double(t).Open(t)
	put(t, b, "key", random(1<<20))
	var reused []bool
	ctx := httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{GotConn: func(c httptrace.GotConnInfo) { reused = append(reused, c.Reused) }})
	for range 3 {
		_, err := b.Stat(ctx, "key")
		must(t, err)
	}
	if len(reused) != 3 || !reused[1] || !reused[2] {
		t.Errorf("reused connections: %v, want 3 requests on one", reused)
	}
}

func TestLifecycleRules(t *testing.T) {
	m := buckettest.NewMemory()
	b := onS3(t, m.RoundTrip)
	put(t, b, "old", random(3))
	m.Archived.Store("old")
	m.Expires.Store(true)
	_, err := b.Stat(t.Context(), "old")
	wantError(t, err, bucket.ErrArchived, "lifecycle")
	if got, err := b.Probe(t.Context()); err != nil || got.Expires != `the lifecycle rule "tidy"` {
		t.Errorf("Probe = %+v, %v", got, err)
	}
	if got := list(t, b); len(got) != 1 || !got[0].Archived {
		t.Errorf("listed %+v, want one archived object", got)
	}
}

func list(t *testing.T, b *bucket.Bucket) (all []bucket.Object) {
	t.Helper()
	must(t, b.List(t.Context(), "", func(o bucket.Object) error {
		all = append(all, o)
		return nil
	}))
	return all
}

// azurePage answers with a page of a listing that has one blob.
func azurePage(key, tier, next string) (*http.Response, error) {
	resp, err := answer(200, "<EnumerationResults><Blobs><Blob><Name>cluster/"+key+"</Name><Properties><AccessTier>"+tier+"</AccessTier>"+
		"<Last-Modified>Mon, 02 Jan 2006 15:04:05 GMT</Last-Modified></Properties></Blob></Blobs><NextMarker>"+next+"</NextMarker></EnumerationResults>")
	resp.Header.Set("X-Ms-Request-Id", "1")
	return resp, err
}

func TestStorageClasses(t *testing.T) {
	for class, want := range map[string]bool{"GLACIER": true, "DEEP_ARCHIVE": true, "GLACIER_IR": false, "ARCHIVE": false, "Archive": true, "Cold": false} {
		b := onAzure(t, func(*http.Request) (*http.Response, error) { return azurePage("a", class, "") })
		if class == strings.ToUpper(class) {
			b = onS3(t, func(*http.Request) (*http.Response, error) {
				return answer(200, "<ListBucketResult><Contents><Key>cluster/a</Key><StorageClass>"+class+"</StorageClass></Contents></ListBucketResult>")
			})
		}
		if got := list(t, b); len(got) != 1 || got[0].Archived != want {
			t.Errorf("%s: %+v, want archived = %t", class, got, want)
		}
	}
}

func TestMarkersShortenListings(t *testing.T) {
	m := buckettest.NewMemory()
	m.Markers.Store(2)
	b := onS3(t, m.RoundTrip)
	for _, key := range []string{"a", "b", "c"} {
		put(t, b, key, nil)
	}
	before := count(t, b, "")
	must(t, b.Delete(t.Context(), "a"))
	if got, want := []int{before, count(t, b, ""), count(t, b, "c")}, []int{3, 1, 1}; !slices.Equal(got, want) {
		t.Errorf("listed %v objects, want %v", got, want)
	}
}

func patient(t *testing.T, url func(string) string, n network, waiting func(error)) *bucket.Bucket {
	credentials := file(t, buckettest.S3Credentials+"AccountKey="+buckettest.AccountKey)
	return open(t, url("http://bucket.invalid"), bucket.Access{CredentialsFile: credentials, Transport: n, Patience: 5 * time.Minute, Waiting: waiting})
}

// mostlyDown fails for four minutes after each answer of next.
func mostlyDown(next network) network {
	last := time.Now()
	return func(r *http.Request) (*http.Response, error) {
		if time.Since(last) < 4*time.Minute {
			return answer(503, "")
		}
		last = time.Now()
		return next(r)
	}
}

func TestReadsWaitThroughOutages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, data, waits := buckettest.NewMemory(), random(3000), 0
		m.Markers.Store(2)
		for i := range 7 {
			put(t, onS3(t, m.RoundTrip), fmt.Sprint(i), data)
		}
		b := patient(t, buckettest.S3URL, mostlyDown(func(r *http.Request) (*http.Response, error) {
			resp, err := m.RoundTrip(r)
			resp.Body = io.NopCloser(io.LimitReader(resp.Body, 1000))
			return resp, err
		}), func(err error) {
			waits++
			wantError(t, err, bucket.ErrUnavailable, "503")
		})
		if n := count(t, b, ""); n != 7 || waits == 0 {
			t.Errorf("listed %d objects after %d pauses, want 7", n, waits)
		}
		r, got := b.Reader(t.Context(), "0", 3000), make([]byte, 3000)
		defer r.Close()
		if _, err := r.ReadAt(got, 0); err != nil || !bytes.Equal(got, data) {
			t.Errorf("wrong bytes: %v", err)
		}
		_, err := b.Stat(t.Context(), "absent")
		wantError(t, err, bucket.ErrMissing, "absent")
		wantError(t, b.Delete(t.Context(), "0"), bucket.ErrUnavailable, "503")

		b = patient(t, buckettest.AzureURL, mostlyDown(func(r *http.Request) (*http.Response, error) {
			marker := r.URL.Query().Get("marker")
			return azurePage("key"+marker, "Hot", map[string]string{"": "1", "1": "2"}[marker])
		}), nil)
		if got := list(t, b); len(got) != 3 || got[2].Key != "key2" {
			t.Errorf("listed %+v, want 3 blobs", got)
		}
	})
}

func TestPatienceEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, c := range []struct {
			cause, kind   error
			timeout, want time.Duration
		}{
			{io.ErrClosedPipe, bucket.ErrUnavailable, time.Hour, 5 * time.Minute},
			{io.ErrClosedPipe, context.DeadlineExceeded, time.Minute, time.Minute},
			{&net.DNSError{IsTimeout: true}, bucket.ErrUnavailable, time.Hour, 5 * time.Minute},
			{&net.DNSError{IsNotFound: true}, bucket.ErrUnavailable, time.Hour, 0},
		} {
			for _, url := range []func(string) string{buckettest.S3URL, buckettest.AzureURL} {
				b := patient(t, url, func(*http.Request) (*http.Response, error) { return nil, c.cause }, nil)
				for _, read := range []func(context.Context) error{
					func(ctx context.Context) error { return b.List(ctx, "", nil) },
					func(ctx context.Context) error { _, err := b.Stat(ctx, "key"); return err },
				} {
					ctx, cancel := context.WithTimeout(t.Context(), c.timeout)
					began := time.Now()
					wantError(t, read(ctx), c.kind, "")
					cancel()
					if took := time.Since(began); took.Truncate(10*time.Second) != c.want {
						t.Errorf("%s, %#v: took %s, want %s", b.URL(), c.cause, took, c.want)
					}
				}
			}
		}
	})
}

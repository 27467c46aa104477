package conns_test

import (
	"bytes"
	"encoding/pem"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"symkeep/internal/auth/nodeauth/nodeauthtest"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/testenv/fulltest"
	"symkeep/symhttp/conns"
)

// makeCertificate returns a certificate for a name and its key.
func makeCertificate(t *testing.T, name string) (cert, key []byte) {
	t.Helper()
	return makeCertificateUntil(t, name, time.Now().Add(time.Hour))
}

func makeCertificateUntil(t *testing.T, name string, expires time.Time) (cert, key []byte) {
	t.Helper()
	cert, key, err := nodeauthtest.Certificate(name, expires)
	if err != nil {
		t.Fatal(err)
	}
	return cert, key
}

// eventually waits until ok returns true.
func eventually(t *testing.T, what string, ok func() bool) {
	t.Helper()
	for begun := time.Now(); !ok(); time.Sleep(10 * time.Millisecond) {
		if took := time.Since(begun); took > 2*time.Minute || fulltest.TooSlow(took, 30*time.Second) {
			t.Fatalf("after %s it is not so that %s", took, what)
		}
	}
}

// TestCertificateForms reads certificates as people save them.
func TestCertificateForms(t *testing.T) {
	t.Parallel()
	cert, key := makeCertificate(t, "symbols")
	other, _ := makeCertificate(t, "other")
	crlf := func(b []byte) []byte { return bytes.ReplaceAll(b, []byte("\n"), []byte("\r\n")) }
	bom := func(b []byte) []byte { return append([]byte("\xef\xbb\xbf"), b...) }
	utf16 := func(b []byte) []byte {
		out := []byte("\xff\xfe")
		for _, c := range b {
			out = append(out, c, 0)
		}
		return out
	}
	locked := pem.EncodeToMemory(&pem.Block{Type: "ENCRYPTED PRIVATE KEY", Bytes: []byte("secret")})
	for _, tt := range []struct {
		name      string
		cert, key []byte
		want      string // in the error
	}{
		{"plain", cert, key, ""},
		{"CRLF", crlf(cert), crlf(key), ""},
		{"byte order mark", bom(crlf(cert)), bom(key), ""},
		{"UTF-16", utf16(cert), utf16(crlf(key)), ""},
		{"one file", append(key, cert...), append(key, cert...), ""},
		{"text before", append([]byte("Certificate:\n    Data:\n"), cert...), key, ""},
		{"other key", other, key, "does not match"},
		{"exchanged", key, cert, "switched"},
		{"passphrase", cert, locked, "openssl pkey"},
		{"empty", nil, key, "any PEM data in certificate"},
		{"no file", cert, nil, "no such file"},
	} {
		dir := t.TempDir()
		files := []string{filepath.Join(dir, "cert"), filepath.Join(dir, "key")}
		for i, b := range [][]byte{tt.cert, tt.key} {
			if tt.name == "no file" && i == 1 {
				continue
			}
			if err := os.WriteFile(files[i], b, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		_, err := conns.OpenCertificate(files[0], files[1], slog.New(slog.DiscardHandler))
		switch {
		case tt.want == "" && err != nil:
			t.Errorf("%s: %v", tt.name, err)
		case tt.want != "" && (!errors.Is(err, catalog.ErrInvalid) || !strings.Contains(errmsg.Line(err), tt.want) || !strings.Contains(errmsg.Line(err), files[1])):
			t.Errorf("%s: %v, want %q and the file", tt.name, err, tt.want)
		}
	}
}

// lockedBuffer is a log that may be read while it is written.
type lockedBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (l *lockedBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

func (l *lockedBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}

// TestCertificateChanges replaces the files as mounted secrets are, by a symbolic link.
func TestCertificateChanges(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	replace := func(name string, cert, key []byte) {
		t.Helper()
		at := filepath.Join(dir, name)
		err := errors.Join(os.Mkdir(at, 0o700), os.WriteFile(filepath.Join(at, "cert"), cert, 0o600), os.WriteFile(filepath.Join(at, "key"), key, 0o600),
			os.Symlink(name, filepath.Join(dir, "next")), os.Rename(filepath.Join(dir, "next"), filepath.Join(dir, "live")))
		if err != nil {
			t.Fatal(err)
		}
	}
	cert, key := makeCertificate(t, "first")
	replace("1", cert, key)
	log := &lockedBuffer{}
	f, err := conns.OpenCertificate(filepath.Join(dir, "live/cert"), filepath.Join(dir, "live/key"), slog.New(slog.NewTextHandler(log, nil)))
	if err != nil {
		t.Fatal(err)
	}
	go f.Run(t.Context())
	served := func() string {
		c, err := f.Certificate(nil)
		if err != nil {
			t.Fatal(err)
		}
		return c.Leaf.Subject.CommonName
	}
	cert, key = makeCertificate(t, "second")
	replace("2", cert, key)
	eventually(t, "the second certificate is served", func() bool { return served() == "second" })
	broken, _ := makeCertificate(t, "third")
	replace("3", broken, key)
	f.Reload()
	eventually(t, "the broken one is reported", func() bool {
		return strings.Contains(log.String(), "level=ERROR") && strings.Contains(log.String(), "does not match")
	})
	if served() != "second" {
		t.Errorf("served %s after a broken change, want second", served())
	}
	cert, key = makeCertificate(t, "fourth")
	replace("4", cert, key)
	f.Reload()
	eventually(t, "the fourth certificate is served", func() bool { return served() == "fourth" })
	if n := strings.Count(log.String(), "level=ERROR"); n != 1 {
		t.Errorf("%d errors logged, want 1:\n%s", n, log)
	}
}

// TestRefusedCertificates: each bad certificate is reported once, and the good one stays in use.
func TestRefusedCertificates(t *testing.T) {
	t.Parallel()
	dir, log := t.TempDir(), &lockedBuffer{}
	write := func(cert, key []byte) {
		t.Helper()
		if err := errors.Join(os.WriteFile(filepath.Join(dir, "cert"), cert, 0o600), os.WriteFile(filepath.Join(dir, "key"), key, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	good, key := makeCertificate(t, "good")
	write(good, key)
	f, err := conns.OpenCertificate(filepath.Join(dir, "cert"), filepath.Join(dir, "key"), slog.New(slog.NewTextHandler(log, nil)))
	if err != nil {
		t.Fatal(err)
	}
	other, _ := makeCertificate(t, "other")
	expired, expiredKey := makeCertificateUntil(t, "expired", time.Now().Add(-time.Minute))
	for i, bad := range []struct {
		cert, key []byte
		want      string
	}{{other, key, "does not match"}, {nil, key, "any PEM data"}, {expired, expiredKey, "expired at"}} {
		write(bad.cert, bad.key)
		for range 3 {
			f.Refresh()
		}
		if c, err := f.Certificate(nil); err != nil || c.Leaf.Subject.CommonName != "good" {
			t.Errorf("%s: another certificate is served, %v", bad.want, err)
		}
		if text := log.String(); strings.Count(text, "level=ERROR") != i+1 || !strings.Contains(text, bad.want) {
			t.Errorf("%s: want %d errors logged:\n%s", bad.want, i+1, text)
		}
	}
}

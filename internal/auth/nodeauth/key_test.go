package nodeauth_test

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"unicode/utf16"

	"symkeep/internal/auth/nodeauth"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
)

// TestReadRing: a key file may have gone through editors, shells and mail.
func TestReadRing(t *testing.T) {
	ring := nodeauth.Single(nodeauth.NewKey())
	line := strings.TrimSpace(ring.Secret())
	wide := append([]byte{0xff, 0xfe}, utf16LE(line+"\r\n")...)
	for name, text := range map[string]string{
		"as written":      ring.Secret(),
		"no line end":     line,
		"CR":              "\r" + line + "\r",
		"CRLF and blanks": "\r\n  " + line + " \t\r\n\r\n",
		"UTF-8 mark":      "\ufeff" + line + "\n",
		"UTF-16":          string(wide),
		"upper case":      strings.ToUpper(line),
		"digits alone":    line[len("skc_") : len("skc_")+64], // as from openssl rand -hex 32
	} {
		if got, err := nodeauth.ParseRing(text); err != nil || !got.State().Equal(ring.State()) {
			t.Errorf("ParseRing, %s = %v, %v, want %v", name, got.State(), err, ring)
		}
	}
	wrong := "0"
	if strings.HasSuffix(line, "0") {
		wrong = "1"
	}
	for name, text := range map[string]string{
		"empty":            " \n",
		"other text":       "-----BEGIN CERTIFICATE-----",
		"one wrong letter": line[:len(line)-1] + wrong,
		"cut":              line[:40],
		"digits cut":       line[len("skc_") : len("skc_")+62],
		"only zeros":       strings.Repeat("0", 64),
		"twice":            line + "\n" + line + " accept",
		"two in use":       line + "\nplain",
		"none in use":      line + " accept",
		"comment":          line + " key of the cluster",
		"long":             strings.Repeat("\n", 5000) + line,
	} {
		_, err := nodeauth.ParseRing(text)
		if !errors.Is(err, nodeauth.ErrBadKey) || !errors.Is(err, catalog.ErrInvalid) {
			t.Errorf("ParseRing, %s: error = %v, want ErrBadKey", name, err)
		}
		if err != nil && strings.Contains(errmsg.Line(err), line[8:24]) {
			t.Errorf("ParseRing, %s: error %q reveals the key", name, err)
		}
	}
}

func utf16LE(s string) []byte {
	var b []byte
	for _, u := range utf16.Encode([]rune(s)) {
		b = append(b, byte(u), byte(u>>8))
	}
	return b
}

// TestNoSecretInText: nothing that logs or formats a key reveals it.
func TestNoSecretInText(t *testing.T) {
	k := nodeauth.NewKey()
	r := nodeauth.Single(k)
	secret := strings.TrimPrefix(r.Secret(), "skc_")[:16]
	var log bytes.Buffer
	slog.New(slog.NewTextHandler(&log, nil)).Info("key", "key", k, "ring", r)
	for _, s := range []string{k.String(), r.String(), fmt.Sprint(k, r), fmt.Sprintf("%v %+v %s %q", k, r, r, k), log.String()} {
		if strings.Contains(s, secret) {
			t.Errorf("%q reveals the key", s)
		}
	}
}

func FuzzReadRing(f *testing.F) {
	f.Add([]byte(nodeauth.Single(nodeauth.NewKey()).Secret()))
	f.Add([]byte("plain\n" + strings.TrimSpace(nodeauth.Single(nodeauth.NewKey()).Secret()) + " accept\n"))
	f.Add([]byte("plain"))
	f.Add([]byte("skc_00"))
	f.Fuzz(func(t *testing.T, b []byte) {
		r, err := nodeauth.ReadRing(bytes.NewReader(b))
		if err != nil {
			return
		}
		if got, err := nodeauth.ParseRing(r.Secret()); err != nil || got.Secret() != r.Secret() {
			t.Fatalf("read again = %v, %v, want %v", got, err, r)
		}
	})
}

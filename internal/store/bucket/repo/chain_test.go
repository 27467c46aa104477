package repo

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/store/bucket"
	"symkeep/internal/store/bucket/buckettest"
)

const (
	sampleLink = `{"layout":2,"number":7,"key":"catalog/20270101T120000Z.bak.zst","state":"0101010101010101010101010101010101010101010101010101010101010101",` +
		`"at":"2027-01-01T12:00:00Z","previous":"catalog/20270101T110000Z.bak.zst","lacks":1,"take_over":3,"kept":[{"key":"catalog/20261231T110000Z.bak.zst","packages":2}]}`
	sampleObjection = `{"against":7,"from":"node n1","backup":"catalog/20270101T110000Z.bak.zst"}`
)

// TestRecords reads the form that FORMAT.md specifies.
func TestRecords(t *testing.T) {
	l, err := parseLink("chain/0000000007", []byte(sampleLink))
	if err != nil || l.Number != 7 || l.State[31] != 1 || l.At.IsZero() || l.Previous == "" || l.Lacks != 1 || l.TakeOver != 3 || l.Kept[0].Packages != 2 {
		t.Errorf("link = %+v, %v", l, err)
	}
	if l, _ := parseLink("chain/0000000008", []byte(sampleLink)); l.Number != 0 {
		t.Error("a link is accepted under another number")
	}
	if _, err := parseLink(HeadKey, []byte(`{"layout":3,"number":"other"}`)); !errors.Is(err, bucket.ErrRefused) {
		t.Errorf("a newer layout gives %v, want a refusal", err)
	}
	if o, _ := parseObjection([]byte(sampleObjection)); o != (Objection{7, "node n1", l.Previous}) {
		t.Errorf("objection = %+v", o)
	}
}

func FuzzRecords(f *testing.F) {
	f.Add([]byte(sampleLink))
	f.Add([]byte(sampleObjection))
	f.Fuzz(func(t *testing.T, data []byte) {
		l, _ := parseLink(HeadKey, data)
		o, _ := parseObjection(data)
		for _, key := range []string{l.Key, l.Previous, o.Backup} {
			if key != "" && !strings.HasPrefix(key, catalog.CatalogPrefix) {
				t.Errorf("a record names %q", key)
			}
		}
	})
}

// TestSearchCatalogs hides the backups of two days behind those that have expired, at any distance from the local clock.
func TestSearchCatalogs(t *testing.T) {
	for _, days := range []int{0, -100, 300} {
		server := buckettest.NewMemory()
		u, _ := bucket.Parse(buckettest.S3URL("http://127.0.0.1:1"))
		b, err := bucket.Open(u, bucket.Access{CredentialsFile: buckettest.Credentials(t), Transport: server})
		if err != nil {
			t.Fatal(err)
		}
		const perDay, live = 2, 4
		server.Markers.Store(40 * perDay)
		newest := time.Now().AddDate(0, 0, days)
		for i := range 60 * perDay {
			key := catalog.CatalogKey(newest.Add(-time.Duration(i) * 24 * time.Hour / perDay))
			if b.Put(t.Context(), key, strings.NewReader("x"), 1); i >= live {
				b.Delete(t.Context(), key)
			}
		}
		if found, err := SearchCatalogs(t.Context(), b, ""); err != nil || len(found) != live || found[live-1].Key != catalog.CatalogKey(newest) {
			t.Errorf("%d days from now: found %v, %v", days, found, err)
		}
	}
}

// TestFlippedBitInLink expects that no single bit turns a link into another valid link, or into one of a newer layout.
func TestFlippedBitInLink(t *testing.T) {
	b := buckettest.Double(t).Open(t)
	want, _ := parseLink(HeadKey, []byte(sampleLink))
	writeRecord(t.Context(), b, HeadKey, want)
	data, _ := readRecord(t.Context(), b, HeadKey)
	if _, err := parseLink(HeadKey, data); err != nil {
		t.Fatal(err)
	}
	for bit := range 8 * len(data) {
		flipped := slices.Clone(data)
		flipped[bit/8] ^= 1 << (bit % 8)
		got, err := parseLink(HeadKey, flipped)
		if !errors.Is(err, bucket.ErrDamaged) && fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("parseLink(%q) = %+v, %v", flipped, got, err)
		}
	}
}

package bucket

import (
	"testing"
	"time"
)

func TestDelegatedSASExpiry(t *testing.T) {
	want := time.Date(2030, 1, 5, 0, 0, 0, 0, time.UTC)
	for _, sas := range []string{
		"se=2030-06-01&ske=2030-01-05T00%3A00%3A00Z",
		"se=2030-01-05&ske=2030-06-01",
		"se=2030-01-05&ske=never",
		"ske=2030-01-05",
	} {
		if got := (secrets{sas: sas}).expiry(); !got.Equal(want) {
			t.Errorf("expiry(%q) = %v, want %v", sas, got, want)
		}
	}
}

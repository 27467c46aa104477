package deliver_test

import (
	"math"
	"strings"
	"testing"

	"symkeep/internal/serve/deliver"
)

// parseRange returns the outcome of deliver.ParseRange as a status code.
func parseRange(header string, size int64) (off, n int64, status int) {
	s, r := deliver.ParseRange(header, size)
	return s.Off, s.N, map[deliver.RangeResult]int{deliver.RangeWhole: 200, deliver.RangePart: 206, deliver.RangeOut: 416}[r]
}

func TestParseRange(t *testing.T) {
	for _, tt := range []struct {
		in     string
		size   int64
		off, n int64
		status int
	}{
		{"bytes=0-0", 10, 0, 1, 206},
		{"bytes=0-9", 10, 0, 10, 206},
		{"bytes=5-", 10, 5, 5, 206},
		{"bytes=-3", 10, 7, 3, 206},
		{"bytes=-30", 10, 0, 10, 206},
		{"bytes=9-100", 10, 9, 1, 206},
		{"Bytes = 1-2 ", 10, 1, 2, 206},
		{"bytes=0-99999999999999999999", 10, 0, 10, 206},
		{"bytes=10-", 10, 0, 10, 416},
		{"bytes=99999999999999999999-", 10, 0, 10, 416},
		{"bytes=-0", 10, 0, 10, 416},
		{"bytes=0-", 0, 0, 0, 416},
		{"bytes=-1", 0, 0, 0, 416},
		{"bytes=-9223372036854775807", math.MaxInt64, 0, math.MaxInt64, 206},
		{"", 10, 0, 10, 200},
		{"bytes=", 10, 0, 10, 200},
		{"bytes=-", 10, 0, 10, 200},
		{"bytes=2-1", 10, 0, 10, 200},
		{"bytes=1-2,4-5", 10, 0, 10, 200},
		{"bytes=1-x", 10, 0, 10, 200},
		{"bytes=+1-2", 10, 0, 10, 200},
		{"bytes=1--2", 10, 0, 10, 200},
		{"bytes=--2", 10, 0, 10, 200},
		{"octets=1-2", 10, 0, 10, 200},
		{"bytes 1-2", 10, 0, 10, 200},
	} {
		if off, n, status := parseRange(tt.in, tt.size); off != tt.off || n != tt.n || status != tt.status {
			t.Errorf("ParseRange(%q, %d) = %d+%d %d, want %d+%d %d", tt.in, tt.size, off, n, status, tt.off, tt.n, tt.status)
		}
	}
}

func FuzzParseRange(f *testing.F) {
	f.Add("bytes=0-5", int64(10))
	f.Add("bytes=-5", int64(3))
	f.Add("bytes=9223372036854775807-9223372036854775807", int64(math.MaxInt64))
	f.Fuzz(func(t *testing.T, in string, size int64) {
		if size < 0 {
			return
		}
		off, n, status := parseRange(in, size)
		switch status {
		case 206:
			if off < 0 || n < 1 || off > size-n {
				t.Errorf("ParseRange(%q, %d) = %d+%d: outside", in, size, off, n)
			}
			if !strings.HasPrefix(strings.ToLower(strings.TrimSpace(in)), "bytes") {
				t.Errorf("ParseRange(%q, %d) = 206 for another unit", in, size)
			}
		case 200, 416:
			if off != 0 || n != size {
				t.Errorf("ParseRange(%q, %d) = %d+%d with %d, want everything", in, size, off, n, status)
			}
		}
	})
}

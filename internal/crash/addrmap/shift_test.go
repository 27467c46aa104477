package addrmap_test

import (
	"testing"

	"symkeep/internal/crash/addrmap"
)

func TestBaseShift(t *testing.T) {
	for _, tt := range []struct {
		name     string
		from, to uint64
		want     int64
	}{
		{"patched process", 0x3ff000, 0x400000, -0x1000},
		{"patched file", 0x400000, 0x3fe000, 0x2000},
		{"unknown base", 0, 0x400000, 0},
		{"load bias that is off by one", 1, 0x400000, 0},
		{"unrelated address", 0x5555_0000, 0x400000, 0},
		{"relocated kernel", 0xffffffff_81200000, 0xffffffff_81000000, 0},
	} {
		if got := int64(addrmap.BaseShift(tt.from, tt.to)); got != tt.want {
			t.Errorf("%s: BaseShift(%#x, %#x) = %#x, want %#x", tt.name, tt.from, tt.to, got, tt.want)
		}
	}
}

// Package bytesize reads and writes exact sizes with a unit, as they appear in flags and settings.
package bytesize

import (
	"fmt"
	"math"
	"strconv"
	"strings"
)

// sizeUnits are the factors of a size, by lower-case suffix. KiB and K count in
// 1024, KB in 1000.
var sizeUnits = map[string]float64{
	"": 1, "b": 1,
	"k": 1 << 10, "kib": 1 << 10, "kb": 1e3,
	"m": 1 << 20, "mib": 1 << 20, "mb": 1e6,
	"g": 1 << 30, "gib": 1 << 30, "gb": 1e9,
	"t": 1 << 40, "tib": 1 << 40, "tb": 1e12,
	"p": 1 << 50, "pib": 1 << 50, "pb": 1e15,
}

// Parse reads a number of bytes with a unit, such as 50MiB, 1.5G or 0, or of
// bytes per second, such as 50MiB/s. It is at least 0.
func Parse(s string) (int64, error) {
	text := strings.TrimSuffix(strings.ToLower(strings.TrimSpace(s)), "/s")
	number := strings.TrimRight(text, "abcdefghijklmnopqrstuvwxyz ")
	factor, known := sizeUnits[strings.TrimSpace(text[len(number):])]
	v, err := strconv.ParseFloat(number, 64)
	switch {
	case err != nil || !known || math.Signbit(v) || math.IsNaN(v) || strings.ContainsAny(number, "xp_"):
		return 0, fmt.Errorf("invalid size %q: expected a number with a unit, such as 50MiB, 1.5GiB or 0", s)
	case v*factor >= math.MaxInt64:
		return 0, fmt.Errorf("size %q: too large", s)
	}
	return int64(v * factor), nil
}

// Format returns the exact size in the largest unit.
func Format(n int64) string {
	units := []string{"", "KiB", "MiB", "GiB", "TiB"}
	for n > 0 && n%1024 == 0 && len(units) > 1 {
		n, units = n/1024, units[1:]
	}
	return strconv.FormatInt(n, 10) + units[0]
}

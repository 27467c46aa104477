package render

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"symkeep/internal/catalog"
	"symkeep/internal/sys/defuse"
)

// lineWidth is the width at which Wrap breaks lines. Tables are not wider if their names have a usual length.
const lineWidth = 120

// Clean replaces control characters, which could change the terminal, and the marks that change the direction of text.
func Clean(s string) string { return defuse.Controls(s) }

// CleanLine does the same as Clean, and also replaces line ends and tabs.
func CleanLine(s string) string {
	return blanks.Replace(Clean(s))
}

var blanks = strings.NewReplacer("\n", " ", "\t", " ")

// Size formats a number of bytes, in units of 1024.
func Size(n int64) string {
	if n < 1<<10 {
		return fmt.Sprintf("%d B", n)
	}
	v, units := float64(n)/(1<<10), "KMGTP"
	for v >= 999.5 && len(units) > 1 {
		v, units = v/(1<<10), units[1:]
	}
	if v < 10 {
		return fmt.Sprintf("%.1f %ciB", v, units[0])
	}
	return fmt.Sprintf("%.0f %ciB", v, units[0])
}

// Number formats a number with commas between thousands: 1,666.
func Number[N int | int64](n N) string {
	s := strconv.FormatInt(int64(n), 10)
	for i := len(s) - 3; i > 0 && s[i-1] != '-'; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}

// Count formats a number with a noun: 1 blob, 2 keys, 1,666 files. It also forms plurals such as entries.
func Count[N int | int64](n N, noun string) string {
	switch {
	case n == 1:
	case strings.HasSuffix(noun, "y") && !strings.HasSuffix(noun, "ey") && !strings.HasSuffix(noun, "ay"):
		noun = strings.TrimSuffix(noun, "y") + "ies"
	case strings.HasSuffix(noun, "sh"):
		noun += "es"
	default:
		noun += "s"
	}
	return Number(n) + " " + noun
}

// Pairs returns the entries of a map as NAME=VALUE, ordered by name.
func Pairs(m map[string]string) (pairs []string) {
	for _, name := range slices.Sorted(maps.Keys(m)) {
		pairs = append(pairs, name+"="+m[name])
	}
	return pairs
}

// Ellipsis ends a text that Clip has cut.
const Ellipsis = "..."

// Clip returns s if it has at most n bytes. Otherwise it cuts s to n bytes, or fewer to avoid splitting a character, and appends
// Ellipsis.
func Clip(s string, n int) string {
	if len(s) <= n {
		return s
	}
	for n > 0 && !utf8.RuneStart(s[n]) {
		n--
	}
	return s[:n] + Ellipsis
}

// Duration formats a duration with its two largest units: 350ms, 12s, 3m10s, 5h2m, 3d4h.
func Duration(d time.Duration) string {
	const day = 24 * time.Hour
	switch {
	case d < 0:
		return "-" + Duration(-d)
	case d < time.Second:
		return fmt.Sprintf("%dms", d.Milliseconds())
	case d < time.Minute:
		return fmt.Sprintf("%ds", d/time.Second)
	case d < time.Hour:
		return units(d, time.Minute, "m", time.Second, "s")
	case d < day:
		return units(d, time.Hour, "h", time.Minute, "m")
	}
	return units(d, day, "d", time.Hour, "h")
}

func units(d, big time.Duration, bigName string, small time.Duration, smallName string) string {
	text := fmt.Sprintf("%d%s", d/big, bigName)
	if rest := d % big / small; rest > 0 {
		text += fmt.Sprintf("%d%s", rest, smallName)
	}
	return text
}

// OrDash returns s, or a dash if s is empty.
func OrDash(s string) string {
	if s == "" {
		return "-"
	}
	return s
}

// Short returns only the beginning and the end of s if it has more than limit bytes.
func Short(s string, limit int) string {
	if len(s) <= limit {
		return s
	}
	half := (limit - 2) / 2
	return strings.ToValidUTF8(s[:half]+".."+s[len(s)-half:], "?")
}

// State returns the word for a package's state. JSON and exports keep the value "trashed".
func State(s catalog.State) string {
	if s == catalog.StateTrashed {
		return "deleted"
	}
	return string(s)
}

// Replicas says how many replicas a cluster keeps of each file. It cannot keep more than it has nodes.
func Replicas(configured, nodes int) string {
	if nodes >= configured {
		return Count(configured, "replica")
	}
	return fmt.Sprintf("%s (%d once there are enough nodes)", Count(nodes, "replica"), configured)
}

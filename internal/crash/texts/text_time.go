package texts

import (
	"strings"
	"time"

	"symkeep/internal/crash/paste"
	"symkeep/internal/sys/lazyre"
)

// crashTime matches the time in a report of Apple, a tombstone, the output of coredumpctl, and the XML of an event of Windows.
var crashTime = lazyre.New(`(?:Date/Time:|"captureTime" ?:|Timestamp:|SystemTime=)\s*["']?(?:\w{3} )?(\d{4}-\d\d-\d\d)[ T](\d\d:\d\d:\d\d)[.\d]* ?([-+]\d{4}|Z|UTC)`)

// timeOf returns the time in the head of a report, or the zero value. It ignores a time without an offset from UTC.
func timeOf(text []byte) time.Time {
	const head = 8 << 10
	m := crashTime().FindStringSubmatch(string(paste.AsUTF8(text[:min(len(text), head)])))
	if m == nil {
		return time.Time{}
	}
	t, err := time.Parse(time.DateTime+"Z0700", m[1]+" "+m[2]+strings.Replace(m[3], "UTC", "Z", 1))
	if t = t.UTC(); err != nil || t.Year() < 1970 || t.Year() > 9999 { // JSON has no other years
		return time.Time{}
	}
	return t
}

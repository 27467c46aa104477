package api

import (
	"strconv"
	"strings"
	"time"
	"unicode"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
)

// ParsePeriod parses a day such as 2026-05-17, a time of RFC 3339, or an age such as 7d or 12h, which is the
// time that long before now. Days are in UTC. begin is the start of the period, and end the first moment
// after it. Only a day has different values for both. Errors wrap catalog.ErrInvalid.
func ParsePeriod(text string, now time.Time) (begin, end time.Time, err error) {
	text = strings.TrimSpace(text)
	if day, err := time.Parse(time.DateOnly, text); err == nil {
		return day, day.AddDate(0, 0, 1), nil
	}
	if t, err := time.Parse(time.RFC3339, text); err == nil {
		return t, t, nil
	}
	ago, ok := subtractAge(now, text)
	if !ok {
		return begin, end, errmsg.Errorf(catalog.ErrInvalid, "time %.64q: expected a day such as 2026-05-17, a time such as 2026-05-17T08:30:00Z, or an age such as 12h, 7d, "+
			"2w, 6mo or 1y", text)
	}
	return ago, ago, nil
}

// subtractAge returns the time an age before now. Months and years follow the calendar. As in Go, m means minutes.
func subtractAge(now time.Time, age string) (ago time.Time, ok bool) {
	if d, err := time.ParseDuration(age); err == nil {
		return now.Add(-d), d >= 0
	}
	number := strings.TrimRightFunc(age, unicode.IsLetter)
	n, err := strconv.Atoi(number)
	if err != nil || n < 0 {
		return ago, false
	}
	const day = 24 * time.Hour
	switch strings.ToLower(age[len(number):]) {
	case "d":
		return now.Add(-time.Duration(min(n, maxAge)) * day), true
	case "w":
		return now.Add(-time.Duration(min(n, maxAge/7)) * 7 * day), true
	case "mo":
		return subtractMonths(now, min(n, maxAge/31)), true
	case "y":
		return subtractMonths(now, 12*min(n, maxAge/366)), true
	}
	return ago, false
}

// subtractMonths is like AddDate, but one month before March 31 is the last day of February.
func subtractMonths(now time.Time, months int) time.Time {
	ago := now.AddDate(0, -months, 0)
	if ago.Day() != now.Day() {
		return ago.AddDate(0, 0, -ago.Day())
	}
	return ago
}

// maxAge bounds an age in days. No package is that old.
const maxAge = 100_000

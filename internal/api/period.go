package api

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"symkeep/internal/catalog"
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
	age, err := time.ParseDuration(text)
	if number, found := strings.CutSuffix(text, "d"); found {
		var days int
		days, err = strconv.Atoi(number)
		age = time.Duration(min(days, maxAge)) * 24 * time.Hour
	}
	if err != nil || age < 0 {
		return begin, end, fmt.Errorf("time %.64q: expected a day such as 2026-05-17, a time such as 2026-05-17T08:30:00Z, or an age such as 7d or 12h: %w",
			text, catalog.ErrInvalid)
	}
	return now.Add(-age), now.Add(-age), nil
}

// maxAge bounds an age in days. No package is that old.
const maxAge = 100_000

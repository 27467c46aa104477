package api

import (
	"errors"
	"strconv"
	"strings"
	"time"
)

// maxLifetime is far from the end of what a time.Duration holds.
const maxLifetime = 100 * 365 * 24 * time.Hour

var errLifetime = errors.New("expected a duration such as 90d, 12w or 36h, of at most 100 years, or never")

// ParseLifetime reads the lifetime of a token from a flag or a form field. It returns 0 for "never".
func ParseLifetime(text string) (time.Duration, error) {
	text = strings.ToLower(strings.TrimSpace(text))
	if text == "never" {
		return 0, nil
	}
	d, err := time.ParseDuration(text)
	for unit, length := range map[string]time.Duration{"d": 24 * time.Hour, "w": 7 * 24 * time.Hour, "y": 365 * 24 * time.Hour} {
		if number, ok := strings.CutSuffix(text, unit); ok {
			var n int
			if n, err = strconv.Atoi(number); err == nil && (n < 0 || n > int(maxLifetime/length)) {
				return 0, errLifetime
			}
			d = time.Duration(n) * length
		}
	}
	if err != nil || d < time.Second || d > maxLifetime {
		return 0, errLifetime
	}
	return d, nil
}

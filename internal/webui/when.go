package webui

import (
	"fmt"
	"html/template"
	"time"

	"symkeep/internal/render"
)

const day = 24 * time.Hour

// when returns HTML that shows how long ago a time was. Its tooltip has the exact time.
func when(t time.Time) template.HTML {
	return template.HTML(fmt.Sprintf(`<time datetime="%s" title="%s">%s</time>`, //nolint:gosec // no part comes from users
		t.UTC().Format(time.RFC3339), render.Stamp(t), relative(time.Since(t))))
}

// relative describes the time that is age before now, such as "5 minutes ago" or "in 3 days".
func relative(age time.Duration) string {
	var text string
	switch d := age.Abs(); {
	case d < time.Minute:
		return "just now"
	case d < time.Hour:
		text = inUnits(d, time.Minute, "minute")
	case d < 2*day:
		text = inUnits(d, time.Hour, "hour")
	case d < 100*day:
		text = inUnits(d, day, "day")
	case d < 700*day:
		text = inUnits(d, 730*time.Hour, "month")
	default:
		text = inUnits(d, 365*day, "year")
	}
	if age < 0 {
		return "in " + text
	}
	return text + " ago"
}

func inUnits(d, unit time.Duration, name string) string {
	return render.Count(int64(d.Round(unit)/unit), name)
}

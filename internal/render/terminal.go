package render

import (
	"io"
	"time"

	"symkeep/internal/catalog"
)

// A Terminal is a writer that a person reads. Output for it may have another layout than output for scripts.
type Terminal struct {
	io.Writer
	Columns int
	Colour  bool
}

// Columns returns the width of w if it is a Terminal, and otherwise 0.
func Columns(w io.Writer) int {
	t, _ := w.(Terminal)
	return t.Columns
}

// Like returns a writer to buffer that gets the layout for w, if each line is printed after indent other characters.
func Like(w, buffer io.Writer, indent int) io.Writer {
	t, ok := w.(Terminal)
	if !ok {
		return buffer
	}
	t.Writer, t.Columns = buffer, max(1, t.Columns-indent)
	return t
}

// shortID is the length of a package id in a table on a Terminal. It has the millisecond and 10 random bits.
const shortID = 12

// PackageID returns an id for a table. A Terminal gets only its beginning, which commands accept too.
func PackageID(w io.Writer, id catalog.PackageID) string {
	if Columns(w) == 0 {
		return string(id)
	}
	return string(id[:min(len(id), shortID)])
}

// When returns a time for a table. A Terminal gets the age or the day, and other writers get a Stamp.
func When(w io.Writer, t, now time.Time) string {
	const day = 24 * time.Hour
	switch age := now.Sub(t); {
	case Columns(w) == 0 || t.IsZero():
		return Stamp(t)
	case age.Abs() < time.Minute: // the clock of a node may be ahead
		return "just now"
	case age < 0 || age >= 30*day:
		return t.UTC().Format(time.DateOnly)
	case age < time.Hour:
		return Duration(age.Truncate(time.Minute)) + " ago"
	case age < day:
		return Duration(age.Truncate(time.Hour)) + " ago"
	default:
		return Duration(age.Truncate(day)) + " ago"
	}
}

// Day returns the date of a time in UTC, or "" for the zero time.
func Day(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format(time.DateOnly)
}

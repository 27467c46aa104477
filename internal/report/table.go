package report

import (
	"bytes"
	"io"
	"strings"
	"text/tabwriter"
	"time"
)

// Table writes rows in columns. The first row has the titles. Short rows do not interrupt the columns.
func Table(w io.Writer, rows [][]string) error {
	var b bytes.Buffer
	t := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	for _, r := range rows {
		cells := make([]string, max(len(r), len(rows[0])))
		for i, cell := range r {
			cells[i] = CleanLine(cell)
		}
		io.WriteString(t, strings.Join(cells, "\t")+"\n")
	}
	if err := t.Flush(); err != nil {
		return err
	}
	for line := range strings.Lines(b.String()) {
		if _, err := io.WriteString(w, strings.TrimRight(line, " \n")+"\n"); err != nil {
			return err
		}
	}
	return nil
}

// Stamp formats a time in UTC, with seconds. The zero time is a dash.
func Stamp(t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	return t.UTC().Format("2006-01-02 15:04:05Z")
}

package render

import (
	"bytes"
	"io"
	"strings"
	"text/tabwriter"
	"time"
)

// Table writes rows in columns. The first row has the titles. Short rows do not interrupt the columns.
//
// On a Terminal the table fits the width. If it is too wide, the columns with the optional titles are omitted, in this order.
func Table(w io.Writer, rows [][]string, optional ...string) error {
	columns := 0
	for _, r := range rows {
		columns = max(columns, len(r))
	}
	var g grid
	for _, r := range rows {
		cells := make([]string, columns)
		for i, cell := range r {
			cells[i] = CleanLine(cell)
		}
		g = append(g, cells)
	}
	if t, ok := w.(Terminal); ok && len(g) > 0 {
		return g.fit(t, optional)
	}
	var b bytes.Buffer
	t := tabwriter.NewWriter(&b, 0, 0, columnGap, ' ', 0)
	for _, cells := range g {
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

package webui

import (
	"maps"
	"net/url"
	"strconv"
	"strings"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/report"
)

// A Table is a list with a permalink and exports.
type Table struct {
	ID      string // identifies the table in addresses; lower-case letters
	Caption string
	Columns []string
	Rows    [][]Cell
	Next    string // address of the next part; empty at the end
	Empty   string // shown if there are no rows

	CSV, JSON string // addresses of the exports; render sets them
}

// A Cell is one value of a Table.
type Cell struct {
	Text    string // for people
	Data    string // for exports; empty if exports have Text
	Link    string
	Mark    string // good, bad, warn or quiet: how the text is highlighted
	Note    string // a second, smaller line
	Links   []Link // one per line, after Text; exports do not have them
	Number  bool   // Data is a number
	OneLine bool   // the browser does not wrap the text
	Prose   bool   // parts of Text between backticks are commands
}

// A Link is a link to another page or a file.
type Link struct{ Text, Path string }

// text returns a cell with a text.
func text(s string) Cell { return Cell{Text: s} }

// number returns a cell with a number.
func number(n int) Cell {
	return Cell{Text: report.Number(n), Data: strconv.Itoa(n), Number: true}
}

// bytesCell returns a cell with a number of bytes.
func bytesCell(n int64) Cell {
	return Cell{Text: report.Size(n), Data: strconv.FormatInt(n, 10), Number: true}
}

// stamp returns a cell with a time in UTC.
func stamp(t time.Time) Cell {
	if t.IsZero() {
		return Cell{}
	}
	return Cell{Text: report.Stamp(t), Data: t.UTC().Format(time.RFC3339), OneLine: true}
}

// state returns a cell with the state of a package.
func state(s catalog.State) Cell {
	mark := map[catalog.State]string{
		catalog.StateGood: "good", catalog.StateFailed: "bad", catalog.StateStuck: "bad",
		catalog.StateOpen: "warn", catalog.StateCommitted: "warn",
	}[s]
	if mark == "" {
		mark = "quiet"
	}
	return Cell{Text: string(s), Mark: mark}
}

// withLink returns the cell with a link.
func (c Cell) withLink(link string) Cell { c.Link = link; return c }

// export returns the value of the cell in exports.
func (c Cell) export() string {
	if c.Data != "" {
		return c.Data
	}
	return c.Text
}

// link sets the addresses of the exports. They have the same filters as the page.
func (t *Table) link(page *url.URL) {
	t.CSV = withParams(page, url.Values{"export": {"csv"}, "table": {t.ID}})
	t.JSON = withParams(page, url.Values{"export": {"json"}, "table": {t.ID}})
}

// withParams returns the address of a page with other values of some parameters.
func withParams(page *url.URL, values url.Values) string {
	next, q := *page, page.Query()
	maps.Copy(q, values)
	next.RawQuery = q.Encode()
	return next.String()
}

// IsNumber reports whether a column has numbers.
func (t *Table) IsNumber(column int) bool { return len(t.Rows) > 0 && t.Rows[0][column].Number }

// key returns the name of a column in JSON.
func key(column string) string {
	return strings.ReplaceAll(strings.ToLower(column), " ", "_")
}

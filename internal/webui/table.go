package webui

import (
	"cmp"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/render"
)

// A Table is a list with a permalink and exports. If the API may return only a part of the list, get the items with a pagedList.
type Table struct {
	ID         string // identifies the table in addresses; lower-case letters
	Caption    string
	Columns    []string
	Rows       [][]Cell
	Empty      string   // shown if there are no rows
	Minor      []string // columns that phones do not show
	ExportOnly []string // columns that the page does not show
	ExportLast []string // columns that exports move to the end, because they were added after scripts began to count the others
	SingleLine bool     // on wide screens, long values are truncated instead of wrapped
	Untitled   bool     // the heading of the page says enough, so only screen readers get the caption

	HasExportRows bool   // the page shows the data in another form, so Rows is only filled for an export
	CSV, JSON     string // addresses of the exports; render sets them

	CursorParam string // replaces the parameter of its pagedList, if another list at the same address uses that
	First, Next string // addresses of other pages of the list; empty if there are none
	extent      extent
}

// A Cell is one value of a Table.
type Cell struct {
	Text    string // for people
	Data    string // for exports; empty if exports have Text
	Link    string
	Mark    string    // good, bad, warn or quiet: how the text is highlighted
	Note    string    // a second, smaller line
	Links   []Link    // one per line, after Text; exports do not have them
	Tags    []Cell    // marks side by side; exports have Data instead
	Badge   string    // a label after the text; exports do not have it
	Button  *Button   // after the text; exports do not have it
	Time    time.Time // if it is set, people see it as a relative time instead of Text
	Share   string    // length of a bar next to the text, from 0 to 1
	Unknown bool      // exports have no value
	Code    bool      // the text is an id
	Number  bool      // Data is a number
	Prose   bool      // parts of Text between backticks are commands
}

// A Button submits a form elsewhere on the page, with one more field.
type Button struct{ Text, Form, Name, Value string }

// A Link is a link to another page or a file.
type Link struct{ Text, Path string }

// text returns a cell with a text.
func text(s string) Cell { return Cell{Text: s} }

// number returns a cell with a number.
func number(n int) Cell {
	return Cell{Text: render.Number(n), Data: strconv.Itoa(n), Number: true}
}

// bytesCell returns a cell with a number of bytes.
func bytesCell(n int64) Cell {
	return Cell{Text: render.Size(n), Data: strconv.FormatInt(n, 10), Number: true}
}

// unknownNumber is the cell for a number that this node cannot know.
var unknownNumber = Cell{Text: "–", Number: true, Unknown: true}

// stamp returns a cell with a time.
func stamp(t time.Time) Cell {
	if t.IsZero() {
		return Cell{}
	}
	return Cell{Time: t, Data: t.UTC().Format(time.RFC3339)}
}

// state returns a cell with the state of a package.
func state(s catalog.State) Cell {
	mark := map[catalog.State]string{
		catalog.StateGood: "good", catalog.StateFailed: "warn", catalog.StateStuck: "warn",
		catalog.StateOpen: "warn", catalog.StateCommitted: "warn",
	}[s]
	if mark == "" {
		mark = "quiet"
	}
	return Cell{Text: cmp.Or(stateNames[s], render.State(s)), Data: string(s), Mark: mark}
}

// stateNames has the words for the states whose codes a newcomer would not understand.
var stateNames = map[catalog.State]string{catalog.StateOpen: "unfinished", catalog.StateCommitted: "validating", catalog.StateExpired: "interrupted"}

// withLink returns the cell with a link.
func (c Cell) withLink(link string) Cell { c.Link = link; return c }

// export returns the value of the cell in exports.
func (c Cell) export() string {
	if c.Data != "" || c.Unknown {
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

// A column is a column of a Table that the page shows.
type column struct {
	Index         int
	Title         string
	Number, Minor bool
}

// displayTitles maps column names to the headings that pages show. Exports keep the column names, because scripts depend on them.
var displayTitles = map[string]string{
	"Releases": "Pinned releases", "Versions": "Releases",
	"Id": "ID", "Ids": "IDs", "Answer": "Response", "Program": "Client", "Programs": "Binaries",
	"To repair": "Missing replicas", "Deleted now": "Delete now",
	"Copies": "Replicas", "Text": "Message", "Last": "Last request", "As pushed": "Original size", "Full on": "Expected to be full",
}

// Shown returns the columns that have a value in at least one row.
func (t *Table) Shown() (shown []column) {
	for i, title := range t.Columns {
		if slices.Contains(t.ExportOnly, title) {
			continue
		}
		if row := slices.IndexFunc(t.Rows, func(row []Cell) bool { return !row[i].Empty() }); row >= 0 {
			shown = append(shown, column{i, cmp.Or(displayTitles[title], title), t.Rows[row][i].Number, slices.Contains(t.Minor, title)})
		}
	}
	return shown
}

// show makes the page show a column of ExportOnly.
func (t *Table) show(column string) {
	t.ExportOnly = slices.DeleteFunc(t.ExportOnly, func(title string) bool { return title == column })
}

// Empty reports whether the cell shows nothing.
func (c Cell) Empty() bool {
	return c.Text == "" && c.Note == "" && len(c.Links)+len(c.Tags) == 0 && c.Time.IsZero() && c.Button == nil
}

// Long reports whether the cell needs the whole width of a phone.
func (c Cell) Long() bool { return len(c.Text)+len(c.Note) > 36 || len(c.Tags) > 0 }

// key returns the name of a column in JSON.
func key(column string) string {
	return strings.ReplaceAll(strings.ToLower(column), " ", "_")
}

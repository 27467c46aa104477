package webui

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/sys/lazyre"
)

// exporting reports whether the request is for an export, which needs all rows and not only one page.
func (r request) exporting() bool { return r.FormValue("export") != "" }

// ExportableTables returns the tables that the Export menu lists.
func (p *Page) ExportableTables() (tables []*Table) {
	for _, t := range p.Tables {
		if t.hasItems() {
			tables = append(tables, t)
		}
	}
	return tables
}

// export writes one table of the page as a file.
func (p *Page) export(w http.ResponseWriter, id, format string) error {
	for _, t := range p.Tables {
		if t.ID != id {
			continue
		}
		write := map[string]func(*Table) ([]byte, error){"csv": (*Table).writeCSV, "json": (*Table).writeJSON}[format]
		if write == nil {
			break
		}
		b, err := write(t.inExportOrder())
		if err != nil {
			return err
		}
		w.Header().Set("Content-Type", map[string]string{"csv": "text/csv; charset=utf-8", "json": "application/json"}[format])
		w.Header().Set("Content-Disposition", fmt.Sprintf("attachment; filename=%q", "symkeep-"+t.ID+"."+format))
		_, err = w.Write(b)
		return err
	}
	return &api.Error{Status: http.StatusNotFound, Message: fmt.Sprintf("Cannot export table %q as %q. Check the table name, and use csv or json as the format.", id, format)}
}

// inExportOrder returns a table whose last columns are those of ExportLast.
func (t *Table) inExportOrder() *Table {
	sorted := &Table{Columns: slices.Clone(t.Columns)}
	slices.SortStableFunc(sorted.Columns, func(a, b string) int { return slices.Index(t.ExportLast, a) - slices.Index(t.ExportLast, b) })
	for _, row := range t.Rows {
		var cells []Cell
		for _, column := range sorted.Columns {
			cells = append(cells, row[slices.Index(t.Columns, column)])
		}
		sorted.Rows = append(sorted.Rows, cells)
	}
	return sorted
}

func (t *Table) writeCSV() ([]byte, error) {
	var b bytes.Buffer
	b.WriteString("\ufeff") // without this mark, Excel does not recognize UTF-8
	w := csv.NewWriter(&b)
	w.UseCRLF = true // RFC 4180
	if err := w.Write(t.Columns); err != nil {
		return nil, err
	}
	for _, row := range t.Rows {
		line := make([]string, 0, len(row))
		for _, c := range row {
			line = append(line, plainCell(c))
		}
		if err := w.Write(line); err != nil {
			return nil, err
		}
	}
	w.Flush()
	return b.Bytes(), w.Error()
}

// formulaStart also matches inside a value, because Excel splits CSV files at semicolons in many locales.
var formulaStart = lazyre.New(`(^|[;\t\r\n])([ "]*[=+@-])`)

// plainCell returns a text that spreadsheets do not run as a formula.
func plainCell(c Cell) string {
	if c.Number {
		return c.export()
	}
	s := formulaStart().ReplaceAllString(c.export(), "$1'$2")
	if s != "" && strings.ContainsRune("\t\r\n|%", rune(s[0])) {
		return "'" + s
	}
	return s
}

// writeJSON writes an array of objects, whose members are in the order of the columns.
func (t *Table) writeJSON() ([]byte, error) {
	var b bytes.Buffer
	b.WriteByte('[')
	for i, row := range t.Rows {
		if i > 0 {
			b.WriteByte(',')
		}
		b.WriteString("\n  {")
		for j, c := range row {
			if j > 0 {
				b.WriteString(", ")
			}
			value, err := c.json()
			if err != nil {
				return nil, err
			}
			fmt.Fprintf(&b, "%q: %s", key(t.Columns[j]), value)
		}
		b.WriteByte('}')
	}
	b.WriteString("\n]\n")
	return b.Bytes(), nil
}

func (c Cell) json() ([]byte, error) {
	if c.Unknown {
		return []byte("null"), nil
	}
	if c.Number {
		return []byte(c.export()), nil
	}
	return json.Marshal(c.export())
}

package webui

import (
	"encoding/csv"
	"encoding/json"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
)

// hostile is text that a browser, a spreadsheet or a terminal would act on.
var hostile = []string{"=1+1", "@SUM(A1)", "-2", "<script>alert(1)</script>", "a\"b,c\nd", "\t=1", "plain", ""}

func hostileTable() *Table {
	t := &Table{ID: "names", Caption: "Names", Columns: []string{"File name", "Size"}}
	for _, s := range hostile {
		t.Rows = append(t.Rows, []Cell{text(s), bytesCell(-5)})
	}
	return t
}

func exported(t *testing.T, format string) string {
	t.Helper()
	w := httptest.NewRecorder()
	p := &Page{Tables: []*Table{hostileTable()}}
	if err := p.export(w, "names", format); err != nil {
		t.Fatal(err)
	}
	return w.Body.String()
}

func TestCSVHasNoFormulas(t *testing.T) {
	rows, err := csv.NewReader(strings.NewReader(strings.TrimPrefix(exported(t, "csv"), "\ufeff"))).ReadAll()
	if err != nil || len(rows) != len(hostile)+1 {
		t.Fatalf("%d rows, %v, want %d", len(rows), err, len(hostile)+1)
	}
	for i, s := range hostile {
		got := rows[i+1][0]
		if strings.ReplaceAll(got, "'", "") != s {
			t.Errorf("row %d = %q, want %q", i, got, s)
		}
		if got != "" && strings.ContainsRune("=+-@\t", rune(got[0])) {
			t.Errorf("row %d = %q begins a formula", i, got)
		}
		if rows[i+1][1] != "-5" {
			t.Errorf("number = %q, want -5", rows[i+1][1])
		}
	}
}

func TestJSONExport(t *testing.T) {
	var rows []struct {
		Name string `json:"file_name"`
		Size int    `json:"size"`
	}
	if err := json.Unmarshal([]byte(exported(t, "json")), &rows); err != nil || len(rows) != len(hostile) {
		t.Fatalf("%d rows, %v, want %d", len(rows), err, len(hostile))
	}
	for i, s := range hostile {
		if rows[i].Name != s || rows[i].Size != -5 {
			t.Errorf("row %d = %+v, want %q and -5", i, rows[i], s)
		}
	}
}

func TestLocalPath(t *testing.T) {
	for next, want := range map[string]string{
		"/ui/packages?product=a":  "/ui/packages?product=a",
		"":                        Root,
		"https://example.com/ui/": Root,
		"//example.com/ui/":       Root,
		"/\\example.com":          Root,
		"/api/v1/packages":        Root,
		"javascript:alert(1)":     Root,
	} {
		if got := localPath(next); got != want {
			t.Errorf("localPath(%q) = %q, want %q", next, got, want)
		}
	}
}

func TestProse(t *testing.T) {
	for message, want := range map[string]string{
		"run `a <b> --c` & wait":            "run <code>a &lt;b&gt; --c</code> &amp; wait",
		"link with -Wl,--build-id: invalid": "link with <code>-Wl,--build-id</code>: invalid",
		"push with --sources, not a--b`":    "push with <code>--sources</code>, not a--b`",
	} {
		if got := string(prose(message)); got != want {
			t.Errorf("prose(%q) = %s, want %s", message, got, want)
		}
	}
}

// TestTableLinks has a page whose path would end at the first #.
func TestTableLinks(t *testing.T) {
	page, err := url.ParseRequestURI("/ui/modules/C%23app%3F.dll?limit=5")
	if err != nil {
		t.Fatal(err)
	}
	table := &Table{ID: "builds"}
	table.link(page)
	if want := "/ui/modules/C%23app%3F.dll?export=csv&limit=5&table=builds"; table.CSV != want {
		t.Errorf("export as CSV = %s, want %s", table.CSV, want)
	}
}

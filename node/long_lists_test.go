package node

import (
	"cmp"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"html"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/internal/testenv/fulltest"
	"symkeep/internal/testenv/memnet"
	"symkeep/internal/webui"
)

const longList = 250

// An exportCheck says what one column of an export must contain, according to the API.
type exportCheck struct {
	column string
	values func(l longLists) []string
}

// listPages has every export of every page. In an address, {files} is a package with many files, {key} a file in many packages, and
// {id} the beginning of many IDs.
var listPages = map[string]map[string]exportCheck{
	"/ui/":                      {"latest": packagesOf("limit=500"), "storage": usageOf("Product", "products", "product")},
	"/ui/releases":              {"releases": {"Product", paged("releases?", "offset", "releases", "product")}},
	"/ui/releases?product=game": {"releases": {"Version", paged("releases?product=game", "offset", "releases", "version")}},
	"/ui/packages":              {"packages": packagesOf("")},
	"/ui/packages?product=game": {"packages": packagesOf("product=game")},
	"/ui/packages?contains={key}&pinned=true": {"packages": packagesOf("contains={key}&pinned=true")},
	"/ui/packages/retry":                      {"packages": packagesOf("state=failed")},
	"/ui/packages/undelete":                   {"packages": packagesOf("state=trashed")},
	"/ui/packages/delete?product=game": {
		"packages": {"Package", posted("packages/plan", `{"change":"delete","query":{"product":"game"}}`, "packages", "")},
		"pinned":   packagesOf("product=game&pinned=true"),
	},
	"/ui/packages/{files}": {
		"files":    {"File", paged("packages/{files}/files?limit=99", "after", "files", "path")},
		"findings": {"File", paged("packages/{files}/files?limit=99", "after", "files", "path")}, // each has one
	},
	"/ui/releases?product=same&version=1": {
		"packages":  packagesOf("product=same"),
		"platforms": {"Platform", posted("releases/check", `{"product":"same","version":"1"}`, "platforms", "platform")},
		"gaps":      {"Package", posted("releases/check", `{"product":"same","version":"1"}`, "gaps", "package")},
	},
	"/ui/modules/game.so": {"builds": {"Package", paged("modules/game.so?", "before", "builds", "package")}},
	"/ui/modules/lib1.so": {"builds": {"Also in", func(l longLists) []string {
		versions := paged("packages?contains={key}", "before", "packages", "version")(l)[1:]
		slices.Reverse(versions)
		return []string{"game " + strings.Join(versions, ", game ")}
	}}},
	"/ui/modules/tool*": {"filenames": {"File", paged("modules?prefix=tool", "offset", "names", "")}},
	"/ui/find?q=tool": {
		"filenames": {"File", paged("modules?prefix=tool", "offset", "names", "")},
		"packages":  packagesOf("search=tool"),
	},
	"/ui/find?q={id}": {"files": {"Package", paged("files?search={id}&limit=500", "offset", "builds", "package")}},
	"/ui/find?q={key}": {
		"packages": packagesOf("contains={key}&state=good"),
		"files":    {"File", func(l longLists) []string { return paged("find?q={key}", "", "found", "path")(l)[:1] }}, // the others are identical
	},
	"/ui/missing": {"others": {"Module", paged("missing?limit=1000", "", "missing", "module")}},
	"/ui/usage": {
		"products": usageOf("Product", "products", "product"), "branches": usageOf("Product", "branches", "product"),
		"months": usageOf("Month", "months", "month"), "disks": usageOf("Node", "disks", "node"),
	},
	"/ui/retention?rules=last%3D2+product%3Dtool1": {
		"packages": {"Version", posted("cluster/retention/preview", `{"rules":["last=2 product=tool1"]}`, "listed", "version")},
		"rules":    {"Keeps", posted("cluster/retention/preview", `{"rules":["last=2 product=tool1"]}`, "by_rule", "keep")},
		"products": {"Product", posted("cluster/retention/preview", `{"rules":["last=2 product=tool1"]}`, "by_product", "product")},
	},
	"/ui/tokens": {"tokens": {"Id", paged("tokens?", "", "tokens", "id")}},
	"/ui/notifications": {
		"rules": {"Name", paged("cluster/notify?", "", "rules", "name")},
		"queue": {"About", paged("cluster/notify/queue?limit=1000", "", "notices", "about")},
	},
	"/ui/audit": {"audit": {"Outcome", paged("cluster/audit?limit=300", "before", "entries", "outcome")}},
	"/ui/cluster": {
		"nodes":  {"Node", paged("cluster?", "", "nodes", "name")},
		"alarms": {"Code", paged("cluster?", "", "alarms", "code")},
	},
}

// pagesWithoutLists are the other routes for GET.
var pagesWithoutLists = []string{
	"GET /ui/static/{name}", "GET /ui/manual/{name...}", "GET /ui/login", "GET /ui/upload", "GET /ui/{unknown...}", "GET /ui/connect/test", "GET /ui/connect/ca.crt",
	"GET /ui/connect", // its test shows the latest requests, which no node keeps
	"GET /ui/backups",
	"GET /ui/settings", // its table has one row for each upstream, on one page
	"GET /ui/crashes",  // an empty form; its results are those of /ui/find
}

// TestEveryPageIsInListPages makes sure that TestLongLists includes new pages.
func TestEveryPageIsInListPages(t *testing.T) {
	routes := webui.New(nil, slog.New(slog.DiscardHandler), nil, nil).Routes()
	mux := http.NewServeMux()
	for _, route := range routes {
		mux.Handle(route, http.NotFoundHandler())
	}
	visited := slices.Clone(pagesWithoutLists)
	for page := range listPages {
		_, route := mux.Handler(httptest.NewRequest("GET", page, nil))
		visited = append(visited, route)
	}
	for _, route := range routes {
		if strings.HasPrefix(route, "GET ") && !slices.Contains(visited, route) {
			t.Errorf("%s is neither in listPages nor in pagesWithoutLists", route)
		}
	}
}

// TestLongLists visits every page with more rows than it shows. It follows the links to the next pages, and compares the exports from
// the first and the last page with the API.
func TestLongLists(t *testing.T) {
	fulltest.Only(t)
	memnet.Simulate(t, func(t *testing.T) {
		l := newLongLists(t)
		for page, checks := range listPages {
			page = l.fill.Replace(page)
			exported := l.exportsOn(page)
			for table := range exported {
				if _, listed := checks[table]; !listed {
					t.Errorf("%s: the export of the table %s is not in listPages", page, table)
				}
			}
			for table, check := range checks {
				want := check.values(l)
				if exported[table] == "" || len(want) == 0 {
					t.Errorf("%s: table %s has the export %q, and the API has %d items", page, table, exported[table], len(want))
					continue
				}
				l.wantExport(exported[table], check.column, want)
				if last := l.browse(page, table, len(want)); last != page {
					l.wantExport(l.exportsOn(last)[table], check.column, want)
				}
			}
		}
	})
}

type longLists struct {
	*testNode
	fill *strings.Replacer
}

// symbolsOf returns a Breakpad file of a module. All of them have the same beginning of their ID.
func symbolsOf(module string, no int) content {
	return content{module + ".sym", fmt.Appendf(nil, "MODULE Linux x86_64 ABCDEF%026X0 %s\nFILE 0 a.c\nFUNC 1000 10 0 main\n1000 10 1 0\n", no, module)}
}

func newLongLists(t *testing.T) longLists {
	n := startCluster(t, 1)[0]
	hook := startServer(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusGone) }))
	t.Cleanup(hook.Close)
	_, err := n.c.SetNotifyRule(t.Context(), catalog.NotifyRule{Name: "hook", On: []catalog.Outcome{catalog.OutcomeFailed}, To: []string{catalog.TargetWebhook + hook.URL}})
	pushes := 0
	push := func(product, version string, labels map[string]string, files ...content) catalog.PackageID {
		pushes++
		id := n.openAs(api.OpenRequest{IdempotencyKey: strconv.Itoa(pushes), Product: product, Version: version, Labels: labels}, files...)
		n.commit(id, files...)
		n.await(id)
		return id
	}
	shared := breakpad(1, 100)
	var broken []content
	for i := range longList {
		labels := map[string]string{catalog.LabelBranch: fmt.Sprint("topic", i)}
		if i%4 == 0 {
			labels[catalog.LabelTag] = fmt.Sprint("v1.", i)
		}
		push("game", fmt.Sprint("1.", i), labels, shared, symbolsOf("game.so", i))
		tool := fmt.Sprint("tool", i)
		id := push(tool, "1", nil, symbolsOf(tool+".so", 1000+i))
		if i != 1 {
			err = cmp.Or(err, n.c.Delete(t.Context(), id, api.DeleteRequest{}))
		}
		broken = append(broken, damaged(breakpad(uint64(1000+i), 100)))
		push("same", "1", nil, broken[i])
		n.get(breakpad(uint64(2000+i), 100).lookup())
		n.newToken(fmt.Sprint("token", i))
	}
	for i := range 3 {
		push("tool1", fmt.Sprint("2.", i), nil, symbolsOf("tool1.so", 2000+i))
	}
	manyFiles := push("files", "1", nil, broken...)
	if err != nil {
		t.Fatal(err)
	}
	time.Sleep(20 * time.Minute) // for the statistics and the notifications
	return longLists{n, strings.NewReplacer("{files}", string(manyFiles), "{key}", url.QueryEscape(shared.lookup()), "{id}", "abcdef")}
}

func (l longLists) load(request string) string {
	l.t.Helper()
	status, body := l.sendRequest(l.fill.Replace(request), "")
	if status != http.StatusOK {
		l.t.Fatalf("%s = %d %.2000s", request, status, body)
	}
	return body
}

// values returns a field of each item in a list of a response, or the items themselves. It also returns the cursor of the next page.
func (l longLists) values(request, list, field string) (values []string, next string) {
	l.t.Helper()
	var page map[string]json.RawMessage
	var items []json.RawMessage
	if err := json.Unmarshal([]byte(l.load(request)), &page); err != nil || json.Unmarshal(page[list], &items) != nil {
		l.t.Fatalf("%s has no list %s: %v", request, list, err)
	}
	for _, item := range items {
		var fields map[string]json.RawMessage
		if json.Unmarshal(item, &fields) == nil {
			item = fields[field]
		}
		values = append(values, strings.Trim(string(item), `"`))
	}
	return values, strings.Trim(cmp.Or(string(page["next"]), string(page["next_"+list])), `"`)
}

// paged reads all pages of a list of the API. cursor is the name of its parameter, or empty if the list has only one page.
func paged(path, cursor, list, field string) func(longLists) []string {
	return func(l longLists) (all []string) {
		for query := ""; ; {
			values, next := l.values("GET /api/v1/"+path+query, list, field)
			all = append(all, values...)
			if next == "" || cursor == "" {
				return all
			}
			query = "&" + url.Values{cursor: {next}}.Encode()
		}
	}
}

func posted(path, body, list, field string) func(longLists) []string {
	return func(l longLists) []string {
		values, _ := l.values("POST /api/v1/"+path+" "+body, list, field)
		return values
	}
}

func packagesOf(query string) exportCheck {
	return exportCheck{"Package", paged("packages?"+query, "before", "packages", "id")}
}

func usageOf(column, list, field string) exportCheck {
	return exportCheck{column, paged("usage?", "", list, field)}
}

var csvLink = regexp.MustCompile(`href="([^"]*export=csv[^"]*)" aria-label`)

// exportsOn returns the addresses of a page's CSV exports, by table.
func (l longLists) exportsOn(page string) map[string]string {
	links := map[string]string{}
	for _, m := range csvLink.FindAllStringSubmatch(l.load("GET "+page), -1) {
		link, _ := url.Parse(html.UnescapeString(m[1]))
		links[link.Query().Get("table")] = link.String()
	}
	return links
}

func (l longLists) wantExport(link, column string, want []string) {
	l.t.Helper()
	rows, err := csv.NewReader(strings.NewReader(strings.TrimPrefix(l.load("GET "+link), "\ufeff"))).ReadAll()
	if err != nil || !slices.Contains(rows[0], column) {
		l.t.Fatalf("%s has no column %s: %v", link, column, err)
	}
	var got []string
	for _, row := range rows[1:] {
		got = append(got, row[slices.Index(rows[0], column)])
	}
	if !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
		l.t.Errorf("%s has %d rows, but the API has %d:\n%.300q\n%.300q", link, len(got), len(want), fmt.Sprint(got), fmt.Sprint(want))
	}
	asJSON := strings.Replace(link, "export=csv", "export=json", 1)
	var objects []json.RawMessage
	if err := json.Unmarshal([]byte(l.load("GET "+asJSON)), &objects); err != nil || len(objects) != len(want) {
		l.t.Errorf("%s has %d rows, %v, want %d", asJSON, len(objects), err, len(want))
	}
}

// shownInOtherForm lists the tables that a page sums up instead of showing their rows in pages.
var shownInOtherForm = []string{"findings", "gaps", "others"}

var (
	listItem = regexp.MustCompile(`<tr><td|<span class="name"|<a href="/ui/modules/[^"?]*">[^< ]*</a> `)
	extent   = regexp.MustCompile(`Showing ([\d,]+)–([\d,]+) of (at least )?([\d,]+)\.`)
	nextLink = regexp.MustCompile(`rel="next" href="([^"#]*)`)
)

// browse follows the links to the next pages of a table, checks what each says about the list, and returns the last address. The pages
// must show the whole list, unless a form says that it only changes a part.
func (l longLists) browse(page, table string, total int) string {
	l.t.Helper()
	for seen := 0; !slices.Contains(shownInOtherForm, table); {
		body := l.load("GET " + page)
		_, section, _ := strings.Cut(body, ` id="`+table+`">`)
		section, _, _ = strings.Cut(section, "</section>")
		rows := len(listItem.FindAllString(section, -1))
		isLimited := strings.Contains(body, "This changes only the newest of ")
		m, next := extent.FindStringSubmatch(section), nextLink.FindStringSubmatch(section)
		hasPosition := m != nil && m[1] == render.Number(seen+1) && m[2] == render.Number(seen+rows)
		hasTotal := m != nil && (m[4] == render.Number(total) || m[3] != "" || isLimited)
		if (seen > 0 || next != nil) && (!hasPosition || !hasTotal) {
			l.t.Errorf("%s: table %s says %q, want rows %d to %d of %d", page, table, m, seen+1, seen+rows, total)
		}
		seen += rows
		if next == nil {
			if seen != total && !isLimited {
				l.t.Errorf("%s: the pages of table %s have %d rows, want %d", page, table, seen, total)
			}
			break
		}
		page = html.UnescapeString(next[1])
	}
	return page
}

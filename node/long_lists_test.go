package node

import (
	"cmp"
	"crypto/sha256"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/oidc/oidctest"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/internal/testenv/crawler"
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

// listPages has an example of every export of every page. In an address, {files} is a package with many files, {key} and {sha256}
// are a file in many packages, {id} is the beginning of many IDs, and {near} a missing build of a stored file.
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
	"/ui/find?q={id}":     {"files": {"Package", paged("files?search={id}&limit=500", "offset", "builds", "package")}},
	"/ui/find?q=game.so":  {"builds": {"Package", paged("modules/game.so?", "before", "builds", "package")}},
	"/ui/find?q={sha256}": {"packages": packagesOf("contains={sha256}&state=good")},
	"/ui/find?q={key}": {
		"packages": packagesOf("contains={key}&state=good"),
		"files":    {"File", func(l longLists) []string { return paged("find?q={key}", "", "found", "path")(l)[:1] }}, // the others are identical
	},
	"/ui/find?q={near}": {"near": {"Key", paged("find?q={near}", "", "near", "key")}},
	"/ui/missing":       {"own": missingOf("true"), "others": missingOf("false")},
	"/ui/settings":      {"upstreams": {"Upstream", paged("cluster/upstreams?", "", "upstreams", "name")}},
	"/ui/usage": {
		"products": usageOf("Product", "products", "product"), "branches": usageOf("Product", "branches", "product"),
		"months": usageOf("Month", "months", "month"), "disks": usageOf("Node", "disks", "node"),
	},
	"/ui/retention?rules=last%3D2+product%3Dtool1": {
		"packages": {"Version", posted("cluster/retention/preview", `{"rules":["last=2 product=tool1"]}`, "listed", "version")},
		"rules":    {"Keeps", posted("cluster/retention/preview", `{"rules":["last=2 product=tool1"]}`, "by_rule", "keep")},
		"products": {"Product", posted("cluster/retention/preview", `{"rules":["last=2 product=tool1"]}`, "by_product", "product")},
	},
	"/ui/tokens": {
		"tokens": {"Id", paged("tokens?", "", "tokens", "id")},
		"trust":  {"Label", paged("cluster/trust?", "", "rules", "label")},
	},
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

// extraPages have lists that no link leads to, and that have no export.
var extraPages = []string{"/ui/manual/?q=package"}

// TestLongLists crawls the web interface of a node whose lists are longer than a page. It follows every link to a next page and every
// export, and compares their rows with each other and with the API. It fails if it finds an export that listPages does not describe.
func TestLongLists(t *testing.T) {
	fulltest.Only(t)
	memnet.Simulate(t, func(t *testing.T) {
		l := newLongLists(t)
		checks := map[string]map[string]exportCheck{}
		for address, tables := range listPages {
			checks[l.fill.Replace(address)] = tables
		}
		checkedTables := map[string]bool{}
		for address, tables := range checks {
			for table := range tables {
				checkedTables[l.crawler.Route(address)+" "+table] = true
			}
		}
		for page := range l.crawler.Pages(append(slices.Sorted(maps.Keys(checks)), extraPages...)) {
			for table := range checks[page.Address] {
				if page.Lists[table].Export == "" {
					t.Errorf("%s has no export of the table %s", page.Address, table)
				}
			}
			for table, list := range page.Lists {
				if list.Export != "" && !checkedTables[l.crawler.Route(page.Address)+" "+table] {
					t.Errorf("%s: add the table %s to listPages", page.Address, table)
				}
				l.checkList(page, table, checks[page.Address][table])
			}
		}
	})
}

type longLists struct {
	*testNode
	crawler *crawler.Crawler
	fill    *strings.Replacer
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
		n.get(symbolsOf("game.so", 3000+i).lookup())
	}
	vendor := catalog.Upstream{Name: "vendor", URL: hook.URL, Only: []string{"vendor*"}}
	_, upstreamErr := n.c.AddUpstream(t.Context(), api.AddUpstreamRequest{Upstream: vendor})
	rule := api.JobRule{Issuer: oidctest.NewOn(t, listen(t)).URL, Audience: "symkeep", Claims: map[string]string{"repository_id": "42"}, Role: catalog.RoleReader, Label: "acme"}
	_, ruleErr := n.c.AddJobRule(t.Context(), rule)
	err = cmp.Or(err, upstreamErr, ruleErr)
	manyFiles := push("files", "1", nil, broken...)
	if err != nil {
		t.Fatal(err)
	}
	time.Sleep(20 * time.Minute) // for the statistics and the notifications
	routes := webui.New(nil, slog.New(slog.DiscardHandler), nil, nil).Routes()
	pages := crawler.New(t, routes, func(address string) (int, string) { return n.sendRequest("GET "+address, "") })
	return longLists{n, pages, strings.NewReplacer("{files}", string(manyFiles), "{key}", url.QueryEscape(shared.lookup()), "{id}", "abcdef",
		"{near}", "game.so/"+strings.Repeat("1", 33)+"/game.so.sym",
		"{sha256}", fmt.Sprintf("%x", sha256.Sum256(shared.bytes)))}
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

// missingOf selects the missing symbols by their field "own".
func missingOf(own string) exportCheck {
	return exportCheck{"Module", func(l longLists) (modules []string) {
		const request = "GET /api/v1/missing?limit=1000"
		all, _ := l.values(request, "missing", "module")
		kinds, _ := l.values(request, "missing", "own")
		for i, module := range all {
			if kinds[i] == own {
				modules = append(modules, module)
			}
		}
		return modules
	}}
}

func usageOf(column, list, field string) exportCheck {
	return exportCheck{column, paged("usage?", "", list, field)}
}

// shownInOtherForm lists the tables that a page sums up instead of showing their rows.
var shownInOtherForm = []string{"findings", "gaps", "others"}

// exportedOnly lists the columns in listPages whose values the pages word differently.
var exportedOnly = []string{"Also in"}

// checkList compares the pages of a list with its export, and the export with the API. check may be zero.
func (l longLists) checkList(first crawler.Page, table string, check exportCheck) {
	l.t.Helper()
	rows, last := l.browse(first, table)
	if first.Lists[table].Export == "" {
		return
	}
	exported := l.export(first.Lists[table].Export)
	if fromLast := l.export(last.Lists[table].Export); len(fromLast) != len(exported) {
		l.t.Errorf("%s exports %d rows of %s, but the first page %d", last.Address, len(fromLast), table, len(exported))
	}
	isLeftOut := len(rows) == 0 && check.values == nil // as Retention does without rules; the examples in listPages must show theirs
	isShown := !isLeftOut && !slices.Contains(shownInOtherForm, table)
	if isShown && len(rows) != len(exported) && !first.ChangesOnlyNewest {
		l.t.Errorf("%s: the pages of %s have %d rows, but its export has %d", first.Address, table, len(rows), len(exported))
	}
	if check.values == nil {
		return
	}
	var got []string
	for _, row := range exported {
		got = append(got, row[check.column])
	}
	want := check.values(l)
	if len(want) == 0 || !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
		l.t.Errorf("%s exports %d rows of %s, but the API has %d:\n%.300q\n%.300q", first.Address, len(got), table, len(want), fmt.Sprint(got), fmt.Sprint(want))
	}
	if !isShown || slices.Contains(exportedOnly, check.column) {
		return
	}
	if first.ChangesOnlyNewest && len(got) > len(rows) { // the export may begin with older ones
		start := slices.IndexFunc(got, func(value string) bool { return strings.Contains(rows[0], value) })
		got = got[max(start, 0):]
	}
	for i := range min(len(rows), len(got)) {
		if !strings.Contains(rows[i], got[i]) {
			l.t.Errorf("%s: row %d of %s is %q, want %q", first.Address, i+1, table, rows[i], got[i])
			return
		}
	}
}

// export returns the rows of a CSV export by column, after checking that the JSON export has as many.
func (l longLists) export(link string) (rows []map[string]string) {
	l.t.Helper()
	records, err := csv.NewReader(strings.NewReader(strings.TrimPrefix(l.load("GET "+link), "\ufeff"))).ReadAll()
	if err != nil {
		l.t.Fatalf("%s: %v", link, err)
	}
	for _, record := range records[1:] {
		row := map[string]string{}
		for i, column := range records[0] {
			row[column] = record[i]
		}
		rows = append(rows, row)
	}
	asJSON := strings.Replace(link, "export=csv", "export=json", 1)
	var objects []json.RawMessage
	if err := json.Unmarshal([]byte(l.load("GET "+asJSON)), &objects); err != nil || len(objects) != len(rows) {
		l.t.Errorf("%s has %d rows, %v, want %d", asJSON, len(objects), err, len(rows))
	}
	return rows
}

var extent = regexp.MustCompile(`Showing ([\d,]+)–([\d,]+) of (at least )?([\d,]+)\.`)

// browse follows the links to the next pages of a list, and returns all rows and the last page. It checks what each page says about
// the list, and that the lists of a page do not affect each other.
func (l longLists) browse(page crawler.Page, table string) (rows []string, last crawler.Page) {
	l.t.Helper()
	var totals []string
	for {
		list := page.Lists[table]
		from, to := render.Number(len(rows)+1), render.Number(len(rows)+len(list.Rows))
		m := extent.FindStringSubmatch(list.Extent)
		isPaged := len(rows) > 0 || list.Next != ""
		if isPaged && (m == nil || m[1] != from || m[2] != to) {
			l.t.Errorf("%s: table %s says %q, want rows %s to %s", page.Address, table, list.Extent, from, to)
		}
		if m != nil && m[3] == "" {
			totals = append(totals, m[4])
		}
		rows = append(rows, list.Rows...)
		if list.Next == "" {
			break
		}
		page = l.turn(page, table)
		for other, otherList := range page.Lists {
			if isSecondPage := len(rows) == len(list.Rows); isSecondPage && other != table && otherList.Next != "" {
				l.turn(page, other)
			}
		}
	}
	if slices.ContainsFunc(totals, func(total string) bool { return total != render.Number(len(rows)) }) {
		l.t.Errorf("%s: the pages of %s give its length as %q, but have %d rows", page.Address, table, totals, len(rows))
	}
	return rows, page
}

// turn opens the next page of one list, and checks that the heading and the other lists stay as they were.
func (l longLists) turn(page crawler.Page, table string) crawler.Page {
	l.t.Helper()
	next := l.crawler.Open(page.Lists[table].Next)
	if next.Heading != page.Heading || len(next.Lists[table].Rows) == 0 {
		l.t.Fatalf("%s has the heading %q and %d rows of %s, want more of %q", next.Address, next.Heading, len(next.Lists[table].Rows), table, page.Heading)
	}
	for other, list := range page.Lists {
		if other != table && !slices.Equal(next.Lists[other].Rows, list.Rows) {
			l.t.Errorf("%s: the next page of %s has changed the rows of %s", next.Address, table, other)
		}
	}
	return next
}

package node

import (
	"fmt"
	"iter"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"

	"golang.org/x/net/html"

	"symkeep/internal/webui"
)

// A crawler visits the pages of the web interface: every route without a wildcard, and one example of each kind of link on them.
type crawler struct {
	longLists
	routes *http.ServeMux
	queue  []string // addresses
}

// notPages are the routes that send files or redirects.
var notPages = []string{"GET /ui/static/{name}", "GET /ui/connect/ca.crt", "GET /ui/connect/test"}

// extraPages have lists that no link leads to, and that have no export.
var extraPages = []string{"/ui/manual/?q=package"}

// newCrawler starts with some addresses, and adds those of the other routes.
func newCrawler(l longLists, start []string) *crawler {
	c := &crawler{longLists: l, routes: http.NewServeMux(), queue: slices.Concat(start, extraPages)}
	for _, route := range pageRoutes() {
		c.routes.Handle(route, http.NotFoundHandler())
	}
	for _, route := range pageRoutes() {
		address := strings.TrimPrefix(route, "GET ")
		isQueued := slices.ContainsFunc(start, func(other string) bool { return c.route(other) == route })
		if !isQueued && !strings.Contains(address, "{") {
			c.queue = append(c.queue, address)
		}
	}
	return c
}

func pageRoutes() []string {
	all := webui.New(nil, slog.New(slog.DiscardHandler), nil, nil).Routes()
	return slices.DeleteFunc(slices.Clone(all), func(route string) bool { return !strings.HasPrefix(route, "GET ") })
}

func (c *crawler) route(address string) string {
	_, route := c.routes.Handler(httptest.NewRequest("GET", address, nil))
	return route
}

// pages yields the pages in the queue and those that they link to. It reports the routes that it has not reached.
func (c *crawler) pages() iter.Seq[webPage] {
	return func(yield func(webPage) bool) {
		visited, kinds := map[string]bool{}, map[string]bool{}
		reached := map[string]bool{"GET /ui/{unknown...}": true}
		for i := 0; i < len(c.queue); i++ {
			address := c.queue[i]
			if visited[address] || slices.Contains(notPages, c.route(address)) {
				continue
			}
			visited[address], reached[c.route(address)] = true, true
			page := c.openPage(address)
			for _, link := range page.links {
				kind := fmt.Sprint(c.route(link.String()), slices.Sorted(maps.Keys(link.Query())))
				if !kinds[kind] {
					kinds[kind] = true
					c.queue = append(c.queue, link.String())
				}
			}
			if !yield(page) {
				return
			}
		}
		for _, route := range pageRoutes() {
			if !reached[route] && !slices.Contains(notPages, route) {
				c.t.Errorf("no link leads to %s, so add an example to listPages", route)
			}
		}
	}
}

// A webPage is what a visitor sees of the lists on a page.
type webPage struct {
	address, heading string
	lists            map[string]shownList // by table ID
	links            []*url.URL           // to other pages

	changesOnlyNewest bool // its form is limited to a part of the list, and so are its pages
}

type shownList struct {
	rows         []string // as contentOf returns them
	extent       string   // such as "Showing 1–50 of 250."
	next, export string   // addresses
}

func (l longLists) openPage(address string) webPage {
	l.t.Helper()
	status, body := l.sendRequest("GET "+address, "")
	if status != http.StatusOK {
		_, content, _ := strings.Cut(body, "<main")
		l.t.Errorf("%s = %d %.500s", address, status, content)
	}
	root, err := html.Parse(strings.NewReader(body))
	if err != nil {
		l.t.Fatalf("%s: %v", address, err)
	}
	page := webPage{address: address, lists: map[string]shownList{}, changesOnlyNewest: strings.Contains(body, "This changes only the newest of ")}
	byID := map[string]*html.Node{}
	for n := range root.Descendants() {
		byID[attribute(n, "id")] = n
		switch {
		case isElement(n, "h1"):
			page.heading = contentOf(n)
		case isElement(n, "a") && strings.HasPrefix(attribute(n, "href"), webui.Root):
			if err := page.addLink(n); err != nil {
				l.t.Fatalf("%s: %v", address, err)
			}
		}
	}
	for table, list := range page.lists {
		container := byID[table]
		if below := byID[table+"-extent"]; below != nil {
			list.extent, container = contentOf(below), below.Parent
		}
		if container != nil {
			list.rows = rowsIn(container)
		}
		page.lists[table] = list
	}
	return page
}

func (p *webPage) addLink(a *html.Node) error {
	link, err := url.Parse(attribute(a, "href"))
	if err != nil {
		return err
	}
	link.Fragment = ""
	table, isBelowList := strings.CutSuffix(attribute(a.Parent, "id"), "-extent")
	isNext := attribute(a, "rel") == "next"
	switch format := link.Query().Get("export"); {
	case format == "csv":
		table = link.Query().Get("table")
		list := p.lists[table]
		list.export = link.String()
		p.lists[table] = list
	case isBelowList:
		list := p.lists[table]
		if isNext {
			list.next = link.String()
		}
		p.lists[table] = list
	case isNext:
		return fmt.Errorf("the link to the next page %s belongs to no list", link)
	case format == "":
		p.links = append(p.links, link)
	}
	return nil
}

// rowsIn returns the rows of a table, or of one of the other forms that pages give to a list.
func rowsIn(container *html.Node) (rows []string) {
	for n := range container.Descendants() {
		parentClass := attribute(n.Parent, "class")
		isTableRow := isElement(n, "tr") && isElement(n.Parent, "tbody")
		isItem := isElement(n, "li") && (parentClass == "files" || parentClass == "results") && attribute(n, "class") == ""
		isName := isElement(n, "a") && parentClass == "jump"
		if isTableRow || isItem || isName {
			rows = append(rows, contentOf(n))
		}
	}
	return rows
}

func isElement(n *html.Node, name string) bool { return n.Type == html.ElementNode && n.Data == name }

func attribute(n *html.Node, name string) string {
	for _, a := range n.Attr {
		if a.Key == name {
			return a.Val
		}
	}
	return ""
}

// contentOf returns the text in an element, and the targets of its links, which contain the IDs that it does not show.
func contentOf(element *html.Node) string {
	var b strings.Builder
	for n := range element.Descendants() {
		if n.Type == html.TextNode {
			b.WriteString(n.Data)
		}
		if link, _, _ := strings.Cut(attribute(n, "href"), "?"); link != "" {
			b.WriteString(" " + link + " ")
		}
	}
	return b.String()
}

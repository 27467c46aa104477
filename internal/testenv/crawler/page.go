package crawler

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"golang.org/x/net/html"
)

// A Page is what a visitor sees of the lists on a page.
type Page struct {
	Address, Heading string
	Lists            map[string]List // by table ID
	links            []*url.URL      // to other pages

	ChangesOnlyNewest bool // its form is limited to a part of the list, and so are its pages
}

// A List is one page of a table.
type List struct {
	Rows         []string // the text of each, with the targets of its links
	Extent       string   // such as "Showing 1–50 of 250."
	Next, Export string   // addresses
}

// Open loads a page.
func (c *Crawler) Open(address string) Page {
	c.t.Helper()
	status, body := c.get(address)
	if status != http.StatusOK {
		_, content, _ := strings.Cut(body, "<main")
		c.t.Errorf("%s = %d %.500s", address, status, content)
	}
	root, err := html.Parse(strings.NewReader(body))
	if err != nil {
		c.t.Fatalf("%s: %v", address, err)
	}
	page := Page{Address: address, Lists: map[string]List{}, ChangesOnlyNewest: strings.Contains(body, "This changes only the newest of ")}
	byID := map[string]*html.Node{}
	for n := range root.Descendants() {
		byID[attribute(n, "id")] = n
		switch {
		case isElement(n, "h1"):
			page.Heading = contentOf(n)
		case isElement(n, "a") && strings.HasPrefix(attribute(n, "href"), "/ui/"):
			if err := page.addLink(n); err != nil {
				c.t.Fatalf("%s: %v", address, err)
			}
		}
	}
	for table, list := range page.Lists {
		container := byID[table]
		if below := byID[table+"-extent"]; below != nil {
			list.Extent, container = contentOf(below), below.Parent
		}
		if container != nil {
			list.Rows = rowsIn(container)
		}
		page.Lists[table] = list
	}
	return page
}

func (p *Page) addLink(a *html.Node) error {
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
		list := p.Lists[table]
		list.Export = link.String()
		p.Lists[table] = list
	case isBelowList:
		list := p.Lists[table]
		if isNext {
			list.Next = link.String()
		}
		p.Lists[table] = list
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

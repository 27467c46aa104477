// Package crawler visits the pages of the web interface in tests, and reads the lists on them.
package crawler

import (
	"fmt"
	"iter"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
)

// A Crawler visits every route without a wildcard, and one example of each kind of link on those pages.
type Crawler struct {
	t      testing.TB
	get    func(address string) (status int, body string)
	routes []string // of pages
	mux    *http.ServeMux
}

// notPages are the routes that send files or redirects.
var notPages = []string{"GET /ui/static/{name}", "GET /ui/connect/ca.crt", "GET /ui/connect/test"}

// New returns a crawler for a web interface that has the routes. get loads a page.
func New(t testing.TB, routes []string, get func(address string) (status int, body string)) *Crawler {
	c := &Crawler{t: t, get: get, mux: http.NewServeMux()}
	for _, route := range routes {
		if !strings.HasPrefix(route, "GET ") {
			continue
		}
		c.mux.Handle(route, http.NotFoundHandler())
		if !slices.Contains(notPages, route) {
			c.routes = append(c.routes, route)
		}
	}
	return c
}

// Route returns the route that serves an address.
func (c *Crawler) Route(address string) string {
	_, route := c.mux.Handler(httptest.NewRequestWithContext(c.t.Context(), http.MethodGet, address, nil))
	return route
}

// withOtherRoutes adds the addresses of the routes that have neither a wildcard nor an example.
func (c *Crawler) withOtherRoutes(examples []string) []string {
	all := slices.Clone(examples)
	for _, route := range c.routes {
		address := strings.TrimPrefix(route, "GET ")
		hasExample := slices.ContainsFunc(examples, func(example string) bool { return c.Route(example) == route })
		if !hasExample && !strings.Contains(address, "{") {
			all = append(all, address)
		}
	}
	return all
}

// Pages yields the pages at the example addresses, those of the other routes, and those that they link to. The test fails if a route
// is not reached.
func (c *Crawler) Pages(examples []string) iter.Seq[Page] {
	return func(yield func(Page) bool) {
		queue := c.withOtherRoutes(examples)
		visited, kinds := map[string]bool{}, map[string]bool{}
		reached := map[string]bool{"GET /ui/{unknown...}": true}
		for i := 0; i < len(queue); i++ {
			address := queue[i]
			if visited[address] || slices.Contains(notPages, c.Route(address)) {
				continue
			}
			visited[address], reached[c.Route(address)] = true, true
			page := c.Open(address)
			for _, link := range page.links {
				kind := fmt.Sprint(c.Route(link.String()), slices.Sorted(maps.Keys(link.Query())))
				if !kinds[kind] {
					kinds[kind] = true
					queue = append(queue, link.String())
				}
			}
			if !yield(page) {
				return
			}
		}
		for _, route := range c.routes {
			if !reached[route] {
				c.t.Errorf("no link leads to %s, so add an example of it", route)
			}
		}
	}
}

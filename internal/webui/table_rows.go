package webui

import (
	"cmp"
	"math"
	"net/url"
	"strconv"
	"time"

	"symkeep/internal/render"
)

// This file fills tables whose list may be longer than a page. The page shows one part and says how long the list is, and an export has
// all rows, whichever part the visitor was looking at.

const (
	pageRows   = 50
	exportRows = 500         // of one request to the API
	searchTime = time.Second // to fill a page; then the visitor has to continue the search

	// If the API doesn't count a list, a page reads ahead to count it.
	countRows = 1000
	countTime = 200 * time.Millisecond
)

// A part is what one request to the API returns of a list. It may be empty although more follow.
type part[T any] struct {
	items []T
	next  string // cursor of the next part; empty at the end

	total          *int // length of the whole list, if the API knows it
	totalIsPartial bool
}

// A pagedList reads a list in parts.
type pagedList[T any] struct {
	param string // has the cursor in the address of the page
	rows  int    // of one page; 0 means pageRows

	// fetch returns about limit items, beginning at a cursor. The empty cursor is the start of the list.
	fetch func(cursor string, limit int) (part[T], error)
}

// An extent says which rows of a list a page shows.
type extent struct {
	skipped, shown, total int
	hasMore               bool // than total
}

// exports reports whether the request is for the export of a table.
func (r request) exports(table string) bool { return r.exporting() && r.FormValue("table") == table }

// read returns the items for a table, and sets its links to other pages.
func (l pagedList[T]) read(r request, t *Table) ([]T, error) {
	if r.exports(t.ID) {
		all, err := l.collect("", math.MaxInt, math.MaxInt64)
		return all.items, err
	}
	param := cmp.Or(t.CursorParam, l.param)
	cursor := r.param(param)
	page, err := l.collect(cursor, cmp.Or(l.rows, pageRows), searchTime)
	if err != nil {
		return nil, err
	}
	positionParam := t.ID + "_row"
	e := extent{shown: len(page.items)}
	if cursor != "" {
		e.skipped, _ = strconv.Atoi(r.param(positionParam))
		e.skipped = max(e.skipped, 0)
		t.First = withParams(r.URL, url.Values{param: nil, positionParam: nil}) + t.fragment()
	}
	e.total = e.skipped + e.shown
	if page.next != "" {
		t.Next = withParams(r.URL, url.Values{param: {page.next}, positionParam: {strconv.Itoa(e.total)}}) + t.fragment()
	}
	switch {
	case page.total != nil && (page.next == "" || *page.total > e.total):
		e.total, e.hasMore = max(e.total, *page.total), page.totalIsPartial
	case page.total != nil:
		e.hasMore = true
	case page.next != "":
		rest, err := l.collect(page.next, countRows, countTime)
		e.total, e.hasMore = e.total+len(rest.items), err != nil || rest.next != "" // an error only costs the number
	}
	t.extent = e
	return page.items, nil
}

// fragment makes the browser scroll to a table that is not the main content of its page, and open the disclosure around it.
func (t *Table) fragment() string {
	if t.Untitled {
		return ""
	}
	return "#" + t.ID
}

// collect joins parts until it has about limit items, or the time is up.
func (l pagedList[T]) collect(cursor string, limit int, patience time.Duration) (all part[T], err error) {
	for began := time.Now(); ; cursor = all.next {
		p, err := l.fetch(cursor, min(limit-len(all.items), exportRows))
		if err != nil {
			return all, err
		}
		all.items, all.next = append(all.items, p.items...), p.next
		if p.total != nil {
			all.total, all.totalIsPartial = p.total, p.totalIsPartial
		}
		if all.next == "" || len(all.items) >= limit || time.Since(began) > patience {
			return all, nil
		}
	}
}

// parseOffset reads a cursor that is the number of items before a part.
func parseOffset(cursor string) (int, error) {
	offset, err := strconv.ParseUint(cmp.Or(cursor, "0"), 10, 23)
	if err != nil {
		return 0, badInput("The offset %.80q is not a number.", cursor)
	}
	return int(offset), nil
}

// offsetCursor is the reverse of parseOffset.
func offsetCursor(offset int) string {
	if offset == 0 {
		return ""
	}
	return strconv.Itoa(offset)
}

// rowsNeeded returns how many items pageOf needs from the start of a list. most is the limit of the API.
func (r request) rowsNeeded(table string, rows, most int) int {
	if r.exports(table) {
		return most
	}
	skipped, _ := parseOffset(r.param(table + "_offset")) // pageOf reports the error
	return min(skipped+rows, most)
}

// pageOf is pagedList.read for a list of which the caller has the first rowsNeeded items.
func pageOf[T any](r request, t *Table, first []T, rows, total int) ([]T, error) {
	fetch := func(cursor string, limit int) (part[T], error) {
		start, err := parseOffset(cursor)
		start = min(start, len(first))
		end := min(start+limit, len(first))
		p := part[T]{items: first[start:end], total: &total}
		if start < end && end < total {
			p.next = offsetCursor(end)
		}
		return p, err
	}
	return pagedList[T]{param: t.ID + "_offset", rows: rows, fetch: fetch}.read(r, t)
}

// showPage reduces a table that has all rows to those of one page.
func (t *Table) showPage(r request, rows int) (err error) {
	t.Rows, err = pageOf(r, t, t.Rows, rows, len(t.Rows))
	return err
}

// Extent returns a text such as "51–100 of 250", or "" if the page shows the whole list.
func (t *Table) Extent() string {
	e := t.extent
	if e.shown == 0 || e.shown == e.total && !e.hasMore {
		return ""
	}
	return render.Number(e.skipped+1) + "–" + render.Number(e.skipped+e.shown) + " of " + t.Total()
}

// Total returns the length of the list, such as "250" or "at least 1,050".
func (t *Table) Total() string { return totalText(t.extent.total, t.extent.hasMore) }

func totalText(total int, isPartial bool) string {
	if isPartial {
		return "at least " + render.Number(total)
	}
	return render.Number(total)
}

// hasItems reports whether the list may have any items, on this page or on others.
func (t *Table) hasItems() bool { return len(t.Rows) > 0 || t.HasExportRows || t.First+t.Next != "" }

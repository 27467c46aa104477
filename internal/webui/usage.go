package webui

import (
	"cmp"
	"fmt"
	"net/url"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/render"
)

// A usageView is the content of the page about disk use.
type usageView struct {
	api.Usage
	Chart   *diskChart
	Counted string // age of the numbers; empty if they are up to date
}

// Equal returns the bytes that the cluster saves because it stores equal files once.
func (v usageView) Equal() int64 { return v.Pushed - v.Unique }

// Packing returns the bytes that the cluster saves because it packs files. It is never negative, although
// packing makes tiny files larger.
func (v usageView) Packing() int64 { return max(v.Unique-v.Stored, 0) }

func (u *UI) usage(r request) (*Page, error) {
	use, err := u.api.Usage(r.Context())
	if err != nil {
		return nil, err
	}
	history, err := u.api.History(r.Context())
	if err != nil {
		return nil, err
	}
	v := usageView{Usage: use, Chart: newDiskChart(history, time.Now()), Counted: counted(use.At)}
	if use.Saved {
		v.Counted = "Package statistics were updated " + relative(time.Since(use.At)) + ", before the node restarted."
	}
	disks := &Table{ID: "disks", Caption: "Disks", Columns: []string{"Node", "Used", "Free", "Growth per day", "Full on"}, Empty: "None of the nodes responded."}
	for _, d := range use.Disks {
		row := []Cell{text(d.Node), bytesCell(d.Used), bytesCell(d.Avail), text("not known yet"), {}}
		if g := d.Growth; g != nil {
			row[3] = text(render.Size(max(g.PerDay, 0)) + ", in the last " + render.Count(g.Days, "day"))
			if !g.FullAt.IsZero() {
				row[4] = text(g.FullAt.Format(time.DateOnly))
			}
		}
		disks.Rows = append(disks.Rows, row)
	}
	branches := usageTable("branches", "Branches", use.Branches, []string{"Product", "Branch"}, func(p api.UsagePart) []Cell {
		if p.Branch == "" {
			return []Cell{productCell(p), text("no branch")}
		}
		return []Cell{productCell(p), text(p.Branch).withLink(packagesWith(url.Values{"product": {p.Product}, "branch": {p.Branch}}))}
	})
	months := usageTable("months", "By month pushed", use.Months, []string{"Month"}, monthCells)
	products := productTable("products", "Products", use.Products)
	err = cmp.Or(products.showPage(r, pageRows), branches.showPage(r, pageRows))
	return &Page{Title: "Storage", Template: "usage", Content: v, Tables: []*Table{products, branches, months, disks}}, err
}

func productTable(id, caption string, parts []api.UsagePart) *Table {
	return usageTable(id, caption, parts, []string{"Product"}, func(p api.UsagePart) []Cell { return []Cell{productCell(p)} })
}

func productCell(p api.UsagePart) Cell {
	return text(cmp.Or(p.Product, "no product")).withLink(packagesWith(url.Values{"product": {p.Product}}))
}

func monthCells(p api.UsagePart) []Cell {
	c := text(p.Month)
	if first, err := time.Parse("2006-01", p.Month); err == nil {
		c.Link = packagesWith(url.Values{"since": {first.Format(time.DateOnly)}, "until": {first.AddDate(0, 1, -1).Format(time.DateOnly)}})
	}
	return []Cell{c}
}

// usageTable lists the disk space of products, branches or months. name returns the first cells of each row.
func usageTable(id, caption string, parts []api.UsagePart, columns []string, name func(api.UsagePart) []Cell) *Table {
	t := &Table{ID: id, Caption: caption, Columns: append(columns, "Packages", "Stored", "As pushed"), Minor: []string{"As pushed"}, Empty: "No packages are stored."}
	most := int64(1)
	for _, p := range parts {
		most = max(most, p.Stored)
	}
	for _, p := range parts {
		stored := bytesCell(p.Stored)
		stored.Share = fmt.Sprintf("%.3f", float64(p.Stored)/float64(most))
		t.Rows = append(t.Rows, append(name(p), number(p.Packages), stored, bytesCell(p.Pushed)))
	}
	return t
}

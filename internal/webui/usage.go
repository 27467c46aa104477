package webui

import (
	"cmp"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/report"
)

// A usageView is the content of the page about disk use.
type usageView struct {
	api.Usage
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
	v := usageView{Usage: use}
	if age := time.Since(use.At); !use.At.IsZero() && age > time.Minute {
		v.Counted = report.Count(int(age.Minutes()), "minute")
	}
	disks := &Table{ID: "disks", Caption: "Disks", Columns: []string{"Node", "Used", "Free", "Growth per day", "Takes no more pushes from"}, Empty: "No node has answered."}
	for _, d := range use.Disks {
		row := []Cell{text(d.Node), bytesCell(d.Used), bytesCell(d.Avail), {Text: "not known yet", Mark: "quiet"}, {}}
		if g := d.Growth; g != nil {
			row[3] = text(report.Size(max(g.PerDay, 0)) + ", in the last " + report.Count(g.Days, "day"))
			if !g.FullAt.IsZero() {
				row[4] = text(g.FullAt.Format(time.DateOnly))
			}
		}
		disks.Rows = append(disks.Rows, row)
	}
	return &Page{Title: "Disk use", Template: "usage", Content: v, Tables: []*Table{
		disks,
		usageTable("products", "Products", use.Products, []string{"Product"}, func(p api.UsagePart) []Cell {
			return []Cell{text(cmp.Or(p.Product, "no product")).withLink(packagesOf(p.Product))}
		}),
		usageTable("branches", "Branches", use.Branches, []string{"Product", "Branch"}, func(p api.UsagePart) []Cell {
			return []Cell{text(cmp.Or(p.Product, "no product")), text(cmp.Or(p.Branch, "no branch"))}
		}),
		usageTable("months", "Months in which packages were pushed", use.Months, []string{"Month"}, func(p api.UsagePart) []Cell { return []Cell{text(p.Month)} }),
	}}, nil
}

// usageTable lists the disk space of products, branches or months. name returns the first cells of each row.
func usageTable(id, caption string, parts []api.UsagePart, columns []string, name func(api.UsagePart) []Cell) *Table {
	t := &Table{ID: id, Caption: caption, Columns: append(columns, "Packages", "Stored", "As pushed"), Empty: "No packages are stored."}
	for _, p := range parts {
		t.Rows = append(t.Rows, append(name(p), number(p.Packages), bytesCell(p.Stored), bytesCell(p.Pushed)))
	}
	return t
}

package webui

import (
	"cmp"

	"symkeep/internal/api"
	"symkeep/internal/report"
)

// A storageChart shows the storage of each product. The table has all products, and the drawing only the
// largest.
type storageChart struct {
	Total string
	Width int
	Rows  []storageBar
	Table *Table
}

// A storageBar is a text and a bar below it.
type storageBar struct {
	Name, Size          string
	TextY, BarY, Length int
}

// Sizes in the coordinates of the drawing, which the browser scales.
const (
	storageWidth = 360
	storageLine  = 28
	storageRows  = 8
)

// Height returns the height of the drawing.
func (c storageChart) Height() int { return storageLine * len(c.Rows) }

// Summary describes the drawing in a sentence, for people who cannot see it.
func (c storageChart) Summary() string {
	text := "Storage by product:"
	for _, r := range c.Rows {
		text += " " + r.Name + " " + r.Size + ","
	}
	return text + " " + c.Total + " in all"
}

func newStorageChart(s api.Statistics) storageChart {
	c := storageChart{Width: storageWidth}
	c.Table = &Table{ID: "storage", Caption: "Storage by product", Columns: []string{"Product", "Packages", "Size as pushed", "Latest version", "Pushed"}}
	total := s.Others.Bytes
	for i, p := range s.Products {
		total += p.Bytes
		name := cmp.Or(p.Product, "no product")
		if i < storageRows {
			length := int(float64(storageWidth) * float64(p.Bytes) / float64(max(s.Products[0].Bytes, 1)))
			c.Rows = append(c.Rows, storageBar{clipName(name), report.Size(p.Bytes), i*storageLine + 12, i*storageLine + 17, max(length, 2)})
		}
		c.Table.Rows = append(c.Table.Rows, []Cell{
			text(name).withLink(packagesOf(p.Product)), number(p.Packages), bytesCell(p.Bytes), text(p.Version).withLink(packagePath(p.Latest)), stamp(p.At),
		})
	}
	if s.Others.Packages > 0 {
		c.Table.Rows = append(c.Table.Rows, []Cell{text("all others"), number(s.Others.Packages), bytesCell(s.Others.Bytes), {}, {}})
	}
	c.Total = report.Size(total)
	return c
}

// clipName shortens a name, because the drawing does not wrap text.
func clipName(s string) string {
	const most = 34
	if r := []rune(s); len(r) > most {
		return string(r[:most-3]) + "..."
	}
	return s
}

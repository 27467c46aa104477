package render

import (
	"io"
	"slices"
	"strings"

	"golang.org/x/text/width"
)

const (
	columnGap = 2
	minProse  = 16 // a column with several words does not get narrower
)

// A grid is the cells of a table. All rows have the same length, and the first row has the titles.
type grid [][]string

// fit writes the grid to a terminal. If it is too wide, fit omits optional columns, and then breaks cells between words. If
// that is not enough, it writes each row as a block of lines with all columns.
func (g grid) fit(t Terminal, optional []string) error {
	shown, hidden := g, []string(nil)
	for _, title := range optional {
		if i := slices.Index(shown[0], title); i >= 0 && total(shown.widths(textWidth)) > t.Columns {
			shown, hidden = shown.without(i), append(hidden, title)
		}
	}
	widths, ok := shown.shrink(t.Columns)
	if !ok && len(g[0]) > 2 && len(g) > 1 {
		return g.writeBlocks(t)
	}
	if err := shown.write(t, widths); err != nil || len(hidden) == 0 {
		return err
	}
	return Wrap(t, "", "(widen the terminal to see "+strings.Join(hidden, ", ")+")")
}

func (g grid) without(column int) (rest grid) {
	for _, row := range g {
		rest = append(rest, slices.Delete(slices.Clone(row), column, column+1))
	}
	return rest
}

// widths returns the largest measure of a cell in each column.
func (g grid) widths(measure func(string) int) []int {
	widths := make([]int, len(g[0]))
	for _, row := range g {
		for i, cell := range row {
			widths[i] = max(widths[i], measure(cell))
		}
	}
	return widths
}

func total(widths []int) int {
	sum := columnGap * (len(widths) - 1)
	for _, w := range widths {
		sum += w
	}
	return sum
}

// shrink narrows the widest columns until the table has room. It reports false if words would have to be broken; then the
// last column gets the room that is left.
func (g grid) shrink(room int) (widths []int, ok bool) {
	widths, least := g.widths(textWidth), g.widths(leastWidth)
	for i := range widths {
		widths[i] = min(widths[i], max(room, least[i]))
	}
	for total(widths) > room {
		widest := -1
		for i, w := range widths {
			if w > least[i] && (widest < 0 || w > widths[widest]) {
				widest = i
			}
		}
		if widest < 0 {
			widths[len(widths)-1] -= total(widths) - room
			return widths, false
		}
		widths[widest]--
	}
	return widths, true
}

// leastWidth returns the narrowest column in which a cell is still readable.
func leastWidth(cell string) int {
	least := min(textWidth(cell), minProse)
	for _, word := range words(cell) {
		least = max(least, textWidth(word))
	}
	return least
}

// textWidth returns how many columns of a terminal a text takes.
func textWidth(s string) (n int) {
	for _, r := range s {
		n++
		if kind := width.LookupRune(r).Kind(); kind == width.EastAsianWide || kind == width.EastAsianFullwidth {
			n++
		}
	}
	return n
}

func (g grid) write(t Terminal, widths []int) error {
	var b strings.Builder
	for _, row := range g {
		cells, height := make([][]string, len(row)), 0
		for i, cell := range row {
			cells[i] = breakLines(cell, widths[i], textWidth)
			height = max(height, len(cells[i]))
		}
		for no := range height {
			line := ""
			for i, parts := range cells {
				part := ""
				if no < len(parts) {
					part = parts[no]
				}
				blanks := strings.Repeat(" ", max(0, widths[i]-textWidth(part))+columnGap)
				if t.Colour && g[0][i] == "STATE" {
					part = paintState(part)
				}
				line += part + blanks
			}
			b.WriteString(strings.TrimRight(line, " ") + "\n")
		}
	}
	_, err := io.WriteString(t, b.String())
	return err
}

func (g grid) writeBlocks(t Terminal) error {
	var pairs grid
	for _, row := range g[1:] {
		for i, cell := range row {
			if cell != "" {
				pairs = append(pairs, []string{g[0][i], cell})
			}
		}
		pairs = append(pairs, []string{"", ""})
	}
	return pairs[:max(1, len(pairs)-1)].fit(t, nil)
}

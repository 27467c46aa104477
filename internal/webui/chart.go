package webui

import (
	"fmt"

	"symkeep/internal/render"
)

// A Chart shows numbers per day as bars. The template "chart" renders it.
type Chart struct {
	Caption string
	Series  []string // names of the parts of each bar, from bottom to top; style.css has a color for each name
	Days    []Day
	Warning string // shown below the chart if its data is incomplete
}

// A Day is a bar of a Chart.
type Day struct {
	Name   string // like 2026-12-31
	Values []int  // one for each series
}

// Sizes in the coordinates of the drawing, which the browser scales.
const (
	chartHeight = 100
	dayWidth    = 10
	dayGap      = 2
)

// A bar is one part of the bar of a day.
type bar struct {
	X, Y, Width, Height int
	Series              string
}

// Width returns the width of all bars.
func (c Chart) Width() int { return dayWidth * len(c.Days) }

// Height returns the height of the scale.
func (c Chart) Height() int { return chartHeight }

// First returns the name of the first day.
func (c Chart) First() string { return c.Days[0].Name }

// Last returns the name of the last day.
func (c Chart) Last() string { return c.Days[len(c.Days)-1].Name }

// Top returns the end of the scale, which no day exceeds.
func (c Chart) Top() int {
	most := 0
	for _, d := range c.Days {
		most = max(most, d.Sum())
	}
	return roundScale(most)
}

// roundScale rounds up to a number that makes a good end of a scale, and whose half is a whole number.
func roundScale(most int) int {
	for unit := 1; ; unit *= 10 {
		for _, step := range []int{2, 4, 6, 10} {
			if step*unit >= most {
				return step * unit
			}
		}
	}
}

// Half returns the middle of the scale.
func (c Chart) Half() int { return c.Top() / 2 }

// Total returns the sum of one series over all days.
func (c Chart) Total(series int) (total int) {
	for _, d := range c.Days {
		total += d.Values[series]
	}
	return total
}

// Sum returns the sum of the values of a day.
func (d Day) Sum() (sum int) {
	for _, v := range d.Values {
		sum += v
	}
	return sum
}

// Bars returns the parts of the bar of a day. Parts for small numbers are high enough to be visible.
func (c Chart) Bars(day int) (bars []bar) {
	const least = 2
	top, scale, values := chartHeight, c.Top(), c.Days[day].Values
	for i, v := range values {
		if v > 0 {
			h := max(least, v*chartHeight/scale)
			top = max(top-h, 0) // a part that was enlarged may cover the end of the part below it
			bars = append(bars, bar{X: day*dayWidth + dayGap/2, Y: top, Width: dayWidth - dayGap, Height: h, Series: c.Series[i]})
		}
	}
	return bars
}

// Title describes a day, such as "2026-12-31: 3 good, 1 failed".
func (c Chart) Title(day int) string {
	d := c.Days[day]
	text := d.Name + ":"
	for i, v := range d.Values {
		if i > 0 {
			text += ","
		}
		text += " " + render.Number(v) + " " + c.Series[i]
	}
	return text
}

// Summary describes the chart in a sentence, for people who cannot see it.
func (c Chart) Summary() string {
	var busiest Day
	for _, d := range c.Days {
		if d.Sum() > busiest.Sum() {
			busiest = d
		}
	}
	text := c.Caption + ":"
	for i, name := range c.Series {
		text += fmt.Sprintf(" %s %s,", render.Number(c.Total(i)), name)
	}
	if busiest.Name == "" {
		return text + " no activity"
	}
	return text + " most on " + busiest.Name
}

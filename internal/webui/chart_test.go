package webui

import (
	"bytes"
	"strings"
	"testing"
)

func TestChart(t *testing.T) {
	c := Chart{Caption: "Verdicts", Series: []string{"good", "failed"}, Days: []Day{
		{"2026-01-01", []int{3, 1}}, {"2026-01-02", []int{0, 0}}, {"2026-01-03", []int{4000, 1}},
	}}
	for day := range c.Days {
		bottom := c.Height()
		for _, b := range c.Bars(day) {
			if b.Height < 2 || b.Y < 0 || b.Y+b.Height != bottom || b.X < 0 || b.X+b.Width > c.Width() {
				t.Errorf("day %d: bar %+v does not stand at %d, or cannot be seen", day, b, bottom)
			}
			bottom = b.Y
		}
	}
	var b bytes.Buffer
	if err := pageTemplates["overview"]().ExecuteTemplate(&b, "chart", c); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"Verdicts: 4,003 good, 2 failed, most on 2026-01-03", "<title>2026-01-01: 3 good, 1 failed</title>", "<span>6,000</span> <span>3,000</span> <span>0</span>", `class="series-failed"`, ">2026-01-03</span>"} {
		if !strings.Contains(b.String(), want) {
			t.Errorf("chart lacks %q:\n%s", want, b.String())
		}
	}
	if strings.Contains(b.String(), "style=") {
		t.Errorf("chart has inline styles, which the security policy forbids:\n%s", b.String())
	}
	if got := (Chart{Caption: "Verdicts", Series: []string{"good"}}).Summary(); got != "Verdicts: 0 good, no activity" {
		t.Errorf("summary without days = %q", got)
	}
}

func TestChartScale(t *testing.T) {
	for most, want := range map[int]int{0: 2, 1: 2, 3: 4, 6: 6, 7: 10, 11: 20, 599: 600, 601: 1000} {
		if got := (Chart{Days: []Day{{Values: []int{most}}}}).Top(); got != want {
			t.Errorf("scale for %d ends at %d, want %d", most, got, want)
		}
	}
}

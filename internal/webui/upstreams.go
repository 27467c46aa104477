package webui

import (
	"symkeep/internal/render"
	"symkeep/internal/upstream"
)

var healthMarks = map[upstream.Health]string{upstream.HealthUnused: "quiet", upstream.HealthOK: "good", upstream.HealthFailing: "warn", upstream.HealthDown: "bad"}

// upstreamTable shows the state of each upstream, and what the cluster has cached from it.
func upstreamTable(states []upstream.State) *Table {
	t := &Table{ID: "upstreams", Caption: "Upstream servers", Untitled: true, Columns: []string{"Upstream", "State", "Cached files", "Size", "Misses", "Failures", "Problem"},
		Minor: []string{"Misses", "Failures"}}
	for _, s := range states {
		t.Rows = append(t.Rows, []Cell{text(s.Name), {Text: string(s.Health), Mark: healthMarks[s.Health]}, number(int(s.Files)), bytesCell(s.Bytes),
			number(int(s.Misses)), number(int(s.Failures)), {Text: sentence(render.UpstreamProblem(s)), Data: s.Reason, Prose: true}})
	}
	return t
}

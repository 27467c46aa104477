package cluster

import (
	"fmt"
	"io"
	"strconv"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
)

func writeLayout(w io.Writer, p api.LayoutPlan) error {
	rows := [][]string{{"NAME", "ZONE", "WEIGHT", "SHARE", "BYTES", "COMPLETE"}}
	for _, n := range p.Nodes {
		complete := "yes"
		if n.SyncedUpTo < p.Base {
			complete = fmt.Sprintf("up to layout %d", n.SyncedUpTo)
		}
		if n.Weight == 0 {
			complete = "-"
		}
		rows = append(rows, []string{n.Name, render.OrDash(n.Zone), weightText(n.Weight), percent(n.Share), render.Size(n.Bytes), complete})
	}
	if err := render.Table(w, rows); err != nil {
		return err
	}
	text := fmt.Sprintf("layout %d, %s; %s, %s compressed, replicas not counted", p.Base, render.Count(p.Replicas, "replica"), render.Count(p.Blobs, "blob"), render.Size(p.Bytes))
	if len(p.Kept) > 0 {
		var kept []string
		for _, v := range p.Kept {
			kept = append(kept, strconv.FormatUint(v, 10))
		}
		text += "; nodes are still moving replicas from layout " + strings.Join(kept, ", ")
	}
	_, err := fmt.Fprintf(w, "\n%s\n", text)
	return err
}

func writePlan(w io.Writer, p api.LayoutPlan) error {
	rows := [][]string{{"NAME", "ZONE", "WEIGHT", "SHARE", "BYTES", "FETCHES"}}
	for _, n := range p.Nodes {
		rows = append(rows, []string{n.Name, render.OrDash(n.Zone), arrow(weightText(n.Weight), weightText(n.NewWeight)),
			arrow(percent(n.Share), percent(n.NewShare)), arrow(render.Size(n.Bytes), render.Size(n.NewBytes)), render.Size(n.InBytes)})
	}
	if err := render.Table(w, rows); err != nil {
		return err
	}
	text := fmt.Sprintf("current layout %d; with %s: %s (%s) to move, the minimum for these shares is %s; %d of %d partitions change owners",
		p.Base, render.Count(p.Replicas, "replica"), render.Count(p.MoveBlobs, "replica"), render.Size(p.MoveBytes), render.Size(p.LeastBytes), p.Partitions, catalog.Partitions)
	if p.LostBlobs > 0 {
		text += fmt.Sprintf("; LOST: %s, because no other node has a replica", render.Count(p.LostBlobs, "blob"))
	}
	fmt.Fprintln(w)
	return render.Wrap(w, "", text)
}

func arrow(before, after string) string {
	if before == after {
		return before
	}
	return before + " -> " + after
}

func weightText(w int) string {
	if w == 0 {
		return "none"
	}
	return strconv.Itoa(w)
}

// percent formats a share, which is between 0 and 1.
func percent(share float64) string { return fmt.Sprintf("%.1f%%", share*100) }

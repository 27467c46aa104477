package webui

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
)

const clusterPath = "/ui/cluster"

// copiesTime is how long the page waits for the count of copies.
const copiesTime = 2 * time.Second

// A clusterView is the content of the page about the cluster.
type clusterView struct {
	api.ClusterStatus
	Copies *api.RunningCopies // nil if they are not counted yet
	Others []string           // addresses of this page on other nodes, in case this node stops

	Problems      []string // why the cluster is not healthy, apart from its alarms
	Steps         []string // what to do about them
	BackupFailing bool
}

// NeedsAttention reports whether the page begins in red. An alarm counts even if the cluster is healthy in spite of it.
func (v clusterView) NeedsAttention() bool {
	return !v.Healthy && !v.Replicating || len(v.Alarms) > 0 || v.BackupFailing
}

func (u *UI) cluster(r request) (*Page, error) {
	waitCtx, cancel := context.WithTimeout(r.Context(), max(copiesTime, u.nodesTime))
	defer cancel()
	copies := u.lastCopies.request(r.Context(), u.api.Copies)
	st, err := u.api.Cluster(r.Context())
	if err != nil {
		return nil, err
	}
	v := clusterView{ClusterStatus: st, Problems: problemsBesideAlarms(st), BackupFailing: newBackupView(st).Failing}
	var down []api.NodeStatus
	for _, n := range st.Nodes {
		if !n.Running() {
			down = append(down, n)
		} else if n.ID != st.AnsweredBy {
			v.Others = append(v.Others, scheme(r.Request)+"://"+n.HTTPAddr+clusterPath)
		}
	}
	// The count includes a node that does not answer until gossip calls it dead. If the count fails, the rest of the page is still of use.
	if c, _ := copies(waitCtx); c != nil && c.Away == len(down) {
		v.Copies = c
	}
	if len(v.Problems) > 0 {
		v.Steps = nextSteps(st, down)
	}
	tables := []*Table{nodeTable(st), alarmTable(st)}
	if r.exporting() { // scripts may use the address from before the table moved to the Settings page
		tables = append(tables, upstreamTable(st.Upstreams))
	}
	return &Page{Title: "Cluster", Template: "cluster", Content: v, Tables: tables, Scripts: []string{"cluster.js"}}, nil
}

// problemsBesideAlarms returns the reasons why the cluster is not healthy, except for those that quote an alarm.
func problemsBesideAlarms(st api.ClusterStatus) []string {
	if st.Replicating {
		return nil
	}
	var quotes []string
	for _, a := range st.Alarms {
		quotes = append(quotes, fmt.Sprintf("alarm %s on %s: %s", a.Code, nodeName(st, a.Node), a.Text))
	}
	return slices.DeleteFunc(slices.Clone(st.Reasons), func(reason string) bool { return slices.Contains(quotes, reason) })
}

// nextSteps returns the first steps of docs/operations.md for a cluster that is not healthy.
func nextSteps(st api.ClusterStatus, down []api.NodeStatus) (steps []string) {
	if st.Leader == "" && len(down) > 0 {
		var names []string
		for _, n := range down {
			names = append(names, n.Name)
		}
		return []string{
			"Start " + strings.Join(names, " or ") + ". Pushes resume as soon as a majority of the voters is running. Nothing is lost as long as the disks are intact.",
			"If the nodes are already running, `symkeep cluster check` shows which nodes cannot reach each other.",
			"If most disks are permanently lost, `symkeep cluster recover --help` explains how to continue with the remaining nodes.",
		}
	}
	for _, n := range down {
		if n.Maintenance > 0 {
			steps = append(steps, fmt.Sprintf("When the work on %[1]s is done, start it and run `symkeep cluster maintenance off %[1]s`.", n.Name))
			continue
		}
		steps = append(steps, fmt.Sprintf("Start %s, or restart it if its process hangs.", n.Name),
			fmt.Sprintf("If the repair takes longer, run `symkeep cluster maintenance on %s --for 4h`.", n.Name),
			fmt.Sprintf("If it will not come back, `symkeep cluster remove %s` shows what removing it would do.", n.Name))
	}
	switch {
	case len(steps) > 0:
		return steps
	case st.Under > 0 && !st.Paused:
		return []string{"Missing replicas are re-created automatically. If this message persists, run `symkeep cluster check` for advice."}
	}
	return []string{"Run `symkeep cluster check` for advice."}
}

// scheme returns http or https, depending on how the visitor connected.
func scheme(r *http.Request) string {
	if r.TLS != nil {
		return "https"
	}
	return "http"
}

func nodeTable(st api.ClusterStatus) *Table {
	t := &Table{ID: "nodes", Caption: "Nodes", Columns: []string{"Node", "State", "Role", "Zone", "Version", "Disk used", "Free", "Copies", "To repair", "Address"},
		Minor: []string{"Zone", "Version", "Copies", "To repair", "Address"}}
	for _, n := range st.Nodes {
		role := n.Role
		if n.ID == st.Leader {
			role = "leader"
		}
		disk := Cell{Text: fmt.Sprintf("%.0f%%", 100*n.Disk.Share), Data: fmt.Sprintf("%.4f", n.Disk.Share), Number: true}
		if n.Disk.Level != "ok" {
			disk.Mark, disk.Note = "warn", n.Disk.Level
		}
		numbers := []Cell{disk, bytesCell(n.Disk.Avail), number(int(n.Holds)), number(n.Missing)}
		if n.Disk == (api.DiskStatus{}) { // the node did not answer
			numbers = slices.Repeat([]Cell{unknownNumber}, len(numbers))
		}
		t.Rows = append(t.Rows, slices.Concat([]Cell{text(n.Name), nodeState(n), text(role), text(n.Zone), text(n.Version)}, numbers, []Cell{text(n.HTTPAddr)}))
	}
	return t
}

func nodeState(n api.NodeStatus) Cell {
	c := Cell{Text: n.State, Mark: "warn"}
	switch {
	case n.State == "alive":
		c.Mark = "good"
	case n.State == "dead" && n.Maintenance == 0:
		c.Mark = "bad"
	}
	var notes []string
	if n.State == "suspect" {
		notes = append(notes, "not responding")
	}
	if !n.Running() && n.LastContact >= 0 {
		notes = append(notes, "last seen "+render.Duration(time.Duration(n.LastContact)*time.Millisecond)+" ago")
	}
	c.Note = strings.Join(notes, ", ")
	if n.Maintenance > 0 {
		c.Note = "maintenance"
	}
	if n.Drain != nil {
		c.Note = fmt.Sprintf("%s left to copy", render.Size(n.Drain.Bytes))
	}
	return c
}

func alarmTable(st api.ClusterStatus) *Table {
	t := &Table{ID: "alarms", Caption: "Alarms", Columns: []string{"Node", "Code", "Since", "Text"}}
	for _, a := range slices.Backward(st.Alarms) {
		t.Rows = append(t.Rows, []Cell{text(nodeName(st, a.Node)), {Text: string(a.Code), Mark: "bad"}, stamp(a.At), {Text: alarmMessage(st, a.Text), Data: a.Text, Prose: true}})
	}
	return t
}

// alarmMessage returns the text of an alarm as sentences. Its remedy gets a line of its own if the status has its parts.
func alarmMessage(st api.ClusterStatus, text string) string {
	if st.Bucket != nil {
		text = twoLines(st.Bucket.Advisories.Of(text))
	}
	return sentence(text)
}

// nodeName returns the name of a member, or the id of a node that was removed.
func nodeName(st api.ClusterStatus, id catalog.NodeID) string {
	if i := slices.IndexFunc(st.Nodes, func(n api.NodeStatus) bool { return n.ID == id }); i >= 0 {
		return st.Nodes[i].Name
	}
	return string(id)
}

// clearAlarms clears the alarms that the page has shown, but none that were raised since. Each is a field with its node and its code.
func (u *UI) clearAlarms(r request) (outcome, error) {
	o := outcome{Next: clusterPath}
	shown := r.Form["alarm"]
	if len(shown) == 0 {
		return o, badInput("There are no alarms to clear.")
	}
	for _, alarm := range shown {
		node, code, _ := strings.Cut(alarm, " ")
		if err := u.api.ClearAlarms(r.Context(), api.AlarmRequest{Node: node, Code: catalog.AlarmCode(code)}); err != nil {
			return o, err
		}
	}
	o.Text = "Cleared " + render.Count(len(shown), "alarm") + ". An alarm is raised again if the problem persists."
	return o, nil
}

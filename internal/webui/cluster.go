package webui

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/audit"
	"symkeep/internal/catalog"
	"symkeep/internal/report"
)

// A clusterView is the content of the page about the cluster.
type clusterView struct {
	api.ClusterStatus
	Mail     api.ClusterMail
	Settings []setting
	Others   []string // addresses of this page on other nodes, in case this node stops
}

// A setting is a setting of the cluster, with the command that changes it.
type setting struct{ Name, Value, Command string }

func (u *UI) cluster(r request) (*Page, error) {
	st, err := u.api.Cluster(r.Context())
	if err != nil {
		return nil, err
	}
	mail, err := u.api.Mail(r.Context())
	if err != nil {
		return nil, err
	}
	v := clusterView{ClusterStatus: st, Mail: mail, Settings: settings(st, mail)}
	for _, n := range st.Nodes {
		if n.ID != st.AnsweredBy && n.State == "alive" {
			v.Others = append(v.Others, scheme(r.Request)+"://"+n.HTTPAddr+"/ui/cluster")
		}
	}
	tables := []*Table{nodeTable(st), alarmTable(st.Alarms)}
	if r.who.Role.Includes(catalog.RoleOperator) {
		log, err := u.auditTable(r)
		if err != nil {
			return nil, err
		}
		tables = append(tables, log)
	}
	return &Page{Title: "Cluster", Template: "cluster", Content: v, Tables: tables}, nil
}

// auditTable lists the latest changes, and who made them.
func (u *UI) auditTable(r request) (*Table, error) {
	limit := 20
	if r.exporting() {
		limit = api.MaxAudit
	}
	page, err := u.api.Audit(r.Context(), limit)
	if err != nil {
		return nil, err
	}
	t := &Table{ID: "audit", Caption: "Latest changes and refused requests", Columns: []string{"Time", "Who", "Action", "Object", "Outcome", "Node"},
		Empty: "There are no changes or refused requests."}
	for _, e := range page.Entries {
		outcome := Cell{Text: string(e.Outcome), Mark: "quiet", Note: e.Error}
		if e.Outcome != audit.Done {
			outcome.Mark = "warn"
		}
		object := text(e.Object)
		if id, err := catalog.ParsePackageID(e.Object); err == nil {
			object = object.withLink(packagePath(id))
		}
		t.Rows = append(t.Rows, []Cell{stamp(e.Time), text(e.Origin.String()), text(e.Action), object, outcome, text(e.Node)})
	}
	return t, nil
}

// scheme returns http or https, depending on how the visitor connected.
func scheme(r *http.Request) string {
	if r.TLS != nil {
		return "https"
	}
	return "http"
}

func nodeTable(st api.ClusterStatus) *Table {
	t := &Table{ID: "nodes", Caption: "Nodes", Columns: []string{"Node", "State", "Role", "Zone", "Version", "Disk used", "Free", "Copies", "To repair", "Address"}}
	for _, n := range st.Nodes {
		role := n.Role
		if n.ID == st.Leader {
			role = "leader"
		}
		disk := Cell{Text: fmt.Sprintf("%.0f %%", 100*n.Disk.Share), Data: fmt.Sprintf("%.4f", n.Disk.Share), Number: true}
		if n.Disk.Level != "ok" {
			disk.Mark, disk.Note = "warn", n.Disk.Level
		}
		if n.Disk == (api.DiskStatus{}) { // the node did not answer
			disk = Cell{}
		}
		t.Rows = append(t.Rows, []Cell{
			text(n.Name), nodeState(n), text(role), text(n.Zone), text(n.Version), disk, bytesCell(n.Disk.Avail),
			number(int(n.Holds)), number(n.Missing), text(n.HTTPAddr),
		})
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
	if n.Maintenance > 0 {
		c.Note = "maintenance"
	}
	if n.Drain != nil {
		c.Note = fmt.Sprintf("%s left to copy", report.Size(n.Drain.Bytes))
	}
	return c
}

func alarmTable(alarms []catalog.Alarm) *Table {
	t := &Table{ID: "alarms", Caption: "Alarms", Columns: []string{"Since", "Code", "Text"}, Empty: "There are no alarms."}
	for _, a := range slices.Backward(alarms) {
		t.Rows = append(t.Rows, []Cell{stamp(a.At), {Text: string(a.Code), Mark: "bad"}, text(a.Text)})
	}
	return t
}

func settings(st api.ClusterStatus, mail api.ClusterMail) []setting {
	return []setting{
		{"Copies of each file", report.Number(st.Replicas), "symkeep cluster layout apply --replicas N"},
		{"Mail about verdicts and alarms", cmp.Or(strings.Join(mail.To, ", "), "not set"), "symkeep cluster mail set --to ADDRESS"},
		{"Access to the API", cmp.Or(st.Access.API, api.AccessOpen), "symkeep cluster access --api token"},
		{"Access of debuggers", cmp.Or(st.Access.Debuggers, api.AccessOpen), "symkeep cluster access --debuggers token"},
		{"Address in mails", cmp.Or(mail.URL, "not set"), "symkeep cluster url set URL"},
		{"Feature level", report.Number(st.Feature), "symkeep cluster feature raise"},
	}
}

// clearAlarms clears all alarms.
func (u *UI) clearAlarms(r request) (string, error) {
	return "/ui/cluster", u.api.ClearAlarms(r.Context(), api.AlarmRequest{})
}

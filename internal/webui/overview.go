package webui

import (
	"context"
	"fmt"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/report"
)

// An overviewView is the content of the first page.
type overviewView struct {
	Partial  bool               // some data is still missing
	Cluster  *api.ClusterStatus // nil if the other nodes have not answered in time
	Disk     string
	Verdicts Chart
	Storage  storageChart
	Misses   Chart
	Missing  int    // number of symbols that debuggers requested and no package has
	Counted  string // age of verdicts and storage; empty if they are up to date
}

// nodesTime is how long the first page waits for answers of other nodes.
const nodesTime = 100 * time.Millisecond

func (u *UI) overview(r request) (*Page, error) {
	waitCtx, cancel := context.WithTimeout(r.Context(), u.nodesTime)
	defer cancel()
	cluster := u.lastCluster.request(r.Context(), u.api.Cluster)
	missing := u.lastMissing.request(r.Context(), func(ctx context.Context) (api.MissingSymbols, error) {
		return u.api.Missing(ctx, api.MissingQuery{Limit: 1})
	})
	sums, err := u.api.Statistics(r.Context())
	if err != nil {
		return nil, err
	}
	latest, err := u.packageTable(r, api.PackagesQuery{Limit: 10})
	if err != nil {
		return nil, err
	}
	var v overviewView
	if v.Cluster, err = cluster(waitCtx); err != nil {
		return nil, err
	}
	if v.Cluster != nil {
		v.Disk = diskUse(v.Cluster.Nodes)
	}
	m, err := missing(waitCtx)
	if err != nil {
		return nil, err
	}
	if m != nil {
		v.Misses, v.Missing = missesChart(m.Days), m.Total
	}
	v.Partial = v.Cluster == nil || m == nil || sums.At.IsZero()
	latest.ID, latest.Caption, latest.Next, latest.Empty = "latest", "Latest packages", "", "Nobody has pushed a package yet."
	if sums.At.IsZero() {
		v.Counted = "The packages are being counted."
	} else if age := time.Since(sums.At); age > time.Minute {
		v.Counted = fmt.Sprintf("Verdicts and storage were counted %s ago.", report.Count(int(age.Minutes()), "minute"))
	}
	v.Verdicts, v.Storage = verdictChart(sums.Days), newStorageChart(sums)
	return &Page{Title: "Overview", Template: "overview", Tables: []*Table{latest, v.Storage.Table}, Content: v}, nil
}

// diskUse describes the fullest disk, because the node with this disk is the first to refuse uploads.
func diskUse(nodes []api.NodeStatus) string {
	var fullest api.NodeStatus
	for _, n := range nodes {
		if n.Disk.Share >= fullest.Disk.Share && n.Disk != (api.DiskStatus{}) {
			fullest = n
		}
	}
	if fullest.Name == "" {
		return ""
	}
	return fmt.Sprintf("the fullest disk is on %s, with %.0f %% used and %s free", fullest.Name, 100*fullest.Disk.Share, report.Size(fullest.Disk.Avail))
}

func verdictChart(days []api.DayVerdicts) Chart {
	c := Chart{Caption: "Verdicts", Series: []string{"good", "failed", "stuck"}}
	for _, d := range days {
		c.Days = append(c.Days, Day{d.Day, []int{d.Good, d.Failed, d.Stuck}})
	}
	return c
}

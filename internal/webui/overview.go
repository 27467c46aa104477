package webui

import (
	"context"
	"fmt"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/render"
)

// An overviewView is the content of the first page.
type overviewView struct {
	Attention attention
	Checking  bool               // an answer for Attention has not arrived yet
	Cluster   *api.ClusterStatus // nil if the other nodes have not answered in time
	Disk      string
	Start     *builds // how to push; nil if there are packages
	Verdicts  Chart
	Downloads Chart
	DiskChart *diskChart // nil if the other nodes have not responded in time
	Missing   int        // number of symbols that debuggers requested and no package has
	Counted   string     // age of verdicts and storage; empty if they are up to date
}

// IsClusterWell reports whether the Cluster page begins in green.
func (v overviewView) IsClusterWell() bool {
	cluster := clusterView{ClusterStatus: *v.Cluster, BackupFailing: v.Attention.Backup.Failing}
	return cluster.Healthy && !cluster.NeedsAttention()
}

// nodesTime is how long the first page waits for answers of other nodes.
const nodesTime = 100 * time.Millisecond

// refreshNodesTime replaces nodesTime when the page updates itself, because nobody is waiting then.
const refreshNodesTime = 5 * time.Second

// Seconds between the updates of a live page.
const (
	liveBusy    = 3 // its content is about to change
	liveSettled = 30
)

// overviewProducts is the number of products whose storage the first page shows.
const overviewProducts = 8

func (u *UI) overview(r request) (*Page, error) {
	wait := u.nodesTime
	if fromScript(r.Request) {
		wait = max(wait, refreshNodesTime)
	}
	if r.exporting() { // a file cannot fill in the rest later
		wait = time.Minute
	}
	waitCtx, cancel := context.WithTimeout(r.Context(), wait)
	defer cancel()
	cluster := u.lastCluster.request(r.Context(), u.api.Cluster)
	failures := u.lastFailures.request(r.Context(), u.api.UnfixedFailures)
	usage := u.lastUsage.request(r.Context(), u.api.Usage)
	history := u.lastHistory.request(r.Context(), u.api.History)
	tags := u.lastTags.request(r.Context(), u.api.RetentionTags)
	missing := u.lastMissing.request(r.Context(), func(ctx context.Context) (api.MissingSymbols, error) {
		return u.api.Missing(ctx, api.MissingQuery{Limit: attentionRows + 1})
	})
	sums, err := u.api.Statistics(r.Context())
	if err != nil {
		return nil, err
	}
	latest := newPackageTable("latest", "Latest packages")
	if _, err := u.listPackages(r, latest, api.PackagesQuery{Limit: 10}); err != nil {
		return nil, err
	}
	v := overviewView{Verdicts: verdictChart(sums.Days), Counted: counted(sums.At)}
	if !latest.hasItems() {
		s, err := u.server(r.Request)
		if err != nil {
			return nil, err
		}
		v.Start = new(s.builds())
	}
	if v.Cluster, err = cluster(waitCtx); err != nil {
		return nil, err
	}
	if v.Cluster != nil {
		v.Disk = diskUse(v.Cluster.Nodes)
		v.Attention.addCluster(*v.Cluster)
	}
	m, err := missing(waitCtx)
	if err != nil {
		return nil, err
	}
	if m != nil {
		v.Missing = m.Total
		v.Attention.addMisses(*m)
	}
	v.Checking = v.Cluster == nil || m == nil
	switch f, err := failures(waitCtx); {
	case err != nil:
		v.Attention.addUnknown("the failed packages", err)
	case f == nil:
		v.Checking = true
	default:
		v.Attention.addBuilds(*f)
	}
	switch t, err := tags(waitCtx); {
	case err != nil:
		v.Attention.addUnknown("the packages that retention keeps", err)
	case t == nil:
		v.Checking = true
	case t.Kept != nil:
		v.Attention.Kept = sentence(render.KeptNotice(*t.Kept))
	}
	if mail, err := u.api.Mail(r.Context()); err != nil {
		v.Attention.addUnknown("the alarm recipients", err)
	} else {
		v.Attention.NoRecipient = len(mail.To) == 0 && !mail.HasAlarmRule
	}
	use, err := usage(waitCtx)
	if err != nil {
		return nil, err
	}
	h, err := history(waitCtx)
	if err != nil {
		return nil, err
	}
	if h != nil {
		v.Downloads = downloadsChart(*h, time.Now())
		v.DiskChart = newDiskChart(*h, time.Now())
	}
	stillLoading := v.Checking || use == nil || h == nil || sums.At.IsZero()
	mayBeCached := !fromScript(r.Request)
	live := liveSettled
	if stillLoading || mayBeCached || v.Attention.Backup.Restore != nil || v.Start != nil {
		live = liveBusy
	}
	var products []api.UsagePart
	if use != nil {
		products = use.Products
	}
	storage := productTable("storage", "Storage by product", products)
	if err := storage.showPage(r, overviewProducts); err != nil {
		return nil, err
	}
	return &Page{Title: "Overview", Template: "overview", Live: live, Tables: []*Table{latest, storage}, Content: v}, nil
}

// counted describes the age of numbers that the node counts in the background. It is empty if they are up to date.
func counted(at time.Time) string {
	switch age := time.Since(at); {
	case at.IsZero():
		return "Package statistics are still being calculated."
	case age > time.Minute:
		return "Package statistics were updated " + relative(age) + "."
	}
	return ""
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
	return fmt.Sprintf("the fullest disk is on %s, with %.0f%% used and %s free", fullest.Name, 100*fullest.Disk.Share, render.Size(fullest.Disk.Avail))
}

func verdictChart(days []api.DayVerdicts) Chart {
	c := Chart{Caption: "Verdicts", Series: []string{"good", "failed", "stuck"}}
	for _, d := range days {
		c.Days = append(c.Days, Day{d.Day, []int{d.Good, d.Failed, d.Stuck}})
	}
	return c
}

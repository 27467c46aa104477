package cluster

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/internal/sys/sleep"
	"symkeep/internal/upstream"
	"symkeep/ops"
)

func statusCommand(env ops.Env) *cobra.Command {
	var r remote
	var watch bool
	every := 2 * time.Second
	c := &cobra.Command{
		Use:   "status",
		Short: "show the health of the cluster and its nodes",
		Long: "Show the cluster's nodes, active alarms, and any drains or maintenance in progress. The last line\n" +
			"reports whether the cluster is healthy and how many node failures it can tolerate. The exit\n" +
			"status is 1 if it is not healthy.\n\n" +
			"Columns:\n" +
			"  LAG      log entries that the node has not applied yet\n" +
			"  SEEN     time since the last contact with the node\n" +
			"  MISSING  blobs that the node should store but does not have yet\n" +
			"  QUEUE    blobs waiting to be copied, compared or deleted",
		Example: "  symkeep cluster status\n" +
			"  symkeep cluster status --server http://a:8480,http://b:8480 --watch\n" +
			"  symkeep cluster status --json | jq .healthy",
		Args: ops.Args(0, 0, ""),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if every < 100*time.Millisecond {
				return ops.Usage("invalid --every %s: expected 100ms or more", every)
			}
			if watch {
				return r.watch(cmd.Context(), env, every)
			}
			v, err := r.cluster(cmd.Context())
			if err != nil {
				return err
			}
			err = r.printer(env).Print(v.ClusterStatus, func(w io.Writer) error { return writeStatus(w, v) })
			if err == nil && !v.Healthy {
				return &ops.ExitError{Code: ops.ExitFailure}
			}
			return err
		},
	}
	r.flags(c.Flags())
	c.Flags().BoolVar(&watch, "watch", false, "refresh the status until interrupted, then exit with status 0")
	c.Flags().DurationVar(&every, "every", every, "refresh interval for --watch")
	return c
}

// watch prints the state at regular intervals until ctx ends. It also prints temporary errors, and continues.
func (r *remote) watch(ctx context.Context, env ops.Env, every time.Duration) error {
	if _, err := r.Dial(); err != nil {
		return err
	}
	for {
		v, err := r.cluster(ctx)
		switch {
		case ctx.Err() != nil:
			return nil
		case err != nil && !ops.IsTemporary(err):
			return err
		case err != nil:
			env.PrintError(render.Stamp(env.Now())+" ", err)
		default:
			err := r.printer(env).Print(v.ClusterStatus, func(w io.Writer) error {
				fmt.Fprintln(w, render.Stamp(env.Now()))
				if err := writeStatus(w, v); err != nil {
					return err
				}
				_, err := fmt.Fprintln(w)
				return err
			})
			if err != nil {
				return err
			}
		}
		if !sleep.For(ctx, every) {
			return nil
		}
	}
}

// writeStatus prints the summary last, because a terminal shows the end of a long text.
func writeStatus(w io.Writer, v view) error {
	if v.ClusterID == "" {
		return render.Wrap(w, "", fmt.Sprintf("not healthy: no cluster at %s: %s", v.from, strings.Join(v.Reasons, "; ")))
	}
	if v.Partial {
		return render.Wrap(w, "", summary(v.ClusterStatus))
	}
	rows := [][]string{{"NAME", "ROLE", "STATE", "LEADS", "ZONE", "VERSION", "LAG", "SEEN", "DISK", "MISSING", "QUEUE"}}
	for _, n := range v.Nodes {
		rows = append(rows, statusRow(n, n.ID == v.Leader))
	}
	if err := render.Table(w, rows, "QUEUE", "ZONE", "VERSION", "LAG"); err != nil {
		return err
	}
	var lines strings.Builder
	b := render.Like(w, &lines, 0)
	for _, n := range v.Nodes {
		writeUnderWay(b, n)
		writeShares(b, n)
	}
	writeAlarms(b, v)
	fmt.Fprintln(b)
	render.Wrap(b, "", fmt.Sprintf("cluster %s, term %d, commit %d, feature level %d; seen from %s", v.ClusterID, v.Term, v.Commit, v.Feature, v.from))
	short := fmt.Sprintf("%d of them under-replicated", v.Under)
	if v.Lost > 0 {
		short += fmt.Sprintf(" and %d without a replica on a running node", v.Lost)
	}
	render.Wrap(b, "", fmt.Sprintf("%s, %s; layout %d, %s; %s waiting",
		render.Count(v.Blobs, "blob"), short, v.Layout, render.Replicas(v.Replicas, len(v.Nodes)), render.Count(v.MailQueue, "notification")))
	render.Wrap(b, "", accessText(v.Access))
	if v.Bucket != nil {
		place := v.Bucket.URL
		if v.Bucket.SameDisk {
			place += ", which is not safe, because it is on the same disk as the data"
		}
		render.Wrap(b, "backup: ", v.Bucket.BackupText()+"; location "+place)
	}
	writeUpstreams(b, v.Upstreams)
	for _, text := range unusual(v.ClusterStatus) {
		render.Wrap(b, "", text)
	}
	fmt.Fprintln(b, render.CleanLine(summary(v.ClusterStatus)+backupWarning(v.ClusterStatus)))
	_, err := io.WriteString(w, lines.String())
	return err
}

// statusRow returns the row of a node in the table. If the node is away, its last values are outdated, so the row does not
// show them.
func statusRow(n api.NodeStatus, leads bool) []string {
	lag, seen, disk, missing, queue := "-", "never", "-", "-", "-"
	switch {
	case n.LastContact >= 1000:
		seen = spanMS(n.LastContact) + " ago"
	case n.LastContact >= 0:
		seen = "now"
	}
	if n.AppliedIndex > 0 || n.Running() {
		lag, missing, queue = strconv.FormatUint(n.Lag, 10), strconv.Itoa(n.Missing), strconv.Itoa(n.Queue)
		if n.MissBytes > 0 {
			missing += ", " + render.Size(n.MissBytes)
		}
	}
	if n.Disk.Level != "" {
		disk = fmt.Sprintf("%.0f%% %s", n.Disk.Share*100, n.Disk.Level)
	}
	leader := "-"
	if leads {
		leader = "yes"
	}
	return []string{n.Name, n.Role, n.State, leader, render.Short(render.OrDash(n.Zone), 12), render.Short(render.OrDash(n.Version), 24), lag, seen, disk, missing, queue}
}

// writeUnderWay prints the drain, the maintenance and the problems of a node.
func writeUnderWay(w io.Writer, n api.NodeStatus) {
	if n.Drain != nil {
		render.Wrap(w, "", drainText(n.Name, *n.Drain))
	}
	if n.Maintenance > 0 {
		render.Wrap(w, "", fmt.Sprintf("%s is in maintenance for another %s: its replicas will not be rebuilt elsewhere until then", n.Name, spanMS(n.Maintenance)))
	}
	if n.Running() && !n.Synced {
		render.Wrap(w, "", fmt.Sprintf("%s is still receiving its replicas, so it does not add to the cluster's fault tolerance yet", n.Name))
	}
	if n.Quarantined > 0 {
		render.Wrap(w, "", fmt.Sprintf("%s has %s in quarantine: see `symkeep cluster repl status`", n.Name, render.Count(n.Quarantined, "corrupt replica")))
	}
	if skew := max(n.Clock, -n.Clock); skew >= 2000 {
		render.Wrap(w, "", fmt.Sprintf("the clock of %s is off by %s", n.Name, spanMS(n.Clock)))
	}
}

// writeUpstreams prints the state of all upstreams in one line, and then each problem.
func writeUpstreams(w io.Writer, all []upstream.State) {
	var states []string
	for _, s := range all {
		states = append(states, s.Name+" "+string(s.Health))
	}
	if states != nil {
		render.Wrap(w, "upstreams: ", strings.Join(states, ", "))
	}
	for _, s := range all {
		if problem := render.UpstreamProblem(s); problem != "" {
			render.Wrap(w, "", problem)
		}
	}
}

// unusual returns the lines of a status that are printed only if something differs from normal operation.
func unusual(st api.ClusterStatus) (lines []string) {
	if st.Moving > 0 {
		lines = append(lines, fmt.Sprintf("nodes are still moving replicas from %s", render.Count(st.Moving, "earlier layout")))
	}
	if st.Paused {
		lines = append(lines, "repair is paused: run `symkeep cluster repl resume` to continue")
	}
	if text := linksText(st.Nodes); text != "" {
		lines = append(lines, text)
	}
	if st.Frozen > 0 {
		lines = append(lines, fmt.Sprintf("garbage collection is paused for another %s", spanMS(st.Frozen)))
	}
	if st.RetentionPaused {
		lines = append(lines, render.RetentionPause(st.InvalidPinTags))
	}
	return lines
}

// summary says in one line whether the cluster is healthy, and how many failures it tolerates.
func summary(st api.ClusterStatus) string {
	failures := "tolerates " + render.Count(st.Tolerates, "failure")
	if st.Healthy {
		return "healthy: " + failures
	}
	why := "no reason given"
	if len(st.Reasons) > 0 {
		why = strings.Join(st.Reasons, "; ")
	}
	return "not healthy: " + why + "; " + failures
}

// backupWarning returns an addition to the summary if the cluster has accepted pushes that it does not back up.
func backupWarning(st api.ClusterStatus) string {
	if st.Bucket == nil {
		return ""
	}
	unsaved := slices.ContainsFunc(st.Alarms, func(a catalog.Alarm) bool { return a.Code == catalog.AlarmNotBackingUp })
	if stopped := st.Bucket.NotBackingUp; stopped != nil { // the alarm follows a few seconds later
		unsaved = stopped.UnsavedPushes
	}
	if !unsaved {
		return ""
	}
	return "; " + api.NotBackingUpPrefix + "the latest pushes are not backed up, see `symkeep bucket status`"
}

func spanMS(ms int64) string { return render.Duration(time.Duration(ms) * time.Millisecond) }

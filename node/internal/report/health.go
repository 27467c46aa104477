package report

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/node/internal/cluster/membership"
)

// computeHealth computes how many members may fail, and the reasons why the cluster is not healthy. It does not count the
// votes and copies of a node that is not running, or that has not completed its first copy of the blobs. deleted is the
// number of lost blobs that only deleted packages have. These blobs need no copy.
//
// A draining member makes the cluster unhealthy while blobs need its copies. When the drain is finished, the cluster is
// healthy again, because scripts wait for that before they remove the member.
func (r *Reporter) computeHealth(st *api.ClusterStatus, roles map[catalog.NodeID]string, deleted int) {
	voters, readyVoters, unready, eligible := 0, 0, 0, 0
	for _, role := range roles { // includes servers that are not in the member table, because they can vote, too
		if role == "voter" {
			voters++
		}
	}
	var reasons []string
	add := func(format string, args ...any) { reasons = append(reasons, fmt.Sprintf(format, args...)) }
	if advice := r.cfg.Membership.RecoveryAdvice(); advice != "" {
		add("%s", advice)
	}
	missing := 0
	for _, s := range st.Nodes {
		alive := s.Running()
		missing += s.Missing
		for _, text := range problemsOf(s) {
			add("%s", text)
		}
		if roles[s.ID] == "" {
			add("node %s is not receiving the Raft log yet", s.Name)
		}
		switch ready := alive && s.Synced; {
		case !ready:
			unready++
		case s.Role == "voter":
			readyVoters++
		}
		if s.Role == "voter" || alive {
			eligible++
		}
	}
	leads := func(s api.NodeStatus) bool { return s.ID == st.Leader }
	switch {
	case st.Leader == "":
		add("there is no leader: packages cannot be pushed")
	case !slices.ContainsFunc(st.Nodes, leads):
		add("the leader %s is not in the member table", st.Leader)
	}
	if err := r.cfg.Founding.Incomplete(); err != nil {
		add("%s", errmsg.Line(err))
	}
	store := storageOf(st.Nodes, st.Replicas)
	if text := store.shortage(); text != "" && st.Leader != "" {
		add("%s", text)
	}
	if want := membership.TargetVoters(eligible); voters < want && voters > 0 {
		add("the cluster has %d of %d voters, because a node is still catching up", voters, want)
	}
	want := r.cfg.Membership.CopiesWithout()
	under, most := r.fsm.UnderReplicated(want, deleted)
	switch st.Under = most; { // use the higher number, because an operator who reads zero may stop the next node
	case most > under:
		add("up to %d of %d blobs have fewer than %d replicas: a node was removed, and replicas are being recounted", most, st.Blobs, want)
	case under > 0:
		add("%d of %d blobs have fewer than %d replicas", under, st.Blobs, want)
	}
	if st.Lost > 0 {
		add("%d of %d blobs have no replica on a running node: `symkeep package list --lost` lists the affected packages", st.Lost, st.Blobs)
	}
	if b := st.Bucket; b != nil && b.OnlyCopies > 0 && len(b.Problems) > 0 {
		add("%d blobs are stored only in the backup location, which has a problem: see `symkeep bucket status`", b.OnlyCopies)
	}
	if behind := r.behindLayout(); st.Moving > 0 && len(behind) > 0 {
		add("replicas are being moved: layout %d is not complete yet on %s", st.Layout, strings.Join(behind, ", "))
	}
	if st.Paused && (missing > 0 || under > 0) {
		add("repair is paused, but replicas are missing: run `symkeep cluster repl resume`")
	}
	for _, a := range st.Alarms {
		if api.MakesUnhealthy(a.Code) {
			add("alarm %s on %s: %s", a.Code, r.members.NameOf(a.Node), a.Text)
		}
	}
	st.Tolerates = max(0, min(readyVoters-(voters/2+1), store.spare()))
	if fewest, ok := r.fsm.MinHolders(deleted); ok { // the nodes that do not count may have some of these copies
		st.Tolerates = max(0, min(st.Tolerates, fewest-1-unready))
	}
	st.Reasons, st.Healthy = reasons, len(reasons) == 0
}

// behindLayout returns the names of members that may still lack copies which the present layout assigns to them.
func (r *Reporter) behindLayout() (names []string) {
	version := r.fsm.Layout().Version
	for _, m := range r.members.All() {
		if !m.Draining && m.LayoutSynced < version {
			names = append(names, m.Name)
		}
	}
	return names
}

// problemsOf lists the problems of one member.
func problemsOf(s api.NodeStatus) (out []string) {
	add := func(format string, args ...any) { out = append(out, fmt.Sprintf(format, args...)) }
	alive := s.Running()
	planned := time.Duration(s.Maintenance) * time.Millisecond
	switch {
	case !alive && planned > 0:
		add("node %s is %s as planned: in maintenance for another %s", s.Name, s.State, planned.Round(time.Second))
	case !alive:
		add("node %s is %s", s.Name, s.State)
	case !s.Synced:
		add("node %s has not completed its initial sync: %d blobs missing", s.Name, s.Missing)
	case s.Missing > 0:
		add("node %s is missing %d of its assigned blobs (%d bytes)", s.Name, s.Missing, s.MissBytes)
	case s.Comparing:
		add("node %s has just started and is still checking for missing blobs", s.Name)
	}
	if s.Drain != nil && !s.Drain.Finished {
		add("node %s is draining: %d blobs would have too few replicas without it", s.Name, s.Drain.Needed)
	}
	if s.Disk.Level == "no-ingest" || s.Disk.Level == "read-only" {
		add("node %s %s: its disk is %s", s.Name, diskOutage(s.Disk), fullness(s.Disk))
	}
	return out
}

// diskOutage says what a node with a full disk no longer does.
func diskOutage(d api.DiskStatus) string {
	if d.Exhausted {
		return "rejects pushes and has no space for symbolication or upstream files"
	}
	return "rejects pushes"
}

// fullness describes how full a disk is, and how much of it is reserved for uploads.
func fullness(d api.DiskStatus) string {
	used := d.Share
	if all := d.Used + d.Avail; all > 0 {
		used = float64(d.Used) / float64(all)
	}
	text := fmt.Sprintf("%.0f%% full", 100*used)
	if promised := d.Share - used; promised >= 0.01 {
		text += fmt.Sprintf(", and %.0f%% is reserved for uploads in progress", 100*promised)
	}
	return text
}

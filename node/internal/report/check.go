package report

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/peerapi"
	"symkeep/internal/render"
	"symkeep/internal/store/blobstore"
	"symkeep/internal/sys/fault"
	"symkeep/node/internal/cluster/leader"
)

// Limits above which a check reports a warning or an error.
const (
	syncWarn   = 100 * time.Millisecond
	syncError  = time.Second
	weightsFar = 8 // times the lightest member's weight
	lagWarn    = 10_000
	mailLate   = 15 * time.Minute
)

// CheckCluster looks for problems of the cluster, including problems that have no effect yet. It makes every member check
// its connections to the other members.
func (r *Reporter) CheckCluster(ctx context.Context) (api.CheckReport, error) {
	c := r.leader.Raft()
	if c == nil {
		if refusal := r.cfg.Membership.Refused(); refusal != nil {
			return api.CheckReport{}, errmsg.Errorf(catalog.ErrUnavailable, "this node has not joined its cluster: %v", refusal)
		}
		return api.CheckReport{}, leader.ErrNoCluster
	}
	if err := r.leader.Excluded(); err != nil { // a removed node would report that all other members are down
		return api.CheckReport{}, err
	}
	st, err := r.ClusterStatus(ctx)
	if err != nil {
		return api.CheckReport{}, err
	}
	views := r.askMembers(ctx)
	in := inspection{
		status: st, views: views, checks: r.askChecks(ctx, views), self: r.self,
		settings: r.fsm.Settings(), layout: r.fsm.Layout(), now: fault.Now(), founding: r.cfg.Founding.Incomplete(),
		recovery: r.cfg.Membership.RecoveryAdvice(),
	}
	lost, err := r.lostBlobs(ctx)
	if err != nil {
		return api.CheckReport{}, err
	}
	in.cannotNotify = r.Notifier.Missing()
	in.fewest, in.anyBlob = r.fsm.MinHolders(lost.Deleted)
	if in.mail, err = r.fsm.Notices(catalog.NoticePending, 1); err != nil {
		return api.CheckReport{}, err
	}
	if in.tokens, err = r.fsm.Tokens(); err != nil {
		return api.CheckReport{}, err
	}
	if in.rules, err = r.fsm.JobRules(); err != nil {
		return api.CheckReport{}, err
	}
	if in.largeReleases, err = r.cfg.Releases.LargeReleases(ctx); err != nil {
		return api.CheckReport{}, err
	}
	if in.retention, err = r.inspectRetention(ctx); err != nil {
		return api.CheckReport{}, err
	}
	return in.report(), nil
}

// An inspection has the input of all checks. The checks ask no other node.
type inspection struct {
	status   api.ClusterStatus
	views    []memberView
	checks   map[catalog.NodeID]memberCheck
	self     catalog.NodeID
	settings catalog.Settings
	layout   catalog.Layout
	fewest   int // copies of the blob with the fewest copies
	anyBlob  bool
	mail     []catalog.Notice // the oldest notification that is not sent yet, if there is one
	tokens   []catalog.Token
	rules    map[string]catalog.JobRule
	now      time.Time

	retention retentionFacts

	cannotNotify  string   // see Config
	founding      error    // see Config
	largeReleases []string // see Config
	recovery      string   // the advice if the majority is lost for good
}

// A checklist collects the results of one check.
type checklist struct {
	check   string
	results []api.CheckResult
}

func (l *checklist) add(level, node, do, found string, args ...any) {
	l.results = append(l.results, api.CheckResult{Check: l.check, Node: node, Level: level, Found: fmt.Sprintf(found, args...), Do: do})
}

// report runs every check. A check that finds no problem returns one result that describes what it has checked,
// or none if it could not finish.
func (in *inspection) report() api.CheckReport {
	out := api.CheckReport{OK: true, Checks: []api.CheckResult{}}
	for _, c := range []struct {
		name string
		run  func(*checklist) (fine string)
	}{
		{"members", in.members}, {"quorum", in.quorum}, {"storage", in.storage}, {"clock", in.clocks}, {"fsync", in.syncs}, {"ports", in.ports}, {"join", in.joinAddresses},
		{"versions", in.versions}, {"disk", in.disks}, {"layout", in.layouts}, {"copies", in.copies},
		{"catalog", in.catalogs}, {"mail", in.mails}, {"alarms", in.alarms}, {"tokens", in.tokensInUse}, {"backup", in.backup},
		{"releases", in.releases}, {"retention", in.retentionRules},
	} {
		l := checklist{check: c.name}
		if fine := c.run(&l); len(l.results) == 0 && fine != "" {
			l.add(api.CheckOK, "", "", "%s", fine)
		}
		out.Checks = append(out.Checks, l.results...)
	}
	for _, r := range out.Checks {
		out.OK = out.OK && r.Level == api.CheckOK
	}
	return out
}

func (in *inspection) members(l *checklist) string {
	in.emptiedMembers(l)
	if in.founding != nil {
		const do = "check the other nodes' logs, --advertise and the firewall; if you want fewer nodes, restart them with a lower --bootstrap-expect"
		l.add(api.CheckError, "", do, "%v", in.founding)
	}
	for i, v := range in.views {
		s := in.status.Nodes[min(i, len(in.status.Nodes)-1)]
		if v.emptied {
			continue
		}
		if v.answered {
			if s.Lag > lagWarn {
				l.add(api.CheckWarning, v.member.Name, "check the node's disk and network", "%d log entries behind the leader", s.Lag)
			}
			continue
		}
		if planned := time.Duration(s.Maintenance) * time.Millisecond; planned > 0 {
			l.add(api.CheckWarning, v.member.Name, "start it before the maintenance window ends", "%s, in maintenance for another %s", v.state, planned.Round(time.Second))
			continue
		}
		do := "start it, or check the network if it is already running; if it is permanently lost, run `symkeep cluster remove " + v.member.Name + "`"
		if in.status.Leader == "" {
			do = "start it, or check the network if it is already running; if it is permanently lost, remove it once the cluster has a leader again"
		}
		if in.isReachable(v.member.ID) {
			do = "the node is running, so allow the other nodes to reach its peer port; see the ports check"
		}
		l.add(api.CheckError, v.member.Name, do, "%s and not responding", v.state)
	}
	return fmt.Sprintf("%d of %d nodes are responding", len(in.views), len(in.views))
}

// emptiedMembers reports the members whose disks were replaced. They come first, because the advice for the others may not help then.
func (in *inspection) emptiedMembers(l *checklist) {
	for _, v := range in.views {
		if !v.emptied {
			continue
		}
		do := "start the other voters, and the empty node then replaces the member; if a majority is permanently lost, see `symkeep cluster recover`"
		if in.status.Leader != "" {
			do = "mount its disk, or let the empty node replace the member: it needs --join and --name " + v.member.Name + ", and its log says what it is waiting for"
		}
		l.add(api.CheckError, v.member.Name, cmp.Or(in.recovery, do), "a node with an empty data directory is running in its place")
	}
}

// isReachable reports whether any member reaches a member at any of its ports.
func (in *inspection) isReachable(id catalog.NodeID) bool {
	for _, c := range in.checks {
		for _, port := range []string{peerapi.PortPeer, peerapi.PortGossipTCP, peerapi.PortGossipUDP} {
			if text, tried := c.Reaches[peerapi.ReachKey(port, id)]; tried && text == "" {
				return true
			}
		}
	}
	return false
}

// isSingleServer reports whether the cluster has one member. That is a supported setup, so its lack of redundancy is not a warning.
func (in *inspection) isSingleServer() bool { return len(in.status.Nodes) == 1 }

func (in *inspection) quorum(l *checklist) string {
	voters, alive := 0, 0
	zones, all := map[string]int{}, map[string]bool{}
	for _, s := range in.status.Nodes {
		all[s.Zone] = true
		if s.Role != "voter" {
			continue
		}
		voters++
		zones[s.Zone]++
		if s.Running() {
			alive++
		}
	}
	need := voters/2 + 1
	spare := alive - need
	switch {
	case spare < 0 || in.status.Leader == "":
		do := cmp.Or(in.recovery, "start the voters that are down; if a majority is permanently lost, see `symkeep cluster recover`")
		l.add(api.CheckError, "", do, "%d of %d voters are alive, but %d are needed: nothing can be pushed", alive, voters, need)
	case in.isSingleServer():
		return "this node runs standalone, so nothing is served while it is down"
	case voters == 1 && len(in.status.Nodes) < 3:
		l.add(api.CheckWarning, "", "add nodes until there are at least three", "1 voter: if it fails, nothing can be pushed")
	case spare == 0:
		l.add(api.CheckWarning, "", "before you stop any node, start the voters that are down or add more nodes", "%d of %d voters are alive, and %d are needed: if one more fails, nothing can be pushed", alive, voters, need)
	}
	if voters > 1 && voters%2 == 0 {
		l.add(api.CheckWarning, "", "add one more node", "%d voters tolerate no more failures than %d", voters, voters-1)
	}
	for _, zone := range slices.Sorted(maps.Keys(zones)) {
		if len(all) > 1 && voters > 1 && voters-zones[zone] < need {
			l.add(api.CheckWarning, "", "add nodes in other zones, then drain and remove some of the nodes in this zone", "%d of %d voters are in zone %q: if it fails, nothing can be pushed", zones[zone], voters, zone)
		}
	}
	after := voters - 1
	return fmt.Sprintf("%d voters, %d of which can fail safely; after removing one, %d of %d could fail", voters, spare, max(0, after-(after/2+1)), after)
}

func (in *inspection) storage(l *checklist) string {
	s := storage{need: catalog.WriteQuorum(in.settings.Replicas, len(in.views))}
	for _, v := range in.views {
		s.add(v.member.Name, v.state, v.status.Disk)
	}
	if text := s.shortage(); text != "" && in.status.Leader != "" {
		l.add(api.CheckError, "", s.advice(), "%s", text)
	}
	return fmt.Sprintf("%s can store pushed files, and a push needs %d", render.Count(len(s.can), "node"), s.need)
}

func (in *inspection) clocks(l *checklist) string {
	worst := time.Duration(0)
	for _, v := range in.views {
		if !v.answered || v.member.ID == in.self {
			continue
		}
		off := v.skew.Abs() - v.skewError
		worst = max(worst, off)
		do := "check time synchronization (NTP) on this node and on the node that ran the check"
		switch {
		case off > skewAlarm:
			l.add(api.CheckError, v.member.Name, do, "its clock differs by %s", v.skew.Round(time.Millisecond))
		case off > skewWarn:
			l.add(api.CheckWarning, v.member.Name, do, "its clock differs by %s", v.skew.Round(time.Millisecond))
		}
	}
	return fmt.Sprintf("clocks differ by less than %s", max(worst, 0).Truncate(skewWarn)+skewWarn)
}

func (in *inspection) syncs(l *checklist) string {
	worst := time.Duration(0)
	for _, v := range in.views {
		c, ok := in.checks[v.member.ID]
		if !ok || c.err != nil {
			continue
		}
		p99 := time.Duration(c.SyncMS) * time.Millisecond
		worst = max(worst, p99)
		do := "look for other load on the disk and for errors in the kernel log; move the data directory to its own disk"
		switch {
		case p99 > syncError:
			l.add(api.CheckError, v.member.Name, do, "the 99th percentile of fsync latency is %s", p99)
		case p99 > syncWarn:
			l.add(api.CheckWarning, v.member.Name, do, "the 99th percentile of fsync latency is %s", p99)
		}
	}
	return fmt.Sprintf("99%% of writes reach the disk within %s", max(worst, time.Millisecond))
}

func (in *inspection) ports(l *checklist) string {
	connections := 0
	for _, from := range in.views {
		c, ok := in.checks[from.member.ID]
		if !ok {
			continue
		}
		if c.err != nil {
			l.add(api.CheckError, from.member.Name, "check the node's log", "the node cannot check its connections: %v", c.err)
			continue
		}
		if c.LocalPorts != "" {
			l.add(api.CheckWarning, from.member.Name, "set --peer-addr and --gossip-addr to addresses that other nodes can reach", "%s", c.LocalPorts)
		}
		for _, to := range in.views {
			if to.emptied || !to.answered && !in.isReachable(to.member.ID) { // the check of members reports this node
				continue
			}
			for _, w := range []struct{ port, level, what string }{
				{peerapi.PortPeer, api.CheckError, "TCP peer port"}, {peerapi.PortGossipTCP, api.CheckError, "TCP gossip port"},
				{peerapi.PortGossipUDP, api.CheckWarning, "UDP gossip port"},
			} {
				text, tried := c.Reaches[peerapi.ReachKey(w.port, to.member.ID)]
				if !tried {
					continue
				}
				connections++
				if text != "" {
					l.add(w.level, from.member.Name, fmt.Sprintf("allow connections from %s to the %s of %s", from.member.Name, w.what, to.member.Name),
						"cannot reach the %s of %s: %s", w.what, to.member.Name, text)
				}
			}
		}
	}
	if in.isSingleServer() {
		return "there is no other node to reach"
	}
	if connections == 0 {
		return "no connections to check, because no other node is responding; if others are running, query them with --server"
	}
	return fmt.Sprintf("all responding nodes can reach each other, %d connections checked", connections)
}

func (in *inspection) versions(l *checklist) string {
	versions, levels := map[string][]string{}, map[int][]string{}
	for _, v := range in.views {
		if v.answered {
			versions[v.status.Version] = append(versions[v.status.Version], v.member.Name)
			levels[v.status.Feature] = append(levels[v.status.Feature], v.member.Name)
		}
	}
	if len(versions) > 1 {
		var parts []string
		for _, version := range slices.Sorted(maps.Keys(versions)) {
			parts = append(parts, fmt.Sprintf("%s on %s", version, strings.Join(versions[version], ", ")))
		}
		l.add(api.CheckWarning, "", "finish the upgrade: restart the older nodes with the new version, one at a time", "versions are mixed: %s", strings.Join(parts, "; "))
	}
	known := slices.Sorted(maps.Keys(levels))
	switch {
	case len(known) > 1:
		l.add(api.CheckWarning, "", "finish the upgrade, then run `symkeep cluster feature raise`", "the highest supported feature level on %s is %d, but other nodes support up to %d",
			strings.Join(levels[known[0]], ", "), known[0], known[len(known)-1])
	case len(known) == 1 && known[0] > in.status.Feature:
		l.add(api.CheckWarning, "", "run `symkeep cluster feature raise` when you are sure that you will not downgrade", "all nodes support feature level %d, but the cluster uses %d", known[0], in.status.Feature)
	}
	return fmt.Sprintf("all nodes run version %s at feature level %d", strings.Join(slices.Sorted(maps.Keys(versions)), ", "), in.status.Feature)
}

func (in *inspection) disks(l *checklist) string {
	fullest := 0.0
	for _, v := range in.views {
		if !v.answered {
			continue
		}
		d := v.status.Disk
		fullest = max(fullest, d.Share)
		do := in.diskAdvice()
		switch d.Level {
		case "", "ok":
		case "no-ingest", "read-only":
			l.add(api.CheckError, v.member.Name, do, "its disk is %s (%s free), so it %s", fullness(d), render.Size(d.Avail), diskOutage(d))
		default:
			l.add(api.CheckWarning, v.member.Name, do, "its disk is %s (%s free)", fullness(d), render.Size(d.Avail))
		}
	}
	return fmt.Sprintf("the fullest disk is %.0f%% full", 100*fullest)
}

// diskAdvice returns what to do about a full disk. A smaller weight helps only if there are more nodes than copies of a blob.
func (in *inspection) diskAdvice() string {
	if len(in.layout.Nodes) > in.settings.Replicas {
		return "add disk space, reduce the node's weight with `symkeep cluster layout plan`, or remove old builds with `symkeep package purge`"
	}
	return "add disk space or another node, or remove old builds with `symkeep package purge`"
}

// copyAdvice returns what to do about missing copies: wait, or free space if a disk is too full for them.
func (in *inspection) copyAdvice(nodes ...api.NodeStatus) string {
	var full []string
	for _, s := range nodes {
		if in.tooFull(s) {
			full = append(full, s.Name)
		}
	}
	if len(full) == 0 {
		return "wait for replication; `symkeep cluster repl status` shows the progress"
	}
	return fmt.Sprintf("waiting will not help, because the disk on %s is too full: %s", strings.Join(full, " and the disk on "), in.diskAdvice())
}

// tooFull reports whether a node lacks copies that do not fit on its disk. If blobs have too few copies, nodes may fill
// their disks further than usual.
func (in *inspection) tooFull(s api.NodeStatus) bool {
	d := s.Disk
	if s.Missing == 0 || d.Used+d.Avail == 0 {
		return false
	}
	use := blobstore.ForRepair
	if in.status.Under > 0 {
		use = blobstore.ForIngest
	}
	mark, level := use.Limit(blobstore.DefaultMarks())
	return blobstore.Level(d.Level).AtLeast(level) || float64(d.Used+s.MissBytes) > mark*float64(d.Used+d.Avail)
}

func (in *inspection) layouts(l *checklist) string {
	nodes := in.layout.Nodes
	if replicas := in.settings.Replicas; replicas > len(nodes) && !in.isSingleServer() {
		do := fmt.Sprintf("add more nodes, or lower the number of replicas with `symkeep cluster layout plan --replicas %d`", max(len(nodes), 1))
		l.add(api.CheckWarning, "", do, "each blob should have %d replicas, but only %s can store them", replicas, render.Count(len(nodes), "node"))
	}
	zones, named := map[string]bool{}, false
	lightest, heaviest := catalog.MaxWeight, 0
	for _, m := range nodes {
		zones[m.Zone], named = true, named || m.Zone != ""
		lightest, heaviest = min(lightest, m.Weight), max(heaviest, m.Weight)
	}
	if want := min(in.settings.Replicas, len(nodes)); named && len(zones) < want {
		l.add(api.CheckWarning, "", "add nodes in more zones", "nodes span only %d zones, so some of a blob's %d replicas share a zone", len(zones), want)
	}
	if len(nodes) > 1 && heaviest > weightsFar*lightest {
		l.add(api.CheckWarning, "", "check `symkeep cluster layout show`, because nodes with a large weight fill up first", "weights range from %d to %d", lightest, heaviest)
	}
	if in.status.Moving > 0 {
		var behind []string
		for _, v := range in.views {
			if !v.member.Draining && v.member.LayoutSynced < in.layout.Version {
				behind = append(behind, v.member.Name)
			}
		}
		l.add(api.CheckWarning, "", in.copyAdvice(in.status.Nodes...), "%d previous layouts remain in use until replication finishes on %s for layout %d", in.status.Moving, strings.Join(behind, ", "), in.layout.Version)
	}
	return fmt.Sprintf("%s on %s in %s, layout %d", render.Count(min(in.settings.Replicas, len(nodes)), "replica"), render.Count(len(nodes), "node"), render.Count(len(zones), "zone"), in.layout.Version)
}

func (in *inspection) copies(l *checklist) string {
	st := in.status
	if st.Paused {
		l.add(api.CheckWarning, "", "run `symkeep cluster repl resume`", "repair is paused, so lost replicas are not replaced")
	}
	if st.Frozen > 0 {
		l.add(api.CheckWarning, "", "before this period ends, check that the catalog lists all your packages", "unreferenced blobs are kept for another %s, because the catalog was restored", (time.Duration(st.Frozen) * time.Millisecond).Round(time.Second))
	}
	if st.RetentionPaused && len(st.InvalidPinTags) == 0 { // the retention check reports those
		l.add(api.CheckWarning, "", render.ResumeRetention, "%s", render.RetentionPaused)
	}
	wanted := min(in.settings.Replicas, len(in.layout.Nodes))
	switch {
	case st.Lost > 0:
		l.add(api.CheckError, "", "start the nodes that store them, or push the affected packages again (see `symkeep package list --lost`)", "%d of %d blobs have no replica on a running node", st.Lost, st.Blobs)
	case st.Bucket != nil && st.Bucket.OnlyCopies > st.Bucket.ColdBlobs:
		in.onlyInBackup(l)
	case in.anyBlob && in.fewest == 0:
		l.add(api.CheckError, "", "start the nodes that stored them, or push their packages again", "some blobs have no replicas")
	case in.anyBlob && in.fewest < 2 && wanted > 1:
		l.add(api.CheckError, "", "do not stop any node until they are replicated; "+in.copyAdvice(st.Nodes...), "some blobs have only one replica, and %d have fewer than %d replicas", st.Under, wanted)
	case st.Under > 0:
		l.add(api.CheckWarning, "", in.copyAdvice(st.Nodes...), "%d of %d blobs have fewer than %d replicas", st.Under, st.Blobs, wanted)
	}
	for _, s := range st.Nodes {
		if s.Missing > 0 {
			l.add(api.CheckWarning, s.Name, in.copyAdvice(s), "is missing %d of its assigned blobs (%d bytes)", s.Missing, s.MissBytes)
		}
		if s.Drain != nil && !s.Drain.Finished {
			l.add(api.CheckWarning, s.Name, "wait for the drain to finish before you remove it", "is draining: %d blobs would have too few replicas without it", s.Drain.Needed)
		}
		if s.Quarantined > 0 {
			l.add(api.CheckWarning, s.Name, "check the disk's SMART data and the kernel log", "%d corrupt replicas are in quarantine", s.Quarantined)
		}
	}
	if wanted < in.settings.Replicas {
		return fmt.Sprintf("%s with %s each, none missing", render.Count(st.Blobs, "blob"), render.Count(wanted, "replica"))
	}
	return fmt.Sprintf("%d blobs, all fully replicated", st.Blobs)
}

func (in *inspection) catalogs(l *checklist) string {
	var answers []peerapi.Status
	for _, v := range in.views {
		if v.answered {
			answers = append(answers, v.status)
		}
	}
	if text := differentRows(answers); text != "" {
		l.add(api.CheckError, "", "", "%s", text)
	}
	if len(answers) == 1 {
		return "there is no other catalog to compare with"
	}
	return fmt.Sprintf("no differences found between the catalogs of %d nodes", len(answers))
}

func (in *inspection) mails(l *checklist) string {
	targets := slices.Clone(in.settings.MailTo)
	for _, rule := range in.settings.NotifyRules {
		if rule.WantsAlarms() {
			targets = append(targets, "rule "+rule.Name)
		}
	}
	if len(targets) == 0 {
		l.add(api.CheckWarning, "", "start the nodes with --smtp-url, and run `symkeep cluster mail set --from SENDER --to ADDRESS`", "no one is notified about alarms")
	}
	if slices.ContainsFunc(in.status.Alarms, func(a catalog.Alarm) bool { return a.Code == catalog.AlarmNotifySetup }) {
		l.add(api.CheckWarning, "", "see the "+string(catalog.AlarmNotifySetup)+" alarm", "a node is not configured to send all notifications")
	} else if in.cannotNotify != "" { // the alarm follows some seconds after a change of the settings
		l.add(api.CheckWarning, "", in.cannotNotify, "a node is not configured to send all notifications")
	}
	for _, m := range in.mail {
		var late time.Duration
		if !m.At.IsZero() { // see catalog.NoticeCleared
			late = in.now.Sub(m.At)
		}
		if m.Error == "" && late < mailLate {
			continue
		}
		found := render.Count(in.status.MailQueue, "notification") + " queued"
		if !m.At.IsZero() {
			found += fmt.Sprintf(", the oldest for %s", late.Round(time.Second))
		}
		if m.Error != "" {
			found += ": " + m.Error
		}
		l.add(api.CheckWarning, "", "`symkeep notify queue` shows which notifications are queued, and why", "%s", found)
	}
	return fmt.Sprintf("%s queued; alarms go to %s", render.Count(in.status.MailQueue, "notification"), strings.Join(targets, ", "))
}

func (in *inspection) backup(l *checklist) string {
	if in.status.Bucket != nil {
		return in.bucket(l)
	}
	found, do := render.FolderBackup(in.status, in.now)
	if do != "" {
		l.add(api.CheckWarning, "", do, "%s", found)
	}
	return found
}

func (in *inspection) releases(l *checklist) string {
	for _, warning := range in.largeReleases {
		l.add(api.CheckWarning, "", "run `symkeep package unpin ID` for the builds that were not shipped", "%s", warning)
	}
	return fmt.Sprintf("no pinned release has more than %d packages", catalog.LargeRelease)
}

func (in *inspection) alarms(l *checklist) string {
	names := map[catalog.NodeID]string{}
	for _, v := range in.views {
		names[v.member.ID] = v.member.Name
	}
	for _, a := range in.status.Alarms {
		level, name, do := api.CheckWarning, names[a.Node], "fix the cause, then run `symkeep cluster alarms clear`"
		if api.MakesUnhealthy(a.Code) || a.Code == catalog.AlarmNotBackingUp || a.Code == catalog.AlarmRestoreIncomplete {
			level = api.CheckError
		}
		switch {
		case name == "":
			name = string(a.Node) // the node was removed, so only an operator can end its alarms
		case a.Code == catalog.AlarmClock || a.Code == catalog.AlarmNodeDead || a.Code == catalog.AlarmNodeUnreachable || a.Code.IsTemporary():
			do = "fix the cause; the alarm then clears automatically"
		}
		l.add(level, name, do, "%s: %s", a.Code, a.Text)
	}
	return "there are no alarms"
}

// differentRows returns a text that names two members whose catalogs differ, or an empty text if no difference is known.
func differentRows(answers []peerapi.Status) string {
	for i, a := range answers {
		for _, b := range answers[i+1:] {
			for _, d := range a.Contents {
				if other := b.RowDigest(d.Index); other != "" && other != d.Hash {
					return fmt.Sprintf("the catalogs of nodes %s and %s differ at log index %d: stop both, keep their data and compare them with the others", a.Name, b.Name, d.Index)
				}
			}
		}
	}
	return ""
}

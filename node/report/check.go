package report

import (
	"context"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"strings"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/peerapi"
	"symkeep/internal/render"
	"symkeep/internal/store/blobstore"
	"symkeep/internal/sys/fault"
	"symkeep/node/leader"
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
		return api.CheckReport{}, leader.ErrNoCluster
	}
	if err := r.cfg.Excluded(); err != nil { // a removed node would report that all other members are down
		return api.CheckReport{}, err
	}
	st, err := r.ClusterStatus(ctx)
	if err != nil {
		return api.CheckReport{}, err
	}
	views := r.askMembers(ctx)
	in := inspection{
		status: st, views: views, checks: r.askChecks(ctx, views), self: r.self,
		settings: r.fsm.Settings(), layout: r.fsm.Layout(), now: fault.Now(),
	}
	lost, err := r.lostBlobs(ctx)
	if err != nil {
		return api.CheckReport{}, err
	}
	if r.cfg.CannotNotify != nil {
		in.cannotNotify = r.cfg.CannotNotify()
	}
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

	cannotNotify string // see Config
}

// A checklist collects the results of one check.
type checklist struct {
	check   string
	results []api.CheckResult
}

func (l *checklist) add(level, node, do, found string, args ...any) {
	l.results = append(l.results, api.CheckResult{Check: l.check, Node: node, Level: level, Found: fmt.Sprintf(found, args...), Do: do})
}

// report runs every check. A check that finds no problem returns one result that describes what it has checked.
func (in *inspection) report() api.CheckReport {
	out := api.CheckReport{OK: true, Checks: []api.CheckResult{}}
	for _, c := range []struct {
		name string
		run  func(*checklist) (fine string)
	}{
		{"members", in.members}, {"quorum", in.quorum}, {"storage", in.storage}, {"clock", in.clocks}, {"fsync", in.syncs}, {"ports", in.ports},
		{"versions", in.versions}, {"disk", in.disks}, {"layout", in.layouts}, {"copies", in.copies},
		{"catalog", in.catalogs}, {"mail", in.mails}, {"alarms", in.alarms}, {"tokens", in.tokensInUse}, {"backup", in.backup},
	} {
		l := checklist{check: c.name}
		if fine := c.run(&l); len(l.results) == 0 {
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
	for i, v := range in.views {
		s := in.status.Nodes[min(i, len(in.status.Nodes)-1)]
		if v.answered {
			if s.Lag > lagWarn {
				l.add(api.CheckWarning, v.member.Name, "check the disk and the network of the node", "%d log entries behind the leader", s.Lag)
			}
			continue
		}
		if planned := time.Duration(s.Maintenance) * time.Millisecond; planned > 0 {
			l.add(api.CheckWarning, v.member.Name, "start it again before the maintenance ends", "%s, as planned for another %s", v.state, planned.Round(time.Second))
			continue
		}
		do := "start it, or repair the network if it runs; if it will not come back, run `symkeep cluster remove " + v.member.Name + "`"
		if in.status.Leader == "" {
			do = "start it, or repair the network if it runs; if it will not come back, remove it when the cluster has a leader again"
		}
		if in.isReachable(v.member.ID) {
			do = "it runs, so allow the other members to reach its peer port: see the check of ports"
		}
		l.add(api.CheckError, v.member.Name, do, "%s, and does not answer", v.state)
	}
	return fmt.Sprintf("%d of %d members answer", len(in.views), len(in.views))
}

// isReachable reports whether any member reaches a member at any of its ports.
func (in *inspection) isReachable(id catalog.NodeID) bool {
	for _, c := range in.checks {
		for _, port := range []string{portPeer, portGossipTCP, portGossipUDP} {
			if text, tried := c.Reaches[reachKey(port, id)]; tried && text == "" {
				return true
			}
		}
	}
	return false
}

// worksAlone reports whether the operator cannot add nodes, because clusters on Windows are not supported.
func (in *inspection) worksAlone() bool {
	return runtime.GOOS == "windows" && len(in.status.Nodes) == 1
}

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
		l.add(api.CheckError, "", "start the voters that are down; if a majority is lost for good, see `symkeep cluster recover`", "%d of %d voters are alive, %d are needed: nothing can be pushed", alive, voters, need)
	case in.worksAlone():
		return "a node on Windows works alone"
	case voters == 1 && len(in.status.Nodes) < 3:
		l.add(api.CheckWarning, "", "let more nodes join, so that there are at least three", "1 voter: if it fails, nothing can be pushed")
	case spare == 0:
		l.add(api.CheckWarning, "", "start the voters that are down, or let more nodes join, before you stop any node", "%d of %d voters are alive, %d are needed: if one more fails, nothing can be pushed", alive, voters, need)
	}
	if voters > 1 && voters%2 == 0 {
		l.add(api.CheckWarning, "", "let one more node join", "%d voters tolerate no more failures than %d", voters, voters-1)
	}
	for _, zone := range slices.Sorted(maps.Keys(zones)) {
		if len(all) > 1 && voters > 1 && voters-zones[zone] < need {
			l.add(api.CheckWarning, "", "let nodes of other zones join, then drain and remove some nodes of this zone", "%d of %d voters are in zone %q: if it fails, nothing can be pushed", zones[zone], voters, zone)
		}
	}
	after := voters - 1
	return fmt.Sprintf("%d voters, %d of them may fail; after one is removed, %d of %d may fail", voters, spare, max(0, after-(after/2+1)), after)
}

func (in *inspection) storage(l *checklist) string {
	s := storage{need: catalog.WriteQuorum(in.settings.Replicas, len(in.views))}
	for _, v := range in.views {
		s.add(v.member.Name, v.state, v.status.Disk)
	}
	if text := s.shortage(); text != "" && in.status.Leader != "" {
		l.add(api.CheckError, "", storageAdvice, "%s", text)
	}
	return fmt.Sprintf("%s can store pushed files, and a push needs %d", render.Count(len(s.can), "member"), s.need)
}

func (in *inspection) clocks(l *checklist) string {
	worst := time.Duration(0)
	for _, v := range in.views {
		if !v.answered || v.member.ID == in.self {
			continue
		}
		off := v.skew.Abs() - v.skewError
		worst = max(worst, off)
		do := "check the time service of this node and of the node that answered"
		switch {
		case off > skewAlarm:
			l.add(api.CheckError, v.member.Name, do, "its wall clock differs by %s", v.skew.Round(time.Millisecond))
		case off > skewWarn:
			l.add(api.CheckWarning, v.member.Name, do, "its wall clock differs by %s", v.skew.Round(time.Millisecond))
		}
	}
	return fmt.Sprintf("wall clocks differ by less than %s", max(worst, 0).Truncate(skewWarn)+skewWarn)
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
		do := "look for other load on the disk and for errors in the kernel's log; move the data directory to its own disk"
		switch {
		case p99 > syncError:
			l.add(api.CheckError, v.member.Name, do, "1 of 100 writes takes longer than %s to reach the disk", p99)
		case p99 > syncWarn:
			l.add(api.CheckWarning, v.member.Name, do, "1 of 100 writes takes longer than %s to reach the disk", p99)
		}
	}
	return fmt.Sprintf("99 of 100 writes reach the disk within %s", max(worst, time.Millisecond))
}

func (in *inspection) ports(l *checklist) string {
	connections := 0
	for _, from := range in.views {
		c, ok := in.checks[from.member.ID]
		if !ok {
			continue
		}
		if c.err != nil {
			l.add(api.CheckError, from.member.Name, "check the log of the node", "the node cannot check its connections: %v", c.err)
			continue
		}
		for _, to := range in.views {
			if !to.answered && !in.isReachable(to.member.ID) { // the check of members reports this node
				continue
			}
			for _, w := range []struct{ port, level, what string }{
				{portPeer, api.CheckError, "TCP peer port"}, {portGossipTCP, api.CheckError, "TCP gossip port"},
				{portGossipUDP, api.CheckWarning, "UDP gossip port"},
			} {
				text, tried := c.Reaches[reachKey(w.port, to.member.ID)]
				if !tried {
					continue
				}
				connections++
				if text != "" {
					l.add(w.level, from.member.Name, fmt.Sprintf("allow connections from %s to the %s of %s", from.member.Name, w.what, to.member.Name),
						"does not reach the %s of %s: %s", w.what, to.member.Name, text)
				}
			}
		}
	}
	if connections == 0 && len(in.views) > 1 {
		return "no connection to check, because only the member that was asked answers; if others run, ask them with --server"
	}
	return fmt.Sprintf("every member that answers reaches all others, %d connections checked", connections)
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
		l.add(api.CheckWarning, "", "finish the upgrade, then run `symkeep cluster feature raise`", "%s understand feature levels only up to %d, others up to %d",
			strings.Join(levels[known[0]], ", "), known[0], known[len(known)-1])
	case len(known) == 1 && known[0] > in.status.Feature:
		l.add(api.CheckWarning, "", "run `symkeep cluster feature raise` when you are sure that you will not downgrade", "all members understand feature level %d, but the cluster uses %d", known[0], in.status.Feature)
	}
	return fmt.Sprintf("all run version %s at feature level %d", strings.Join(slices.Sorted(maps.Keys(versions)), ", "), in.status.Feature)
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
			l.add(api.CheckError, v.member.Name, do, "its disk is %s, and %d bytes are left, so it %s", fullness(d), d.Avail, diskOutage(d))
		default:
			l.add(api.CheckWarning, v.member.Name, do, "its disk is %s, and %d bytes are left", fullness(d), d.Avail)
		}
	}
	return fmt.Sprintf("the fullest disk is %.0f%% full", 100*fullest)
}

// diskAdvice returns what to do about a full disk. A smaller weight helps only if there are more nodes than copies of a blob.
func (in *inspection) diskAdvice() string {
	if len(in.layout.Nodes) > in.settings.Replicas {
		return "give it more disk space, or a smaller weight with `symkeep cluster layout plan`"
	}
	return "give it more disk space, or let another node join"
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
		return "wait; `symkeep cluster repl status` shows the progress"
	}
	return fmt.Sprintf("waiting does not help, because the disk of %s is too full: %s", strings.Join(full, " and the disk of "), in.diskAdvice())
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
	if replicas := in.settings.Replicas; replicas > len(nodes) && !in.worksAlone() {
		l.add(api.CheckWarning, "", "let more nodes join, or lower the number of replicas with `symkeep cluster layout plan`", "each blob should have %d copies, but only %s can store copies", replicas, render.Count(len(nodes), "member"))
	}
	zones, named := map[string]bool{}, false
	lightest, heaviest := catalog.MaxWeight, 0
	for _, m := range nodes {
		zones[m.Zone], named = true, named || m.Zone != ""
		lightest, heaviest = min(lightest, m.Weight), max(heaviest, m.Weight)
	}
	if want := min(in.settings.Replicas, len(nodes)); named && len(zones) < want {
		l.add(api.CheckWarning, "", "let nodes of more zones join", "members are in %d zones, so some of the %d copies of a blob are in the same zone", len(zones), want)
	}
	if len(nodes) > 1 && heaviest > weightsFar*lightest {
		l.add(api.CheckWarning, "", "check `symkeep cluster layout show`, because members with a large weight fill up first", "weights go from %d to %d", lightest, heaviest)
	}
	if in.status.Moving > 0 {
		var behind []string
		for _, v := range in.views {
			if !v.member.Draining && v.member.LayoutSynced < in.layout.Version {
				behind = append(behind, v.member.Name)
			}
		}
		l.add(api.CheckWarning, "", in.copyAdvice(in.status.Nodes...), "%d former layouts are needed until %s have all copies of layout %d", in.status.Moving, strings.Join(behind, ", "), in.layout.Version)
	}
	return fmt.Sprintf("%s on %s in %s, layout %d", render.Count(min(in.settings.Replicas, len(nodes)), "copy"), render.Count(len(nodes), "member"), render.Count(len(zones), "zone"), in.layout.Version)
}

func (in *inspection) copies(l *checklist) string {
	st := in.status
	if st.Paused {
		l.add(api.CheckWarning, "", "run `symkeep cluster repl resume`", "repair is paused, so lost copies are not replaced")
	}
	if st.Frozen > 0 {
		l.add(api.CheckWarning, "", "check before this time ends that the catalog lists all packages", "blobs that no package needs are kept for another %s, because the catalog was restored", (time.Duration(st.Frozen) * time.Millisecond).Round(time.Second))
	}
	switch wanted := min(in.settings.Replicas, len(in.layout.Nodes)); {
	case st.Lost > 0:
		l.add(api.CheckError, "", "start the members that have them, or push the packages that `symkeep package list --lost` names again", "no running member has a copy of %d of %d blobs", st.Lost, st.Blobs)
	case st.Bucket != nil && st.Bucket.OnlyCopies > st.Bucket.ColdBlobs:
		l.add(api.CheckWarning, "", in.copyAdvice(st.Nodes...), "the nodes still have to fetch %d blobs from the bucket", st.Bucket.OnlyCopies-st.Bucket.ColdBlobs)
	case in.anyBlob && in.fewest == 0:
		l.add(api.CheckError, "", "start the members that had them, or push their packages again", "there are blobs without any copy")
	case in.anyBlob && in.fewest < 2 && wanted > 1:
		l.add(api.CheckError, "", "do not stop any node until they are copied; "+in.copyAdvice(st.Nodes...), "some blobs have only one copy, and %d have fewer than %d copies", st.Under, wanted)
	case st.Under > 0:
		l.add(api.CheckWarning, "", in.copyAdvice(st.Nodes...), "%d of %d blobs have fewer than %d copies", st.Under, st.Blobs, wanted)
	}
	for _, s := range st.Nodes {
		if s.Missing > 0 {
			l.add(api.CheckWarning, s.Name, in.copyAdvice(s), "lacks %d blobs that it should have, %d bytes", s.Missing, s.MissBytes)
		}
		if s.Drain != nil && !s.Drain.Finished {
			l.add(api.CheckWarning, s.Name, "wait before you remove it", "is draining: %d blobs would have too few copies without it", s.Drain.Needed)
		}
		if s.Quarantined > 0 {
			l.add(api.CheckWarning, s.Name, "check the SMART data of the disk and the kernel's log", "%d damaged copies are in quarantine", s.Quarantined)
		}
	}
	return fmt.Sprintf("%d blobs, all with enough copies", st.Blobs)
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
	return fmt.Sprintf("the catalogs of %d members agree as far as they can be compared", len(answers))
}

func (in *inspection) mails(l *checklist) string {
	targets := slices.Clone(in.settings.MailTo)
	for _, rule := range in.settings.NotifyRules {
		if rule.WantsAlarms() {
			targets = append(targets, "rule "+rule.Name)
		}
	}
	if len(targets) == 0 {
		l.add(api.CheckWarning, "", "start the nodes with --smtp-url, and run `symkeep cluster mail set --from SENDER --to ADDRESS`", "nobody gets mail about alarms")
	}
	if slices.ContainsFunc(in.status.Alarms, func(a catalog.Alarm) bool { return a.Code == catalog.AlarmNotifySetup }) {
		l.add(api.CheckWarning, "", "see the alarm "+string(catalog.AlarmNotifySetup), "a node cannot send all notifications")
	} else if in.cannotNotify != "" { // the alarm follows some seconds after a change of the settings
		l.add(api.CheckWarning, "", in.cannotNotify, "a node cannot send all notifications")
	}
	for _, m := range in.mail {
		var late time.Duration
		if !m.At.IsZero() { // see catalog.NoticeCleared
			late = in.now.Sub(m.At)
		}
		if m.Error == "" && late < mailLate {
			continue
		}
		found := fmt.Sprintf("%d mails wait", in.status.MailQueue)
		if !m.At.IsZero() {
			found += fmt.Sprintf(", the oldest for %s", late.Round(time.Second))
		}
		if m.Error != "" {
			found += ": " + m.Error
		}
		l.add(api.CheckWarning, "", "`symkeep notify queue` shows which mails wait, and why", "%s", found)
	}
	return fmt.Sprintf("%d mails wait; alarms go to %s", in.status.MailQueue, strings.Join(targets, ", "))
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

func (in *inspection) alarms(l *checklist) string {
	names := map[catalog.NodeID]string{}
	for _, v := range in.views {
		names[v.member.ID] = v.member.Name
	}
	for _, a := range in.status.Alarms {
		level, name, do := api.CheckWarning, names[a.Node], "fix the cause, then run `symkeep cluster alarms clear`"
		if makesUnhealthy(a.Code) || a.Code == catalog.AlarmNotBackingUp || a.Code == catalog.AlarmRestoreIncomplete {
			level = api.CheckError
		}
		switch {
		case name == "":
			name = string(a.Node) // the node was removed, so only an operator can end its alarms
		case a.Code == catalog.AlarmClock || a.Code == catalog.AlarmNodeDead || a.Code.IsTemporary():
			do = "fix the cause; the alarm then ends by itself"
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

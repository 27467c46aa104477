package report

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/peerapi"
	"symkeep/internal/render/remedy"
	"symkeep/node/internal/cluster/livepeers"
)

// maxNamedPeers limits the members that an alarm lists.
const maxNamedPeers = 5

// updateUnreachableAlarms raises and clears the alarms about members that run, but can't use the peer port. It runs on the leader.
func (r *Reporter) updateUnreachableAlarms(ctx context.Context) {
	outages, complete := r.members.Health().Outages(r.leader.Voters())
	for _, m := range r.members.All() {
		involves := func(o livepeers.Outage) bool { return o.Culprit == m.ID || o.To == m.ID }
		_, isDead := r.cfg.Alarms.Standing(m.ID, catalog.AlarmNodeDead)
		recovered := complete && r.members.Works(m.ID) && !slices.ContainsFunc(outages, involves)
		switch text := r.unreachableText(m, outages); {
		case isDead, r.members.PlannedAbsence(m) > 0, recovered:
			r.updateAlarm(ctx, m.ID, catalog.AlarmNodeUnreachable, "")
		case text != "":
			r.updateAlarm(ctx, m.ID, catalog.AlarmNodeUnreachable, text)
		}
	}
}

// unreachableText describes the lasting outages that a member causes. It is empty if there are none.
func (r *Reporter) unreachableText(m catalog.Member, outages []livepeers.Outage) string {
	var callers, targets []string
	for _, o := range outages {
		switch {
		case o.Culprit != m.ID || o.Lasted < deadAlarmAfter:
		case o.To == m.ID:
			callers = append(callers, r.members.NameOf(o.From))
		default:
			targets = append(targets, fmt.Sprintf("%s (%s)", r.members.NameOf(o.To), r.peerPortOf(o.To)))
		}
	}
	switch {
	case len(callers) > 0:
		return fmt.Sprintf("node %s is running, but %s cannot reach its peer port %s: check the firewall and the network, or restart the node if it hangs",
			m.Name, listSome(callers), r.peerPortOf(m.ID))
	case len(targets) > 0:
		return fmt.Sprintf("node %s is running, but cannot reach the peer port of %s: check the firewall and the network", m.Name, listSome(targets))
	}
	return ""
}

func (r *Reporter) peerPortOf(id catalog.NodeID) string {
	_, hostPort := peerapi.SplitAddr(r.members.PeerAddr(id))
	return hostPort
}

// listSome sorts the names, so that the text of an alarm stays the same.
func listSome(names []string) string {
	slices.Sort(names)
	if len(names) > maxNamedPeers {
		return strings.Join(names[:maxNamedPeers], ", ") + " and others"
	}
	return strings.Join(names, ", ")
}

// isolationError returns an error if clients should use another node, because this one can't fetch files from its peers. If no other
// node is known to do better, this one stays ready, and serves what it stores.
func (r *Reporter) isolationError() error {
	view := r.members.Health()
	if !view.Isolated(r.leader.Voters()) {
		return nil
	}
	other, exists := view.Substitute()
	if !exists {
		return nil
	}
	return errmsg.New(nil, remedy.Say("check the firewall and the network"),
		"this node cannot reach the peer ports of a majority of the voters, but %s can", other.Name)
}

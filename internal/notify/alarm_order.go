package notify

import (
	"context"
	"slices"
	"time"

	"symkeep/internal/catalog"
)

// Readers assume that the last message about an alarm shows its current state. Notices are sent in parallel and retried independently, so
// each message waits until its target has received the earlier ones about the same alarm. The order is derived from the outbox, so it
// survives a leader change.

// An alarmOrder contains the Seq of the next notice that each target must get about each alarm.
type alarmOrder map[alarmTarget]uint64

type alarmTarget struct {
	node   catalog.NodeID
	code   catalog.AlarmCode
	target string // as in catalog.Notice.Told
}

// readAlarmOrder scans the outbox for the oldest undelivered notice about each alarm, for each target.
func (d *dispatcher) readAlarmOrder(ctx context.Context) (alarmOrder, error) {
	unsent, err := d.Outbox.Unsent(ctx)
	if err != nil {
		return nil, err
	}
	order := alarmOrder{}
	for _, n := range slices.Backward(unsent) { // so that the oldest notice is recorded last
		if !isAboutAlarms(n) {
			continue
		}
		n.Told = slices.Concat(n.Told, d.told[n.Seq])
		j := job{notice: n}
		j.addAlarmDeliveries(d.settings)
		for _, part := range j.todo {
			for _, target := range part.remainingTargets(n) {
				for _, a := range alarmsOf(n) {
					order[alarmTarget{a.Node, a.Code, target}] = n.Seq
				}
			}
		}
	}
	return order, nil
}

// isNext reports whether a target has received all earlier notices about the alarms of n.
func (o alarmOrder) isNext(n catalog.Notice, target string) bool {
	for _, a := range alarmsOf(n) {
		next, waiting := o[alarmTarget{a.Node, a.Code, target}]
		if waiting && next < n.Seq {
			return false
		}
	}
	return true
}

// postponeOutOfOrder delays the deliveries of a job that would overtake an earlier notice. An email is sent as soon as it is next for
// any recipient, so that one full mailbox does not delay the others.
func (d *dispatcher) postponeOutOfOrder(j job, order alarmOrder) {
	n := j.notice
	isNext := func(target string) bool { return order.isNext(n, target) }
	waits := map[channel]time.Time{}
	for _, part := range j.todo {
		waits[part.channel] = d.waits[n.Seq][part.channel]
		if !slices.ContainsFunc(part.remainingTargets(n), isNext) {
			waits[part.channel] = time.Now().Add(d.cfg.Poll)
		}
	}
	d.waits[n.Seq] = waits
}

// remainingTargets returns the rule or the email addresses to which a delivery still has to send a notice.
func (part delivery) remainingTargets(n catalog.Notice) (targets []string) {
	if part.channel != channelMail {
		return []string{part.channel.target}
	}
	for _, r := range part.to {
		if !isHandled(n, r.addr) {
			targets = append(targets, r.addr)
		}
	}
	return targets
}

package report

import (
	"context"
	"fmt"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/sys/sleep"
)

// deadAlarmAfter is how long a member may be dead or unreachable without an alarm. A restart of its process takes less.
const deadAlarmAfter = 30 * time.Second

// RunDeadAlarms raises and clears the alarms about dead and unreachable members until ctx ends. It runs on the leader.
func (r *Reporter) RunDeadAlarms(ctx context.Context) error {
	for sleep.For(ctx, alarmPoll) {
		for _, m := range r.members.All() {
			text := r.deadAlarmText(m)
			if text == "" && !r.seenOrExcused(m) {
				continue // a former leader may have raised the alarm
			}
			r.updateAlarm(ctx, m.ID, catalog.AlarmNodeDead, text)
		}
		r.updateUnreachableAlarms(ctx)
	}
	return nil
}

// updateAlarm raises an alarm about a member, or clears it if the text is empty.
func (r *Reporter) updateAlarm(ctx context.Context, id catalog.NodeID, code catalog.AlarmCode, text string) {
	if err := r.cfg.Alarms.raiseAbout(ctx, id, code, text); err != nil && ctx.Err() == nil {
		r.cfg.Logger.Warn("cannot update an alarm", "alarm", string(code), "peer", string(id), "err", err)
	}
}

// deadAlarmText returns the text of the alarm about a member, or an empty text if this node knows no reason for the alarm.
func (r *Reporter) deadAlarmText(m catalog.Member) string {
	if r.members.DeadFor(m.ID) < deadAlarmAfter || r.members.PlannedAbsence(m) > 0 {
		return ""
	}
	return fmt.Sprintf("node %s is dead: start it, or remove it if it will not come back", m.Name)
}

// seenOrExcused reports whether a member is known to run, or is in maintenance.
func (r *Reporter) seenOrExcused(m catalog.Member) bool {
	_, seen := r.members.Gossip(m.ID)
	return m.ID == r.self || seen && r.members.Alive(m.ID) || r.members.PlannedAbsence(m) > 0
}

// deadAlarms returns the alarms about the dead members that did not answer. Without a leader, the catalog cannot have them.
func (r *Reporter) deadAlarms(views []memberView) (alarms []catalog.Alarm) {
	for _, v := range views {
		if text := r.deadAlarmText(v.member); text != "" && !v.answered {
			a := NewAlarm(v.member.ID, catalog.AlarmNodeDead, text)
			a.At = a.At.Add(deadAlarmAfter - r.members.DeadFor(v.member.ID))
			alarms = append(alarms, a)
		}
	}
	return alarms
}

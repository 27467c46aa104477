package report

import (
	"context"
	"fmt"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/sys/sleep"
)

// Limits for the difference between the wall clocks of a member and of the leader.
const (
	skewWarn  = time.Second
	skewAlarm = 30 * time.Second
	skewOver  = 20 * time.Second // an alarm ends below this

	clockEvery = time.Minute
)

// RunClocks regularly compares the wall clocks of the members with the clock of this node, which leads, until ctx ends.
func (r *Reporter) RunClocks(ctx context.Context) error {
	for sleep.For(ctx, clockEvery) {
		r.cfg.Alarms.updateClockAlarms(ctx, r.askMembers(ctx))
	}
	return nil
}

// updateClockAlarms raises and clears the alarms about wall clocks.
func (a *Alarms) updateClockAlarms(ctx context.Context, views []memberView) {
	for _, v := range views {
		if !v.answered {
			continue
		}
		var err error
		switch off := v.skew.Abs() - v.skewError; {
		case v.member.ID == a.Self, off < skewOver: // a former leader may have raised an alarm about this node
			err = a.raiseAbout(ctx, v.member.ID, catalog.AlarmClock, "")
		case off > skewAlarm:
			err = a.raiseAbout(ctx, v.member.ID, catalog.AlarmClock, fmt.Sprintf(
				"node %s: its clock differs by about %s from that of the leader %s; check time synchronization (NTP) on both nodes",
				v.member.Name, v.skew.Round(10*time.Second), a.Name))
		}
		if err != nil && ctx.Err() == nil {
			a.Logger.Warn("cannot update an alarm", "alarm", string(catalog.AlarmClock), "peer", string(v.member.ID), "err", err)
		}
	}
}

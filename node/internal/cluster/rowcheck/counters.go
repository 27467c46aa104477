package rowcheck

import (
	"context"
	"errors"

	"symkeep/internal/catalog"
	"symkeep/internal/sys/sleep"
	"symkeep/node/internal/datadir"
	"symkeep/raftfsm"
)

// RunCounterCheck compares the catalog's counters with its rows, once after each start. The node keeps running if they differ,
// because its lookups are still right. After a repair, it clears the alarm.
func (c *Check) RunCounterCheck(ctx context.Context) error {
	for c.cfg.Leader.ConfirmApplied(ctx) != nil { // a snapshot may still replace the catalog
		if !sleep.For(ctx, rowPollStart) {
			return nil
		}
	}
	switch err := c.cfg.Catalog.CheckCounters(ctx); {
	case errors.Is(err, raftfsm.ErrMiscounted):
		c.cfg.Alarms.Set(catalog.AlarmDiverged, datadir.CorruptionAlarm(c.cfg.DataDir, err))
	case err == nil:
		c.clearCounterAlarm(ctx)
	case ctx.Err() == nil:
		c.cfg.Logger.Warn("cannot check the catalog's counters", "node", c.cfg.Name, "err", err)
	}
	return nil
}

func (c *Check) clearCounterAlarm(ctx context.Context) {
	for {
		alarm, _ := c.cfg.Alarms.Standing(c.cfg.Identity.Node, catalog.AlarmDiverged)
		if !alarm.IsAboutCounters() || c.cfg.Alarms.Raise(ctx, catalog.AlarmDiverged, "") == nil || !sleep.For(ctx, rowPoll) {
			return
		}
	}
}

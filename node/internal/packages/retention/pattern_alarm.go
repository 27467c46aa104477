package retention

import (
	"context"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/internal/sys/sleep"
	"symkeep/raftfsm"
)

// A PatternAlarm raises an alarm while a stored tag pattern is invalid. It runs on the leader. All fields are required.
type PatternAlarm struct {
	Catalog  *raftfsm.FSM
	SetAlarm func(code catalog.AlarmCode, text string) // an empty text ends the alarm
}

// Run keeps the alarm up to date until ctx ends.
func (a PatternAlarm) Run(ctx context.Context) error {
	defer a.SetAlarm(catalog.AlarmPinTags, "")
	for sleep.For(ctx, time.Second) {
		text := ""
		if invalid := a.Catalog.Settings().InvalidPinTags(); len(invalid) > 0 {
			text = render.RetentionPause(invalid)
		}
		a.SetAlarm(catalog.AlarmPinTags, text)
	}
	return nil
}

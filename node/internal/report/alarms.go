package report

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"

	"golang.org/x/sync/errgroup"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/sys/durable"
	"symkeep/internal/sys/fault"
	"symkeep/internal/sys/sleep"
	"symkeep/node/internal/cluster"
	"symkeep/node/internal/datadir"
	"symkeep/raftfsm"
)

const (
	alarmPoll    = time.Second
	alarmTimeout = 5 * time.Second // to raise or clear an alarm
	maxAlarmText = 1500            // bytes
)

// An AlarmConfig has the parts of the node that Alarms need.
type AlarmConfig struct {
	Self    catalog.NodeID
	Name    string
	DataDir string
	Catalog *raftfsm.FSM
	Cluster cluster.Client
	Logger  *slog.Logger

	Complete func(context.Context) bool // reports whether this node has all copies that it should have, and no blob is lost
	Fail     func(error)                // stops the node because of an error
}

// Alarms record the present problems of this node, and update its alarms in the catalog. They are safe for concurrent use.
type Alarms struct {
	AlarmConfig
	damage *damageLog

	mu      sync.Mutex
	current map[catalog.AlarmCode]catalog.Alarm
}

// NewAlarms returns the Alarms of a node. Call Run.
func NewAlarms(cfg AlarmConfig) *Alarms {
	return &Alarms{AlarmConfig: cfg, damage: newDamageLog(), current: map[catalog.AlarmCode]catalog.Alarm{}}
}

// NewAlarm returns an alarm with a text that the catalog accepts: one line of limited length.
func NewAlarm(node catalog.NodeID, code catalog.AlarmCode, text string) catalog.Alarm {
	return catalog.Alarm{Node: node, Code: code, Text: standing(text), At: fault.Now().UTC()}
}

func standing(s string) string {
	s = strings.ReplaceAll(s, "\n", "; ")
	s = strings.ToValidUTF8(s[:min(len(s), maxAlarmText)], "")
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return ' '
		}
		return r
	}, s)
}

// Set records a problem of this node, or that the problem is over if the text is empty. Run updates the alarm in the
// catalog.
func (a *Alarms) Set(code catalog.AlarmCode, text string) {
	if !a.change(code, text) {
		return
	}
	if text == "" {
		a.Logger.Info("local alarm cleared", "node", a.Name, "alarm", string(code))
	} else {
		a.Logger.Error("alarm", "node", a.Name, "alarm", string(code), "err", text)
	}
}

// change updates current. It returns false if that makes no difference.
func (a *Alarms) change(code catalog.AlarmCode, text string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	old, stands := a.current[code]
	switch {
	case text == "":
		delete(a.current, code)
		return stands
	case stands && old.Text == text:
		return false
	}
	a.current[code] = catalog.Alarm{Node: a.Self, Code: code, Text: text, At: fault.Now().UTC()}
	return true
}

// Current returns the present problems of this node, sorted by code.
func (a *Alarms) Current() (alarms []catalog.Alarm) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, x := range a.current {
		alarms = append(alarms, x)
	}
	slices.SortFunc(alarms, func(x, y catalog.Alarm) int { return strings.Compare(string(x.Code), string(y.Code)) })
	return alarms
}

// Run updates the alarms in the catalog until ctx ends. It also ends temporary alarms that an earlier process has raised.
func (a *Alarms) Run(ctx context.Context) error {
	var work errgroup.Group
	work.Go(func() error { return a.runDamage(ctx) })
	work.Go(func() error { return a.runCurrent(ctx) })
	return work.Wait()
}

func (a *Alarms) runCurrent(ctx context.Context) error {
	for a.Cluster.ConfirmApplied(ctx) != nil { // until then, the alarms in the local catalog may be out of date
		if !sleep.For(ctx, alarmPoll) {
			return nil
		}
	}
	a.raiseSavedAlarm(ctx)
	raised := map[catalog.AlarmCode]string{}
	for _, code := range catalog.TemporaryAlarms {
		if _, stands := a.Standing(a.Self, code); stands || code != catalog.AlarmMemory { // this process may raise it before the first poll
			raised[code] = "unknown: of an earlier process"
		}
	}
	ends := alarmEnds{}
	for sleep.For(ctx, alarmPoll) {
		now := map[catalog.AlarmCode]string{}
		for _, x := range a.Current() {
			now[x.Code] = x.Text
		}
		for code, text := range now {
			ends.begin(code, time.Now())
			if raised[code] != text && a.Raise(ctx, code, text) == nil {
				raised[code] = text
			}
		}
		for code := range raised {
			if now[code] == "" && code.IsTemporary() && ends.due(code, time.Now()) && a.Raise(ctx, code, "") == nil {
				delete(raised, code)
			}
		}
	}
	return nil
}

// Raise raises an alarm about this node, or clears it if the text is empty. The alarm stands until it is cleared. The
// cluster sends a mail about each new alarm.
func (a *Alarms) Raise(ctx context.Context, code catalog.AlarmCode, text string) error {
	return a.raiseAbout(ctx, a.Self, code, text)
}

func (a *Alarms) raiseAbout(ctx context.Context, node catalog.NodeID, code catalog.AlarmCode, text string) error {
	ctx, cancel := context.WithTimeout(ctx, alarmTimeout)
	defer cancel()
	old, stands := a.Standing(node, code)
	next := NewAlarm(node, code, text)
	switch {
	case text == "" && !stands, stands && old.Text == next.Text:
		return nil
	case text == "":
		_, err := a.Cluster.Propose(ctx, raftfsm.ClearAlarm{Node: node, Code: code, At: time.Now().UTC()})
		if err == nil {
			a.Logger.Info("alarm cleared", "alarm", string(code), "peer", string(node))
		}
		return err
	}
	_, err := a.Cluster.Propose(ctx, raftfsm.RaiseAlarm{Alarm: next})
	if err == nil {
		a.Logger.Error("alarm raised", "alarm", string(code), "peer", string(node), "err", next.Text)
	}
	return err
}

// Standing returns the alarm about a node with a code, if there is one in the local catalog.
func (a *Alarms) Standing(node catalog.NodeID, code catalog.AlarmCode) (catalog.Alarm, bool) {
	alarms := a.Catalog.Alarms()
	i := slices.IndexFunc(alarms, func(x catalog.Alarm) bool { return x.Node == node && x.Code == code })
	if i < 0 {
		return catalog.Alarm{}, false
	}
	return alarms[i], true
}

// FailWith stops the node because of an error. The next process raises an alarm with this error, which stands until an
// operator clears it.
func (a *Alarms) FailWith(code catalog.AlarmCode, err error) {
	a.Set(code, errmsg.Line(err))
	if werr := durable.WriteFile(a.DataDir, datadir.AlarmFile, []byte(string(code)+" "+standing(errmsg.Line(err)))); werr != nil {
		a.Logger.Warn("cannot save the alarm for the next startup", "node", a.Name, "alarm", string(code), "err", werr)
	}
	a.Fail(err)
}

// raiseSavedAlarm raises the alarm in the file datadir.AlarmFile, and removes the file.
func (a *Alarms) raiseSavedAlarm(ctx context.Context) {
	path := filepath.Join(a.DataDir, datadir.AlarmFile)
	b, err := os.ReadFile(path)
	if err != nil {
		return
	}
	code, text, _ := strings.Cut(strings.TrimSpace(string(b)), " ")
	for text != "" {
		err := a.Raise(ctx, catalog.AlarmCode(code), text)
		if err == nil || errors.Is(err, catalog.ErrInvalid) { // a damaged file must not delay the other alarms
			break
		}
		if !sleep.For(ctx, alarmPoll) {
			return
		}
	}
	if err := os.Remove(path); err != nil {
		a.Logger.Warn("cannot remove the alarm saved by the previous process", "path", path, "err", err)
	}
}

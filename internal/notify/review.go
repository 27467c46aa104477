package notify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/sys/times"
)

const (
	maxGivenUp     = 32  // messages in one review
	shownLastError = 700 // bytes in an alarm
)

// review does everything that depends on time or on the whole queue. It runs at each Config.Poll.
func (d *dispatcher) review(ctx context.Context, now time.Time) error {
	d.prune()
	for _, state := range d.channels {
		d.classify(state.tasks, now)
	}
	d.giveUpExpired(ctx, now)
	d.Failing(d.failingText(now))
	return d.clearRefusals(ctx)
}

// classify updates task.overtaken and task.urgent.
func (d *dispatcher) classify(tasks []*task, now time.Time) {
	for _, t := range tasks {
		t.overtaken = len(t.series) > 0 && !slices.ContainsFunc(t.series, func(s series) bool { return d.newest[s] <= t.seq })
	}
	waiting := map[series]bool{}
	for t := range dueTrials(tasks, now) {
		for _, s := range t.series {
			waiting[s] = true
		}
	}
	for _, t := range tasks {
		t.urgent = !t.overtaken && t.failures > 0 && t.isIn(waiting)
	}
}

// outage returns the error that stops all messages on a channel, and when it began.
func (d *dispatcher) outage(c channel) (since time.Time, err error) {
	state := d.state(c)
	if state.err == nil && c.token != "" {
		state = d.state(c.shared())
	}
	return state.downSince, state.err
}

// giveUpExpired gives up the messages that are too old and still fail. Most of them have only waited, so it needs no request.
func (d *dispatcher) giveUpExpired(ctx context.Context, now time.Time) {
	count := 0
	for c, state := range d.channels {
		_, outage := d.outage(c)
		for _, t := range state.tasks {
			if now.Before(t.keptUntil) || count == maxGivenUp || t.isBlocked(d.busy) {
				continue
			}
			if cause := cmp.Or(outage, t.err, state.receivers[t.target].err); cause != nil {
				a := d.newAttempt([]*task{t}, now)
				a.expired = fmt.Errorf("given up after %s: %w", render.Count(int(d.cfg.KeepFor.Hours()/24), "day"), cause)
				d.run(ctx, a)
				count++
			}
		}
	}
}

// failingText returns the text of catalog.AlarmNotifyFailing, or "" if no receiver needs attention.
func (d *dispatcher) failingText(now time.Time) string {
	failing := map[destination]error{}
	for c, state := range d.channels {
		downSince, outage := d.outage(c)
		for _, t := range state.tasks {
			r := state.receivers[t.target]
			err, since := cmp.Or(outage, r.err), times.Later(t.queued, r.acceptedAt)
			if r.isFaultOf(t) {
				err, since = outage, downSince
			}
			if err != nil && failing[t.destination] == nil && (now.Sub(since) >= d.cfg.AlarmAfter || needsOperator(err)) {
				failing[t.destination] = err
			}
		}
	}
	byError := map[string][]string{}
	for to, err := range failing {
		if r, ok := errors.AsType[Refusal](err); ok { // the text names the receivers
			err = r.Err
		}
		text := render.Clip(errmsg.Line(err), shownLastError)
		byError[text] = append(byError[text], receiverName(d.settings, to))
	}
	var parts []string
	for text, names := range byError {
		slices.Sort(names)
		parts = append(parts, fmt.Sprintf("cannot deliver notifications to %s, so they are queued. Last error: %s", strings.Join(slices.Compact(names), ", "), text))
	}
	slices.Sort(parts)
	return strings.Join(parts, "; ")
}

// needsOperator reports whether waiting won't end an error.
func needsOperator(err error) bool {
	isRejectedRecipient := isPermanent(err) && !errors.Is(err, ErrDown)
	return isRejectedRecipient || isRefusedLogin(err) || errors.Is(err, errNoToken) || answerOf(err).Status == http.StatusUnauthorized
}

// receiverName returns a text such as "rule chat" or "qa@example.org (rule releases)".
func receiverName(s catalog.Settings, to destination) string {
	if to.channel != channelMail {
		return to.target
	}
	lists := listsWith(s, to.target)
	if len(lists) == 0 {
		return "authors and pushers"
	}
	return fmt.Sprintf("%s (%s)", to.target, strings.Join(lists, ", "))
}

// listsWith returns the places in the settings that contain an email address.
func listsWith(s catalog.Settings, addr string) (lists []string) {
	if slices.Contains(s.MailTo, addr) {
		lists = append(lists, "default recipient")
	}
	for _, r := range s.NotifyRules {
		if slices.Contains(r.To, addr) {
			lists = append(lists, ruleTarget(r))
		}
	}
	return lists
}

// refusalAlarm returns the alarm about a message that was given up for a target.
func refusalAlarm(target string) catalog.AlarmCode {
	if target == "" || strings.HasPrefix(target, ruleTarget(catalog.NotifyRule{})) {
		return AlarmNotifyRefused
	}
	return AlarmMailRefused
}

// clearRefusals clears the alarms about messages that were given up, once a retry has delivered them all.
func (d *dispatcher) clearRefusals(ctx context.Context) error {
	for _, code := range slices.Sorted(maps.Keys(d.retriedAt)) {
		isActive := slices.ContainsFunc(d.Outbox.Alarms(), func(a catalog.Alarm) bool { return a.Code == code })
		if isActive && d.isRetrying(code) {
			continue
		}
		if isActive {
			if err := d.clearUnlessGivenUp(ctx, code); err != nil {
				return err
			}
		}
		delete(d.retriedAt, code)
	}
	return nil
}

// isRetrying reports whether any message of the last retry is pending, or a running attempt could raise the alarm again.
func (d *dispatcher) isRetrying(code catalog.AlarmCode) bool {
	for _, state := range d.channels {
		for _, t := range state.tasks {
			if refusalAlarm(t.target) == code && (t.running || !t.queued.After(d.retriedAt[code])) {
				return true
			}
		}
	}
	return false
}

func (d *dispatcher) clearUnlessGivenUp(ctx context.Context, code catalog.AlarmCode) error {
	targets, err := d.Outbox.GivenUp(ctx)
	if err != nil {
		return err
	}
	for _, target := range targets {
		isAuthor := code == AlarmMailRefused && len(listsWith(d.settings, target)) == 0
		if refusalAlarm(target) == code && !isAuthor {
			return nil
		}
	}
	return d.Outbox.ClearAlarm(ctx, code)
}

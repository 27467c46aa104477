//go:build linux

package main

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/sys/sleep"
)

// A message is an email or a webhook request about a package.
type message struct {
	seq      uint64
	pkg      catalog.PackageID
	outcome  string
	outdated bool
}

var messageID = regexp.MustCompile(`^(\d+)\.([0-9A-Z]{26})@[0-9a-f-]{36}$`)

// parseMessage reports false for a message about an alarm. text begins with the title.
func parseMessage(id, text string) (message, bool) {
	parts := messageID.FindStringSubmatch(id)
	if parts == nil {
		return message{}, false
	}
	seq, err := strconv.ParseUint(parts[1], 10, 64)
	title, _, _ := strings.Cut(strings.TrimPrefix(text, "[symkeep] "), "\n")
	outcome, _, _ := strings.Cut(title, ":")
	return message{seq, catalog.PackageID(parts[2]), outcome, strings.Contains(title, "(outdated)")}, err == nil
}

// checkMail expects a true email and webhook request about every verdict, in order. limit is the longest pause between two of them.
func (a *audit) checkMail(ctx context.Context, b *mailbox, limit time.Duration) error {
	b.endInterruptions()
	if _, err := a.pool.at(a.anyURL()).RetryNotices(ctx, api.NotifyRetryRequest{}); err != nil {
		a.tally.say("notify retry: %v", err)
	}
	rows := map[catalog.PackageID]catalog.Package{}
	for _, row := range a.rows {
		rows[row.ID] = row
	}
	for name, read := range map[string]func() ([]message, error){"mails": b.read, "webhook": b.hook.read} {
		got, err := awaitMessages(ctx, rows, read, limit)
		if err != nil {
			return err
		}
		if lacking := unannounced(rows, got); len(lacking) > 0 {
			a.tally.late("audit: %s: no message about %d verdicts, for example for package %s", name, len(lacking), lacking[0])
		}
		problems, repeated := compareMessages(rows, got)
		for _, problem := range problems {
			a.tally.bug("%s: %s", name, problem)
		}
		a.tally.add(name, "of verdicts", len(got)-repeated)
		a.tally.add(name, "sent again", repeated)
		a.tally.add(name, "interruptions", b.interruptions[name])
	}
	return nil
}

func awaitMessages(ctx context.Context, rows map[catalog.PackageID]catalog.Package, read func() ([]message, error), limit time.Duration) ([]message, error) {
	count, deadline := 0, time.Now().Add(limit)
	for {
		got, err := read()
		if len(got) > count {
			count, deadline = len(got), time.Now().Add(limit)
		}
		if err != nil || len(unannounced(rows, got)) == 0 || time.Now().After(deadline) || !sleep.For(ctx, time.Second) {
			return got, err
		}
	}
}

// unannounced returns the packages whose verdict is not among the messages.
func unannounced(rows map[catalog.PackageID]catalog.Package, got []message) (lacking []catalog.PackageID) {
	seen := map[uint64]bool{}
	for _, m := range got {
		seen[m.seq] = true
	}
	for id, row := range rows {
		if row.VerdictIndex != 0 && !seen[row.VerdictIndex] {
			lacking = append(lacking, id)
		}
	}
	return lacking
}

// compareMessages checks each outcome, and the order of the first copies. A leader that was frozen may still deliver a duplicate late.
func compareMessages(rows map[catalog.PackageID]catalog.Package, got []message) (problems []string, repeated int) {
	seen, newest := map[uint64]bool{}, map[string]uint64{}
	for _, m := range got {
		isRepeated := seen[m.seq]
		if seen[m.seq] = true; isRepeated {
			repeated++
		}
		row, known := rows[m.pkg]
		if !known {
			continue
		}
		want := []string{"good", "fixed"}
		switch {
		case m.seq != row.VerdictIndex: // it was retried
			want = []string{"failed", "stuck"}
		case row.Errors > 0:
			want = []string{"failed"}
		}
		if !slices.Contains(want, m.outcome) {
			problems = append(problems, fmt.Sprintf("message %d about %s says %s, want one of %s", m.seq, m.pkg, m.outcome, want))
		}
		branch := row.Labels[catalog.LabelBranch]
		if !isRepeated && !m.outdated && m.seq < newest[branch] {
			problems = append(problems, fmt.Sprintf("message %d about %s arrived after message %d", m.seq, m.pkg, newest[branch]))
		}
		newest[branch] = max(newest[branch], m.seq)
	}
	return problems, repeated
}

package raftfsm_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/raftfsm"
)

// The old feature levels, named after what each has added.
const (
	levelSharedIDs     = 5
	levelAccess        = 6
	levelRules         = 7
	levelOwners        = 8
	levelUpstreams     = 9
	levelUpstreamHosts = 10
	levelBucket        = 11
	levelChain         = 13
	levelReaders       = 14
	levelReleases      = 15
	levelCompact       = 16
	levelPins          = 17
	levelFacts         = 18
	levelBuilds        = 19
)

// recordedFile has a line for each stage of each recording. It is never rewritten.
const recordedFile = "testdata/recorded.txt"

// TestRecordedLogs expects the rolling hashes and digests that the released versions compute from the same logs.
func TestRecordedLogs(t *testing.T) {
	t.Parallel()
	recorded, err := os.ReadFile(recordedFile)
	if err != nil {
		t.Fatal(err)
	}
	for level := raftfsm.MinFeature; level <= raftfsm.PreviousFeature; level++ {
		for _, s := range record(t, level).stages {
			line := fmt.Sprintf("\n%d %s %d %s\n", level, s.name, s.entries, s.state)
			if !strings.Contains(string(recorded), line) {
				t.Errorf("the log of level %d no longer replays as it was released. %s lacks the line%s", level, recordedFile, line)
				break
			}
		}
	}
}

// TestLegacyIsFenced expects that only a few files compare feature levels, and that each flag guards one branch of old levels.
func TestLegacyIsFenced(t *testing.T) {
	mayCompare := []string{"legacy.go", "legacy_raise.go", "level.go", "head.go", "backup/format.go"}
	comparison := regexp.MustCompile(`\.Feature(Level\(\))? ([<>]|[=!]=)|([<>]=?|[=!]=) [\w.]+\.Feature(Level)?\b`)
	var source strings.Builder
	for _, pattern := range []string{"*.go", "*/*.go", "internal/*/*.go"} {
		names, _ := filepath.Glob(pattern)
		for _, name := range slices.DeleteFunc(names, func(name string) bool { return strings.HasSuffix(name, "_test.go") }) {
			text, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			source.Write(text)
			if found := comparison.Find(text); found != nil && !slices.Contains(mayCompare, filepath.ToSlash(name)) {
				t.Errorf("%s compares feature levels (%s). Use raised, or a flag of legacy.go", name, found)
			}
		}
	}
	for flag := range raftfsm.LegacyFlags(raftfsm.MinFeature) {
		if uses := len(regexp.MustCompile(`\.`+flag+`\b`).FindAllString(source.String(), -1)); uses != 1 {
			t.Errorf("the flag %s is read %d times, want once", flag, uses)
		}
		if raftfsm.LegacyFlags(raftfsm.PreviousFeature)[flag] || raftfsm.LegacyFlags(raftfsm.MaxFeature)[flag] {
			t.Errorf("the flag %s is set at a level that running code uses", flag)
		}
	}
}

func addresses(n int) (all []string) {
	for i := range n {
		all = append(all, fmt.Sprintf("dev%d@example.com", i))
	}
	return all
}

// TestRaiseKeepsMailingGoodPackages expects a rule for the addresses that got every verdict, also for the queued ones.
func TestRaiseKeepsMailingGoodPackages(t *testing.T) {
	one, many := addresses(1), addresses(catalog.MaxNotifyTargets+1)
	for _, tt := range []struct {
		name         string
		from, to     int
		mailTo, want []string
	}{
		{"level 4", 4, raftfsm.MaxFeature, one, one},
		{"level 6", 6, raftfsm.MaxFeature, one, one},
		{"too many for one rule", 4, raftfsm.MaxFeature, many, many},
		{"too many for all rules", 4, raftfsm.MaxFeature, addresses(2000), addresses(900)},
		{"no recipients", 4, raftfsm.MaxFeature, []string{}, nil},
		{"the cluster had rules", 7, raftfsm.MaxFeature, one, nil},
		{"raise of the previous release", 4, raftfsm.PreviousFeature, one, one},
		{"raise of an earlier release", 4, levelBuilds, one, nil},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w := newCluster(t)
			w.ok(raftfsm.RaiseFeature{Level: tt.from})
			w.ok(raftfsm.ChangeSettings{MailTo: &tt.mailTo})
			queued := catalog.Notice{Seq: w.fsm.AppliedIndex()}
			w.ok(raftfsm.RaiseFeature{Level: tt.to})
			w.ok(raftfsm.RaiseFeature{Level: tt.to})
			w.ok(raftfsm.ChangeSettings{Replicas: new(2)})

			var got []string
			for _, rule := range w.fsm.Settings().ReceiversOf(queued).NotifyRules {
				if rule.Wants(catalog.OutcomeGood) && rule.Wants(catalog.OutcomeFailed) && rule.Wants(catalog.OutcomeStuck) {
					got = append(got, rule.To...)
				}
			}
			if !slices.Equal(got, tt.want) {
				t.Errorf("every verdict goes to %q, want %q", got, tt.want)
			}
		})
	}
}

func TestNewClusterGetsNoMailRule(t *testing.T) {
	w := newWorld(t)
	settings := catalog.Settings{Replicas: 1, MailFrom: "symkeep@example.com", MailTo: []string{"build@example.com"}}
	w.ok(raftfsm.CreateCluster{ClusterID: cluster, Settings: settings, At: at})
	w.ok(raftfsm.RaiseFeature{Level: raftfsm.MaxFeature})
	if rules := w.fsm.Settings().NotifyRules; len(rules) > 0 {
		t.Errorf("rules = %+v, want none", rules)
	}
}

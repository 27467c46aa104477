//go:build linux

package planted

import (
	"fmt"
	"maps"
	"slices"

	"symkeep/internal/api"
)

// causes has the kinds by their names in the sources.
var causes = map[string]api.CauseKind{
	"none": "", "assertion": api.CauseAssertion, "exception": api.CauseException, "heap": api.CauseCorruptHeap, "smashed": api.CauseSmashedStack,
	"null": api.CauseNullPointer, "overflow": api.CauseStackOverflow, "memory": api.CauseOutOfMemory, "hang": api.CauseHang,
	"panic": api.CausePanic, "outside": api.CauseOutsideSignal,
}

// A Score compares groups with bugs.
type Score struct {
	Bugs    int
	Alone   int // bugs that have exactly one group, which has no other bug
	Silent  int // bugs that share a group which does not say that it may be several bugs
	Alarmed int // groups of one bug that say so

	Dumps     int
	WithCause int // dumps that show a kind of cause
	Named     int // those for which the answer has that kind
	Wrong     int // dumps for which the answer has another kind, and does not mark it as a guess

	Faults []string // one line for each result that is not ideal
}

// Add counts the answer for the dumps of some bugs. It fails if a dump is in no group.
func (s *Score) Add(bugs []Bug, answer api.CrashGroups) error {
	groupOf, causeOf := map[string]int{}, map[string]api.Cause{}
	for i, g := range answer.Groups {
		for _, c := range g.Crashes {
			groupOf[c.File], causeOf[c.File] = i, c.Info.Cause
		}
	}
	for _, bug := range bugs {
		dumpsIn := map[int]int{} // by group
		for _, dump := range bug.Dumps {
			i, found := groupOf[dump]
			if !found {
				return fmt.Errorf("%s is in no group", dump)
			}
			dumpsIn[i]++
			s.addCause(bug, causeOf[dump])
		}
		s.addBug(bug, dumpsIn, answer.Groups)
	}
	return nil
}

func (s *Score) addCause(bug Bug, got api.Cause) {
	want := causes[bug.Cause]
	s.Dumps++
	s.WithCause += count(want != "")
	s.Named += count(want != "" && got.Kind == want)
	s.Wrong += count(got.Kind != "" && got.Kind != want && got.Guess == "")
	if got.Kind != want {
		s.fault(bug, "has the cause %q, wanted %q", got.Kind, want)
	}
}

func (s *Score) addBug(bug Bug, dumpsIn map[int]int, groups []api.CrashGroup) {
	alone, silent := len(dumpsIn) == 1, false
	for _, i := range slices.Sorted(maps.Keys(dumpsIn)) {
		g := groups[i]
		if len(dumpsIn) > 1 {
			s.fault(bug, "has only %d dumps in %s %q", dumpsIn[i], g.Signature.Shared, g.Signature.Frames)
		}
		if dumpsIn[i] < len(g.Crashes) {
			alone, silent = false, silent || g.SeveralBugs == ""
			s.fault(bug, "shares %q, with the notice %q", g.Signature.Frames, g.SeveralBugs)
		} else if g.SeveralBugs != "" {
			s.Alarmed++
			s.fault(bug, "has the needless notice %q", g.SeveralBugs)
		}
	}
	s.Bugs, s.Alone, s.Silent = s.Bugs+1, s.Alone+count(alone), s.Silent+count(silent)
}

func (s *Score) fault(bug Bug, format string, args ...any) {
	if line := bug.Name + " " + fmt.Sprintf(format, args...); !slices.Contains(s.Faults, line) {
		s.Faults = append(s.Faults, line)
	}
}

func count(holds bool) int {
	if holds {
		return 1
	}
	return 0
}

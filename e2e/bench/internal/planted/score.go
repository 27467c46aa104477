//go:build linux

package planted

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"symkeep/internal/api"
)

// causes has the kinds by their names in the sources.
var causes = map[string]api.CauseKind{
	"none": "", "assertion": api.CauseAssertion, "exception": api.CauseException, "heap": api.CauseCorruptHeap, "smashed": api.CauseSmashedStack,
	"null": api.CauseNullPointer, "overflow": api.CauseStackOverflow, "memory": api.CauseOutOfMemory, "hang": api.CauseHang,
	"panic": api.CausePanic, "outside": api.CauseOutsideSignal, "access": api.CauseInvalidAccess, "division": api.CauseDivisionByZero,
	"mapped": api.CauseMappedFile, "virtual": api.CausePureVirtual, "unjoined": api.CauseUnjoinedThread,
}

// A Score compares groups with bugs.
type Score struct {
	Bugs    int
	Alone   int // bugs that have exactly one group, which has no other bug
	Silent  int // bugs that share a group which does not say that it may be several bugs
	Alarmed int // groups of one bug that say so

	Dumps     int
	WithCause int // dumps that show a kind of cause
	Named     int // those for which the response has that kind
	Wrong     int // dumps with a wrong kind, message or location that is not marked as a guess

	WithMessage int // dumps that contain the message of their bug
	Shown       int // those for which the response shows it

	Faults []string // one line for each result that is not ideal
}

// Add counts the response for the dumps of some bugs. It fails if a dump is in no group.
func (s *Score) Add(bugs []Bug, response api.CrashGroups) error {
	groupOf, crashOf := map[string]int{}, map[string]api.GroupedCrash{}
	for i, g := range response.Groups {
		for _, c := range g.Crashes {
			groupOf[c.File], crashOf[c.File] = i, c
		}
	}
	for _, bug := range bugs {
		dumpsIn := map[int]int{} // by group
		for _, dump := range bug.Dumps {
			i, found := groupOf[dump.Path]
			if !found {
				return fmt.Errorf("%s is in no group", dump.Path)
			}
			dumpsIn[i]++
			s.addDump(bug, dump, crashOf[dump.Path])
		}
		s.addBug(bug, dumpsIn, response.Groups)
	}
	return nil
}

// addDump scores the cause, message and location that symkeep reported for one dump of bug.
func (s *Score) addDump(bug Bug, dump Dump, got api.GroupedCrash) {
	s.Dumps++
	wrong := s.addKind(bug, got.Info.Cause)
	if dump.Location != "" {
		wrongMessage := s.addMessage(bug, dump, got.Info.Cause)
		wrongLocation := got.Place != dump.Location && got.Guess == ""
		wrong = wrong || wrongMessage || wrongLocation
		if got.Place != dump.Location {
			s.fault(bug, "has the location %q, expected %q (guess: %q)", got.Place, dump.Location, got.Guess)
		}
	}
	s.Wrong += count(wrong)
}

// addKind reports whether the kind is wrong without being marked as a guess.
func (s *Score) addKind(bug Bug, got api.Cause) bool {
	want := causes[bug.Cause]
	s.WithCause += count(want != "")
	s.Named += count(want != "" && got.Kind == want)
	if got.Kind != want {
		s.fault(bug, "has the cause %s, expected %q", cmp.Or(got.String(), "none"), want)
	}
	return got.Kind != "" && got.Kind != want && got.Guess == ""
}

// addMessage reports whether the message is wrong without being marked as a guess.
func (s *Score) addMessage(bug Bug, dump Dump, got api.Cause) bool {
	correct := bug.Message != "" && strings.Contains(got.Message, bug.Message)
	wrong := !correct && got.Message != "" && got.Guess == ""
	s.WithMessage += count(dump.HasMessage)
	s.Shown += count(dump.HasMessage && correct)
	if wrong || (dump.HasMessage && !correct) {
		s.fault(bug, "has the message %q, expected %q", got.Message, bug.Message)
	}
	return wrong
}

// addBug scores whether bug has exactly one group of its own, and whether its groups warn correctly about containing several bugs.
// dumpsIn maps an index in groups to the number of the bug's dumps in that group.
func (s *Score) addBug(bug Bug, dumpsIn map[int]int, groups []api.CrashGroup) {
	alone, silent := len(dumpsIn) == 1, false
	for _, i := range slices.Sorted(maps.Keys(dumpsIn)) {
		g := groups[i]
		if len(dumpsIn) > 1 {
			s.fault(bug, "has only %d dumps in %s %q", dumpsIn[i], g.Signature.Shared, g.Signature.Frames)
		}
		if dumpsIn[i] < len(g.Crashes) {
			alone = false
			silent = silent || g.SeveralBugs == ""
			s.fault(bug, "shares %q, with the notice %q", g.Signature.Frames, g.SeveralBugs)
		} else if g.SeveralBugs != "" {
			s.Alarmed++
			s.fault(bug, "has the needless notice %q", g.SeveralBugs)
		}
	}
	s.Bugs++
	s.Alone += count(alone)
	s.Silent += count(silent)
}

// fault adds a message about a wrong result for bug to s.Faults, unless it is already there.
func (s *Score) fault(bug Bug, format string, args ...any) {
	if line := bug.Name + " " + fmt.Sprintf(format, args...); !slices.Contains(s.Faults, line) {
		s.Faults = append(s.Faults, line)
	}
}

// count returns 1 for true and 0 for false.
func count(holds bool) int {
	if holds {
		return 1
	}
	return 0
}

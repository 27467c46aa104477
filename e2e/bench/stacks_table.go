//go:build linux

package main

import (
	"fmt"

	"symkeep/e2e/bench/internal/crashes"
)

// stackScores is the sum of the scores of one tool in one setting.
type stackScores struct {
	setting   string
	total     crashes.Score
	byProgram map[*crashes.Program]crashes.Score
}

// coverage returns the line that says how much was compared.
func (s *stackTrial) coverage(total crashes.Score) line {
	made := 0
	for _, p := range s.programs {
		made += len(p.Crashes)
	}
	var enough []check
	if len(s.programs) == len(crashes.Programs()) { // -work selects fewer
		enough = atLeast("crashes", float64(made), 500)
	}
	return line{
		work: fmt.Sprintf("stacks: crashes of %d programs, compared with their known calls and with gdb, Delve or lldb", len(s.programs)),
		values: []value{
			{"compared", float64(total.Stacks), "stacks"},
			{"compared", float64(total.Frames), "frames"},
			{"left out", float64(total.LeftOutCalls), "known calls that the dump has lost, or that the judge gets wrong"},
			{"left out", float64(total.LeftOutStacks), "stacks that have only such calls"},
		},
		checks: enough,
	}
}

func (s stackScores) exactLine() line {
	return s.line(atLeast("% exact stacks", percent(s.total.Exact, s.total.Stacks), 98))
}

func (s stackScores) ownLine() line {
	return s.line(atLeast("% exact in own code", percent(s.total.ExactOwn, s.total.Stacks), 85))
}

func (s stackScores) line(exact []check) line {
	t := s.total
	return line{
		work: fmt.Sprintf("stacks: %d %s", t.Stacks, s.setting),
		values: []value{
			{"found", percent(t.Found, t.Frames), "% of the frames"},
			{"marked", percent(t.FoundMarked, t.Found), "% of the right frames"},
			{"no line", percent(t.NoLine, t.Found), "% of the right frames"},
			{"certain", percent(t.Certain, t.Stacks), "% of the stacks"},
		},
		checks: append([]check{
			{what: "wrong frames without a mark", got: float64(t.UnmarkedWrong), atMost: true},
			{what: "cut stacks without a notice", got: float64(t.UnnoticedCuts), atMost: true},
		}, exact...),
	}
}

// percent rounds down to the digits of the table, so that 100 means all.
func percent(part, all int) float64 { return float64(1000*part/max(all, 1)) / 10 }

package releases

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/node/nodetest/clustertest"
	"symkeep/raftfsm"
)

// playCommit pushes packages of one commit, and changes them with steps such as "delete 0". "retry N" only starts a retry, which
// "pass N" or "fail N" ends.
func (w *world) playCommit(t *testing.T, history string) (ids []catalog.PackageID) {
	t.Helper()
	for step := range strings.SplitSeq(history, ", ") {
		verb, argument, _ := strings.Cut(step, " ")
		no, err := strconv.Atoi(argument)
		if err != nil {
			ids = append(ids, w.push(history, step+" commit=abc"))
			continue
		}
		switch id := ids[no]; verb {
		case "delete":
			w.Apply(raftfsm.DeletePackage{Package: id})
		case "purge":
			w.Apply(raftfsm.PurgePackage{Package: id})
		case "retry":
			w.Apply(raftfsm.RetryPackage{Package: id})
		default:
			w.validateAgain(t, id, verb == "fail")
		}
	}
	return ids
}

func (w *world) validateAgain(t *testing.T, id catalog.PackageID, fails bool) {
	t.Helper()
	files, err := w.FSM.Files(id, -1, 100)
	if err != nil {
		t.Fatal(err)
	}
	keys := raftfsm.AddKeys{Package: id, Token: w.Apply(raftfsm.ClaimValidation{Package: id, Node: clustertest.Self}).Index}
	for _, stored := range files {
		f := w.elf(stored.Path)
		keys.Reports = append(keys.Reports, catalog.FileReport{
			No: stored.No, Kind: f.Kind, Arch: f.Arch, IDs: f.IDs, Quality: f.Quality, Keys: []catalog.RankedKey{{Key: f.Keys[0], Rank: 5}},
		})
	}
	w.Apply(keys)
	verdict := raftfsm.RecordVerdict{Package: id, Token: keys.Token, Files: len(files)}
	if fails {
		verdict.Findings = []catalog.Finding{{Code: "ELF-DWARF", Severity: catalog.Error, Message: "damaged"}}
	}
	w.Apply(verdict)
}

func newNotifyingWorld(t *testing.T, level int) *world {
	w := newWorldWithPins(t, level)
	w.Apply(raftfsm.ChangeSettings{MailFrom: new("symkeep@example.org"), MailTo: &[]string{"dev@example.org"}})
	return w
}

// TestFixedFailureIsAboutItsVerdict lists which package each good verdict has fixed, after the whole history has happened.
func TestFixedFailureIsAboutItsVerdict(t *testing.T) {
	for _, level := range []int{raftfsm.PreviousFeature, raftfsm.MaxFeature} {
		w := newNotifyingWorld(t, level)
		w.inCI = true
		for history, want := range map[string]string{
			"1 failed a, retry 0, pass 0":                             "0 fixes 0",
			"1 failed a, retry 0, fail 0, retry 0, pass 0":            "0 fixes 0",
			"1 failed a, retry 0, pass 0, 2 good a":                   "0 fixes 0",
			"1 failed a, retry 0, pass 0, 2 failed a":                 "0 fixes 0",
			"1 failed a, retry 0, pass 0, purge 0":                    "0 fixes 0",
			"1 failed a, 2 good a, retry 0, pass 0":                   "1 fixes 0",
			"1 failed a, 2 good a, retry 0":                           "1 fixes 0",
			"1 failed a, 2 good a, retry 0, fail 0":                   "1 fixes 0",
			"1 failed a, retry 0, 2 good a, fail 0":                   "1 fixes 0",
			"1 failed a, 2 good b, retry 0, pass 0":                   "0 fixes 0",
			"1 failed a, 2 failed a, retry 0, pass 0":                 "",
			"1 failed a, 2 failed a, purge 1, retry 0, pass 0":        "",
			"1 failed a, 2 failed a, retry 1, pass 1":                 "1 fixes 1",
			"1 failed a os=x, 2 failed a os=y, retry 0, pass 0":       "0 fixes 0",
			"1 failed a, 2 failed a, 3 good a, retry 1, pass 1":       "2 fixes 1",
			"1 failed a, 2 good a, delete 1":                          "1 fixes 0",
			"1 failed a, 2 good b, delete 1":                          "",
			"1 failed a, 2 good a, purge 1":                           "1 fixes 0",
			"1 failed a JOB=linux/1, 1 good a JOB=windows/1, purge 1": "",
		} {
			ids := w.playCommit(t, history)
			var got []string
			for no, id := range ids {
				p, _ := w.FSM.Package(id)
				if p.VerdictIndex == 0 || p.Errors > 0 {
					continue
				}
				fix, err := w.FixedFailure(t.Context(), p)
				if err != nil {
					t.Fatal(err)
				}
				if fix.Package != "" {
					got = append(got, fmt.Sprint(no, " fixes ", slices.Index(ids, fix.Package)))
				}
			}
			if strings.Join(got, ", ") != want {
				t.Errorf("level %d: %s: %q, want %q", level, history, got, want)
			}
		}
	}
}

// TestCommitStatus expects the number of the package that the status shows, or -1 for none.
func TestCommitStatus(t *testing.T) {
	w := newNotifyingWorld(t, raftfsm.MaxFeature)
	for history, want := range map[string]int{
		"1 good a, 1 good b":                                       1,
		"1 good a, 1 open b":                                       0,
		"1 good a, 1 failed b":                                     1,
		"1 failed a, 1 good b":                                     0,
		"1 failed a, 1 good a":                                     0,
		"1 failed a JOB=b/1, 2 good a JOB=b/2":                     1,
		"1 failed a b, 1 good a":                                   0,
		"1 failed a b JOB=b/1, 1 good a JOB=b/2, 1 good b JOB=b/3": 2,
		"1 failed a JOB=a/1, 1 failed b JOB=b/1, 1 good b JOB=b/2": 0,
		"1 failed a JOB=debug/1, 1 good a JOB=release/1":           0,
		"1 failed a JOB=debug/1, 2 good a JOB=release/1":           0,
		"1 failed a JOB=debug/1, 1 good a JOB=debug/2":             1,
		"1 failed a, 1 good b, delete 0":                           1,
		"1 failed a, 1 good b, purge 0":                            1,
		"1 failed a, delete 0":                                     -1,
		"1 failed a JOB=b/1, 1 good a JOB=b/2, delete 1":           0,
		"1 failed a, 1 good b, retry 0":                            0,
		"1 failed a, 1 good b, retry 0, pass 0":                    0,
		"1 failed a JOB=b/1, 1 good a JOB=b/2, retry 0, fail 0":    1,
		"1 failed a, 1 good a other=status":                        0,
		"1 good a, 1 failed b other=status":                        0,
	} {
		ids := w.playCommit(t, history)
		p, _ := w.FSM.Package(ids[0])
		n, err := w.CommitStatus(t.Context(), p, "ABC", p.SameBuild)
		if got := slices.Index(ids, n.Package); err != nil || got != want {
			t.Errorf("%s: the status shows package %d, %v, want %d", history, got, err, want)
		}
	}
}

// TestCommitStatusAfterRerun expects "green", or "red" and what the status reports as missing.
func TestCommitStatusAfterRerun(t *testing.T) {
	w := newNotifyingWorld(t, raftfsm.MaxFeature)
	attempts := strings.NewReplacer(
		"@github1", "JOB=build/7.1", "@github2", "JOB=build/7.2", "@workflow", "JOB=build/8.2",
		"@gitlab1", "JOB=build URL=https://git/a/-/jobs/1", "@gitlab2", "JOB=build URL=https://git/a/-/jobs/5",
		"@jenkins1", "JOB=build URL=https://ci/job/a/1/", "@jenkins2", "JOB=build URL=https://ci/job/a/2/",
		"@azure1", "JOB=Job URL=https://az/p/_build/results?buildId=1", "@azure2", "JOB=Job/1.2 URL=https://az/p/_build/results?buildId=1",
		"@pipeline", "JOB=Job URL=https://az/p/_build/results?buildId=2",
	)
	for history, want := range map[string]string{
		"1 failed app stray @github1, 1 good app @github2":             "green",
		"1 failed tests-8f3a1c @github1, 1 good tests-77be02 @github2": "green",
		"1 failed app stray @jenkins1, 2 good app @jenkins2":           "green",
		"1 failed a @gitlab1, 1 good b @gitlab2":                       "green",
		"1 failed a @azure1, 1 good b @azure2":                         "green",

		"1 failed a @gitlab1, 1 good a @gitlab1":                 "red a",
		"1 failed app stray, 1 good app":                         "red app stray",
		"1 failed app stray @github1, 1 good app @workflow":      "red app stray",
		"1 failed a @azure1, 1 good b @pipeline":                 "red a",
		"1 failed server @github1, 1 good client @github2":       "red server",
		"1 failed app-py310 @github1, 1 good app-py311 @github2": "red app-py310",
		"1 failed app stray @github1, 1 good app @github1":       "red",
		"1 failed a @jenkins1, 1 good a @jenkins1":               "red a",

		"1 good b @gitlab1, 1 failed a @gitlab1, 1 good b @gitlab2":                       "red a",
		"1 good b @github1, 1 failed a stray @github1, 1 good a @github2":                 "green",
		"1 good a @github1, 1 failed a stray @github1, 1 good a @github2":                 "red a stray",
		"1 good a @github1, 1 failed a @github1, 1 good a @github2":                       "red a",
		"1 good a @github1, 1 failed a @github1, 1 good a @github2, 1 good a @github2":    "green",
		"1 good release/a @github1, 1 failed debug/a @github1, 1 good debug/a @github2":   "green",
		"1 good release/a @github1, 1 failed debug/a @github1, 1 good release/a @github2": "red a",
	} {
		ids := w.playCommit(t, attempts.Replace(history))
		p, _ := w.FSM.Package(ids[0])
		status, err := w.CommitStatus(t.Context(), p, "ABC", p.SameBuild)
		got := "green"
		if shown, _ := w.FSM.Package(status.Package); shown.State != catalog.StateGood {
			got = strings.Join(append([]string{"red"}, status.Missing...), " ")
		}
		if err != nil || got != want {
			t.Errorf("%s: %s, %v, want %s", history, got, err, want)
		}
	}
}

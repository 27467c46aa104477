package validation

import (
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/node/internal/child"
	"symkeep/node/nodetest/clustertest"
	"symkeep/raftfsm"
)

// TestTurns expects that all living members have different turns, and that a member with a full disk has the last one.
func TestTurns(t *testing.T) {
	nodes := []catalog.NodeID{"a", "b", "c"}
	full := []catalog.Alarm{{Node: "a", Code: catalog.AlarmBitRot}, {Node: "b", Code: catalog.AlarmDiskFull}}
	firsts := map[catalog.NodeID]int{}
	for i := range 100 {
		id := catalog.PackageID(fmt.Sprintf("01JD3Z%020d", i))
		order := make([]catalog.NodeID, len(nodes))
		for k, self := range nodes {
			others := slices.Delete(slices.Clone(nodes), k, k+1)
			order[turn(self, others, id, full, nil)] = self
		}
		if slices.Contains(order, "") || order[2] != "b" {
			t.Fatalf("package %s: turns %q, want one each, and b with its full disk last", id, order)
		}
		if got := turn("c", nodes[:2], id, full, nodes[1:]); got != 0 {
			t.Errorf("package %s: turn of the only healthy member with its large blob = %d, want 0", id, got)
		}
		firsts[order[0]]++
	}
	if firsts["a"] < 20 || firsts["c"] < 20 {
		t.Errorf("first of 100: %v, want about half each", firsts)
	}
}

// TestFindingLists expects that each part fits into a command and has at most one list for each file, and that no finding is
// lost.
func TestFindingLists(t *testing.T) {
	var reports []catalog.FileReport
	want := map[int][]catalog.Finding{}
	for no, n := range []int{1, 0, 3000, 2, 1, 1000} {
		for i := range n {
			want[no] = append(want[no], catalog.Finding{Code: "GEN-DUP", Severity: catalog.Warning, Message: strings.Repeat("<", i%300)}) // JSON escapes make the command longer
		}
		reports = append(reports, catalog.FileReport{No: no, Findings: want[no]})
	}
	got := map[int][]catalog.Finding{}
	for i, lists := range findingLists(reports) {
		if _, err := raftfsm.Encode(raftfsm.AddFindingLists{Package: "p", Lists: lists}); err != nil {
			t.Errorf("part %d: %v", i, err)
		}
		seen := map[int]bool{}
		for _, l := range lists {
			if seen[l.File] || l.First != len(got[l.File]) || len(l.Findings) == 0 {
				t.Errorf("part %d: file %d from %d, wanted from %d, once", i, l.File, l.First, len(got[l.File]))
			}
			seen[l.File] = true
			got[l.File] = append(got[l.File], l.Findings...)
		}
	}
	if !reflect.DeepEqual(got, want) {
		t.Error("the parts are not all findings in their order")
	}
}

// TestWhyClaimEnded expects the reason that fits the state of the package.
func TestWhyClaimEnded(t *testing.T) {
	c := clustertest.New(t)
	v := newTestValidator(t, c, nil)
	id := c.Commit("a.pdb")
	expect := func(want string) {
		t.Helper()
		if got := v.whyClaimEnded(id); !strings.Contains(got, want) {
			t.Errorf("whyClaimEnded = %q, want %q", got, want)
		}
	}
	c.Apply(raftfsm.ClaimValidation{Package: id, Node: clustertest.Self})
	expect("too late")
	c.Apply(raftfsm.Tick{Millis: raftfsm.MaxTick})
	c.Apply(raftfsm.ClaimValidation{Package: id, Node: clustertest.Away})
	expect("another node")
}

// TestIsAttempt expects that only errors which may be caused by the package count.
func TestIsAttempt(t *testing.T) {
	_, noProgram := child.Runner{Command: []string{filepath.Join(t.TempDir(), "none")}, Memory: 1 << 30}.Validate(t.Context(), child.Validation{})
	for _, tt := range []struct {
		err  error
		want bool
	}{
		{fmt.Errorf("%w: crashed", child.ErrDied), true},
		{errors.New("validator: cannot"), true},
		{fmt.Errorf("file: %w", catalog.ErrNotFound), true},
		{fmt.Errorf("report: %w", catalog.ErrInvalid), true},
		{fmt.Errorf("holder: %w", catalog.ErrUnavailable), false},
		{fmt.Errorf("disk: %w", catalog.ErrFull), false},
		{noProgram, false},
	} {
		if got := isAttempt(tt.err); got != tt.want {
			t.Errorf("isAttempt(%v) = %t, want %t", tt.err, got, tt.want)
		}
	}
}

func TestRecordCoverage(t *testing.T) {
	measured := catalog.Coverage{Code: 100, Lines: 90}
	c := clustertest.New(t)
	id := c.Commit("app.pdb")
	token := c.Apply(raftfsm.ClaimValidation{Package: id, Node: clustertest.Self}).Index
	if err := newTestValidator(t, c, nil).recordReports(t.Context(), id, token, []catalog.FileReport{{Kind: catalog.KindPDB, Coverage: measured}}); err != nil {
		t.Fatal(err)
	}
	c.Apply(raftfsm.RecordVerdict{Package: id, Token: token, Files: 1})
	if f, err := c.FSM.File(id, 0); err != nil || f.Coverage != measured {
		t.Errorf("coverage = %+v, %v, want %+v", f.Coverage, err, measured)
	}
}

// newTestValidator returns a Validator that cannot fetch files.
func newTestValidator(t *testing.T, c *clustertest.Cluster, command []string) *Validator {
	return New(Config{Self: clustertest.Self, Catalog: c.FSM, Cluster: c, Logger: slog.New(slog.DiscardHandler), Child: child.Runner{Command: command, Memory: 1 << 30}, KnownDir: t.TempDir()})
}

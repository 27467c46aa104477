package raftfsm_test

import (
	"fmt"
	"reflect"
	"slices"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/raftfsm"
)

// TestRulesMakeNotices checks that a verdict creates a notice if there are rules, even without MailTo.
func TestRulesMakeNotices(t *testing.T) {
	w := newCluster(t)
	w.ok(raftfsm.RaiseFeature{Level: levelRules})
	pending := func() int {
		t.Helper()
		list, err := w.fsm.Notices(catalog.NoticePending, 10)
		if err != nil {
			t.Fatal(err)
		}
		return len(list)
	}
	w.ok(raftfsm.ChangeSettings{MailFrom: ptr("symkeep@example.com"), MailTo: &[]string{}})
	w.good(1, 1, 1, key("a.pdb", 1))
	if n := pending(); n != 0 {
		t.Errorf("%d notices without rules and addresses, want none", n)
	}
	w.ok(raftfsm.ChangeSettings{NotifyRules: &notifyRules, IgnoredModules: &[]string{"driver*.dll"}})
	w.good(2, 2, 1, key("b.pdb", 2))
	if n := pending(); n != 1 {
		t.Errorf("%d notices with rules, want 1", n)
	}
	w.close()
	w.open()
	if s := w.fsm.Settings(); !reflect.DeepEqual(s.NotifyRules, notifyRules) || !catalog.IgnoresSymbol(s.IgnoredModules, "driver1.dll", "1") {
		t.Errorf("settings after a restart = %+v, want the rules and the pattern", s)
	}
	w.check()
}

// TestRetryNotices makes a dropped notice pending again. It is sent only to the targets that have not
// received it.
func TestRetryNotices(t *testing.T) {
	w := newCluster(t)
	w.ok(raftfsm.RaiseFeature{Level: levelRules})
	w.ok(raftfsm.ChangeSettings{MailFrom: ptr("symkeep@example.com"), MailTo: &[]string{"a@example.com", "b@example.com"}})
	w.good(1, 1, 1, key("a.pdb", 1))
	w.good(2, 2, 1, key("b.pdb", 2))
	due, err := w.fsm.DueNotices(10, nil)
	if err != nil || len(due) != 2 {
		t.Fatalf("DueNotices = %+v, %v, want 2", due, err)
	}
	dropped, sent := due[0].Seq, due[1].Seq
	w.ok(raftfsm.MarkNotice{Seq: dropped, State: catalog.NoticeDropped, Attempts: 9, Error: "550", Told: []string{"a@example.com", catalog.GivenUp + "b@example.com"}})
	w.ok(raftfsm.MarkNotice{Seq: sent, State: catalog.NoticeSent, Attempts: 1})
	var v raftfsm.RetryValue
	w.into(raftfsm.RetryNotices{Seqs: []uint64{dropped, sent, 1 << 40}}, &v)
	due, err = w.fsm.DueNotices(10, nil)
	if err != nil || v.Retried != 1 || len(due) != 1 || due[0].Seq != dropped || due[0].Attempts != 0 || !slices.Equal(due[0].Told, []string{"a@example.com"}) {
		t.Errorf("retried %+v, due %+v, %v, want the dropped one without attempts, told to a@example.com", v, due, err)
	}
	if due, err := w.fsm.DueNotices(10, func(seq uint64) bool { return seq == dropped }); err != nil || len(due) > 0 {
		t.Errorf("DueNotices but %d = %+v, %v, want none", dropped, due, err)
	}
	if w.fsm.NoticeRetries() != 1 {
		t.Errorf("NoticeRetries = %d, want 1", w.fsm.NoticeRetries())
	}
	w.refuse(raftfsm.RetryNotices{Seqs: make([]uint64, raftfsm.MaxRetried+1)}, catalog.ErrInvalid)
	w.check()
}

// TestFailureBefore checks two builds that alternate on a branch.
func TestFailureBefore(t *testing.T) {
	w := newCluster(t)
	push := func(n int, branch, os string, findings []catalog.Finding) {
		t.Helper()
		c := open(n)
		c.Labels = map[string]string{catalog.LabelBranch: branch, catalog.LabelCommit: fmt.Sprint("c", n)}
		if os == catalog.LabelLeftOut {
			c.Labels[os] = "1"
		} else if os != "" {
			c.Labels["os"] = os
		}
		w.ok(c)
		w.ok(raftfsm.AddFiles{Package: pkg(n), Files: []raftfsm.FileEntry{listing("bin/a.pdb", n)}})
		w.ok(raftfsm.PutReceipts{Receipts: []catalog.Receipt{receipt(n, node1, node2)}})
		w.ok(raftfsm.CommitPackage{Package: pkg(n), Files: 1, At: at})
		w.judge(n, findings, report(0, 1))
	}
	for i, tt := range []struct {
		branch, os string
		fails      bool
		want       bool // FailureBefore returns a package
	}{
		{"main", "linux", true, false},
		{"main", "windows", false, true}, // the first build for Windows, so the other build counts
		{"dev", "linux", false, false},
		{"main", "linux", false, true},
		{"main", "windows", false, false},
		{"main", "linux", false, false},
		{"main", "", false, false},
		{"main", "", true, false},
		{"main", catalog.LabelLeftOut, false, true},
		{"main", "", false, true},
	} {
		var findings []catalog.Finding
		if tt.fails {
			findings = failing
		}
		push(i+1, tt.branch, tt.os, findings)
		p, err := w.fsm.Package(pkg(i + 1))
		if err != nil {
			t.Fatal(err)
		}
		if got, err := w.fsm.FailureBefore(p); err != nil || (got != "") != tt.want {
			t.Errorf("FailureBefore(package %d: %+v) = %q, %v, want a package: %t", i+1, tt, got, err, tt.want)
		}
	}
}

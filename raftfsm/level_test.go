package raftfsm_test

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/symid"
	"symkeep/raftfsm"
)

// released is a log as release 08e4caf writes it, with all that feature level 4 knows.
func released(t testing.TB) *world {
	w, _ := history(t)
	w.ok(raftfsm.PutMember{Member: memberRow(node4, "n2"), Replaces: node2})
	w.ok(raftfsm.PutMember{Member: memberRow(node2, "n5")}) // the replaced member comes back
	w.ok(raftfsm.MarkSynced{Node: node4})
	w.ok(raftfsm.SetDraining{Node: node1, Draining: true})
	w.ok(raftfsm.PutSettings{Settings: catalog.Settings{Replicas: 2, MailFrom: "symkeep@example.com", MailTo: []string{"build@example.com"}}})
	w.ok(raftfsm.SetDraining{Node: node1})
	w.ok(raftfsm.ApplyLayout{Base: w.fsm.Layout().Version, Weights: map[catalog.NodeID]int{node1: 50}})
	w.ok(raftfsm.RaiseAlarm{Alarm: catalog.Alarm{Node: node2, Code: catalog.AlarmBitRot, Text: "1 copy", At: at}})
	w.pass(15 * day)
	w.sweep(100)
	w.ok(raftfsm.RetireBlobs{Blobs: []raftfsm.Retiree{{Digest: dig(12), Gen: 1}, {Digest: dig(10), Gen: 1}}})
	w.stick(70)
	judged(w)
	w.ok(raftfsm.FreezeRetiring{Millis: day})
	w.ok(raftfsm.CheckContents{})
	return w
}

// TestReleasedLog compares every row, the rolling hash and the digest of the contents with those that
// release 08e4caf came to from the same log.
func TestReleasedLog(t *testing.T) {
	w := released(t)
	sum := sha256.Sum256([]byte(fingerprint(w.fsm)))
	const want = "96e3802564f1d216325551fa7bad31498e72cb8eb823f5afac41d75856503679"
	if got := hex.EncodeToString(sum[:]); got != want {
		t.Errorf("rows have sha256 %s, release 08e4caf wrote %s", got, want)
	}
	raftfsm.AwaitContents(w.fsm)
	const contents = "db96d172b21a36046d2b7ec4be81cc109206333917dbc8b096cc5e342e1c8c65"
	if got := w.fsm.Contents(); len(got) != 1 || got[0].Digest.String() != contents {
		t.Errorf("contents hash to %v, release 08e4caf has %s", got, contents)
	}
}

// TestBeginsLikeReleased opens a catalog that release 08e4caf made and that no cluster has used: it is at
// feature level 1, without an index of names. One of level 3 that has members is refused.
func TestBeginsLikeReleased(t *testing.T) {
	w := newWorld(t)
	raftfsm.ForceFeature(w.fsm, 1)
	w.alter(func(tx *bolt.Tx) error { return tx.DeleteBucket([]byte("names")) })
	if level := w.fsm.FeatureLevel(); level != raftfsm.MinFeature {
		t.Errorf("feature level = %d, want %d", level, raftfsm.MinFeature)
	}
	w.fsm.ApplyBatch(released(t).log)
	w.check()

	old := newCluster(t)
	raftfsm.ForceFeature(old.fsm, 3)
	old.close()
	if f, err := raftfsm.Open(old.path); !errors.Is(err, raftfsm.ErrVersion) || !strings.Contains(errmsg.Line(err), "raise the level there") {
		t.Errorf("Open at level 3 = %v, %v, want a refusal that says what to do", f, err)
	}
}

// judged adds a policy of the cluster, and a package that was pushed with another one and has qualities,
// store keys and weighed findings.
func judged(w *world) {
	w.good(5, 5, 5, symid.BuildIDKey("\x01\x02", symid.Debuginfo, "f0.pdb"))
	w.ok(raftfsm.ChangeSettings{Policy: &catalog.Policy{Deny: []string{"PDB-AGE"}}})
	c := open(8)
	c.Policy = &catalog.Policy{Allow: []string{"PDB-FASTLINK"}}
	w.ok(c)
	w.ok(raftfsm.AddFiles{Package: pkg(8), Files: []raftfsm.FileEntry{listing("bin/f0.pdb", 8)}})
	w.ok(raftfsm.PutReceipts{Receipts: []catalog.Receipt{receipt(8, node1, node2)}})
	w.ok(raftfsm.CommitPackage{Package: pkg(8), Files: 1, At: at})
	rep := report(0, 2, key("f0.pdb", 8))
	rep.Keys = append(rep.Keys, catalog.RankedKey{Key: symid.StoreKey("f0.dll", "5e67ab1c7f000"), Rank: 2})
	rep.Quality = []catalog.Quality{catalog.QualityPublic, catalog.QualityLines}
	token := w.claim(8, node1)
	w.ok(raftfsm.AddKeys{Package: pkg(8), Token: token, Reports: []catalog.FileReport{rep}})
	w.ok(raftfsm.AddFindings{Package: pkg(8), Token: token, File: 0, Findings: weighed[:1]})
	w.ok(raftfsm.RecordVerdict{Package: pkg(8), Token: token, Files: 1, At: at,
		Policy: &catalog.Policy{Allow: []string{"PDB-FASTLINK"}, Deny: []string{"PDB-AGE"}}})
}

// TestPolicyKept finds the policies in the settings, in the package and, until it is
// judged anew, beside its verdict; a conflict stays an error whatever they allow.
func TestPolicyKept(t *testing.T) {
	w := filled(t)
	judged(w)
	w.close()
	w.open()
	p, err := w.fsm.Package(pkg(8))
	if err != nil || p.State != catalog.StateGood || catalog.PolicyOf(p.Policy).String() != "allows PDB-FASTLINK" ||
		catalog.PolicyOf(p.Judged).String() != "allows PDB-FASTLINK, denies PDB-AGE" {
		t.Errorf("Package = %+v, %v, want good with both policies", p, err)
	}
	if got := catalog.PolicyOf(w.fsm.Settings().Policy).String(); got != "denies PDB-AGE" {
		t.Errorf("policy of the cluster = %q", got)
	}
	w.ok(raftfsm.ChangeSettings{Policy: &catalog.Policy{}})
	if s := w.fsm.Settings(); s.Policy != nil {
		t.Errorf("settings after the policy was cleared = %+v", s)
	}
	c := open(9)
	c.Policy = &catalog.Policy{Allow: []string{"GEN-CONFLICT"}}
	w.ok(c)
	w.ok(raftfsm.AddFiles{Package: pkg(9), Files: []raftfsm.FileEntry{listing("bin/f0.pdb", 9)}})
	w.ok(raftfsm.PutReceipts{Receipts: []catalog.Receipt{receipt(9, node1, node2)}})
	w.ok(raftfsm.CommitPackage{Package: pkg(9), Files: 1, At: at})
	token := w.claim(9, node1)
	w.ok(raftfsm.AddKeys{Package: pkg(9), Token: token, Reports: []catalog.FileReport{report(0, 2, key("f0.pdb", 8))}})
	var v raftfsm.VerdictValue
	w.into(raftfsm.RecordVerdict{Package: pkg(9), Token: token, Files: 1, At: at, Policy: c.Policy}, &v)
	if v.Verdict != catalog.Failed || v.Conflicts != 1 {
		t.Errorf("verdict on a conflict that was allowed = %+v, want failed", v)
	}
	w.ok(raftfsm.RetryPackage{Package: pkg(9)})
	if p, err := w.fsm.Package(pkg(9)); err != nil || p.Judged != nil || p.Policy == nil {
		t.Errorf("package to be judged anew = %+v, %v, want its own policy alone", p, err)
	}
	w.check()
}

// TestPolicyRefused takes no policy whose codes are no codes, and no finding that a
// policy cannot have made.
func TestPolicyRefused(t *testing.T) {
	w := newCluster(t)
	w.commit(1, 1)
	token := w.claim(1, node1)
	w.ok(raftfsm.AddKeys{Package: pkg(1), Token: token, Reports: []catalog.FileReport{report(0, 1)}})
	bad := &catalog.Policy{Allow: []string{"B", "A"}}
	c := open(2)
	c.Policy = bad
	for _, c := range []raftfsm.Command{
		c,
		raftfsm.ChangeSettings{Policy: bad},
		raftfsm.RecordVerdict{Package: pkg(1), Token: token, Files: 1, Policy: bad},
		raftfsm.RecordVerdict{Package: pkg(1), Token: token, Files: 1, Findings: []catalog.Finding{{Code: "A", Severity: catalog.Error, Policy: catalog.Allowed}}},
		raftfsm.AddFindings{Package: pkg(1), Token: token, Findings: []catalog.Finding{{Code: "A", Severity: catalog.Info, Policy: catalog.Denied}}},
		raftfsm.AddFindings{Package: pkg(1), Token: token, Findings: []catalog.Finding{{Code: "A", Severity: catalog.Info, Policy: "ignored"}}},
	} {
		w.refuse(c, catalog.ErrInvalid)
	}
}

// TestHigherLevel refuses a catalog and a snapshot of a newer build by name.
func TestHigherLevel(t *testing.T) {
	w := newCluster(t)
	snap := io.NopCloser(bytes.NewReader(raftfsm.ForceFeature(w.fsm, raftfsm.MaxFeature+1)))
	target := newCluster(t)
	want := fingerprint(target.fsm)
	if err := target.fsm.Restore(snap); !errors.Is(err, raftfsm.ErrSnapshot) || !strings.Contains(errmsg.Line(err), fmt.Sprintf("feature level %d", raftfsm.MaxFeature+1)) {
		t.Errorf("Restore = %v, want a refusal that names the level", err)
	}
	if got := fingerprint(target.fsm); got != want {
		t.Errorf("after a refused snapshot = %s, want %s", got, want)
	}
	if err := w.fsm.Close(); err != nil {
		t.Fatal(err)
	}
	if f, err := raftfsm.Open(w.path); !errors.Is(err, raftfsm.ErrVersion) || !strings.Contains(errmsg.Line(err), "run the version that wrote it") {
		t.Errorf("Open = %v, %v, want a refusal that says what to do", f, err)
	}
}

// TestRaiseRecordsItsIndex expects the log index of the first raise to each level, which tells old pins and packages from new ones.
func TestRaiseRecordsItsIndex(t *testing.T) {
	w := newCluster(t)
	previous := w.ok(raftfsm.RaiseFeature{Level: raftfsm.PreviousFeature})
	if w.fsm.IsLegacy() || w.fsm.Raised() || !w.fsm.PredatesProtection(previous+100) {
		t.Errorf("at the previous level: IsLegacy = %t, Raised = %t, want neither, and that every index predates the raise", w.fsm.IsLegacy(), w.fsm.Raised())
	}
	index := w.ok(raftfsm.RaiseFeature{Level: raftfsm.MaxFeature})
	w.ok(raftfsm.RaiseFeature{Level: raftfsm.MaxFeature})
	if head, _ := raftfsm.HeadJSON(w.fsm); !strings.Contains(head, fmt.Sprintf(`"defaults_since":%d`, previous)) {
		t.Errorf("head = %s, want the log index %d of the raise to level 20", head, previous)
	}
	if !w.fsm.Raised() || !w.fsm.PredatesProtection(index-1) || w.fsm.PredatesProtection(index) {
		t.Errorf("the catalog does not record that it was raised at log index %d", index)
	}
}

// TestRestrictAtBothLevels revokes a token in a restored catalog, which remembers its label only from level 20 on.
func TestRestrictAtBothLevels(t *testing.T) {
	for _, level := range []int{levelBuilds, raftfsm.MaxFeature} {
		w := newCluster(t)
		w.ok(raftfsm.RaiseFeature{Level: level})
		w.ok(raftfsm.PutToken{Token: token(1)})
		if err := w.fsm.Restrict(raftfsm.Restrictions{Tokens: []catalog.Digest{dig(1)}}); err != nil {
			t.Fatal(err)
		}
		_, err := w.fsm.Token(dig(1))
		if _, hasLabel := errors.AsType[*catalog.RevokedError](err); !errors.Is(err, catalog.ErrNotFound) || hasLabel != (level > levelBuilds) {
			t.Errorf("level %d: Token = %v, has the label: %t", level, err, hasLabel)
		}
	}
}

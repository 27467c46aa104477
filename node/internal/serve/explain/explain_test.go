package explain_test

import (
	"context"
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/peerapi"
	"symkeep/internal/render"
	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/symid"
	"symkeep/internal/validate"
	"symkeep/node/internal/serve/explain"
	"symkeep/node/nodetest/clustertest"
	"symkeep/raftfsm"
	"symkeep/raftfsm/schema"
)

// A shelf is a catalog with packages of one file each, and an Explainer that reads it.
type shelf struct {
	*clustertest.Cluster
	*explain.Explainer
	t *testing.T
}

func newShelf(t *testing.T) *shelf {
	s := &shelf{Cluster: clustertest.New(t), t: t}
	peers := peerapi.NewClient(peerapi.Dialer{Cluster: func() catalog.ClusterID { return clustertest.ClusterID }})
	t.Cleanup(peers.Close)
	s.Explainer = explain.New(clustertest.Self, s.FSM, s.Cluster, peers, nil)
	return s
}

// find returns the answer to one query.
func (s *shelf) find(q, name string) api.FindResponse {
	s.t.Helper()
	got, err := s.FindKeys(context.Background(), []api.FindQuery{{Q: q, Name: name}})
	if err != nil || len(got) != 1 || got[0].Query != q {
		s.t.Fatalf("FindKeys(%q) = %+v, %v", q, got, err)
	}
	return got[0]
}

// want expects an answer, and texts in its reason and in its next step.
func (s *shelf) want(q string, answer api.Answer, text, next string) api.FindResponse {
	s.t.Helper()
	got := s.find(q, "")
	if got.Answer != answer || !strings.Contains(got.Text, text) || !strings.Contains(got.Next, next) || (got.Next == "") != (answer == api.AnswerServed) {
		s.t.Errorf("find %s = %s\n  %s\n  %s\nwant %s with %q and %q", q, got.Answer, got.Text, got.Next, answer, text, next)
	}
	return got
}

var (
	guid = symid.GUID{0x5a, 0x98, 0x32, 0xe5, 15: 0xff}
	elf  = symid.BuildID("0123456789abcdefghij")
)

func pdbKey(name string, age uint32) symid.Key {
	return symid.PDBKey(name, symid.DebugID{GUID: guid, Age: age})
}

func pathTo(k symid.Key) string { return k.Paths()[0] }

// TestFindAnswers expects the right answer for each state of a package.
func TestFindAnswers(t *testing.T) {
	s := newShelf(t)
	k := pdbKey("app.pdb", 1)
	broken := []catalog.Finding{{Code: "PDB-TRUNC", Severity: catalog.Error, Message: "cut at 7"}, {Code: "PDB-DIR", Severity: catalog.Error, Message: "bad"}}
	s.want(pathTo(k), api.AnswerNeverSeen, "for 14 days", "push the build that produced")

	failed := s.CommitValidated("bin/app.pdb", broken, k)
	got := s.want(pathTo(k), api.AnswerFailed, "PDB-TRUNC: cut at 7; and 1 more", "symkeep package show "+string(failed))
	if len(got.Found) != 1 || len(got.Found[0].Findings) != 2 || got.Found[0].KnownUntil.IsZero() {
		t.Errorf("found of a failed package = %+v", got.Found)
	}

	committed := s.Commit("bin/app.pdb")
	token := s.Report(committed, k)
	s.want(pathTo(k), api.AnswerPending, "package "+string(committed)+", app 2, which is waiting for its verdict", "symkeep package show "+string(committed))
	s.Apply(raftfsm.RecordVerdict{Package: committed, Token: token, Files: 1})
	got = s.want(pathTo(k), api.AnswerServed, "on away, self; contains public, lines", "")
	if len(got.Found) != 2 || !got.Found[0].Served || got.Found[0].Candidate.Package != committed || len(got.Near) != 0 {
		t.Errorf("found of a good package = %+v", got)
	}

	s.Apply(raftfsm.DeletePackage{Package: committed, By: "eve", Reason: "wrong build"})
	s.Apply(raftfsm.Tick{Millis: 600_000})
	got = s.want(pathTo(k), api.AnswerDeleted, "deleted by eve: wrong build", "symkeep package undelete "+string(committed))
	f := got.Found[slices.IndexFunc(got.Found, func(f api.FoundFile) bool { return f.Candidate.Package == committed })]
	if kept := f.KnownUntil.Sub(f.DeletedAt); kept.Hours() != 14*24 || f.Reason == "" {
		t.Errorf("deleted file = %+v, kept for %v, want 14 days", f, kept)
	}

	s.Apply(raftfsm.UndeletePackage{Package: committed})
	s.Apply(raftfsm.DropHolders{Node: "self", Digests: []catalog.Digest{{2, 1}}})
	s.Apply(raftfsm.DropHolders{Node: "away", Digests: []catalog.Digest{{2, 1}}})
	s.want(pathTo(k), api.AnswerLost, "no node has a replica", "push the same files again")
}

// TestFindPurged expects that a deleted package is found until its rows are removed.
func TestFindPurged(t *testing.T) {
	s := newShelf(t)
	k := pdbKey("app.pdb", 1)
	id := s.CommitGood("app.pdb", k)
	s.Apply(raftfsm.DeletePackage{Package: id, By: "eve"})
	for range 14*24*6 + 1 {
		s.Apply(raftfsm.Tick{Millis: 600_000})
	}
	s.Apply(raftfsm.Sweep{Limit: 100})
	s.Apply(raftfsm.ExpirePackage{Package: id})
	s.want(pathTo(k), api.AnswerDeleted, "deleted by eve", "push the files again")
	s.Apply(raftfsm.Sweep{Limit: 100})
	s.want(pathTo(k), api.AnswerNeverSeen, "for 14 days", "push the build")
}

// TestFindWaiting expects that files in packages without a verdict are found by name, because their keys are not known yet.
func TestFindWaiting(t *testing.T) {
	s := newShelf(t)
	id := s.Open("bin/App.pdb")
	got := s.want(pathTo(pdbKey("app.pdb", 1)), api.AnswerPending, "still being uploaded, contains a file with this name: bin/App.pdb", "package show "+string(id))
	if len(got.Waiting) != 1 || len(got.Found) != 0 {
		t.Errorf("waiting = %+v, found = %+v", got.Waiting, got.Found)
	}
	s.Open("sym/app.sym")
	s.want(pathTo(symid.BreakpadKey("app.pdb", symid.DebugID{GUID: guid})), api.AnswerPending, "pp.pdb", "show")
	s.Open("lib/libz.so.debug")
	if got := s.find(pathTo(symid.BuildIDKey(elf, symid.Debuginfo, "")), "libz.so"); got.Answer != api.AnswerPending {
		t.Errorf("build id of a file under way = %+v", got)
	}
	stuck := s.Commit("bin/sad.pdb")
	for range 3 {
		s.Apply(raftfsm.ClaimValidation{Package: stuck, Node: "self"})
		s.Apply(raftfsm.Tick{Millis: schema.ClaimTime + 1})
	}
	s.want(pathTo(pdbKey("sad.pdb", 1)), api.AnswerStuck, "stuck", "symkeep package retry "+string(stuck))
}

// TestFindNear expects the most similar key, and advice that fits the difference.
func TestFindNear(t *testing.T) {
	s := newShelf(t)
	other := symid.DebugID{GUID: symid.GUID{1}, Age: 1}
	uuid := symid.GUID{7, 7, 7}
	short := symid.BuildID("0123456789abcdef")
	s.CommitGood("app.pdb", pdbKey("app.pdb", 2))
	s.CommitGood("prog", symid.BuildIDKey(elf, symid.Executable, "prog"))
	s.CommitGood("zipped.pdb", symid.MSFZKey("zipped.pdb", symid.DebugID{GUID: guid, Age: 9}))
	s.CommitGood("img", symid.MachOKey(uuid, symid.Debuginfo, "img"))
	s.CommitGood("app.exe", symid.PEKey("app.exe", symid.CodeID{Timestamp: 1, ImageSize: 0x1000}))
	failed := s.CommitValidated("bad.pdb", []catalog.Finding{{Code: "X", Severity: catalog.Error}}, symid.PDBKey("bad.pdb", other))
	fromELF := elf.DebugID(binary.LittleEndian)
	for _, tt := range []struct {
		key      symid.Key
		relation api.Relation
		near     symid.Key
		next     string
	}{
		{pdbKey("app.pdb", 1), api.OtherAge, pdbKey("app.pdb", 2), "generated together with this binary"},
		{pdbKey("renamed.pdb", 2), api.OtherName, pdbKey("app.pdb", 2), "under the requested name"},
		{symid.PDBKey("APP.pdb", symid.DebugID{GUID: symid.GUID{2}}), api.OtherID, pdbKey("app.pdb", 2), "the build that you are debugging"},
		{symid.PDBKey("bad.pdb", symid.DebugID{Age: 3}), api.OtherID, symid.PDBKey("bad.pdb", other), "package show " + string(failed)},
		{symid.BreakpadKey("app.pdb", symid.DebugID{GUID: guid, Age: 2}), api.OtherForm, pdbKey("app.pdb", 2), "dump_syms"},
		{symid.BreakpadKey("prog", fromELF), api.OtherForm, symid.BuildIDKey(elf, symid.Executable, ""), "dump_syms"},
		{symid.BuildIDKey(elf, symid.Debuginfo, ""), api.OtherArtifact, symid.BuildIDKey(elf, symid.Executable, ""), "push the unstripped file"},
		{symid.BuildIDKey(short, symid.Executable, ""), api.OtherForm, symid.BuildIDKey(elf, symid.Executable, ""), "push the original file"},
		{symid.MachOKey(uuid, symid.Executable, "img"), api.OtherArtifact, symid.MachOKey(uuid, symid.Debuginfo, ""), "push the executable"},
		{symid.BreakpadKey("img", symid.DebugID{GUID: uuid}), api.OtherForm, symid.MachOKey(uuid, symid.Debuginfo, ""), "dump_syms"},
		{symid.TextByCodeKey("app.exe", symid.CodeID{Timestamp: 1, ImageSize: 0x1000}), api.OtherForm, symid.PEKey("app.exe", symid.CodeID{Timestamp: 1, ImageSize: 0x1000}), "dump_syms"},
		{symid.MSFZKey("app.pdb", symid.DebugID{GUID: guid, Age: 2}), api.OtherForm, pdbKey("app.pdb", 2), "falls back to the uncompressed PDB"},
		{pdbKey("zipped.pdb", 9), api.OtherForm, symid.MSFZKey("zipped.pdb", symid.DebugID{GUID: guid, Age: 9}), "push the uncompressed PDB as well"},
		{symid.PEKey("b.exe", symid.CodeID{Timestamp: 1, ImageSize: 0x1000}), api.OtherName, symid.PEKey("app.exe", symid.CodeID{Timestamp: 1, ImageSize: 0x1000}), "under the requested name"},
	} {
		got := s.want(pathTo(tt.key), api.AnswerNeverSeen, "closest match: "+pathTo(tt.near), tt.next)
		if len(got.Near) == 0 || got.Near[0].Relation != tt.relation || got.Near[0].Key != pathTo(tt.near) {
			t.Errorf("find %s: near = %+v, want %s %s first", pathTo(tt.key), got.Near, tt.relation, pathTo(tt.near))
		}
	}
	mistyped := pathTo(symid.BuildIDKey(elf[:len(elf)-1]+"!", symid.Executable, ""))
	if got := s.find(mistyped, ""); len(got.Near) != 0 {
		t.Errorf("build id with another last byte: near = %+v, want nothing", got.Near)
	}
	if got := s.find("buildid/ffff/debuginfo", "/usr/bin/prog"); len(got.Near) != 1 || got.Near[0].Relation != api.OtherID {
		t.Errorf("build id with a name: near = %+v, want the other build of prog", got.Near)
	}
}

// commitImage commits a good package with one image, and the keys and findings that the validator gives it.
func (s *shelf) commitImage(name string, record symfiletest.CodeView) symid.Key {
	s.t.Helper()
	b := symfiletest.PE{Timestamp: record.Age, Records: []symfiletest.CodeView{record}}.Bytes()
	path := filepath.Join(s.t.TempDir(), name)
	if err := os.WriteFile(path, b, 0o600); err != nil {
		s.t.Fatal(err)
	}
	open := func() (validate.ReaderAtCloser, error) { return os.Open(path) }
	report, err := validate.Package(s.t.Context(), []validate.File{{Path: name, Size: int64(len(b)), Open: open}}, validate.Options{})
	if err != nil {
		s.t.Fatal(err)
	}
	id := s.Commit("bin/" + name)
	token := s.Apply(raftfsm.ClaimValidation{Package: id, Node: clustertest.Self}).Index
	findings := report.Files[0].Findings
	report.Files[0].Findings = nil
	s.Apply(raftfsm.AddKeys{Package: id, Token: token, Reports: report.Files})
	s.Apply(raftfsm.AddFindings{Package: id, Token: token, Findings: findings})
	s.Apply(raftfsm.RecordVerdict{Package: id, Token: token, Files: 1})
	return report.Files[0].Keys[0].Key
}

// TestFindWithoutPDB expects one sentence for all keys of a program that was pushed without its PDB, until the PDB arrives.
func TestFindWithoutPDB(t *testing.T) {
	for age, record := range map[uint32]symfiletest.CodeView{
		2:                 {GUID: guid, Age: 2, Path: `C:\out\My Core.pdb`},
		symid.PortableAge: {GUID: guid, Age: 1, Path: "My Core.pdb", Portable: true, Stamp: 7},
	} {
		s := newShelf(t)
		image, pdb := s.commitImage("app.exe", record), pdbKey("My Core.pdb", age)
		const note = "app.exe was pushed (app 1), but My Core.pdb was not"
		if got := s.find(guid.String(), ""); got.Text != note {
			t.Errorf("find of the GUID = %q, want %q", got.Text, note)
		}
		s.CommitGood("My Core.pdb", pdbKey("My Core.pdb", 7)) // of another link
		id := symid.DebugID{GUID: guid, Age: record.Age}
		for _, q := range []string{pdb.Query(), pdbKey(pdb.Name, id.Age).Query(), symid.BreakpadKey(pdb.Name, id).Query(), id.String()} {
			got := s.want(q, api.AnswerNeverSeen, note, "push the PDB from that build")
			if got.Note != note || len(got.Near) != 1 || got.Near[0].Relation != api.OtherArtifact {
				t.Errorf("find %s: note %q, near %+v; want only the program", q, got.Note, got.Near)
			}
		}
		if got := s.want(image.Query(), api.AnswerServed, "served", ""); got.Note != note {
			t.Errorf("note of the program = %q, want %q", got.Note, note)
		}
		s.CommitGood("renamed.pdb", pdbKey("renamed.pdb", age))
		s.want(pdb.Query(), api.AnswerNeverSeen, "never seen", "push")
		s.CommitGood(pdb.Name, pdb)
		for _, k := range []symid.Key{image, pdb, symid.BreakpadKey(pdb.Name, id)} {
			if got := s.find(k.Query(), ""); got.Note != "" {
				t.Errorf("find %s: note %q although the PDB is served", k.Query(), got.Note)
			}
		}
	}
}

// TestFindStrippedFile expects that the answer about a binary itself says whether its debug info is served.
func TestFindStrippedFile(t *testing.T) {
	s := newShelf(t)
	key := symid.BuildIDKey(elf, symid.Executable, "prog")
	id := s.Commit("prog")
	token := s.Apply(raftfsm.ClaimValidation{Package: id, Node: clustertest.Self}).Index
	s.Apply(raftfsm.AddKeys{Package: id, Token: token, Reports: []catalog.FileReport{{Kind: catalog.KindELF, Keys: []catalog.RankedKey{{Key: key, Rank: 5}}}}})
	s.Apply(raftfsm.RecordVerdict{Package: id, Token: token, Files: 1})
	digest := s.find(key.Query(), "").Found[0].Digest
	wantNote := func(want string) {
		t.Helper()
		for _, q := range []api.FindQuery{{Q: digest.String()}, {Q: key.Query(), Local: api.LocalFile{SHA256: digest}}} {
			got, err := s.FindKeys(t.Context(), []api.FindQuery{q})
			if err != nil || got[0].Answer != api.AnswerServed || got[0].Note != want {
				t.Errorf("find %s = %+v, %v, want the note %q", q.Q, got, err, want)
			}
		}
	}
	wantNote("prog was pushed (app 1), but no good package has its debug info")
	s.CommitGood("prog.debug", symid.BuildIDKey(elf, symid.Debuginfo, "prog.debug"))
	wantNote("")
}

// TestFindSiblingOfFailedFile asks for a debug file that was too broken to have a key.
func TestFindSiblingOfFailedFile(t *testing.T) {
	s := newShelf(t)
	failed := s.CommitValidated("prog", []catalog.Finding{{Code: "X", Severity: catalog.Error}}, symid.BuildIDKey(elf, symid.Executable, "prog"))
	got := s.want(symid.BuildIDKey(elf, symid.Debuginfo, "").Query(), api.AnswerNeverSeen, "never seen", "fix the errors and push again; to see all findings, run symkeep package show "+string(failed))
	if reason := (render.Lookup{Key: &got}).Reason(); reason != "the push of this build failed" {
		t.Errorf("reason = %q, want the failed push", reason)
	}
}

// TestFindBare expects that ids without a file name are found.
func TestFindBare(t *testing.T) {
	s := newShelf(t)
	s.CommitGood("app.pdb", pdbKey("app.pdb", 2))
	s.want(guid.String(), api.AnswerServed, "served", "")
	s.want(strings.ToLower(guid.String())+"2", api.AnswerServed, "served", "")
	got := s.want(guid.String()+"3", api.AnswerNeverSeen, "closest match: "+pathTo(pdbKey("app.pdb", 2)), "generated together with this binary")
	if len(got.Near) != 1 || got.Near[0].Relation != api.OtherAge {
		t.Errorf("near = %+v, want the other age", got.Near)
	}
	s.CommitGood("prog", symid.BuildIDKey(elf, symid.Executable, "prog"))
	s.want(elf.String(), api.AnswerPartial, "only the executable is served", "push the unstripped file")
	s.CommitGood("prog.debug", symid.BuildIDKey(elf, symid.Debuginfo, "prog.debug"))
	s.want(elf.String(), api.AnswerServed, "served", "")
	code := symid.CodeID{Timestamp: 0x5ab38077, ImageSize: 0x9000}
	s.want(code.String(), api.AnswerNeverSeen, "never seen", "push")
	s.CommitGood("app.exe", symid.PEKey("app.exe", code))
	s.want(code.String(), api.AnswerServed, "served", "")
}

func TestFindMany(t *testing.T) {
	s := newShelf(t)
	s.CommitGood("app.pdb", pdbKey("app.pdb", 2))
	var queries []api.FindQuery
	for age := range uint32(api.MaxFindQueries) {
		queries = append(queries, api.FindQuery{Q: pathTo(pdbKey("app.pdb", age))})
	}
	got, err := s.FindKeys(context.Background(), queries)
	if err != nil || len(got) != len(queries) || got[2].Answer != api.AnswerServed || got[3].Answer != api.AnswerNeverSeen {
		t.Fatalf("FindKeys of %d = %d answers, %v", len(queries), len(got), err)
	}
	if got, err := s.FindKeys(context.Background(), []api.FindQuery{queries[0], {Q: "zzz"}}); !errors.Is(err, catalog.ErrInvalid) || !strings.Contains(err.Error(), `"zzz"`) {
		t.Errorf("FindKeys with one that is no query = %v, %v", got, err)
	}
	s.Err = errors.New("no leader")
	got, err = s.FindKeys(context.Background(), queries[2:4])
	if err != nil || got[0].Answer != api.AnswerServed || got[0].Behind != "no leader" || !strings.Contains(got[1].Text, "this node may be out of date") {
		t.Errorf("FindKeys without a lease = %+v, %v, want what is known, and that it may be behind", got, err)
	}
}

// TestFindInterrupted expects different answers for an interrupted push and for one that is still running.
func TestFindInterrupted(t *testing.T) {
	s := newShelf(t)
	key := pathTo(pdbKey("app.pdb", 1))
	left := s.Open("bin/app.pdb")
	s.want(key, api.AnswerPending, "still being uploaded", "if the push was interrupted, run it again")
	s.Apply(raftfsm.Tick{Millis: 600_000})
	got := s.want(key, api.AnswerInterrupted, "package "+string(left)+", app 1 contains a file with this name, bin/app.pdb, but its push has sent nothing since 20", "run the same push again")
	if in := time.Until(got.Waiting[0].ExpiresAt).Round(time.Minute); in != catalog.PackageLease-10*time.Minute {
		t.Errorf("an open package expires in %v, want 20 minutes", in)
	}
	renewed := s.Open("app.pdb")
	s.want(key, api.AnswerPending, "package "+string(renewed), "package show "+string(renewed))
	s.Apply(raftfsm.Tick{Millis: 300_000})
	s.Apply(raftfsm.RenewLease{Package: left, LeaseMillis: catalog.PackageLease.Milliseconds()})
	s.want(key, api.AnswerPending, "package "+string(left), "package show "+string(left))
}

// TestFindUnreachable expects that a file is not served if only members that are down have it.
func TestFindUnreachable(t *testing.T) {
	s := newShelf(t)
	k := pdbKey("app.pdb", 1)
	s.CommitGood("app.pdb", k)
	s.Apply(raftfsm.DropHolders{Node: "self", Digests: []catalog.Digest{{1, 1}}})
	got := s.want(pathTo(k), api.AnswerUnreachable, "no node with a replica is responding: away", "start one of these nodes")
	if f := got.Found[0]; f.Served || !f.Unreachable || !slices.Equal(f.Holders, []string{"away"}) {
		t.Errorf("found = %+v, want it unreachable on away", f)
	}
}

// TestFindWithScopedToken has no upstreams. The answer must mention the scope, but not reveal whether another product has the file.
func TestFindWithScopedToken(t *testing.T) {
	s := newShelf(t)
	ctx := access.WithScope(t.Context(), catalog.Scope{Products: []string{"other"}})
	key := pathTo(pdbKey("app.pdb", 1))
	got, err := s.FindKeys(ctx, []api.FindQuery{{Q: key}})
	if err != nil || !got[0].Limited || !strings.HasPrefix(got[0].Next, render.OtherProductAdvice) {
		t.Errorf("FindKeys with a scope = %+v, %v, want advice about the scope", got, err)
	}
	if got := s.find(key, ""); got.Limited || strings.Contains(got.Next, render.OtherProductAdvice) {
		t.Errorf("FindKeys without a scope = %+v, want nothing about a scope", got)
	}
}

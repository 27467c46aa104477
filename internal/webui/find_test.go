package webui

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/crash/dumps"
)

// keyOf returns an answer for a module.
func keyOf(role api.KeyRole, query string, a api.Answer, near ...api.Relation) api.RoleAnswer {
	k := api.RoleAnswer{Role: role, FindResponse: api.FindResponse{Query: query, Answer: a, Text: "it " + string(a), Next: "do this"}}
	for _, n := range near {
		k.Near = append(k.Near, api.NearMiss{Relation: n, Key: "b/2/b", Product: "shop", Version: "2"})
	}
	return k
}

func TestLink(t *testing.T) {
	dump := api.FileReport{Modules: []api.ModuleReport{
		{Module: "a\nb.dll", Arch: "arm64", Keys: []api.RoleAnswer{keyOf(api.KeyImage, "a/1/a", ""), keyOf(api.KeyDebug, "b/2/b", "")}},
		{Module: "kernel", System: true, Keys: []api.RoleAnswer{keyOf(api.KeySym, "c/3/c", "")}},
		{Module: "libc", Vendor: true, Problem: "it has no id"},
	}}
	log := api.FileReport{Keys: []api.KeyAnswer{{FindResponse: &api.FindResponse{Query: "a/1/a"}}, {Module: "b", FindResponse: &api.FindResponse{Query: "abcdef0123"}}}}
	for name, r := range map[string]api.FileReport{"dump": dump, "log": log} {
		l, err := parseLink(linkOf(name, api.FileStacks{Find: &r}).encode())
		want := dumps.Of(r)
		if len(want.Modules) > 0 {
			want.Modules[0].Name = "a?b.dll"
			want.Queries[0].Name, want.Queries[1].Name = "a?b.dll", "a?b.dll"
		}
		if err != nil || l.Name != name || l.LeftOut != 0 || !reflect.DeepEqual(l.Subject, want) {
			t.Errorf("link of a %s = %+v, %v, want %+v", name, l, err, want)
		}
	}
}

// TestLinkFits checks that a link omits modules of vendors first, and has room for a large process.
func TestLinkFits(t *testing.T) {
	var r api.FileReport
	for i := range 400 {
		id := fmt.Sprintf("%032X", uint64(i+1)*0x9e3779b97f4a7c15)
		m := api.ModuleReport{Module: fmt.Sprintf("module%d.dll", i), Vendor: i%10 != 0}
		m.Keys = []api.RoleAnswer{keyOf(api.KeyDebug, m.Module+"/"+id+"1/"+m.Module, "")}
		r.Modules = append(r.Modules, m)
	}
	text := linkOf("a.dmp", api.FileStacks{Find: &r}).encode()
	l, err := parseLink(text)
	if err != nil || len(text) > maxLink || len(l.Subject.Modules) != 40 || l.LeftOut != 360 {
		t.Errorf("link of 400 modules has %d characters, %d modules, %d left out, %v, want the 40 own ones", len(text), len(l.Subject.Modules), l.LeftOut, err)
	}
	for i := range r.Modules {
		r.Modules[i].Vendor = false
	}
	if l := linkOf("a.dmp", api.FileStacks{Find: &r}); len(l.encode()) > maxLink || l.LeftOut+len(l.Subject.Modules) != 400 {
		t.Errorf("link of 400 own modules has %d characters, %d modules, %d left out", len(l.encode()), len(l.Subject.Modules), l.LeftOut)
	}
}

// FuzzParseLink parses any text, because anybody can create an address.
func FuzzParseLink(f *testing.F) {
	f.Add(linkOf("a", api.FileStacks{Find: &api.FileReport{Keys: []api.KeyAnswer{{Module: "b", FindResponse: &api.FindResponse{Query: "a/1/a"}}}}}).encode())
	f.Add(fileLink{Crash: &api.Crash{Threads: []api.CrashThread{{Frames: []api.CrashFrame{{Module: -1}}}}}}.encode())
	f.Add("")
	f.Add("!")
	f.Fuzz(func(t *testing.T, text string) {
		l, err := parseLink(text)
		if err != nil {
			return
		}
		if _, err := l.Subject.Report(func(part []api.FindQuery) ([]api.FindResponse, error) {
			return make([]api.FindResponse, len(part)), nil
		}); err != nil {
			t.Error(err)
		}
		l.encode()
	})
}

func TestModuleResult(t *testing.T) {
	served := []api.RoleAnswer{keyOf(api.KeyImage, "a/1/a", api.AnswerServed), keyOf(api.KeyDebug, "a/2/a", api.AnswerServed)}
	other := []api.RoleAnswer{keyOf(api.KeyImage, "b/1/b", api.AnswerNeverSeen), keyOf(api.KeyDebug, "b/2/b", api.AnswerNeverSeen, api.OtherID)}
	half := []api.RoleAnswer{keyOf(api.KeyImage, "c/1/c", api.AnswerServed), keyOf(api.KeyDebug, "c/2/c", api.AnswerFailed), keyOf(api.KeySym, "c/3/c", api.AnswerNeverSeen)}
	r, tables := moduleResult(api.FileReport{Modules: []api.ModuleReport{
		{Module: "libc.so.6", Vendor: true, Keys: []api.RoleAnswer{keyOf(api.KeyDebug, "l/1/l", api.AnswerNeverSeen)}},
		{Module: "a", Complete: true, Keys: served}, {Module: "b", Keys: other}, {Module: "c", Keys: half}, {Module: "d", Problem: "it has no build id"},
	}})
	if r.Mark != "bad" || r.What != "3 of 4 modules have no symbols on this server: b, c, d." || len(tables) != 2 {
		t.Fatalf("result = %+v with %d tables", r, len(tables))
	}
	var got []string
	for _, row := range tables[0].Rows {
		got = append(got, row[0].Text+": "+row[1].Text+": "+row[2].Text+" "+row[3].Text)
	}
	want := []string{
		"b: missing: Another build was pushed, but not this one. Push the files from the build that you are debugging.",
		"c: failed: It failed. Do this.", "d: unknown: It has no build id. ", "a: served:  ",
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("modules = %q, want %q", got, want)
	}
	if got := tables[1].Rows[0][0].Text; got != "libc.so.6" {
		t.Errorf("modules of vendors begin with %s", got)
	}
	r, _ = moduleResult(api.FileReport{Modules: []api.ModuleReport{{Module: "a", Complete: true, Keys: served}}})
	if r.Mark != "good" || !strings.HasPrefix(r.What, "Nothing is missing. ") {
		t.Errorf("result of a complete dump = %+v", r)
	}
}

// TestResultSaysItOnce expects a reason and its advice either in the result or in the table.
func TestResultSaysItOnce(t *testing.T) {
	lacking := func(name string, a api.Answer) api.ModuleReport {
		return api.ModuleReport{Module: name, Keys: []api.RoleAnswer{keyOf(api.KeyDebug, name+"/1/"+name, a)}}
	}
	for second, isShared := range map[api.Answer]bool{api.AnswerNeverSeen: true, api.AnswerFailed: false} {
		r, tables := moduleResult(api.FileReport{Modules: []api.ModuleReport{lacking("a", api.AnswerNeverSeen), lacking("b", second)}})
		inTable := slices.ContainsFunc(tables[0].Shown(), func(c column) bool { return c.Title == adviceColumn })
		if inResult := r.Next != ""; inResult != isShared || inTable == isShared {
			t.Errorf("second module %s: advice in the result: %t, in the table: %t", second, inResult, inTable)
		}
	}
}

// TestWithoutPDB expects the sentence of the node for a dump, the PDB and the program.
func TestWithoutPDB(t *testing.T) {
	image, pdb := keyOf(api.KeyImage, "a.exe/1/a.exe", api.AnswerServed), keyOf(api.KeyDebug, "a.pdb/2/a.pdb", api.AnswerNeverSeen, api.OtherArtifact)
	const note = "a.exe is here (shop 2), but a.pdb is not"
	image.Note, pdb.Note, pdb.Text = note, note, note
	dump, _ := moduleResult(api.FileReport{Modules: []api.ModuleReport{{Module: "a.exe", Keys: []api.RoleAnswer{image, pdb}}}})
	file, _ := keysResult(api.FileReport{Keys: []api.KeyAnswer{{FindResponse: &image.FindResponse}}})
	ofImage, _ := keyResult(image.FindResponse)
	ofPDB, _ := keyResult(pdb.FindResponse)
	for i, r := range []*findResult{dump, file, ofImage, ofPDB} {
		if r.Mark == "good" || r.What != note+"." && r.Why != note+"." {
			t.Errorf("result %d = %+v, want %q", i, r, note)
		}
	}
}

// TestPartialHeadline expects that a page does not deny having a file that it lists as served.
func TestPartialHeadline(t *testing.T) {
	stripped := api.FindResponse{Query: "abcd", Answer: api.AnswerPartial}
	ofKey, _ := keyResult(stripped)
	ofFile, _ := keysResult(api.FileReport{Keys: []api.KeyAnswer{{FindResponse: &stripped}}})
	for _, r := range []*findResult{ofKey, ofFile} {
		if want := "The symbols for abcd are incomplete."; r.What != want {
			t.Errorf("headline = %q, want %q", r.What, want)
		}
	}
}

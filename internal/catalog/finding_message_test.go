package catalog_test

import (
	"testing"

	"symkeep/internal/catalog"
)

func TestPartsIgnorePunctuation(t *testing.T) {
	for _, want := range []catalog.MessageParts{
		{Name: "a. b.dll", Text: "its debug file is Dr. Who."},
		{Name: "a. b.dll", Text: "no lines", Advice: "Push a. b.pdb"},
		{Name: "a. b.dll", Text: "no lines", Advice: "Compile with -g", Accept: "app 'a. b.dll'"},
	} {
		f := want.Finding("GEN-NOLINES", catalog.Warning)
		if got := f.Parts(want.Name); got != want {
			t.Errorf("Parts = %+v, want %+v", got, want)
		}
		f.AddClause("it is new")
		want.Text += "; it is new"
		if f.Message != want.Message() {
			t.Errorf("after AddClause, the message is %q, want %q", f.Message, want.Message())
		}
	}
}

func TestPartsOfReplacedMessage(t *testing.T) {
	f := catalog.MessageParts{Text: "no lines", Advice: "Push it"}.Finding("GEN-NOLINES", catalog.Warning)
	for _, f.Message = range []string{"", "short", "a longer message without any advice"} {
		if got := f.Parts(""); got != (catalog.MessageParts{Text: f.Message}) {
			t.Errorf("Parts of %q = %+v, want only a text", f.Message, got)
		}
	}
}

func TestPartsBelowLevel21(t *testing.T) {
	want := catalog.MessageParts{Name: "a.dll", Text: "no lines", Advice: "Compile with -g" + catalog.AcceptPlaceholder}.Accepting("app a.dll")
	stored := []catalog.Finding{want.Finding("GEN-NOLINES", catalog.Warning)}
	catalog.DropLayouts(stored)
	const message = "a.dll: no lines. Compile with -g; for a third-party binary, run `symkeep release accept app a.dll` and push again."
	if f := stored[0]; f != catalog.NewFinding("GEN-NOLINES", catalog.Warning, message) || f.Parts("a.dll") != want {
		t.Errorf("finding = %+v with the parts %+v, want %q with %+v", f, f.Parts("a.dll"), message, want)
	}
}

package catalog_test

import (
	"testing"

	"symkeep/internal/catalog"
)

func TestTypedFindingsIgnoreTheirWording(t *testing.T) {
	const message = `app: needs "apphost.dbg", which is in package 01JD3Z00000000000000000000; this is normal for a runtime library`
	old := catalog.Finding{Code: "ELF-DLINK-MISSING", Severity: catalog.Info, Message: message}
	if !old.ExcusesThirdPartyFile() || old.DebugFile() != "apphost.dbg" || len(old.OtherPackages()) != 1 {
		t.Errorf("decoded finding = %+v", old.WithFacts())
	}
	typed := catalog.NewFinding(old.Code, old.Severity, message)
	if typed.WithFacts() != typed || typed.ExcusesThirdPartyFile() {
		t.Errorf("typed finding = %+v, want no facts from its message", typed.WithFacts())
	}
}

func TestKindOfPinFromOlderServers(t *testing.T) {
	for description, want := range map[string]catalog.PinKind{
		"":                      "",
		"pinned by build: gold": catalog.PinManual,
		"pinned by its tag v1":  catalog.PinTag,
		"part of the release app 1, which is pinned by its tag v1": catalog.PinRelease,
	} {
		if got := catalog.KindOfPin("", description); got != want {
			t.Errorf("KindOfPin(%q) = %q, want %q", description, got, want)
		}
	}
	if got := catalog.KindOfPin(catalog.PinManual, "pinned by its tag v1"); got != catalog.PinManual {
		t.Errorf("a pin by the user %q has the kind %q", "its tag v1", got)
	}
}

func FuzzMessageParts(f *testing.F) {
	f.Add("app.pdb", "app.pdb: the file is cut off: 1 of 2 bytes; at 0x1. Copy it again.")
	f.Add("", `a: was linked with b.pdb 1; the product has accepted this gap`)
	f.Fuzz(func(t *testing.T, name, message string) {
		found := catalog.Finding{Code: "GEN-NOLINES", Message: message}.WithFacts()
		parts := found.Parts(name)
		found.Message = parts.Message()
		if again := found.Parts(name); again.Message() != found.Message {
			t.Errorf("parts of %q = %+v, then %+v", message, parts, again)
		}
	})
}

package catalog_test

import (
	"fmt"
	"testing"

	"symkeep/internal/catalog"
)

func TestTypedFindingsIgnoreTheirWording(t *testing.T) {
	const message = `app: needs "apphost.dbg", which is in package 01JD3Z00000000000000000000; this is normal for a runtime library`
	old := catalog.Finding{Code: "ELF-DLINK-MISSING", Severity: catalog.Info, Message: message}
	if !old.ExcusesThirdPartyFile() || old.DebugFile() != "apphost.dbg" || len(old.OtherPackages()) != 1 {
		t.Errorf("old finding: excuses = %v, debug file = %q, packages = %v", old.ExcusesThirdPartyFile(), old.DebugFile(), old.OtherPackages())
	}
	typed := catalog.NewFinding(old.Code, old.Severity, message)
	if typed.ExcusesThirdPartyFile() || typed.DebugFile() != "" || len(typed.OtherPackages()) > 0 {
		t.Errorf("typed finding: excuses = %v, debug file = %q, packages = %v, want no facts from its message",
			typed.ExcusesThirdPartyFile(), typed.DebugFile(), typed.OtherPackages())
	}
}

func TestKindOfPinFromOlderExports(t *testing.T) {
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
		found := catalog.Finding{Code: "GEN-NOLINES", Message: message}
		_, _, _ = found.Reason(), found.DebugFile(), found.OtherPackages() // these decode the message
		parts := found.Parts(name)
		found.Message = parts.Message()
		if again := found.Parts(name); again.Message() != found.Message {
			t.Errorf("parts of %q = %+v, then %+v", message, parts, again)
		}
	})
}

func TestMissingSourcesAreBounded(t *testing.T) {
	set := catalog.MissingSourceSet{}
	set.Add(7, "/a.c")
	for i := range 5000 {
		set.Add(3, fmt.Sprint("/vendor/", i))
	}
	encoded := set.Encode()
	got := encoded.Decode()
	if many, listed := got[3]; len(encoded) > 100 || !listed || len(many) != 0 || !got[7][catalog.HashSource("/a.c").Short()] {
		t.Errorf("%d bytes decode as %v", len(encoded), got)
	}
}

func FuzzMissingSources(f *testing.F) {
	f.Add(string(catalog.MissingSourceSet{1: {2: true}, 5: {}}.Encode()))
	f.Fuzz(func(t *testing.T, text string) {
		set := catalog.MissingSources(text).Decode()
		if again := set.Encode().Decode(); set != nil && again != nil && len(again) != len(set) {
			t.Errorf("%v decodes as %v", set, again)
		}
	})
}

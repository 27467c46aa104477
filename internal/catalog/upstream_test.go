package catalog_test

import (
	"errors"
	"strings"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/symid"
)

const (
	someGUID    = "0123456789ABCDEF0123456789ABCDEF"
	someBuildID = "0123456789abcdef0123456789abcdef01234567"
)

func keyOfPath(t *testing.T, path string) symid.Key {
	t.Helper()
	l, err := symid.ParseLookup(path)
	if err != nil {
		t.Fatal(err)
	}
	return l.Keys[0]
}

func TestUpstreamSkips(t *testing.T) {
	pdb := func(name string) string { return name + "/" + someGUID + "1/" + name }
	private := func(name string) catalog.Privacy {
		return map[string]catalog.Privacy{"acme": catalog.NamePrivate, "unityplayer": catalog.NameOfBinary, "monolith": catalog.NameOfBinary}[catalog.Stem(name)]
	}
	symsrv, debuginfod := catalog.ProtocolSymSrv, catalog.ProtocolDebuginfod
	for _, tt := range []struct {
		u    catalog.Upstream
		path string
		want catalog.Skip
	}{
		{catalog.Upstream{Protocol: symsrv}, pdb("ntdll.pdb"), ""},
		{catalog.Upstream{Protocol: symsrv}, pdb("Acme.pdb"), catalog.SkipPrivate},
		{catalog.Upstream{Protocol: symsrv}, pdb("UnityPlayer.pdb"), catalog.SkipPrivate},
		{catalog.Upstream{Protocol: symsrv, Offers: []string{"unity*"}}, pdb("UnityPlayer.pdb"), ""},
		{catalog.Upstream{Protocol: symsrv, Offers: []string{"mono*"}}, pdb("monolith.pdb"), catalog.SkipPrivate},
		{catalog.Upstream{Protocol: symsrv}, "acme.so/elf-buildid-" + someBuildID + "/acme.so", catalog.SkipPrivate},
		{catalog.Upstream{Protocol: symsrv}, "buildid/" + someBuildID + "/debuginfo", ""},
		{catalog.Upstream{Protocol: symsrv}, "buildid/" + someBuildID + "/source/a.c", catalog.SkipKind},
		{catalog.Upstream{Protocol: symsrv}, "a.cs/sha1-" + someBuildID + "/a.cs", catalog.SkipPrivate},
		{catalog.Upstream{Protocol: symsrv, Kinds: []catalog.SymbolKind{catalog.SymbolSource}}, "a.cs/sha1-" + someBuildID + "/a.cs", ""},
		{catalog.Upstream{Protocol: symsrv, Only: []string{"*.cs"}}, "a.cs/sha1-" + someBuildID + "/a.cs", ""},
		{catalog.Upstream{Protocol: symsrv, Only: []string{"ACME"}}, pdb("acme.pdb"), ""},
		{catalog.Upstream{Protocol: symsrv, Only: []string{"acme.*"}}, pdb("ntdll.pdb"), catalog.SkipOnly},
		{catalog.Upstream{Protocol: symsrv, Only: []string{"*"}}, "buildid/" + someBuildID + "/debuginfo", ""},
		{catalog.Upstream{Protocol: symsrv, Only: []string{"*"}, Never: []string{"nt*"}}, pdb("NTDLL.pdb"), catalog.SkipNever},
		{catalog.Upstream{Protocol: symsrv, Never: []string{"filter"}}, "Filter.aex/5F3A1B2C8000/Filter.aex", catalog.SkipNever},
		{catalog.Upstream{Protocol: symsrv, Never: []string{"app"}}, "app.ni.r2rmap/r2rmap-v1-" + someGUID + "/app.ni.r2rmap", catalog.SkipNever},
		{catalog.Upstream{Protocol: symsrv, Never: []string{"app"}}, "app.wasm.s/" + someBuildID + "/app.wasm.s", catalog.SkipNever},
		{catalog.Upstream{Protocol: symsrv, Never: []string{"liba.so"}}, "liba.so.1/" + someGUID + "0/liba.so.1.sym", catalog.SkipNever},
		{catalog.Upstream{Protocol: symsrv, Never: []string{"Übung*"}}, pdb("u\u0308bung.pdb"), catalog.SkipNever},
		{catalog.Upstream{Protocol: symsrv, Offers: []string{"*cm*"}}, pdb("acme.pdb"), catalog.SkipPrivate},
		{catalog.Upstream{Protocol: symsrv, Offers: []string{"*cm*"}}, pdb("ntdll.pdb"), catalog.SkipOnly},
		{catalog.Upstream{Protocol: symsrv, Kinds: []catalog.SymbolKind{catalog.SymbolPE}}, pdb("ntdll.pdb"), catalog.SkipKind},
		{catalog.Upstream{Protocol: catalog.ProtocolBreakpad}, pdb("ntdll.pdb"), catalog.SkipKind},
		{catalog.Upstream{Protocol: catalog.ProtocolBreakpad}, "acme.pdb/" + someGUID + "1/acme.sym", catalog.SkipPrivate},
		{catalog.Upstream{Protocol: debuginfod}, "buildid/" + someBuildID + "/executable", ""},
		{catalog.Upstream{Protocol: debuginfod}, "a.so/elf-buildid-coreclr-" + someBuildID + "/a.so", catalog.SkipKind},
		{catalog.Upstream{Protocol: debuginfod, Never: []string{"/home/*"}}, "buildid/" + someBuildID + "/source/home/a.c", catalog.SkipNever},
		{catalog.Upstream{Protocol: debuginfod, Never: []string{"a.c"}}, "buildid/" + someBuildID + "/source/home/a.c", catalog.SkipNever},
	} {
		if got := tt.u.Skips(keyOfPath(t, tt.path), private); got != tt.want {
			t.Errorf("%+v.Skips(%s) = %q, want %q", tt.u, tt.path, got, tt.want)
		}
	}
}

func TestSymbolKindOf(t *testing.T) {
	for path, want := range map[string]catalog.SymbolKind{
		"a.dll/5F3A1B2C8000/a.dll":                          catalog.SymbolPE,
		"a.pdb/" + someGUID + "1/a.pd_":                     catalog.SymbolPDB,
		"a.pdb/" + someGUID + "1/msfz0/a.pdb":               catalog.SymbolPDB,
		"a.pdb/" + someGUID + "FFFFFFFF/a.pdb":              catalog.SymbolPortablePDB,
		"a.dll/5F3A1B2C8000/a.sym":                          catalog.SymbolBreakpad,
		"buildid/" + someBuildID + "/executable":            catalog.SymbolELF,
		"buildid/" + someBuildID + "/debuginfo":             catalog.SymbolELFDebug,
		"a.so/elf-buildid-coreclr-" + someBuildID + "/a.so": catalog.SymbolELF,
		"a.dylib/mach-uuid-" + someGUID + "/a.dylib":        catalog.SymbolMachO,
		"_.dwarf/mach-uuid-sym-" + someGUID + "/_.dwarf":    catalog.SymbolDSYM,
		"a.cs/sha1-" + someBuildID + "/a.cs":                catalog.SymbolSource,
		"a.r2rmap/r2rmap-v1-" + someGUID + "/a.r2rmap":      catalog.SymbolOther,
	} {
		if got := catalog.SymbolKindOf(keyOfPath(t, path)); got != want {
			t.Errorf("SymbolKindOf(%s) = %q, want %q", path, got, want)
		}
	}
}

func TestStem(t *testing.T) {
	for name, want := range map[string]string{
		"App.EXE": "app", "app.exe.pdb": "app", "Acme.Core.ni.pdb": "acme.core", "libfoo.so.1.2.debug": "libfoo", "tool": "tool", ".pdb": ".pdb", "": "",
	} {
		if got := catalog.Stem(name); got != want {
			t.Errorf("Stem(%q) = %q, want %q", name, got, want)
		}
	}
}

func TestUpstreamValidate(t *testing.T) {
	type upstream = catalog.Upstream
	for _, tt := range []struct {
		change func(*upstream)
		want   string // empty: valid
	}{
		{func(*upstream) {}, ""},
		{func(u *upstream) { u.URL, u.Secret = "http://[::1]:80/a%20b", "vendor" }, ""},
		{func(u *upstream) { u.Proxy, u.ProxySecret = "socks5://proxy:1080", "proxy" }, ""},
		{func(u *upstream) { u.Name = "https://me:hunter2@host" }, "upstream name"},
		{func(u *upstream) { u.URL = "https://me:hunter2@host" }, "--secret"},
		{func(u *upstream) { u.URL = "https://host/?key=hunter2" }, "without a query"},
		{func(u *upstream) { u.URL = "https://host//a" }, "expected a URL"},
		{func(u *upstream) { u.Proxy = "http://me:hunter2@proxy" }, "--proxy-secret"},
		{func(u *upstream) { u.Secret = "me:hunter2" }, "not its value"},
		{func(u *upstream) { u.ProxySecret = "proxy" }, "requires --proxy"},
		{func(u *upstream) { u.URL, u.Secret = "http://host", "vendor" }, "use https"},
		{func(u *upstream) { u.Redirect, u.Secret = true, "vendor" }, "--redirect"},
		{func(u *upstream) { u.Authority = "-----BEGIN EC PRIVATE KEY-----\nhunter2" }, "private key"},
		{func(u *upstream) { u.Protocol = "ftp" }, "symsrv, debuginfod or breakpad"},
		{func(u *upstream) { u.Kinds = []catalog.SymbolKind{"dll"} }, "pe, pdb"},
		{func(u *upstream) { u.Protocol, u.Only = catalog.ProtocolDebuginfod, []string{"libc*"} }, "--only"},
		{func(u *upstream) { u.Never = []string{"acme?.pdb"} }, "the only wildcard is *"},
		{func(u *upstream) { u.Never = []string{"'acme*'"} }, "without quotation marks"}, // cmd.exe does not remove them
		{func(u *upstream) { u.Never = []string{"a*;b*"} }, "a single name"},
		{func(u *upstream) { u.Never = []string{"bin/acme*"} }, "without directories"},
	} {
		u := upstream{Name: "vendor", URL: "https://symbols.example.org/store", Protocol: catalog.ProtocolSymSrv}
		tt.change(&u)
		err := u.Validate()
		if tt.want == "" && err == nil {
			continue
		}
		if tt.want == "" || !errors.Is(err, catalog.ErrInvalid) || !strings.Contains(errmsg.Line(err), tt.want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%+v.Validate() = %v, want %q and no password", u, err, tt.want)
		}
	}
}

package upstream_test

import (
	"net/url"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/internal/upstream"
)

const (
	guid    = "0123456789ABCDEF0123456789ABCDEF"
	buildID = "0123456789abcdef0123456789abcdef01234567"
)

func keyOf(t *testing.T, path string) symid.Key {
	t.Helper()
	l, err := symid.ParseLookup(path)
	k, ok := upstream.KeyOf(l)
	if err != nil || !ok {
		t.Fatalf("no key for %s: %v", path, err)
	}
	return k
}

func TestPaths(t *testing.T) {
	symsrv, debuginfod, lower := catalog.ProtocolSymSrv, catalog.ProtocolDebuginfod, strings.ToLower(guid)
	for _, tt := range []struct {
		protocol catalog.Protocol
		request  string
		want     string // paths, separated by spaces
	}{
		{symsrv, "Ntdll.pdb/" + lower + "A/Ntdll.pd_", "Ntdll.pdb/" + guid + "a/Ntdll.pdb Ntdll.pdb/" + guid + "a/Ntdll.pd_"},
		{symsrv, "a.dll/5f3a1b2cA000/a.dll", "a.dll/5F3A1B2Ca000/a.dll a.dll/5F3A1B2Ca000/a.dl_"},
		{symsrv, "a.pdb/" + lower + "ffffffff/a.pdb", "a.pdb/" + guid + "FFFFFFFF/a.pdb a.pdb/" + guid + "FFFFFFFF/a.pd_"},
		{symsrv, "a.pdb/" + guid + "1/msfz0/a.pdb", "a.pdb/" + lower + "1/msfz0/a.pdb"},
		{symsrv, "a.wasm/" + buildID + "/a.wasm", "a.wasm/" + buildID + "/a.wasm"},
		{symsrv, "buildid/" + lower + "/debuginfo", "_.debug/elf-buildid-sym-" + lower + "00000000/_.debug"},
		{symsrv, "buildid/" + buildID + "/executable", ""},
		{symsrv, "buildid/" + buildID + "/source/a.c", ""},
		{symsrv, "libmscordbi.so/elf-buildid-" + buildID + "/libmscordbi.so", "libmscordbi.so/elf-buildid-" + buildID + "/libmscordbi.so"},
		{catalog.ProtocolBreakpad, "libstdc++ 6.so/" + lower + "0/libstdc++ 6.so.sym", "libstdc%2B%2B%206.so/" + guid + "0/libstdc%2B%2B%206.so.sym"},
		{debuginfod, "_.debug/elf-buildid-sym-" + lower + "00000000/_.debug", "buildid/" + lower + "/debuginfo"},
		{debuginfod, "secret.so/elf-buildid-" + buildID + "/secret.so", "buildid/" + buildID + "/executable"},
		{debuginfod, "buildid/" + buildID + "/section/.gdb_index", "buildid/" + buildID + "/debuginfo"},
		{debuginfod, "buildid/" + buildID + "/source/x/../../../a%3Fb.c", "buildid/" + buildID + "/source/a%3Fb.c"},
		{debuginfod, "a.pdb/" + guid + "1/a.pdb", ""},
	} {
		if got := upstream.Paths(tt.protocol, keyOf(t, tt.request)); !slices.Equal(got, strings.Fields(tt.want)) {
			t.Errorf("Paths(%s, %s) = %q, want %q", tt.protocol, tt.request, got, tt.want)
		}
	}
}

// FuzzPaths expects that no request of a debugger makes a node ask for anything but a key below the URL of the upstream.
func FuzzPaths(f *testing.F) {
	for _, seed := range []string{"a.pdb/" + guid + "1/a.pd_", "buildid/ab/source/%2e%2e/a", "a%3F.dll/5F3A1B2C8000/a%3F.dll", "a.cs/sha1-ab/a.cs"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, request string) {
		l, _ := symid.ParseLookup(request)
		k, ok := upstream.KeyOf(l)
		if !ok {
			return
		}
		for _, path := range append(upstream.Paths(catalog.ProtocolSymSrv, k), upstream.Paths(catalog.ProtocolDebuginfod, k)...) {
			u, err := url.Parse("https://host/base/" + path)
			if err != nil || u.RawQuery+u.Fragment != "" || strings.Contains(u.Path+"/", "/../") || strings.Contains(u.Path, "//") {
				t.Errorf("request %q leads to %q: %v", request, path, err)
			}
		}
	})
}

func FuzzParseRelay(f *testing.F) {
	for _, hops := range []string{"", "1", "-1", "x", "99999999999999999999"} {
		f.Add(hops)
	}
	f.Fuzz(func(t *testing.T, hops string) {
		if r := upstream.ParseRelay([]byte(hops), nil); r.Hops < 0 || r.Hops > upstream.MaxHops || (r.Hops == 0) != (hops == "") {
			t.Errorf("ParseRelay(%q) = %+v", hops, r)
		}
	})
}

package catalog_test

import (
	"errors"
	"reflect"
	"strings"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
)

func TestPresets(t *testing.T) {
	const want = "microsoft, nuget, mozilla, electron, chromium, unity, debian, ubuntu, fedora, arch"
	if got := catalog.PresetNames(); got != want {
		t.Errorf("PresetNames() = %s, want %s", got, want)
	}
	for _, p := range catalog.Presets() {
		got, err := catalog.Upstream{Name: strings.ToUpper(p.Name)}.Complete()
		if err != nil || !reflect.DeepEqual(got, p) || len(p.Only) > 0 || !strings.HasPrefix(p.URL, "https://") {
			t.Errorf("Complete(%s) = %+v, %v, want %+v, with https, and without names that override private names", p.Name, got, err, p)
		}
	}
}

func TestComplete(t *testing.T) {
	type upstream = catalog.Upstream
	elf := []catalog.SymbolKind{catalog.SymbolELF}
	for _, tt := range []struct{ in, want upstream }{
		{upstream{Name: "Vendor", URL: " HTTPS://host/Store// ", Proxy: "http://proxy:3128/"},
			upstream{Name: "vendor", URL: "https://host/Store", Protocol: "symsrv", Proxy: "http://proxy:3128"}},
		{upstream{Name: "a", URL: "http://host", Never: []string{"a*", " b*"}}, upstream{Name: "a", URL: "http://host", Protocol: "symsrv", Never: []string{"a*", "b*"}}},
		{upstream{Name: "suse", URL: "https://debuginfod.example.org/"}, upstream{Name: "suse", URL: "https://debuginfod.example.org", Protocol: "debuginfod"}},
		{upstream{Name: "own", URL: "https://host/buildid/"}, upstream{Name: "own", URL: "https://host", Protocol: "debuginfod"}},
		{upstream{Name: "debian", URL: "http://mirror"}, upstream{Name: "debian", URL: "http://mirror", Protocol: "debuginfod"}},
		{upstream{Name: "mozilla", Protocol: "Breakpad"}, upstream{Name: "mozilla", URL: "https://symbols.mozilla.org", Protocol: "breakpad"}},
		{upstream{Name: "debian", Kinds: elf}, upstream{Name: "debian", URL: "https://debuginfod.debian.net", Protocol: "debuginfod", Kinds: elf}},
	} {
		if got, err := tt.in.Complete(); err != nil || !reflect.DeepEqual(got, tt.want) {
			t.Errorf("%+v.Complete() = %+v, %v, want %+v", tt.in, got, err, tt.want)
		}
	}
	if _, err := (upstream{Name: "microsft"}).Complete(); !errors.Is(err, catalog.ErrInvalid) || !strings.Contains(errmsg.Line(err), "microsoft, nuget") {
		t.Errorf("Complete of an unknown preset = %v, want the list of presets", err)
	}
}

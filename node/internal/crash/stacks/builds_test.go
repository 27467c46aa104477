package stacks_test

import (
	"context"
	"fmt"
	"iter"
	"path"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/raftfsm/view"
)

// files is a catalog. Its files are sorted by package.
type files []view.Build

func (c files) named(name string) files {
	return slices.DeleteFunc(slices.Clone(c), func(b view.Build) bool { return path.Base(b.File.Path) != name })
}

func (c files) EachPackage(_ context.Context, f view.PackageFilter, _ catalog.PackageID) iter.Seq2[catalog.Package, error] {
	return func(yield func(catalog.Package, error) bool) {
		for i, b := range c {
			if (f.Version == "" || b.Package.Version == f.Version) && (i == 0 || c[i-1].Package.ID != b.Package.ID) && !yield(b.Package, nil) {
				return
			}
		}
	}
}

func (c files) Builds(name string, _ catalog.PackageID, _ int) ([]view.Build, catalog.PackageID, error) {
	return c.named(name), "", nil
}

func (c files) BuildsIn(id catalog.PackageID, name string) ([]view.Build, error) {
	return slices.DeleteFunc(c.named(name), func(b view.Build) bool { return b.Package.ID != id }), nil
}

func (c files) ModuleNames(prefix string, _ int) (names []string, _ error) {
	for _, b := range c {
		if name := path.Base(b.File.Path); strings.HasPrefix(name, prefix) {
			names = append(names, name)
		}
	}
	return names, nil
}

func (c files) HasName(names ...string) (bool, error) { return len(c.named(names[0])) > 0, nil }

func (files) Package(catalog.PackageID) (catalog.Package, error) {
	return catalog.Package{}, catalog.ErrNotFound
}

func (files) File(catalog.PackageID, int) (catalog.File, error) { return catalog.File{}, nil }

func (files) Lookup(symid.IndexKey) ([]catalog.Candidate, error) { return nil, nil }

func (files) LookupPreferGood(symid.IndexKey, int) ([]catalog.Candidate, error) { return nil, nil }

func file(version, name string, kind catalog.FileKind, arch string, build int) view.Build {
	ids := catalog.IDs{Arch: arch, DebugID: fmt.Sprintf("%032X1", build), CodeID: fmt.Sprintf("%08X1000", build), BuildID: fmt.Sprintf("%016x", build)}
	return view.Build{
		Package: catalog.Package{ID: catalog.PackageID("P" + version), Product: "shop", Version: version, State: catalog.StateGood},
		File:    catalog.File{Path: name, Kind: kind, IDs: []catalog.IDs{ids}},
	}
}

func TestABISelectsBuild(t *testing.T) {
	c := cluster{}
	for i, arch := range []string{"arm64", "arm", "x86", "x64"} {
		c.files = append(c.files, file("1", arch+"/libshop.so", catalog.KindELF, arch, i+1))
	}
	for i, cpu := range []string{"arm64", "arm", "x86", "amd64"} {
		s, err := c.stacks(t, api.Crash{System: api.SystemInfo{OS: "Android", CPU: cpu}, Product: "shop", Version: "1",
			Modules: []api.CrashModule{{Name: "libshop.so"}}, Threads: []api.CrashThread{{Frames: []api.CrashFrame{{Offset: 16}}}}})
		if want := fmt.Sprintf("%016x", i+1); err != nil || s.Modules[0].CodeID != want {
			t.Errorf("%s: modules %+v, %v, want the build %s", cpu, s.Modules, err, want)
		}
	}
}

func TestBigEndianFileIsOneBuild(t *testing.T) {
	app := file("1", "app", catalog.KindELF, "mips", 1)
	swapped := app.File.IDs[0]
	swapped.DebugID = fmt.Sprintf("%032X1", 2)
	app.File.IDs = append(app.File.IDs, swapped)
	s, err := cluster{files: files{app}}.stacks(t, api.Crash{Product: "shop", Version: "1",
		Modules: []api.CrashModule{{Name: "app"}}, Threads: []api.CrashThread{{Frames: []api.CrashFrame{{Offset: 16}}}}})
	if err != nil || s.Modules[0].CodeID != swapped.BuildID {
		t.Errorf("modules %+v, %v, want the build %s", s.Modules, err, swapped.BuildID)
	}
}

func TestProductWithoutVersion(t *testing.T) {
	for version, want := range map[string]string{"1": "the crash does not include the module's ID, and no version was specified", "": "no symbols uploaded"} {
		s, err := cluster{files: files{file(version, "app.pdb", catalog.KindPDB, "x64", 1)}}.stacks(t, api.Crash{Product: "shop",
			Modules: []api.CrashModule{{Name: "app.exe"}}, Threads: []api.CrashThread{{Frames: []api.CrashFrame{{}}}}})
		if got := gaps(s); err != nil || len(got) != 1 || !strings.Contains(got[0], want) {
			t.Errorf("gaps for a package with the version %q = %q, %v, want %q", version, got, err, want)
		}
	}
}

func TestModulesWithoutID(t *testing.T) {
	c := cluster{files: files{
		file("1", "app.exe", catalog.KindPE, "x64", 1), file("1", "app.pdb", catalog.KindPDB, "x64", 1),
		file("2", "64/app.pdb", catalog.KindPDB, "x64", 2), file("2", "32/app.pdb", catalog.KindPDB, "x86", 3),
		file("3", "libz.so.1.2", catalog.KindELF, "x64", 4), file("3", "libz.so.1.old", catalog.KindELF, "x64", 5),
		file("4", "my-app.v2.pdb", catalog.KindPDB, "x64", 6), file("4", "my-app.v3.pdb", catalog.KindPDB, "x64", 7),
		file("5", "web-view.exe", catalog.KindPE, "x64", 8), file("5", "web-view.dll", catalog.KindPE, "x64", 9), file("5", "_ssl.pyd", catalog.KindPE, "x64", 10),
	}}
	const noID = "no symbols: the crash does not include the module's ID, and "
	for _, tt := range []struct{ module, version, os, cpu, want string }{
		{"APP.EXE", "1", "", "", "000000011000 000000000000000000000000000000011"},
		{"app", "1", "", "", "000000011000 000000000000000000000000000000011"},
		{"app.exe", "2", "", "x86", " 000000000000000000000000000000031"},
		{"My_App_v2", "4", "", "", " 000000000000000000000000000000061"},
		{"web_view_exe", "5", "", "", "000000081000 "},
		{"web_view_7ff61a2b0000", "5", "", "", "000000091000 "},
		{"_ssl", "5", "", "", "0000000a1000 "},
		{"libz.so.1", "3", "", "", "0000000000000004 "},
		{"libz.so.1 worker 3", "3", "", "", "0000000000000004 "},
		{"app.exe", "2", "", "", noID + `2 of its builds match "2"; shop 2 64/app.pdb x64, package P2; shop 2 32/app.pdb x86, package P2`},
		{"libz.so.1", "1", "", "", noID + `none of its builds matches "1"; shop 3 libz.so.1.2 x64, package P3`},
		{"libz.so.1", "", "", "", noID + "no product or version was specified; shop 3 libz.so.1.2 x64, package P3"},
		{"app", "1", "Linux", "", noID + "apart from files without a build ID, no good package has a file with its name"},
	} {
		s, err := c.stacks(t, api.Crash{System: api.SystemInfo{OS: tt.os, CPU: tt.cpu}, Version: tt.version,
			Modules: []api.CrashModule{{Name: tt.module}}, Threads: []api.CrashThread{{Frames: []api.CrashFrame{{}}}}})
		if err != nil {
			t.Fatal(err)
		}
		got := s.Modules[0].CodeID + " " + s.Modules[0].DebugID
		if got == " " {
			got = strings.TrimPrefix(gaps(s)[0], tt.module+": ")
		}
		if got != tt.want {
			t.Errorf("%+v: got %q", tt, got)
		}
		if isTitle := strings.Contains(tt.module, " "); s.Certain == isTitle {
			t.Errorf("%+v: certain = %t, want a guess only for a title", tt, s.Certain)
		}
	}
}

// TestBuildWithoutLeader expects that a miss in an outdated catalog is not final.
func TestBuildWithoutLeader(t *testing.T) {
	crash := api.Crash{Version: "1", Modules: []api.CrashModule{{Name: "app"}}, Threads: []api.CrashThread{{Frames: []api.CrashFrame{{}}}}}
	if s, err := (cluster{behind: "no leader"}).stacks(t, crash); err != nil || s.Behind != "no leader" {
		t.Errorf("Behind = %q, %v, want the reason", s.Behind, err)
	}
}

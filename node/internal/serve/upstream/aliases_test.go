package upstream_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/symid"
	"symkeep/internal/testenv/memnet"
	"symkeep/internal/testenv/tooltest"
	"symkeep/node/nodetest/partstest"
	"symkeep/raftfsm"
)

// renamedLibraries returns libraries that contain another name than their file has.
func renamedLibraries(t *testing.T) (libraries []partstest.File) {
	dir := t.TempDir()
	script := `echo 'int f(void) { return 1; }' >f.c
		elf="$0 --target=x86_64-linux-gnu -g -shared -nostdlib -fuse-ld=lld -Wl,--build-id f.c"
		$elf -Wl,-soname,libsoname.so.2 -o libone.so
		$elf -o libtwo.so && $1 --strip-debug --add-gnu-debuglink=linked.debug libtwo.so
		$0 --target=arm64-apple-macos11 -shared -nostdlib -fuse-ld=lld -Wl,-install_name,@rpath/Installed.framework/Installed f.c -o libthree.dylib`
	cmd := exec.Command("sh", "-ec", script, tooltest.Need(t, "clang-19"), tooltest.Need(t, "objcopy"))
	cmd.Dir = dir
	if err := os.WriteFile(filepath.Join(dir, "linked.debug"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	for _, name := range []string{"libone.so", "libtwo.so", "libthree.dylib"} {
		data, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		libraries = append(libraries, partstest.File{Path: name, Bytes: data})
	}
	return libraries
}

// TestAliasesOfBinaries pushes binaries that contain other names, and counts the requests that upstreams get for those names.
func TestAliasesOfBinaries(t *testing.T) {
	renamed := renamedLibraries(t)
	memnet.Simulate(t, func(t *testing.T) {
		n := partstest.Start(t)
		for _, library := range renamed {
			n.PushWith(nil, "game", library.Path, library)
		}
		packages := map[string]catalog.PackageID{}
		for i, file := range [][3]string{
			{"game", "plugin.dll", "Moonshot"}, {"game", "Game.exe", "WindowsPlayer_Master_mono_x64"}, {"game", "steam.dll", "steam_release"},
			{"game", "vcruntime120.dll", "vcruntime120.amd64"}, {"game", "crt.dll", "msvcr120"}, {"game", "Tool.exe", "apphost"},
			{"system", "hal.exe", "halmacpi"}, {"tool", "mine.dll", "shared"}, {"game", "theirs.dll", "shared"},
		} {
			record := symfiletest.CodeView{GUID: symid.GUID{1, byte(i)}, Age: 1, Path: `C:\build\` + file[2] + ".pdb"}
			image := symfiletest.PE{Timestamp: uint32(i + 1), Records: []symfiletest.CodeView{record}}
			p, _ := n.PushWith(nil, file[0], file[1], partstest.File{Path: file[1], Bytes: image.Bytes()})
			packages[file[1]] = p.ID
		}
		open, removeOpen := n.AddVendor(partstest.SymbolStore)
		defer removeOpen()
		unity, removeUnity := n.AddVendor(catalog.Upstream{Name: "unity", Protocol: catalog.ProtocolSymSrv, Offers: []string{"windowsplayer*"}})
		defer removeUnity()

		age := 0 // a new one for each step, because misses are cached
		wantSent := func(v *partstest.Vendor, sent bool, stems ...string) {
			t.Helper()
			age++
			for _, stem := range stems {
				folder := fmt.Sprintf("/%s.pdb/0123456789ABCDEF0123456789ABCDEF%X", stem, age)
				n.Misses(folder + "/" + stem + ".pdb")
				if got := v.WasAskedFor(folder); got != sent {
					t.Errorf("upstream %s was asked for %s: %t, want %t", v.Name, folder, got, sent)
				}
			}
		}
		wantSent(open, false, "moonshot", "libsoname", "linked", "Installed", "steam_release", "shared", "WindowsPlayer_Master_mono_x64")
		wantSent(open, true, "vcruntime120.amd64", "msvcr120", "apphost", "halmacpi")
		wantSent(unity, true, "WindowsPlayer_Master_mono_x64")

		if _, err := n.API.AcceptGaps(t.Context(), api.AcceptRequest{Product: "game", Patterns: []string{"steam.dll", "theirs.dll"}}); err != nil {
			t.Fatal(err)
		}
		wantSent(open, true, "steam_release")
		wantSent(open, false, "shared")

		for _, name := range []string{"plugin.dll", "vcruntime120.dll", "crt.dll", "Tool.exe", "mine.dll"} {
			n.Cluster.Apply(raftfsm.PurgePackage{Package: packages[name], By: "ann"})
		}
		n.Cluster.Apply(raftfsm.Sweep{Limit: raftfsm.MaxSweep})
		wantSent(open, false, "moonshot", "shared")
		wantSent(open, true, "vcruntime120.amd64", "msvcr120", "apphost")
	})
}

package upstream_test

import (
	"errors"
	"fmt"
	"os"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/symid"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/nodetest/partstest"
	"symkeep/raftfsm"
)

// TestNamesOfBinaries pushes binaries without their PDBs before the raise, and counts the requests that upstreams get for these.
func TestNamesOfBinaries(t *testing.T) {
	image, err := os.ReadFile(partstest.RepositoryPath("internal/validate/testdata/windows/app.exe"))
	if err != nil {
		t.Fatal(err)
	}
	memnet.Simulate(t, func(t *testing.T) {
		n := partstest.Start(t)
		packages := map[string]catalog.PackageID{}
		for _, file := range [][2]string{
			{"game", "plugin.dll"}, {"game", "vcruntime120.dll"}, {"game", "coreclr.dll"}, {"game", "UnityPlayer.dll"}, {"game", "steam.dll"},
			{"game", "shared.dll"}, {"tool", "shared.dll"}, {"game", "copied.dll"}, {"system", "copied.dll"}, {"system", "wldap32.dll"},
		} {
			p, _ := n.PushWith(nil, file[0], file[1], partstest.File{Path: file[1], Bytes: image})
			packages[file[1]] = p.ID
		}
		open, removeOpen := n.AddVendor(partstest.SymbolStore)
		defer removeOpen()
		unity, removeUnity := n.AddVendor(catalog.Upstream{Name: "unity", Protocol: catalog.ProtocolSymSrv, Offers: []string{"unity*"}})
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
		wantSent(open, false, "Plugin", "UnityPlayer", "steam", "shared", "copied")
		wantSent(open, true, "vcruntime120", "coreclr", "wldap32", "unknown")
		wantSent(unity, true, "UnityPlayer")

		if _, err := n.API.AcceptGaps(t.Context(), api.AcceptRequest{Product: "game", Patterns: []string{"steam.dll", "shared.dll"}}); err != nil {
			t.Fatal(err)
		}
		wantSent(open, true, "steam")
		wantSent(open, false, "shared")

		for _, name := range []string{"plugin.dll", "coreclr.dll", "wldap32.dll"} {
			n.Cluster.Apply(raftfsm.PurgePackage{Package: packages[name], By: "ann"})
		}
		n.Cluster.Apply(raftfsm.Sweep{Limit: raftfsm.MaxSweep})
		if found, err := n.FSM.HasName("plugin.dll"); found || err != nil {
			t.Fatalf("HasName after the purge = %t, %v", found, err)
		}
		wantSent(open, false, "plugin")
		wantSent(open, true, "coreclr", "wldap32", "steam")
	})
}

// TestPublicNames pushes vendors' PDBs, as an import of their cache does, and then declares some names public.
func TestPublicNames(t *testing.T) {
	pdb := symfiletest.PDB{GUID: symid.GUID{1}, Age: 1}.Bytes()
	memnet.Simulate(t, func(t *testing.T) {
		n := partstest.Start(t)
		for _, stem := range []string{"ntdll", "ntdll-acme", "NvOglv64", "nvoglv64.acme", "winspool", "blocked"} {
			n.PushWith(nil, "share", stem, partstest.File{Path: stem + ".pdb", Bytes: pdb})
		}
		v, remove := n.AddVendor(catalog.Upstream{Name: "vendor", Protocol: catalog.ProtocolSymSrv, Never: []string{"blocked"}})
		defer remove()
		step := 0 // misses are cached, so each step requests other builds
		wantSent := func(sent bool, names ...string) {
			t.Helper()
			step++
			for _, name := range names {
				folder := fmt.Sprintf("/%s/5F3A1B2C%x000", name, step)
				n.Misses(folder + "/" + name)
				if got := v.WasAskedFor(folder); got != sent {
					t.Errorf("the upstream was asked for %s: %t, want %t", folder, got, sent)
				}
			}
		}
		change := func(r api.PublicNamesRequest, want error) {
			t.Helper()
			if _, err := n.API.ChangePublicNames(t.Context(), r); !errors.Is(err, want) {
				t.Fatalf("ChangePublicNames(%+v) = %v, want %v", r, err, want)
			}
		}
		vendors := api.PublicNamesRequest{Add: []string{"NVOGLV64.pdb", "winspool", "blocked"}}
		wantSent(true, "NTDLL.dll")
		wantSent(false, "ntdll-acme.dll", "nvoglv64.dll", "winspool.drv")

		change(api.PublicNamesRequest{Add: []string{"n*"}}, catalog.ErrInvalid)
		change(vendors, nil)
		wantSent(true, "nvoglv64.dll", "winspool.drv")
		wantSent(false, "ntdll-acme.dll", "nvoglv64.acme", "nvoglv64.acme.dll", "blocked.dll")

		change(api.PublicNamesRequest{Remove: []string{"nvoglv46"}}, catalog.ErrNotFound)
		change(api.PublicNamesRequest{Remove: []string{"nvoglv64.dll"}}, nil)
		wantSent(false, "nvoglv64.dll")
		wantSent(true, "winspool.drv")
	})
}

// TestUpstreamNeedsPatterns expects that a server which is queried by name cannot be added without saying which names it may see.
func TestUpstreamNeedsPatterns(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := partstest.Start(t)
		old, remove := n.AddVendor(partstest.SymbolStore) // as an earlier version allowed
		defer remove()
		url := old.URL
		for _, tt := range []struct {
			u    catalog.Upstream
			want error
		}{
			{catalog.Upstream{Name: "microsoft"}, catalog.ErrInvalid},
			{catalog.Upstream{Name: "unity", URL: url}, catalog.ErrInvalid},
			{catalog.Upstream{Name: "a", URL: url, Protocol: catalog.ProtocolBreakpad}, catalog.ErrInvalid},
			{catalog.Upstream{Name: "a", URL: url, Never: []string{"acme*"}}, nil},
			{catalog.Upstream{Name: "a", URL: url, Only: []string{"sdk*"}}, nil},
			{catalog.Upstream{Name: "a", URL: url, Own: true}, nil},
			{catalog.Upstream{Name: "a", URL: url, Protocol: catalog.ProtocolDebuginfod}, nil},
			{catalog.Upstream{Name: "a", URL: url, Kinds: []catalog.SymbolKind{catalog.SymbolDSYM}}, nil},
			{catalog.Upstream{Name: "unity", Proxy: url}, nil},
			{old.Upstream, nil},
		} {
			if _, err := n.API.AddUpstream(t.Context(), api.AddUpstreamRequest{Upstream: tt.u, Replace: true}); !errors.Is(err, tt.want) {
				t.Errorf("AddUpstream(%+v) = %v, want %v", tt.u, err, tt.want)
			}
		}
	})
}

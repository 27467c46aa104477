package node

import (
	"bytes"
	"net/http"
	"os"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/testenv/memnet"
	"symkeep/internal/validate"
)

func TestUpstreamStores(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		inSteps(t, startClusterWithoutLines(t, 1), []step{
			{"collected checksums", testCollectedChecksums},
			{"shipped library", testShippedLibrary},
		})
	})
}

// testCollectedChecksums sends the last request of a long run of dotnet-symbol, for a file in a bucket with two tiers.
func testCollectedChecksums(t *testing.T, nodes []*testNode) {
	v, remove := addVendor(t, nodes, symbolStore)
	defer remove()
	pdb := symfiletest.PortablePDB{}.Bytes()
	copy(pdb[symfiletest.PortableIDOff:], bytes.Repeat([]byte{0xab}, 16))
	path := "/lib.pdb/" + strings.Repeat("ab", 16) + "FFFFFFFF/lib.pdb"
	v.offer("/index2.txt", nil)
	v.handle("/li"+path, func(w http.ResponseWriter, r *http.Request) {
		if got := r.Header.Get("SymbolChecksum"); got != "SHA256:ab" {
			t.Errorf("the upstream got the checksum %.100q, want only the last", got)
		}
		w.Write(pdb)
	})
	if status, _ := nodes[0].ask(path, "SymbolChecksum", strings.Repeat("SHA256:"+strings.Repeat("0", 64)+", ", 999)+"SHA256:ab"); status != http.StatusOK {
		t.Errorf("GET with 1,000 checksums = %d, want 200", status)
	}
}

// testShippedLibrary pushes a library with a symbol table. Every way to its DWARF and sources must still lead to the upstream.
func testShippedLibrary(t *testing.T, nodes []*testNode) {
	v, remove := addVendor(t, nodes, catalog.Upstream{Name: "distro", Protocol: catalog.ProtocolDebuginfod})
	defer remove()
	read := func(name string) []byte {
		b, err := os.ReadFile("../internal/symfile/elf/testdata/" + name)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	n, debug, shipped, source := nodes[0], read("tiny.debug"), read("tiny.symtab"), read("tiny.c")
	identity, _ := validate.Identify(bytes.NewReader(debug), int64(len(debug)), "tiny.debug")
	id := identity.IDs[0].BuildID
	build := "/buildid/" + id
	v.offer(build+"/debuginfo", debug)
	v.offer(build+"/source/tiny.c", source)
	n.push("product", content{"libtiny.so", shipped})

	for _, key := range []string{id, build + "/debuginfo"} {
		got, err := n.upstreamSettings().TestUpstreams(t.Context(), api.TestUpstreamsRequest{Key: key})
		if err != nil || !got.Passed || !strings.Contains(got.File.Text, "debuggers receive the debug file from upstream distro") {
			t.Errorf("test of %s = %+v, %v, want the file of the upstream", key, got.File, err)
		}
	}
	for path, want := range map[string][]byte{
		build + "/debuginfo": debug, "/_.debug/elf-buildid-sym-" + id + "/_.debug": debug, build + "/source/tiny.c": source, build + "/executable": shipped,
	} {
		if status, body := n.get(path); !bytes.Equal(body, want) {
			t.Errorf("GET %s = %d with %d bytes, want %d", path, status, len(body), len(want))
		}
	}
	if status, body := n.get(build + "/section/.debug_line"); len(body) == 0 || !bytes.Contains(debug, body) {
		t.Errorf("GET of a section = %d with %d bytes", status, len(body))
	}
	remove()
	if status, body := n.get(build + "/debuginfo"); !bytes.Equal(body, shipped) {
		t.Errorf("GET without the upstream = %d with %d bytes, want the library", status, len(body))
	}
}

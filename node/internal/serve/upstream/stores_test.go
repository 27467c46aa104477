package upstream_test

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
	"symkeep/node/nodetest/partstest"
)

// TestCollectedChecksums sends the last request of a long run of dotnet-symbol, for a file in a bucket with two tiers.
func TestCollectedChecksums(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := partstest.StartWithoutLines(t)
		v, remove := n.AddVendor(partstest.SymbolStore)
		defer remove()
		pdb := symfiletest.PortablePDB{}.Bytes()
		copy(pdb[symfiletest.PortableIDOff:], bytes.Repeat([]byte{0xab}, 16))
		path := "/lib.pdb/" + strings.Repeat("ab", 16) + "FFFFFFFF/lib.pdb"
		v.Offer("/index2.txt", nil)
		v.Handle("/li"+path, func(w http.ResponseWriter, r *http.Request) {
			if got := r.Header.Get("SymbolChecksum"); got != "SHA256:ab" {
				t.Errorf("the upstream got the checksum %.100q, want only the last", got)
			}
			w.Write(pdb)
		})
		req, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, n.API.Base()+path, nil)
		req.Header.Set("SymbolChecksum", strings.Repeat("SHA256:"+strings.Repeat("0", 64)+", ", 999)+"SHA256:ab")
		resp, err := n.Web.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		if resp.StatusCode != http.StatusOK {
			t.Errorf("GET with 1,000 checksums = %d, want 200", resp.StatusCode)
		}
	})
}

// TestShippedLibrary pushes a library with a symbol table. Every way to its DWARF and sources must still lead to the upstream.
func TestShippedLibrary(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := partstest.StartWithoutLines(t)
		v, remove := n.AddVendor(catalog.Upstream{Name: "distro", Protocol: catalog.ProtocolDebuginfod})
		defer remove()
		read := func(name string) []byte {
			b, err := os.ReadFile(partstest.RepositoryPath("internal/symfile/elf/testdata/" + name))
			if err != nil {
				t.Fatal(err)
			}
			return b
		}
		debug, shipped, source := read("tiny.debug"), read("tiny.symtab"), read("tiny.c")
		identity, _ := validate.Identify(bytes.NewReader(debug), int64(len(debug)), "tiny.debug")
		id := identity.IDs[0].BuildID
		build := "/buildid/" + id
		v.Offer(build+"/debuginfo", debug)
		v.Offer(build+"/source/tiny.c", source)
		n.Push("product", partstest.File{Path: "libtiny.so", Bytes: shipped})

		for _, key := range []string{id, build + "/debuginfo"} {
			got, err := n.Upstreams.TestUpstreams(t.Context(), api.TestUpstreamsRequest{Key: key})
			if err != nil || !got.Passed || !strings.Contains(got.File.Text, "debuggers receive the debug file from upstream distro") {
				t.Errorf("test of %s = %+v, %v, want the file of the upstream", key, got.File, err)
			}
		}
		for path, want := range map[string][]byte{
			build + "/debuginfo": debug, "/_.debug/elf-buildid-sym-" + id + "/_.debug": debug, build + "/source/tiny.c": source, build + "/executable": shipped,
		} {
			if status, body := n.Get(path); !bytes.Equal(body, want) {
				t.Errorf("GET %s = %d with %d bytes, want %d", path, status, len(body), len(want))
			}
		}
		if status, body := n.Get(build + "/section/.debug_line"); len(body) == 0 || !bytes.Contains(debug, body) {
			t.Errorf("GET of a section = %d with %d bytes", status, len(body))
		}
		remove()
		if status, body := n.Get(build + "/debuginfo"); !bytes.Equal(body, shipped) {
			t.Errorf("GET without the upstream = %d with %d bytes, want the library", status, len(body))
		}
	})
}

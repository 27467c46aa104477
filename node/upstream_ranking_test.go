package node

import (
	"bytes"
	"net/http"
	"os"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/testenv/memnet"
)

// TestUpstreamBeatsStrippedFile checks that downloads and symbolication both use the better of a pushed file and an upstream's file.
func TestUpstreamBeatsStrippedFile(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		nodes := startClusterWithoutLines(t, 1)
		n := nodes[0]
		former, remove := addVendor(t, nodes, formerServer)
		defer remove()

		for _, tt := range []struct {
			name, fixture, path string
			offset              api.Hex // of main; 0 for WebAssembly, which cannot be symbolicated
		}{
			{"demo.dwarf", "macho/testdata/demo.dwarf", "_.dwarf/mach-uuid-sym-4c4c44a655553144a1727565c1b60d2a/_.dwarf", 0x530},
			{"demo.wasm", "wasm/testdata/demo.wasm", "demo.wasm/acdcd0c8fe0f9adda5425922f4b670b80108081b/demo.wasm", 0},
		} {
			full, err := os.ReadFile("../internal/symfile/" + tt.fixture)
			if err != nil {
				t.Fatal(err)
			}
			// Renaming the sections removes the DWARF, but keeps the ID and the function names.
			stripped := content{tt.name, bytes.ReplaceAll(full, []byte("debug_"), []byte("other_"))}
			request := api.OpenRequest{IdempotencyKey: tt.name, Product: "app", Version: "1"}
			request.Policy = &catalog.Policy{Allow: []string{"MO-DSYM-EMPTY"}}
			n.finish(n.openAs(request, stripped), stripped)
			former.offer("/"+tt.path, full)

			if tt.offset != 0 {
				if got := n.symbolicateFrame(api.KeyDebug, tt.path, tt.offset); got.Function != "main" || got.Line == 0 {
					t.Errorf("frame in %s = %+v, want main with a line number", tt.name, got)
				}
			}
			if status, body := n.get("/" + tt.path); status != http.StatusOK || !bytes.Equal(body, full) {
				t.Errorf("GET %s = %d, stripped: %t, want the upstream's file", tt.path, status, bytes.Equal(body, stripped.bytes))
			}
		}

		const (
			unwindOnly = "STACK CFI INIT 1000 10 .cfa: $rsp 8 + .ra: .cfa -8 + ^\n"
			publicOnly = "PUBLIC 1000 0 from_upstream\n"
			withLines  = "FILE 0 a.c\nFUNC 1000 10 0 from_upstream\n1000 10 1 0\n"
		)
		for i, tt := range []struct{ offered, want string }{{withLines, "from_upstream"}, {publicOnly, "pushed"}, {unwindOnly, "pushed"}} {
			module := breakpad(uint64(i), 0).withoutLines()
			header := string(module.bytes)
			n.push(module.path, content{module.path, []byte(header + "PUBLIC 1000 0 pushed\n")})
			former.offer(module.lookup(), []byte(header+tt.offered))

			if got := n.symbolicateFrame(api.KeySym, module.lookup()[1:], 0x1004); got.Function != tt.want {
				t.Errorf("upstream offers %q: function = %q, want %q", tt.offered, got.Function, tt.want)
			}
			if _, body := n.get(module.lookup()); !bytes.Contains(body, []byte(tt.want)) {
				t.Errorf("upstream offers %q: download = %q, want the file with %q", tt.offered, body, tt.want)
			}
		}
	})
}

// symbolicateFrame symbolicates an offset in the module with the given lookup path.
func (n *testNode) symbolicateFrame(role api.KeyRole, path string, offset api.Hex) api.Frame {
	n.t.Helper()
	stacks, err := n.c.Symbolicate(n.t.Context(), api.Crash{
		Modules: []api.CrashModule{{Name: "demo", Keys: []api.ModuleKey{{Role: role, Q: path}}}},
		Threads: []api.CrashThread{{Frames: []api.CrashFrame{{Offset: offset}}}},
	})
	if err != nil {
		n.t.Fatal(err)
	}
	return stacks.Threads[0].Frames[0]
}

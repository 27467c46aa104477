package symid_test

import (
	"slices"
	"strings"
	"testing"

	"symkeep/internal/symid"
)

// TestAliasesCoverLookups fails if a lookup gets a new form that Aliases does not know. A limited token could then hide a file of
// another product.
func TestAliasesCoverLookups(t *testing.T) {
	guid := symid.GUID{1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16}
	id := symid.BuildID(guid[:])
	keys := []symid.Key{
		symid.PEKey("a.dll", symid.CodeID{Timestamp: 7, ImageSize: 0x4000}), symid.PEKey("a.dll", symid.CodeID{Timestamp: 7, ImageSize: 0x400}),
		symid.PDBKey("a.pdb", symid.DebugID{GUID: guid, Age: 1}), symid.PDBKey("a.pdb", symid.DebugID{GUID: guid, Age: 0x12}),
		symid.BreakpadKey("a.pdb", symid.DebugID{GUID: guid, Age: 1}), symid.MSFZKey("a.pdb", symid.DebugID{GUID: guid, Age: 1}),
		symid.WasmKey("a.wasm", id[:8]), symid.WasmKey("a.wasm", id+"abcd"), symid.StoreKey("a.dwp", (id + "abcd").String()),
		symid.StoreKey("a.so", "elf-buildid-"+id.Padded()),
	}
	for _, a := range []symid.Artifact{symid.Executable, symid.Debuginfo} {
		keys = append(keys, symid.MachOKey(guid, a, "a"))
		for _, id := range []symid.BuildID{id[:8], id[:12], id, id + "abcd", id[:8] + symid.BuildID(strings.Repeat("\x00", 12)), id + id} {
			keys = append(keys, symid.BuildIDKey(id, a, "a"))
		}
	}
	for _, k := range keys {
		for _, path := range k.Paths() {
			l, err := symid.ParseLookup(path)
			if err != nil {
				t.Fatal(err)
			}
			for _, want := range l.Keys {
				same := func(have symid.Key) bool { return have.Index() == want.Index() }
				if !slices.ContainsFunc(k.Aliases(), same) || !slices.ContainsFunc(k.Module(), same) {
					t.Errorf("%s also means the key of kind %d with the path %s, which is no alias", path, want.Kind, want.Paths()[0])
				}
			}
		}
	}
}

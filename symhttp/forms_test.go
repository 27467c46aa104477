package symhttp_test

import (
	"testing"

	"symkeep/internal/symid"
)

// TestClientForms has requests of clients that write an id in another form than the file.
func TestClientForms(t *testing.T) {
	t.Parallel()
	buildID := func(s string) symid.BuildID { return must(symid.ParseBuildID(s)) }
	debugIDOf := func(s string) symid.DebugID { return must(symid.ParseDebugID(s)) }
	lowered := func(k symid.Key) symid.Key { k, _ = k.Lowered(); return k }
	uuid := must(symid.ParseGUID("4c4c447055553144a1e9a64bac95e4e1"))
	for _, tt := range []struct {
		client   string
		key      symid.Key // of the file
		requests []string
	}{
		{"dotnet-symbol, build id of 10 bytes", symid.BuildIDKey(buildID("64cdc80f2143dbf19c97"), symid.Executable, "prog10"), []string{
			"/prog10/elf-buildid-64cdc80f2143dbf19c9700000000000000000000/prog10",
		}},
		{"dotnet-symbol, build id of 12 bytes", symid.BuildIDKey(buildID("3ea54bb508c468ba68068eb6"), symid.Debuginfo, "prog12.debug"), []string{
			"/_.debug/elf-buildid-sym-3ea54bb508c468ba68068eb60000000000000000/_.debug",
		}},
		{"lldb, image of a minidump of macOS", symid.MachOKey(uuid, symid.Executable, "crash"), []string{"/buildid/4c4c447055553144a1e9a64bac95e4e1/executable"}},
		{"lldb on macOS, dSYM", symid.MachOKey(uuid, symid.Debuginfo, "crash"), []string{"/buildid/4c4c447055553144a1e9a64bac95e4e1/debuginfo"}},
		{"gdb and lldb, program of mingw", symid.BuildIDKey(buildID("26cdf4f771f093886b80a5c53a55207e00000001"), symid.Debuginfo, "app.debug"), []string{
			"/buildid/26cdf4f771f093886b80a5c53a55207e/debuginfo",
			"/buildid/26cdf4f771f093886b80a5c53a55207e00000001/debuginfo",
		}},
		{"SymStore plugin of lldb, age 10", symid.PDBKey("app.pdb", debugIDOf("497B72F6390A44FC878E5A2D63B6CC4Ba")), []string{
			"/app.pdb/497B72F6390A44FC878E5A2D63B6CC4B10/app.pdb",
			"/app.pdb/497B72F6390A44FC878E5A2D63B6CC4Ba/app.pdb", // everybody else
		}},
		{"SymStore plugin of lldb, highest age", symid.PDBKey("app.pdb", debugIDOf("497B72F6390A44FC878E5A2D63B6CC4BFFFFFFFF")), []string{
			"/app.pdb/497B72F6390A44FC878E5A2D63B6CC4B4294967295/app.pdb",
		}},
		{"dotnet-symbol, name in lower case", lowered(symid.PDBKey("Größe Über.pdb", debugIDOf("27669A655F984CA64C4C44205044422E1"))), []string{
			"/gr%C3%B6%C3%9Fe%20%C3%BCber.pdb/27669a655f984ca64c4c44205044422e1/gr%C3%B6%C3%9Fe%20%C3%BCber.pdb",
		}},
	} {
		t.Run(tt.client, func(t *testing.T) {
			w := newWorld(t)
			content := noise(5000, 1)
			w.add(t, "file", content, tt.key)
			addr := start(t, testConfig(), w.public(t))
			for _, path := range tt.requests {
				ask(t, addr, "GET", path).want(t, 200, content, nil)
			}
		})
	}
}

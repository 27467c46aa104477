package loaded_test

import (
	"bytes"
	"strings"
	"testing"

	"symkeep/internal/crash/loaded"
	"symkeep/internal/symfile/minidump"
	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/symid"
)

var (
	testGUID = symid.GUID{0x32, 0x49, 0xd9, 0x9d, 15: 0x36}
	testCode = symid.CodeID{Timestamp: 0x5ab38077, ImageSize: 0x9000}
	testELF  = symid.BuildID("0123456789abcdefghij")
)

func rsds(age uint32, path string) []byte {
	return symfiletest.RSDS(symid.DebugID{GUID: testGUID, Age: age}, path)
}

// TestModuleKeys checks the keys of modules from each system.
func TestModuleKeys(t *testing.T) {
	guid := testGUID.String()
	for _, tt := range []struct {
		name     string
		platform uint32
		module   symfiletest.MinidumpModule
		want     string // role and query of each key
		problem  string
	}{
		{"windows", symfiletest.PlatformWindows, symfiletest.MinidumpModule{Name: `C:\app\app.exe`, Code: testCode, Record: rsds(2, `D:\b\app.pdb`)},
			"image app.exe/5AB380779000/app.exe debug app.pdb/" + guid + "2/app.pdb sym app.pdb/" + guid + "2/app.sym", ""},
		{"managed", symfiletest.PlatformWindows, symfiletest.MinidumpModule{Name: `C:\app\net.dll`, Code: testCode, Record: rsds(1, "net.pdb")},
			"image net.dll/5AB380779000/net.dll debug net.pdb/" + guid + "1/net.pdb debug net.pdb/" + guid + "ffffffff/net.pdb sym net.pdb/" + guid + "1/net.sym", ""},
		{"no system", 0, symfiletest.MinidumpModule{Name: "app.exe", Code: testCode},
			"image app.exe/5AB380779000/app.exe sym app.exe/5AB380779000/app.exe.sym", ""},
		{"old", symfiletest.PlatformWindows, symfiletest.MinidumpModule{Name: "old.dll", Code: testCode, Record: append([]byte("NB10\x00\x00\x00\x00\x78\x56\x34\x12\x0a\x00\x00\x00"), "old.pdb\x00"...)},
			"image old.dll/5AB380779000/old.dll debug old.pdb/12345678a/old.pdb", ""},
		{"crashpad", symfiletest.PlatformLinux, symfiletest.MinidumpModule{Name: "/usr/lib/lib a%b.so", Record: symfiletest.BuildIDRecord(testELF)},
			"image buildid/" + testELF.String() + "/executable debug buildid/" + testELF.String() + "/debuginfo sym lib a%25b.so/333231303534373638396162636465660/lib a%25b.so.sym", ""},
		{"breakpad", symfiletest.PlatformLinux, symfiletest.MinidumpModule{Name: "/bin/app", Record: rsds(0, "app")}, "sym app/" + guid + "0/app.sym", ""},
		{"macos", symfiletest.PlatformMacOS, symfiletest.MinidumpModule{Name: "/bin/crash", Record: rsds(0, "crash")},
			"image crash/mach-uuid-" + strings.ToLower(guid) + "/crash debug _.dwarf/mach-uuid-sym-" + strings.ToLower(guid) + "/_.dwarf sym crash/" + guid + "0/crash.sym", ""},
		{"zero build id", symfiletest.PlatformLinux, symfiletest.MinidumpModule{Name: "x", Record: symfiletest.BuildIDRecord("\x00\x00\x00\x00")}, "", "does not include the module's ID"},
		{"no record", symfiletest.PlatformLinux, symfiletest.MinidumpModule{Name: "x"}, "", "does not include the module's ID"},
	} {
		b := symfiletest.Minidump{Platform: tt.platform, Modules: []symfiletest.MinidumpModule{tt.module}}.Bytes()
		d, err := minidump.Parse(bytes.NewReader(b), int64(len(b)))
		if err != nil {
			t.Fatal(err)
		}
		keys, problems := loaded.ModuleKeys(d)
		if got := strings.Join(keys, " "); got != tt.want || !strings.Contains(strings.Join(problems, " "), tt.problem) || (tt.problem == "") != (len(problems) == 0) {
			t.Errorf("%s: keys = %s, %q, want %s, %q", tt.name, got, problems, tt.want, tt.problem)
		}
		for _, k := range keys {
			_, q, _ := strings.Cut(k, " ")
			if _, err := symid.ParseQuery(q); err != nil {
				t.Errorf("%s: %v", tt.name, err)
			}
		}
	}
}

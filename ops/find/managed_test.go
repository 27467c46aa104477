package find_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/symid"
	"symkeep/ops"
)

func managed(name string, stamp uint32) []byte {
	return symfiletest.PE{Timestamp: stamp, ILOnly: true, Module: name, Records: []symfiletest.CodeView{
		{GUID: findGUID, Age: 1, Path: `C:\obj\` + strings.TrimSuffix(name, ".dll") + ".pdb", Portable: true}}}.Bytes()
}

// TestFindAssemblies lists what a .NET process had loaded beside the modules that the system knows.
func TestFindAssemblies(t *testing.T) {
	const code = "/000000073000/"
	pdb := "/" + findGUID.String() + "ffffffff/"
	native := symfiletest.Minidump{Platform: symfiletest.PlatformWindows, Modules: []symfiletest.MinidumpModule{
		{Name: `C:\app\host.exe`, Code: symid.CodeID{Timestamp: 1, ImageSize: 0x3000}}}}
	memory := []symfiletest.Mapping{
		{Addr: 1 << 32, Data: symfiletest.Loaded(managed("host.dll", 1))}, // where host.exe is
		{Addr: 0x7f0000, Data: managed("Copied.dll", 7)},
	}
	for name, tt := range map[string]struct {
		dump    []byte
		want    []string // modules
		problem string
	}{
		"full minidump":  {symfiletest.WithMemory(native.Bytes(), true, memory...), []string{"host.exe", "Copied.dll"}, ""},
		"small minidump": {symfiletest.WithMemory(native.Bytes(), false, memory...), []string{"host.exe", "Copied.dll"}, ""},
		"core dump": {symfiletest.Core(
			symfiletest.Mapping{Addr: 0x10000, Path: "/app/Mapped.dll", Data: managed("Old.dll", 7)},
			symfiletest.Mapping{Addr: 0x20000, Path: "/app/Split.dll", Data: managed("Split.dll", 7)[:0x400]},
			symfiletest.Mapping{Addr: 0x20400, Path: "/app/Split.dll", Data: managed("Split.dll", 7)[0x400:], Off: 0x400},
			symfiletest.Mapping{Addr: 0x30000, Path: "/app/Copied.dll", Size: 0x1000},
			symfiletest.Mapping{Addr: 0x40000, Path: "/app/Absent.dll", Size: 0x1000},
			symfiletest.Mapping{Addr: 0x50000, Path: "/usr/share/fonts", Size: 0x1000},
			symfiletest.Mapping{Addr: 0x7f0000, Data: symfiletest.Loaded(managed("Copied.dll", 7))},
		), []string{"Mapped.dll", "Split.dll", "Copied.dll", "Absent.dll"}, "Absent.dll: no key: the module's ID is unknown because its headers are not in the dump"},
	} {
		table := map[string]api.FindResponse{}
		for _, m := range tt.want {
			table[m+code+m] = api.FindResponse{Answer: api.AnswerServed}
			stem := strings.TrimSuffix(strings.Replace(m, "Mapped", "Old", 1), ".dll")
			table[stem+".pdb"+pdb+stem+".pdb"] = api.FindResponse{Answer: api.AnswerServed}
		}
		url, _ := answering(t, table)
		file := filepath.Join(t.TempDir(), "dump")
		if err := os.WriteFile(file, tt.dump, 0o600); err != nil {
			t.Fatal(err)
		}
		code, got := runFind(t, file, "--server", url)
		var modules []string
		for line := range strings.Lines(got) {
			fields := strings.Fields(line)
			if len(fields) == 4 && fields[0] != "MODULE" {
				modules = append(modules, fields[0])
				if strings.HasSuffix(fields[0], ".dll") != (fields[1]+fields[2] == "servedserved") && fields[0] != "Absent.dll" {
					t.Errorf("%s: %s", name, line)
				}
			}
		}
		if code != ops.ExitFailure || strings.Join(modules, " ") != strings.Join(tt.want, " ") || !strings.Contains(got, tt.problem) {
			t.Errorf("find in a %s = %d\n%s\nwant modules %q and %q", name, code, got, tt.want, tt.problem)
		}
	}
}

package symhttp_test

import (
	"testing"

	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/symid"
)

// TestTextByCode: who knows an image by its code id alone is told where its text is.
func TestTextByCode(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	debug := must(symid.ParseDebugID("497B72F6390A44FC878E5A2D63B6CC4B1"))
	image := func(name, path string, stamp uint32) {
		pe := symfiletest.PE{Timestamp: stamp, SizeOfImage: 0x3000}
		if path != "" {
			pe.Records = []symfiletest.CodeView{{GUID: debug.GUID, Age: debug.Age, Path: path}}
		}
		w.add(t, name, pe.Bytes(), symid.PEKey(name, symid.CodeID{Timestamp: stamp, ImageSize: 0x3000}))
	}
	image("foo.exe", `C:\build\my foo.pdb`, 0x5AB38077)
	image("foo.dll", `C:\build\my foo.pdb`, 0x5AB38077)
	image("bar.exe", "bar.pdb", 1) // pushed without its text
	image("bare.exe", "", 2)
	w.add(t, "my foo.sym", []byte("MODULE windows x86_64 ..."), symid.BreakpadKey("my foo.pdb", debug))
	baz := symid.BreakpadKey("baz.pdb", debug) // pushed without its image
	w.add(t, "baz.sym", []byte("MODULE windows x86_64 497B72F6390A44FC878E5A2D63B6CC4B1 baz.pdb\nINFO CODE_ID 5CF2591C6859000 baz.dll\n"),
		baz, symid.TextByCodeKey("baz.dll", must(symid.ParseCodeID("5CF2591C6859000"))))
	addr := start(t, testConfig(), w.public(t))
	const at = "/my%20foo.pdb/497B72F6390A44FC878E5A2D63B6CC4B1/my%20foo.sym"
	for path, location := range map[string]string{
		"/foo.exe/5AB380773000/foo.exe.sym":                                at,
		"/FOO.exe/5ab380773000/foo.exe.sym?code_file=foo.exe&code_id=5AB3": at,
		"/foo.dll/5AB380773000/foo.sym":                                    at,
		"/baz.dll/5CF2591C6859000/baz.sym":                                 "/baz.pdb/497B72F6390A44FC878E5A2D63B6CC4B1/baz.sym",
		"/foo.exe/5AB380774000/foo.exe.sym":                                "",
		"/bar.exe/000000013000/bar.exe.sym":                                "",
		"/bare.exe/000000023000/bare.exe.sym":                              "",
	} {
		for _, method := range []string{"GET", "HEAD"} {
			status := 302
			if location == "" {
				status = 404
			}
			ask(t, addr, method, path).want(t, status, nil, map[string]string{"Location": location, "Cache-Control": "no-store", "Content-Length": "0"})
		}
	}
	ask(t, addr, "GET", at).want(t, 200, []byte("MODULE windows x86_64 ..."), nil)
}

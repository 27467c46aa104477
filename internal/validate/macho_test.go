package validate_test

import (
	"bytes"
	"debug/macho"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/validate"
)

const demoUUID = "4c4c44a655553144a1727565c1b60d2a"

func TestMachO(t *testing.T) {
	demo, dsym := parserData(t, "macho", "demo"), parserData(t, "macho", "demo.dwarf")
	uuid := rawID(t, demoUUID)
	const bundle = "demo.dSYM/Contents/Resources/DWARF/demo"
	command := bytes.Index(demo, []byte(uuid)) - 8
	edit := func(b []byte, at int, v uint32) []byte {
		b = bytes.Clone(b)
		binary.LittleEndian.PutUint32(b[at:], v)
		return b
	}
	symtab := bytes.Index(demo, []byte{2, 0, 0, 0, 24, 0, 0, 0}) // LC_SYMTAB
	other := replace(t, dsym, uuid, "another uuid....")
	type f struct {
		path string
		b    []byte
	}
	const alone = "info MO-OSO warning MO-DSYM-MISSING"
	for _, tt := range []struct {
		name  string
		files []f
		want  []string
	}{
		{"pair", []f{{"demo", demo}, {bundle, dsym}}, []string{"", ""}},
		{"pair under other names", []f{{"bin/demo", demo}, {"x.dSYM/Contents/Resources/DWARF/y", dsym}}, []string{"", ""}},
		{"image alone", []f{{"demo", demo}}, []string{alone}},
		{"dSYM alone", []f{{bundle, dsym}}, []string{""}},
		{"another build", []f{{"demo", demo}, {bundle, other}}, []string{"error MO-DSYM-MISMATCH", ""}},
		{"another build by bundle name", []f{{"demo", demo}, {"demo.app.dSYM/Contents/Resources/DWARF/x", other}}, []string{"error MO-DSYM-MISMATCH", ""}},
		{"another program", []f{{"demo", demo}, {"x.dSYM/Contents/Resources/DWARF/x", other}}, []string{alone, ""}},
		{"cut", []f{{"demo", demo[:len(demo)/2]}}, []string{"error MO-TRUNC"}},
		{"cut dSYM", []f{{bundle, dsym[:len(dsym)*3/4]}}, []string{"error MO-TRUNC"}},
		{"load commands", []f{{"demo", edit(demo, 36, 0xfffffff0)}}, []string{"error MO-HDR"}},
		{"no uuid", []f{{"demo", edit(demo, command, 0x7fff0000)}}, []string{"error MO-NOUUID"}},
		{"uuid zero", []f{{"demo", replace(t, demo, uuid, strings.Repeat("\x00", 16))}}, []string{"error MO-UUID0"}},
		{"empty dSYM", []f{{bundle, replace(t, dsym, "__debug_info", "__debug_inf_")}}, []string{"error MO-DSYM-EMPTY"}},
		{"damaged units", []f{{bundle, edit(dsym, bytes.Index(dsym, []byte("\x04\x00\x00\x00\x00\x00\x08\x01"))+6, 9)}}, []string{"error MO-DWARF"}},
		{"symbol names", []f{{"demo", edit(demo, int(binary.LittleEndian.Uint32(demo[symtab+8:])), 1<<20)}, {bundle, dsym}}, []string{"error MO-HDR", ""}},
		{"image in a dSYM", []f{{bundle, demo}}, []string{"error MO-DSYM-EMPTY " + alone}},
		{"core", []f{{"demo", edit(demo, 12, 4)}}, []string{"error GEN-CORE"}},
		{"object", []f{{"demo.dylib", edit(demo, 12, 1)}}, []string{"error GEN-OBJ"}},
		{"object found by a scan", []f{{"demo.o", edit(demo, 12, 1)}}, []string{"info GEN-OBJ"}},
	} {
		var files []validate.File
		for _, x := range tt.files {
			files = append(files, file(x.path, x.b))
		}
		rep := check(t, files...)
		for i, want := range tt.want {
			if got := strings.Join(codes(rep, i), " "); got != want {
				t.Errorf("%s: %s: found %q, want %q", tt.name, tt.files[i].path, got, want)
			}
		}
	}
}

// TestMachOOneLink has a copy of an image that was changed where signatures are, and one whose
// code was.
func TestMachOOneLink(t *testing.T) {
	demo := parserData(t, "macho", "demo")
	f, err := macho.NewFile(bytes.NewReader(demo))
	if err != nil {
		t.Fatal(err)
	}
	for at, want := range map[int]string{len(demo) - 1: "info GEN-DUP", int(f.Section("__text").Offset): "warning GEN-SAME-ID"} {
		copied := bytes.Clone(demo)
		copied[at] ^= 1
		if got := codes(check(t, file("build/demo", demo), file("stage/demo", copied)), 1); !slices.Contains(got, want) {
			t.Errorf("changed at %#x: found %q, want %s", at, got, want)
		}
	}
}

// TestMachOSlices has a universal file of which one slice was linked anew, and a thin one whose signed
// copy has come to the rank that the universal one has by itself.
func TestMachOSlices(t *testing.T) {
	demo := parserData(t, "macho", "demo")
	arm := func(id string) []byte {
		b := replace(t, demo, rawID(t, demoUUID), id)
		binary.LittleEndian.PutUint32(b[4:], 0x0100000c)
		return b
	}
	signed := bytes.Clone(demo)
	signed[len(signed)-1] ^= 1
	first, second := fatMachO(demo, arm("0123456789abcdef")), fatMachO(signed, arm("fedcba9876543210"))
	for name, files := range map[string][]validate.File{
		"one slice linked anew": {file("1/demo", first), file("2/demo", second)},
		"thin, signed, universal": {file("thin/demo", demo), file("signed/demo", signed), file("1/a", signed), file("2/b", append(bytes.Clone(demo), 0)),
			file("3/c", append(bytes.Clone(demo), 0, 0)), file("4/d", append(bytes.Clone(demo), 0, 0, 0)), file("universal/demo", first)},
	} {
		if rep := check(t, files...); rep.Verdict != catalog.Good {
			for i := range rep.Files {
				t.Errorf("%s: file %d: %v", name, i, codes(rep, i))
			}
		}
	}
}

// TestMachOOneLinkOfDSYMs has the dSYM of the same program built in another directory, which has the
// same UUID, and one that tells of other code.
func TestMachOOneLinkOfDSYMs(t *testing.T) {
	const bundle = "demo.dSYM/Contents/Resources/DWARF/demo"
	dsym := parserData(t, "macho", "demo.dwarf")
	f, err := macho.NewFile(bytes.NewReader(dsym))
	if err != nil {
		t.Fatal(err)
	}
	address := bytes.Index(dsym, []byte("__text\x00")) + 32 // in the load command
	for at, want := range map[int]string{int(f.Section("__debug_str").Offset) + 1: "warning GEN-DUP", address: "error GEN-CONFLICT"} {
		copied := bytes.Clone(dsym)
		copied[at] ^= 1
		if got := codes(check(t, file("a/"+bundle, dsym), file("b/"+bundle, copied)), 1); !slices.Contains(got, want) {
			t.Errorf("changed at %#x: found %q, want %s", at, got, want)
		}
	}
}

func TestMachOQuality(t *testing.T) {
	for name, want := range map[string]string{"demo": "[public unwind]", "demo.dwarf": "[public lines types]"} {
		if got := fmt.Sprint(check(t, file(name, parserData(t, "macho", name))).Files[0].Quality); got != want {
			t.Errorf("%s: quality %s, want %s", name, got, want)
		}
	}
}

// fatMachO joins two slices, whose CPU types it takes from them.
func fatMachO(a, b []byte) []byte {
	be := binary.BigEndian
	fat := be.AppendUint32(be.AppendUint32(nil, 0xcafebabe), 2)
	for i, s := range [][]byte{a, b} {
		for _, v := range []uint32{binary.LittleEndian.Uint32(s[4:]), 3, 4096 + uint32(i*len(a)), uint32(len(s)), 12} {
			fat = be.AppendUint32(fat, v)
		}
	}
	return slices.Concat(fat, make([]byte, 4096-len(fat)), a, b)
}

// TestFatMachOOfOneUUID has slices that one key leads to, as Go links them with one
// -buildid for all.
func TestFatMachOOfOneUUID(t *testing.T) {
	demo := parserData(t, "macho", "demo")
	arm := bytes.Clone(demo)
	binary.LittleEndian.PutUint32(arm[4:], 0x0100000c)
	rep := check(t, file("demo", fatMachO(demo, arm)))
	if want := []string{"demo/mach-uuid-" + demoUUID + "/demo"}; !slices.Equal(paths(rep, 0), want) {
		t.Errorf("keys %v, want %v", paths(rep, 0), want)
	}
	if !hasCode(rep, 0, catalog.Warning, "GEN-CONFLICT") || rep.Verdict != catalog.Good {
		t.Errorf("verdict %s, found %v, want good with a warning GEN-CONFLICT", rep.Verdict, codes(rep, 0))
	}
}

func TestFatMachO(t *testing.T) {
	demo := parserData(t, "macho", "demo")
	dsym := parserData(t, "macho", "demo.dwarf")
	arm := replace(t, demo, rawID(t, demoUUID), "0123456789abcdef")
	binary.LittleEndian.PutUint32(arm[4:], 0x0100000c)
	b := fatMachO(demo, arm)
	rep := check(t, file("demo", b), file("demo.dSYM/Contents/Resources/DWARF/demo", dsym))
	want := []string{"demo/mach-uuid-" + demoUUID + "/demo", "demo/mach-uuid-30313233343536373839616263646566/demo"}
	if !slices.Equal(paths(rep, 0), want) || rep.Files[0].Arch != "x64+arm64" {
		t.Errorf("keys %v, arch %s; want %v", paths(rep, 0), rep.Files[0].Arch, want)
	}
	if !hasCode(rep, 0, catalog.Warning, "MO-DSYM-MISSING") || !strings.Contains(rep.Files[0].Findings[0].Message, "arm64") || strings.Contains(rep.Files[0].Findings[0].Message, "(x64)") {
		t.Errorf("found %v, want the arm64 slice to lack a dSYM", rep.Files[0].Findings)
	}
	if p := paths(rep, 1); !slices.Equal(p, []string{"_.dwarf/mach-uuid-sym-" + demoUUID + "/_.dwarf"}) || rep.Files[1].IDs[0].DebugID != strings.ToUpper(demoUUID)+"0" {
		t.Errorf("dSYM keys %v, ids %v", p, rep.Files[1].IDs)
	}
	both := check(t, file("fat/demo", b), file("thin/demo", demo)) // what lipo leaves behind
	if hasCode(both, 0, catalog.Error, "GEN-CONFLICT") || hasCode(both, 1, catalog.Error, "GEN-CONFLICT") || both.Files[0].Keys[0].Rank >= both.Files[1].Keys[0].Rank {
		t.Errorf("fat beside thin: %+v, want no conflict and the thin one ahead", both.Files)
	}
	binary.BigEndian.PutUint32(b[8+20+8:], 1<<30)
	if got := codes(check(t, file("demo", b)), 0); !slices.Equal(got, []string{"error MO-FAT"}) {
		t.Errorf("slice outside: found %v", got)
	}
}

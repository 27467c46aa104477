package validate_test

import (
	"bytes"
	"compress/gzip"
	"debug/macho"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/validate"
)

// problems returns the warnings and errors of a package that requires line information.
func problems(t *testing.T, files ...validate.File) (found []string) {
	t.Helper()
	for i := range files {
		files[i].No = i
	}
	report, err := validatePackage(t.Context(), files, validate.Options{Policy: catalog.Policy{Deny: []string{validate.CodeNoLines}}})
	if err != nil {
		t.Fatal(err)
	}
	for i, r := range report.Files {
		for _, f := range r.Findings {
			if f.Severity != catalog.Info {
				found = append(found, files[i].Path+" "+f.Code)
			}
		}
	}
	return found
}

func TestFilesThatXcodeAdds(t *testing.T) {
	demo, dsym := parserData(t, "macho", "demo"), parserData(t, "macho", "demo.dwarf")
	uuid := rawID(t, demoUUID)
	image := func(path string) validate.File { return file(path, replace(t, demo, uuid, "another uuid....")) }
	emptyDSYM := func(path string) validate.File {
		return file(path, replace(t, replace(t, dsym, uuid, "another uuid...."), "__debug_info", "__debug_inf_"))
	}
	const app, bundle = "Till.app/", "Till.app.dSYM/Contents/Resources/DWARF/"
	code, lines := file(app+"Till.debug.dylib", demo), file(bundle+"Till.debug.dylib", dsym)
	for name, tt := range map[string]struct {
		added []validate.File
		want  []string
	}{
		"Swift's compatibility library": {added: []validate.File{image(app + "Frameworks/libswiftCompatibilitySpan.dylib")}},
		"Swift's overlays":              {added: []validate.File{image(app + "Frameworks/libswiftos.dylib")}},
		"a sanitizer":                   {added: []validate.File{image(app + "Frameworks/libclang_rt.asan_ios_dynamic.dylib")}},
		"the stub":                      {added: []validate.File{image(app + "Till")}},
		"the stub and its dSYM":         {added: []validate.File{image(app + "Till"), emptyDSYM(bundle + "Till")}},
		"the stub's dSYM":               {added: []validate.File{emptyDSYM(bundle + "Till")}},
		"the stub's own bundle":         {added: []validate.File{image(app + "Till"), emptyDSYM("Till.dSYM/Contents/Resources/DWARF/Till")}},
		"the preview library":           {added: []validate.File{image(app + "__preview.dylib"), emptyDSYM(bundle + "__preview.dylib")}},

		"a Swift package":    {[]validate.File{image(app + "libSwiftyJSON.dylib")}, []string{app + "libSwiftyJSON.dylib GEN-NOLINES"}},
		"a similar name":     {[]validate.File{image(app + "libswiftpay.dylib")}, []string{app + "libswiftpay.dylib GEN-NOLINES"}},
		"another executable": {[]validate.File{image(app + "Helper")}, []string{app + "Helper GEN-NOLINES"}},
		"another empty dSYM": {[]validate.File{emptyDSYM(bundle + "Helper")}, []string{bundle + "Helper MO-DSYM-EMPTY"}},
	} {
		if got := problems(t, append(tt.added, code, lines)...); !slices.Equal(got, tt.want) {
			t.Errorf("%s: problems %q, want %q", name, got, tt.want)
		}
	}
}

func TestDataNamedLikeAndroidLibrary(t *testing.T) {
	library := parserData(t, "elf", "tiny.so")
	var compressed bytes.Buffer
	gzip.NewWriter(&compressed).Close()
	zip := append([]byte("PK\x03\x04"), make([]byte, 100)...)
	for name, tt := range map[string]struct {
		path    string
		content []byte
		want    string
	}{
		"zip":             {"app.apk/lib/x86/libdata.zip.so", zip, ""},
		"gzip in an AAB":  {"out/App.AAB/base/lib/x86/libdata.so", compressed.Bytes(), ""},
		"bytecode":        {"app.apk/lib/x86/libdata.so", []byte("dex\n035\x00\x01\x02"), ""},
		".NET assemblies": {"app.apk/lib/x86/libassemblies.x86.blob.so", []byte("XABA\x02\x00\x00\x00"), ""},

		"zip outside an APK": {"lib/x86/libdata.so", zip, "GEN-CONTAINER"},
		"zip named as a PDB": {"app.apk/assets/app.pdb", zip, "GEN-CONTAINER"},
		"truncated":          {"app.apk/lib/x86/libdata.so", library[:len(library)/2], "ELF-TRUNC"},
		"zeroed":             {"app.apk/lib/x86/libdata.so", make([]byte, len(library)), "GEN-ZEROS"},
		"zeroed header":      {"app.apk/lib/x86/libdata.so", append(make([]byte, 64), library[64:]...), "GEN-UNKNOWN"},
	} {
		got := problems(t, file(tt.path, tt.content), file("app.apk/lib/x86/libshop.so", library))
		if strings.TrimPrefix(strings.Join(got, ","), tt.path+" ") != tt.want {
			t.Errorf("%s: problems %q, want %q", name, got, tt.want)
		}
	}
}

func TestSameUUIDWithOtherLines(t *testing.T) {
	dsym := parserData(t, "macho", "demo.dwarf")
	f, err := macho.NewFile(bytes.NewReader(dsym))
	if err != nil {
		t.Fatal(err)
	}
	// Change the first special opcode of the last sequence to the next higher one, which advances by one more line.
	moved := bytes.Clone(dsym)
	lines := f.Section("__debug_line")
	table := moved[lines.Offset:][:lines.Size]
	const setAddress, firstSpecial = "\x00\x09\x02", 13
	program := table[bytes.LastIndex(table, []byte(setAddress))+len(setAddress)+8:]
	program[slices.IndexFunc(program, func(opcode byte) bool { return opcode > firstSpecial })]++

	resigned := append(bytes.Clone(dsym), 0)
	for want, other := range map[string][]byte{"warning GEN-OTHER-LINES": moved, "warning GEN-DUP": resigned} {
		report := check(t, file("1/demo.dSYM/Contents/Resources/DWARF/demo", dsym), file("2/demo.dSYM/Contents/Resources/DWARF/demo", other))
		if got := strings.Join(codes(report, 1), " "); got != want {
			t.Errorf("found %q, want %q", got, want)
		}
		if first, second := report.Files[0].Keys[0].Rank, report.Files[1].Keys[0].Rank; first <= second {
			t.Errorf("%s: ranks %d and %d, want debuggers to get the first file", want, first, second)
		}
	}
}

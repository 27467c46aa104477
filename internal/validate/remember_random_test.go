package validate_test

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"math/rand/v2"
	"path"
	"reflect"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/testenv/fulltest"
	"symkeep/internal/validate"
)

const symID = "0123456789ABCDEF0123456789ABCDEF0"

// relatedFiles returns sets of files that the checks across a package compare with each other.
func relatedFiles(t *testing.T) [][]validate.File {
	of := func(parser string, names ...string) (files []validate.File) {
		for _, name := range names {
			files = append(files, known(name, parserData(t, parser, name)))
		}
		return files
	}
	_, sourcePath := tiny(t)
	text := strings.Repeat("int a;\n", 1000)
	code := source(sourcePath, text)
	code.SHA256 = sha256.Sum256([]byte(text))
	portable := symfiletest.PortablePDB{GUID: guid, Stamp: 7, Methods: 1}
	managed := symfiletest.PE{Timestamp: 1, Records: []symfiletest.CodeView{{GUID: guid, Age: 1, Path: "net.pdb", Portable: true, Stamp: 7}}, Checksum: portable.Checksum()}
	native := symfiletest.PE{Timestamp: 2, Records: []symfiletest.CodeView{{GUID: guid, Age: 2, Path: "app.pdb"}}}.Bytes()
	pdb := symfiletest.PDB{GUID: guid, Age: 2, Types: 1}
	split := append(symfiletest.PE{Timestamp: 3}.Bytes(), make([]byte, validate.MinRemembered)...)
	damaged := bytes.Clone(parserData(t, "elf", "tiny.debug"))
	damaged[18] = 183
	wasm := slices.Concat(parserData(t, "wasm", "demo.wasm"), []byte{0, 0x80, 0x20}, make([]byte, 4096)) // with a custom section
	return [][]validate.File{
		append(of("elf", "tiny.so", "tiny.stripped", "tiny.debug", "tiny.symtab", "tiny.zstd.debug"), code, known("tiny.debug", damaged)),
		append(of("elf", "split5.so", "split5.dwo", "split5.dwp", "alt.so", "tiny.ko"), code),
		of("macho", "demo", "demo.dwarf"),
		append(of("pe", "mingw.dll"), known("demo.wasm", wasm)),
		{known("net.dll", managed.Bytes()), known("net.pdb", portable.Bytes())},
		{known("app.exe", native), known("app.exe", slices.Concat(native, []byte("more"))), known("app.pdb", pdb.Bytes()), known("app.pdb", pdb.Bytes()[:9000])},
		{known("app.pdb", pdb.Bytes()), known("app.pdb", symfiletest.PDB{GUID: guid, Age: 2, Types: 2}.Bytes())},
		{known("app.exe", withDebugLink(split)), known("app.debug", split)},
		{known("lib.so.sym", []byte("MODULE Linux x86_64 "+symID+" lib.so\n"+strings.Repeat("PUBLIC 10 0 f\n", 400)))},
		{known("Info.plist", []byte("<?xml")), known("zeros.so", nil)},
	}
}

// TestColdAndWarm validates random packages with one memory, which fills up. Whatever the folders, names and policies are,
// each report must equal the report without a memory.
func TestColdAndWarm(t *testing.T) {
	sets := relatedFiles(t)
	folders := []string{"", "a/", "b/c/", "_framework/", "demo.dSYM/Contents/", "demo.dSYM/Contents/Resources/DWARF/", "lib.so/" + symID + "/", "x/" + symID + "/", "CMakeFiles/", "../"}
	names := []string{"app.pdb", "APP.EXE", "nul.dll", "x.sys", "vdso.so", "app.x4k0q2m9zt.dll", "app.exe.deploy", "tiny.debug", "Info.plist", "demo"}
	codes := []string{validate.CodeNoLines} // and all that were found so far
	m := &notebook{entries: map[string][]byte{}}
	for seed := range uint64(fulltest.Rounds(400, 4000)) {
		r := rand.New(rand.NewPCG(seed, 0))
		pick := func(from []string) string { return from[r.IntN(len(from))] }
		files := slices.Concat(sets[r.IntN(len(sets))], sets[r.IntN(len(sets))])
		r.Shuffle(len(files), reflect.Swapper(files))
		files = files[:1+r.IntN(len(files))]
		for i := range files {
			f := &files[i]
			if r.IntN(4) == 0 {
				if f.Path = pick(names); f.Source != "" {
					f.Source = pick([]string{"", "/src/other.c"})
				}
			}
			f.No, f.Path, f.Stored = i, pick(folders)+path.Base(f.Path), r.IntN(10) == 0
		}
		opt := validate.Options{Sources: r.IntN(4) == 0}
		for _, code := range slices.Sorted(slices.Values(codes)) {
			switch r.IntN(4) {
			case 0:
				opt.Policy.Allow = append(opt.Policy.Allow, code)
			case 1:
				opt.Policy.Deny = append(opt.Policy.Deny, code)
			}
		}
		want, coldErr := validatePackage(t.Context(), files, opt)
		opt.Memory = m
		if got, err := validatePackage(t.Context(), files, opt); err != nil || coldErr != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("seed %d: warm report = %+v, %v, want %+v, %v", seed, got, err, want, coldErr)
		}
		for _, file := range want.Files {
			for _, f := range file.Findings {
				if !slices.Contains(codes, f.Code) {
					codes = append(codes, f.Code)
				}
			}
		}
	}
	for _, code := range []string{"SYM-NAME", "GEN-NAME", "GEN-EXT", "GEN-DUP", "GEN-CONFLICT", "GEN-SOURCE", "PPDB-CHECKSUM", "ELF-DLINK-CRC"} {
		if !slices.Contains(codes, code) {
			t.Errorf("no package had %s, only %v", code, codes)
		}
	}
}

// TestMovedFilesStayClosed expects that no check opens a file of a known package in another folder.
func TestMovedFilesStayClosed(t *testing.T) {
	for _, files := range relatedFiles(t) {
		opt := validate.Options{Memory: &notebook{entries: map[string][]byte{}}}
		for range 2 {
			if _, err := validatePackage(t.Context(), files, opt); err != nil {
				t.Error(err)
			}
			for i := range files {
				files[i].Path = "out/" + symID + "/" + files[i].Path
				files[i].Open = func() (validate.ReaderAtCloser, error) { return nil, errors.New("opened again") }
			}
		}
	}
}

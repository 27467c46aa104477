package validate_test

import (
	"bytes"
	"crypto/sha1"
	"encoding/hex"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/symfile"
	"symkeep/internal/symfile/dwarf/functions"
	"symkeep/internal/symid"
	"symkeep/internal/validate"
)

// source is a source file of a package.
func source(path, text string) validate.File {
	f := named(file(validate.SourcePath(path), []byte(text)))
	f.Source = path
	return f
}

// tiny is a library whose debug information names tinySource and nothing else.
func tiny(t *testing.T) (validate.File, string) {
	b := parserData(t, "elf", "tiny.so")
	var all []string
	err := validate.SourceFiles(io.NewSectionReader(bytes.NewReader(b), 0, int64(len(b))), nil, symfile.ELF, func(s functions.SourceFile) error {
		all = append(all, symid.CleanSource(s.Path))
		return nil
	})
	slices.Sort(all)
	if all = slices.Compact(all); err != nil || len(all) != 1 || !strings.HasSuffix(all[0], "/tiny.c") {
		t.Fatalf("SourceFiles = %q, %v, want tiny.c alone", all, err)
	}
	return named(file("tiny.so", b)), all[0]
}

func TestSources(t *testing.T) {
	lib, path := tiny(t)
	text := "int twice(int x) { return 2 * x; }\n"
	rep := check(t, lib, source(path, text), source("/else/where.c", ""), source(path, "other"))
	if rep.Verdict != catalog.Good || len(rep.Findings) > 0 {
		t.Fatalf("verdict %s, %+v", rep.Verdict, rep.Findings)
	}
	sum := sha1.Sum([]byte(text))
	want := []catalog.RankedKey{
		{Key: symid.StoreKey("tiny.c", "sha1-"+hex.EncodeToString(sum[:])), Rank: validate.RankFull},
		{Key: symid.SourceKey("", path), Rank: validate.RankFull},
	}
	if got := rep.Files[1]; got.Kind != catalog.KindSource || !slices.Equal(got.Keys, want) || len(got.Findings) > 0 {
		t.Errorf("source file = %+v, want keys %+v", got, want)
	}
	if !slices.Contains(rep.Files[0].Quality, catalog.QualitySources) {
		t.Errorf("quality %v of the library, want sources", rep.Files[0].Quality)
	}
	for _, i := range []int{2, 3} {
		if len(rep.Files[i].Keys) != 1 || !hasCode(rep, i, catalog.Warning, "GEN-SOURCE") {
			t.Errorf("file %d = %+v, want one key and GEN-SOURCE", i, rep.Files[i])
		}
	}
}

// TestSourcesOfCommonFile has a library whose sources are relative to a folder that dwz moved
// to the common file.
func TestSourcesOfCommonFile(t *testing.T) {
	rep := check(t, source("/src/tiny.c", "x"), file("sup.so", parserData(t, "elf", "sup.so")), file("sup.dwz", parserData(t, "elf", "sup.dwz")))
	if len(rep.Files[0].Findings) > 0 || len(rep.Findings) > 0 || !slices.Contains(rep.Files[1].Quality, catalog.QualitySources) {
		t.Errorf("source %+v, package %+v, quality of the library %v", rep.Files[0].Findings, rep.Findings, rep.Files[1].Quality)
	}
}

// TestCommonFileIsOpenedOnce: however many libraries share what is in it.
func TestCommonFileIsOpenedOnce(t *testing.T) {
	opened := map[int]int{}
	for _, libraries := range []int{1, 5} {
		common := file("sup.dwz", parserData(t, "elf", "sup.dwz"))
		open := common.Open
		common.Open = func() (validate.ReaderAtCloser, error) {
			opened[libraries]++
			return open()
		}
		files := []validate.File{source("/src/tiny.c", "x"), common}
		for i := range libraries {
			files = append(files, file(fmt.Sprintf("%d/sup.so", i), parserData(t, "elf", "sup.so")))
		}
		check(t, files...)
	}
	if opened[1] != opened[5] {
		t.Errorf("a common file is opened %d times for one library and %d times for five", opened[1], opened[5])
	}
}

// What is in a source file is nobody's business: text of any kind, and copies.
func TestSourcesAreNotJudged(t *testing.T) {
	lib, path := tiny(t)
	for _, text := range []string{"<html>", "version https://git-lfs.github.com/spec/v1\n", "\x7fELF", "MODULE ", strings.Repeat("\x00", 100)} {
		rep := check(t, lib, source(path, text))
		if rep.Verdict != catalog.Good || len(rep.Files[1].Findings) > 0 || len(rep.Files[1].Keys) != 2 {
			t.Errorf("source of text %.20q: verdict %s, %+v", text, rep.Verdict, rep.Files[1])
		}
	}
	rep := check(t, lib, source(path, "x"), source("/a/tiny.c", "x"))
	if rep.Verdict != catalog.Good || hasCode(rep, 2, catalog.Info, "GEN-DUP") {
		t.Errorf("a copy: verdict %s, %q", rep.Verdict, codes(rep, 2))
	}
}

func TestMissingSources(t *testing.T) {
	lib, path := tiny(t)
	rep := check(t, lib)
	if len(rep.Findings) > 0 || slices.Contains(rep.Files[0].Quality, catalog.QualitySources) {
		t.Errorf("without sources: %+v, quality %v", rep.Findings, rep.Files[0].Quality)
	}
	if rep, err := validatePackage(t.Context(), []validate.File{lib}, validate.Options{Sources: true}); err != nil || len(rep.Findings) != 1 {
		t.Errorf("without sources that are wanted: %+v, %v, want one finding", rep.Findings, err)
	}
	rep = check(t, lib, source("/else/where.c", "x"))
	want := fmt.Sprintf("1 of the 1 source files referenced by the debug info are not in the package, such as %q", path)
	if len(rep.Findings) != 1 || rep.Findings[0].Severity != catalog.Info || !strings.HasPrefix(rep.Findings[0].Message, want) {
		t.Errorf("findings %+v, want %q", rep.Findings, want)
	}
	for _, folder := range []string{"/sr\xe9", "/s\tc"} { // no such name can be stored
		odd := named(file("tiny.so", replace(t, parserData(t, "elf", "tiny.so"), "/src\x00tiny.c", folder+"\x00tiny.c")))
		if rep := check(t, odd, source("/else/where.c", "x")); len(rep.Findings) != 1 || !strings.HasPrefix(rep.Findings[0].Message, "1 of the 1 source") {
			t.Errorf("sources in %q: findings %+v, want one missing", folder, rep.Findings)
		}
	}
	deny, err := validate.ParsePolicy(nil, []string{"GEN-NOSOURCE"})
	if err != nil {
		t.Fatal(err)
	}
	rep, err = validatePackage(t.Context(), []validate.File{lib, source("/else/where.c", "x")}, validate.Options{Policy: deny})
	if err != nil || rep.Verdict != catalog.Failed || rep.Findings[0].Severity != catalog.Error {
		t.Errorf("denied: verdict %s, %+v, %v", rep.Verdict, rep.Findings, err)
	}
}

// TestSourcesThatNobodyHas has units whose files are not on the machine that built the program.
func TestSourcesThatNobodyHas(t *testing.T) {
	for name, missed := range map[string]bool{
		"/src/main.go": true, "/src/cgo-notes.c": true, "/_/example.com/m/a.c": true,
		"./?": false, "./_cgo_gotypes.go": false, "/tmp/go-build/main.cgo2.c": false, "/tmp/go-build/cgo-gcc-prolog": false,
		"/_/GOROOT/src/runtime/cgo/gcc_util.c": false, "/rustc/59807616e/library/core/src/ptr/mod.rs": false,
		"/build/mingw-w64-crt/crt/crtexe.c": false,
	} {
		unit := append([]byte{byte(len(name) + 9), 0, 0, 0, 4, 0, 0, 0, 0, 0, 8, 1}, name+"\x00"...)
		b := buildELF(3, elfText, elfSection{".debug_abbrev", 1, 0, []byte{1, 0x11, 0, 3, 8, 0, 0, 0}}, elfSection{".debug_info", 1, 0, unit})
		rep, err := validatePackage(t.Context(), []validate.File{file("app", b)}, validate.Options{Sources: true})
		if err != nil || (len(rep.Findings) > 0) != missed {
			t.Errorf("%s: findings %+v, %v, want it missed: %t", name, rep.Findings, err, missed)
		}
	}
}

func TestSourcePath(t *testing.T) {
	for in, want := range map[string]string{
		"/w/a b+c/x.c": ".source/w/a b+c/x.c", "/C:/w/x.c": ".source/C%3A/w/x.c", `/w/a\b%.c`: ".source/w/a%5Cb%25.c", "/w/.../x.c": ".source/w/%2E%2E%2E/x.c",
	} {
		got := validate.SourcePath(in)
		if err := catalog.CheckPath(got); got != want || err != nil {
			t.Errorf("SourcePath(%q) = %q, %v, want %q", in, got, err, want)
		}
	}
	long := "/" + strings.Repeat("long/", 400)
	a, b := validate.SourcePath(long+"a/x.c"), validate.SourcePath(long+"b/x.c")
	if err := catalog.CheckPath(a); err != nil || a == b || !strings.HasSuffix(a, "/x.c") {
		t.Errorf("SourcePath of long paths = %q, %q, %v, want two good ones that end in /x.c", a, b, err)
	}
}

func TestNames(t *testing.T) {
	n := &validate.Names{}
	for _, name := range []string{"d", "b", "a", "b", "c"} {
		n.Add(name)
	}
	if n.Len() != 4 || n.String() != `"a", "b", "c"` {
		t.Errorf("Names = %d, %s", n.Len(), n)
	}
}

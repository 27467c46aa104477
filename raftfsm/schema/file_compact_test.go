package schema_test

import (
	"encoding/binary"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"reflect"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/raftfsm/internal/filefacts"
	"symkeep/raftfsm/schema"
)

var update = flag.Bool("update", false, "rewrite golden files")

func sampleRows() (rows []schema.FileRow) {
	id := symid.BuildID("\x00\xffabcdefghijklmnopqr")
	debugID := id.DebugID(binary.LittleEndian)
	source := func(path, original string) schema.FileFacts {
		return schema.FileFacts{Path: path, Source: original, Token: 300, Report: &catalog.FileReport{No: 4000, Kind: catalog.KindSource,
			Keys: []catalog.RankedKey{
				{Key: symid.StoreKey(symid.BaseName(original), "sha1-"+id.String()), Rank: 30},
				{Key: symid.SourceKey("", original), Rank: 30},
			}}}
	}
	universal := &catalog.FileReport{Kind: catalog.KindMachO, IDs: []catalog.IDs{{}}}
	for i, arch := range []string{"arm64", "x86", "arm64e", "ppc", "armv7", "armv7s"} { // more strings than the history holds
		universal.IDs = append(universal.IDs, catalog.IDs{Arch: arch, DebugID: fmt.Sprint("AB", i), CodeID: fmt.Sprint("5E67ab", i)})
	}
	all := []schema.FileFacts{
		{Path: "not/validated/yet.pdb"},
		{Path: "invalid/\xff\xfe.so"},
		{Path: "sha1-"},
		source(".source/usr/src/main.c", "/usr/src/main.c"),
		source(".source/C%3A/R&D/größe.cpp", "/C:/R&D/größe.cpp"),
		source("elsewhere.c", `/a "quoted" <path>.c`),
		{Path: "App.dSYM/App", Token: 1, Report: universal},
		{Path: "lib/libapp.so", Token: 1 << 40, Since: 77, Report: &catalog.FileReport{
			No: 1, Kind: catalog.KindELF, Arch: "x64", Quality: catalog.Qualities, Coverage: catalog.Coverage{Code: 1 << 33, Lines: 9},
			IDs: []catalog.IDs{{Arch: "x64", BuildID: id.String(), DebugID: debugID.String(), CodeID: id.String()}},
			Keys: []catalog.RankedKey{
				{Key: symid.BuildIDKey(id, symid.Debuginfo, "libapp.so"), Rank: 1 << 20},
				{Key: symid.PDBKey("App.pdb", debugID)},
			}}},
	}
	for _, kind := range []catalog.FileKind{"pe", "pdb", "portable-pdb", "breakpad", "future"} {
		all = append(all, schema.FileFacts{Path: "a", Token: 1, Report: &catalog.FileReport{Kind: kind}})
	}
	for i, facts := range all {
		rows = append(rows, schema.FileRow{Digest: catalog.Digest{1, 2}, Size: 1000, Released: i == 1, FileFacts: facts})
	}
	return rows
}

func peekAll(v []byte) string {
	kind, debugID, quality := schema.PeekReport(v)
	platformKind, arch := schema.PeekPlatform(v)
	path, err := schema.PeekPath(v)
	return fmt.Sprintf("%q %q %v", [][]byte{kind, debugID, quality, platformKind, arch, schema.PeekSource(v)}, path, err)
}

// rowWithSystems is not in the golden file, because it needs feature level 21.
func rowWithSystems() schema.FileRow {
	ids := []catalog.IDs{{Arch: "x64", DebugID: "AB", System: "iOS simulator"}, {Arch: "arm64", DebugID: "CD"}}
	return schema.FileRow{FileFacts: schema.FileFacts{Path: "App", Token: 1, Report: &catalog.FileReport{Kind: catalog.KindMachO, IDs: ids}}}
}

// rowWithSearch needs that level too.
func rowWithSearch(search catalog.SourceSearch) schema.FileRow {
	return schema.FileRow{FileFacts: schema.FileFacts{Path: "app", Token: 1, Report: &catalog.FileReport{Kind: catalog.KindELF, SourceSearch: search}}}
}

func TestCompactRowsReadLikeJSON(t *testing.T) {
	for _, row := range append(sampleRows(), rowWithSystems(),
		rowWithSearch(catalog.SourceSearch{Version: 1}), rowWithSearch(catalog.SourceSearch{Version: 255, Found: true})) {
		compact, plain := row.EncodeCompact(), row.Encode()
		if got, want := schema.DecodeFile(compact), schema.DecodeFile(plain); !reflect.DeepEqual(got, want) {
			t.Errorf("DecodeFile = %q, want %q", got.Encode(), want.Encode())
		}
		if got, want := peekAll(compact), peekAll(plain); got != want {
			t.Errorf("the Peek functions return %s, want %s", got, want)
		}
		for n := schema.FileHeadLen; n < len(compact); n++ {
			if _, err := filefacts.Decode(compact[schema.FileHeadLen:n]); err == nil {
				t.Errorf("%q: no error for %d of %d bytes", row.Path, n, len(compact))
			}
		}
	}
}

func TestCompactRowsGolden(t *testing.T) {
	var got []byte
	for _, row := range sampleRows() {
		got = fmt.Appendf(got, "%q %x\n", row.Path, row.EncodeCompact())
	}
	const path = "testdata/files-level16.golden"
	if *update {
		os.WriteFile(path, got, 0o644)
	}
	if want, err := os.ReadFile(path); err != nil || string(got) != string(want) {
		t.Errorf("the rows differ from %s (%v):\n%s", path, err, got)
	}
}

// Unlike JSON, the compact encoding would silently drop a new field.
func TestCompactRowsCoverAllFields(t *testing.T) {
	for typ, want := range map[reflect.Type]int{
		reflect.TypeFor[catalog.FileReport]():   9,
		reflect.TypeFor[catalog.SourceSearch](): 2,
		reflect.TypeFor[catalog.IDs]():          5,
		reflect.TypeFor[catalog.RankedKey]():    2,
		reflect.TypeFor[catalog.Coverage]():     2,
		reflect.TypeFor[symid.Key]():            4,
	} {
		if typ.NumField() != want {
			t.Errorf("%v has %d fields, but package filefacts knows %d; extend it at a new feature level", typ, typ.NumField(), want)
		}
	}
}

func FuzzCompactRow(f *testing.F) {
	for _, row := range sampleRows() {
		f.Add(row.EncodeCompact()[schema.FileHeadLen:])
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		facts, err := filefacts.Decode(data)
		if err != nil {
			return
		}
		again, err := filefacts.Decode(filefacts.Append(nil, facts))
		if err != nil || !reflect.DeepEqual(again, facts) {
			t.Errorf("%+v decodes as %+v, %v", facts, again, err)
		}
		var viaJSON filefacts.Facts
		if err := json.Unmarshal(schema.MustJSON(facts), &viaJSON); err != nil || !reflect.DeepEqual(viaJSON, facts) {
			t.Errorf("%+v has the JSON form %+v, %v", facts, viaJSON, err)
		}
	})
}

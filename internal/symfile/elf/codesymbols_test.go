package elf_test

import (
	"bytes"
	"encoding/binary"
	"slices"
	"testing"

	"symkeep/internal/symfile/elf"
	"symkeep/internal/symfile/symfiletest"
)

func codeSymbolsOf(t *testing.T, file []byte, base uint64) []string {
	t.Helper()
	var got symfiletest.Recorder
	if err := parse(t, file).CodeSymbols(base, &got); err != nil {
		t.Fatal(err)
	}
	return got.Symbols
}

func TestCodeSymbols(t *testing.T) {
	const entry, sum = "entry 2de+22 <300 global", "sum 2b0+2e <300 global"
	for name, want := range map[string][]string{
		"tiny.so":       {entry, sum},
		"tiny.debug":    {entry, sum},
		"tiny.stripped": {entry, sum},
		"tiny.mini":     {entry, entry, sum, sum}, // its MiniDebugInfo repeats the dynamic symbols
		"tiny.mips":     {"entry 2b8+48 <300 global", "sum 280+38 <300 global"},
		"tiny.ko":       nil,
	} {
		if got := codeSymbolsOf(t, fixture(t, name), 0); !slices.Equal(got, want) {
			t.Errorf("CodeSymbols(%s) = %q, want %q", name, got, want)
		}
	}
}

func TestCodeSymbolsSkipDamagedMiniDebugInfo(t *testing.T) {
	file := fixture(t, "tiny.mini")
	file[parse(t, file).Section(".gnu_debugdata").Offset+40] ^= 0xff
	if got := codeSymbolsOf(t, file, 0); len(got) != 2 {
		t.Errorf("CodeSymbols = %q, want the two dynamic symbols", got)
	}
}

func TestCodeSymbolsOfARM(t *testing.T) {
	const noType, object, function, global = 0, 1, 2, 0x10
	names, table := []byte{0}, []byte{}
	for _, s := range []struct {
		name          string
		value, size   uint32
		info, section byte
	}{
		{"thumb@@V1", 0x8011, 6, function | global, 1},
		{"written_by_hand", 0x8020, 0, noType, 1},
		{"too_long", 0x80f0, 0x1000, function, 1},
		{"$t", 0x8010, 0, noType, 1},
		{"$d.12", 0x8016, 0, noType, 1},
		{".Lloop", 0x8024, 0, noType, 1},
		{"_etext", 0x8100, 0, noType | global, 1},
		{"table", 0x8030, 8, object, 1},
		{"imported", 0x8040, 0, function | global, 0},
	} {
		for _, v := range []uint32{uint32(len(names)), s.value, s.size} {
			table = binary.LittleEndian.AppendUint32(table, v)
		}
		table, names = append(table, s.info, 0, s.section, 0), append(append(names, s.name...), 0)
	}
	file := image{class: 1, machine: 40, sects: []sect{
		{name: ".text", flags: 6, addr: 0x8000, data: make([]byte, 0x100)},
		{name: ".symtab", kind: 2, link: 3, data: table},
		{name: ".strtab", kind: 3, data: names},
	}}.bytes()
	want := []string{"thumb 10+6 <100 global", "too_long f0+10 <100", "written_by_hand 20+0 <100"}
	if got := codeSymbolsOf(t, file, 0x8000); !slices.Equal(got, want) {
		t.Errorf("CodeSymbols = %q, want %q", got, want)
	}
}

func TestCodeSymbolsMarkWeakExports(t *testing.T) {
	const symtab, dynsym = 2, 11
	weak := []byte{1, 0, 0, 0, 0x10, 0x80, 0, 0, 4, 0, 0, 0, 0x22, 0, 1, 0}
	for kind, want := range map[uint32]string{symtab: "f 10+4 <100 global", dynsym: "f 10+4 <100 global weak"} {
		file := image{class: 1, machine: 3, sects: []sect{
			{name: ".text", flags: 6, addr: 0x8000, data: make([]byte, 0x100)},
			{name: ".symbols", kind: kind, link: 3, data: weak},
			{name: ".names", kind: 3, data: []byte("\x00f\x00")},
		}}.bytes()
		if got := codeSymbolsOf(t, file, 0x8000); !slices.Equal(got, []string{want}) {
			t.Errorf("CodeSymbols = %q, want %q", got, want)
		}
	}
}

func FuzzCodeSymbols(f *testing.F) {
	for _, name := range []string{"tiny.symtab", "tiny.mini", "tiny.mips"} {
		f.Add(fixture(f, name), uint64(0))
	}
	f.Fuzz(func(t *testing.T, b []byte, base uint64) {
		if file, err := elf.Parse(bytes.NewReader(b), int64(len(b))); err == nil {
			if err := file.TypeNames(base, func(uint64, string) {}); err != nil {
				t.Errorf("TypeNames = %v, want damage to be skipped", err)
			}
			if err := file.CodeSymbols(base, new(symfiletest.Recorder)); err != nil {
				t.Errorf("CodeSymbols = %v, want damage to be skipped", err)
			}
		}
	})
}

package validate_test

import (
	"bytes"
	"debug/elf"
	"encoding/binary"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/validate"
)

func TestAdviceFitsTarget(t *testing.T) {
	id := elfNote("GNU\x00", 3, strings.Repeat("i", 20))
	needed := elfSection{".dynamic", 6, 2, append([]byte{1}, make([]byte, 31)...)}
	modinfo := elfSection{".modinfo", 1, 2, []byte("x")}
	image := func(magic string) []byte {
		b := peOf()
		header := binary.LittleEndian.Uint32(b[0x3c:])
		clear(b[header+8:][:4]) // the timestamp
		b[header+24+68] = 10    // a UEFI application
		copy(b[0x38:], magic)
		return b
	}
	const script = "KEEP(*(.note.gnu.build-id))"
	for _, tt := range []struct {
		name         string
		content      []byte
		code         string
		want, unwant string
	}{
		{"firmware", buildELF(2, elfText), "ELF-NOID", script, "Kbuild"},
		{"firmware", buildELF(2, elfText), "GEN-NOLINES", script, "Kbuild"},
		{"firmware", buildELF(2, elfText, elfNote("GNU\x00", 3, "\x00\x00\x00\x00")), "ELF-ID0", script, "Kbuild"},
		{"application", buildELF(2, elfText, needed), "ELF-NOID", "--build-id", script},
		{"drv.ko", buildELF(1, elfText, modinfo), "ELF-NOID", "Kbuild", "-Wl"},
		{"drv.ko", buildELF(1, elfText, modinfo, id), "GEN-NOLINES", "CONFIG_DEBUG_INFO", "with -g"},
		{"vmlinuz", buildELF(2, elfText, elfSection{".appended_dtb", 8, 2, nil}), "ELF-NOID", "push vmlinux", "-Wl"},
		{"avr", buildELF(2, elfText, id, elfSection{".stab", 1, 0, []byte("x")}), "GEN-NOLINES", "-gdwarf-4", "with -g,"},
		{"boot.efi", image(""), "GEN-NOLINES", "--exclude '*.efi'", "MinGW"},
		{"boot.efi", image(""), "PE-TS0", "--exclude '*.efi'", "MinGW"},
	} {
		findings := judgeUnder(t, catalog.Policy{Deny: []string{validate.CodeNoLines}}, file(tt.name, tt.content)).Files[0].Findings
		fits := func(f catalog.Finding) bool {
			advice := f.Parts(tt.name).Advice
			return f.Code == tt.code && strings.Contains(advice, tt.want) && !strings.Contains(advice, tt.unwant)
		}
		if !slices.ContainsFunc(findings, fits) {
			t.Errorf("%s: findings = %+v, want advice for %s with %q and without %q", tt.name, findings, tt.code, tt.want, tt.unwant)
		}
	}
	if got := codes(check(t, file("vmlinuz", image("ARM\x64"))), 0); slices.Contains(got, "warning PE-TS0") {
		t.Errorf("vmlinuz: findings = %v, want no PE-TS0", got)
	}
}

type elfSegment struct{ kind, offset, size uint32 }

// segmentsOnly returns a 32-bit file of 512 bytes without sections. It has a build ID note at offset 256.
func segmentsOnly(segments ...elfSegment) []byte {
	le := binary.LittleEndian
	b := make([]byte, 512)
	copy(b, "\x7fELF\x01\x01\x01")
	b[16], b[18], b[20], b[28], b[40], b[42], b[44] = 2, 164, 1, 52, 52, 32, byte(len(segments))
	for i, s := range segments {
		header := b[52+32*i:]
		le.PutUint32(header, s.kind)
		le.PutUint32(header[4:], s.offset)
		le.PutUint32(header[16:], s.size)
	}
	copy(b[256:], elfNote("GNU\x00", 3, strings.Repeat("i", 20)).data)
	return b
}

func TestTruncatedSegments(t *testing.T) {
	whole, cut, empty := elfSegment{1, 0, 512}, elfSegment{1, 4096, 100}, elfSegment{1, 4096, 0}
	note, lostNote, dynamic := elfSegment{4, 256, 36}, elfSegment{4, 4096, 36}, elfSegment{2, 400, 8}
	for _, tt := range []struct {
		name     string
		segments []elfSegment
		want     string
	}{
		{"split firmware", []elfSegment{cut}, "warning ELF-NOID, warning ELF-TRUNC"},
		{"empty segment", []elfSegment{whole, empty}, "warning ELF-NOID"},
		{"empty segment with an ID", []elfSegment{whole, empty, note}, "warning ELF-NODEBUG"},
		{"build ID", []elfSegment{cut, note}, "error ELF-TRUNC"},
		{"lost note", []elfSegment{cut, lostNote}, "error ELF-TRUNC"},
		{"dynamic segment", []elfSegment{cut, dynamic}, "error ELF-TRUNC"},
	} {
		report := check(t, file("wifi.mdt", segmentsOnly(tt.segments...)), file("tiny.so", parserData(t, "elf", "tiny.so")))
		if got := strings.Join(codes(report, 0), ", "); got != tt.want {
			t.Errorf("%s: findings = %s, want %s", tt.name, got, tt.want)
		}
	}
	firmware := check(t, file("wifi.mdt", segmentsOnly(cut))).Files[0]
	validate.Excuse(firmware.Findings, "gateway", true)
	needsAction := func(f catalog.Finding) bool { return f.Severity != catalog.Info }
	if len(firmware.Keys) > 0 || slices.ContainsFunc(firmware.Findings, needsAction) {
		t.Errorf("with a waiver: %+v, want no keys and only informational findings", firmware)
	}
}

func TestCopyWithoutSectionHeaders(t *testing.T) {
	stripped := parserData(t, "elf", "tiny.stripped")
	bare := bytes.Clone(stripped)
	clear(bare[40:48]) // e_shoff
	clear(bare[60:64]) // e_shnum and e_shstrndx
	padded := append(bytes.Clone(bare), 0)
	other := bytes.Clone(bare)
	other[textOffset(t, stripped)] ^= 1
	for _, tt := range []struct {
		name        string
		first, then []byte
		differs     bool
	}{
		{"copy", stripped, bare, false}, {"copy first", bare, stripped, false}, {"two copies", bare, padded, false},
		{"other code", stripped, other, true}, {"other code in two copies", bare, other, true},
	} {
		report := check(t, file("a/tiny", tt.first), file("b/tiny", tt.then))
		if got := hasCode(report, 1, catalog.Warning, "GEN-SAME-ID"); got != tt.differs || report.Verdict != catalog.Good {
			t.Errorf("%s: findings = %v, want GEN-SAME-ID: %t", tt.name, codes(report, 1), tt.differs)
		}
	}
}

func textOffset(t *testing.T, content []byte) uint64 {
	f, err := elf.NewFile(bytes.NewReader(content))
	if err != nil {
		t.Fatal(err)
	}
	return f.Section(".text").Offset
}

// `strip -g` leaves a kernel or firmware with neither file names nor call frames, like a program that is written in assembler.
func TestStrippedDeviceCodeLacksLines(t *testing.T) {
	function := make([]byte, 48)
	function[24+4], function[24+6] = 2, 1 // STT_FUNC, in section 1
	symtab, id := elfSection{".symtab", 2, 0, function}, elfNote("GNU\x00", 3, strings.Repeat("i", 20))
	for name, tt := range map[string]struct {
		content []byte
		want    catalog.Verdict
	}{
		"drv.ko":    {buildELF(1, elfText, symtab, id, elfSection{".modinfo", 1, 2, []byte("x")}), catalog.Failed},
		"firmware":  {buildELF(2, elfText, symtab, id, elfSection{".comment", 1, 0, []byte("GCC: 12")}), catalog.Failed},
		"assembler": {buildELF(2, elfText, symtab, id, elfSection{".comment", 1, 0, []byte("Linker: LLD")}), catalog.Good},
	} {
		if got := judgeUnder(t, catalog.Policy{Deny: []string{validate.CodeNoLines}}, file(name, tt.content)); got.Verdict != tt.want {
			t.Errorf("%s: verdict with --require lines = %s, want %s", name, got.Verdict, tt.want)
		}
	}
}

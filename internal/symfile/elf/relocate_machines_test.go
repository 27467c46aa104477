package elf_test

import (
	"bytes"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/symfile/dwarf"
	"symkeep/internal/testenv/tooltest"
)

// moduleSource has only code, so a link at address 0 gives each symbol the value that it has in the object file.
const moduleSource = `
static int __attribute__((noinline)) twice(volatile int *p) { return *p * 2; }
int init_module(volatile int *p) {
	int sum = 0;
	for (int i = 0; i < *p; i++)
		sum += twice(p + i);
	return sum + twice(p);
}`

// compileAndLink returns an object file, and the result of linking it at address 0 without merging strings or shortening code.
func compileAndLink(t *testing.T, target string) (object, linked []byte) {
	dir := t.TempDir()
	for _, args := range [][]string{
		{tooltest.Need(t, "clang-19"), "--target=" + target + "-linux-gnu", "-O1", "-g", "-fno-pic", "-fno-asynchronous-unwind-tables", "-c", "-xc", "-", "-o", "object"},
		{tooltest.Need(t, "ld.lld-19"), "-O0", "--no-relax", "-Ttext=0", "-e0", "object", "-o", "linked"},
	} {
		cmd := exec.CommandContext(t.Context(), args[0], args[1:]...)
		cmd.Dir, cmd.Stdin = dir, strings.NewReader(moduleSource)
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v: %v\n%s", args, err, out)
		}
	}
	object, _ = os.ReadFile(filepath.Join(dir, "object"))
	linked, _ = os.ReadFile(filepath.Join(dir, "linked"))
	return object, linked
}

func wantLinkedSections(t *testing.T, object, linked []byte) {
	t.Helper()
	ours, theirs := parse(t, object), parse(t, linked)
	for _, name := range []string{"info", "line", "frame", "addr", "str_offsets", "loclists"} {
		section := ours.DebugSections(name)[0]
		got, err := open(section)
		want, _ := io.ReadAll(theirs.Raw(theirs.Section(".debug_" + name)))
		if err != nil || section.Unrelocated || !bytes.Equal(got, want) {
			t.Errorf(".debug_%s = %x, %v (unrelocated: %t), want lld's %x", name, got, err, section.Unrelocated, want)
		}
	}
}

func TestRelocationsMatchLinker(t *testing.T) {
	for _, target := range []string{"riscv64", "riscv32", "powerpc", "mips64", "mips64el", "loongarch64", "aarch64"} {
		t.Run(target, func(t *testing.T) { object, linked := compileAndLink(t, target); wantLinkedSections(t, object, linked) })
	}
}

func TestUnsortedRelocations(t *testing.T) {
	object, linked := compileAndLink(t, "riscv64")
	relas := parse(t, object).Section(".rela.debug_line")
	table := object[relas.Offset : relas.Offset+relas.Size]
	copy(table, slices.Concat(table[24:], table[:24]))
	wantLinkedSections(t, object, linked)
}

func TestLinesOfUnknownMachine(t *testing.T) {
	module := bytes.Clone(fixture(t, "tiny.ko"))
	module[18] = 0xfe // e_machine
	if got, err := dwarf.Walk(parse(t, module), ""); err != nil || len(got.Faults) > 0 || !got.Lines {
		t.Errorf("Walk = %+v, %v, want lines and no faults", got, err)
	}
}

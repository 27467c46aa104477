package addrmaptest_test

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/crash/addrmap"
	"symkeep/internal/crash/addrmap/addrmaptest"
	"symkeep/internal/crash/addrmap/build"
	"symkeep/internal/testenv/tooltest"
)

// A program is a script that makes the file "app" of the sources in testdata. It may also make "app.dwp", and the files "common"
// and "before", which are the common file of dwz and the program before dwz.
//
// Symbols of COFF have no sizes, so LLVM names padding by the function before it, and parts of functions by labels. If the script
// makes "bare", a copy of the program without symbols, LLVM reads that copy, and only the addresses inside its functions count.
type program struct{ name, needs, script string }

// twice returns a script that compiles the two units of a source, and links them.
func twice(compiler, source, link string) string {
	return fmt.Sprintf("%[1]s -c %[2]s -o 1.o; %[1]s -DSECOND -c %[2]s -o 2.o; %[1]s 2.o 1.o -o app %[3]s", compiler, source, link)
}

func TestSmallProgram(t *testing.T) {
	program{"gcc", "gcc", twice("gcc -g -O2 -ffunction-sections", "sample.c", "-nostdlib -e main -Wl,--gc-sections")}.check(t, 300)
}

func (p program) check(t *testing.T, addresses int) {
	if runtime.GOOS != "linux" {
		t.Skip("the scripts are for the compilers of Linux")
	}
	for tool := range strings.FieldsSeq(p.needs) {
		tooltest.Need(t, tool)
	}
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("testdata")); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), "sh", "-ec", p.script)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", p.script, err, out)
	}
	path := filepath.Join(dir, "app")
	in := build.Input{File: open(t, path), Dwp: open(t, path+".dwp"), Dwz: open(t, filepath.Join(dir, "common"))}
	if in.Dwz != nil {
		path = filepath.Join(dir, "before")
	} else if bare := filepath.Join(dir, "bare"); open(t, bare) != nil {
		path = bare
	}
	checkFile(t, in, path, addresses)
}

// open returns nil if the file does not exist.
func open(t *testing.T, path string) *io.SectionReader {
	f, err := os.Open(path)
	if os.IsNotExist(err) {
		return nil
	} else if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	size, _ := f.Seek(0, io.SeekEnd)
	return io.NewSectionReader(f, 0, size)
}

func indexOf(t *testing.T, in build.Input) *addrmap.Index {
	var index bytes.Buffer
	if err := build.Index(in, &index); err != nil {
		t.Fatal(err)
	}
	x, err := addrmap.Open(bytes.NewReader(index.Bytes()), int64(index.Len()), addrmap.NewCache(64<<20))
	if err != nil {
		t.Fatal(err)
	}
	return x
}

// checkFile compares the index of in with the answers of llvm-symbolizer for the file at path.
func checkFile(t *testing.T, in build.Input, path string, addresses int) {
	const required = 99.5
	symbolizer := tooltest.Need(t, "llvm-symbolizer-19")
	x := indexOf(t, in)
	a, err := addrmaptest.Compare(t.Context(), symbolizer, path, x, addresses)
	if err != nil {
		t.Fatal(err)
	}
	if filepath.Base(path) == "bare" {
		a.Differences = slices.DeleteFunc(a.Differences, func(d addrmaptest.Difference) bool { return len(d.Theirs) == 1 && d.Theirs[0].Function == "" })
		a.Addresses = a.WithLines
	}
	t.Log(a)
	for _, d := range a.Differences[:min(len(a.Differences), 10)] {
		t.Logf("%#x: %s\n  ours: %v\ntheirs: %v", d.Address, d.What, d.Ours, d.Theirs)
	}
	if a.Percent() < required || a.WithInlines == 0 || x.Info().Damaged > 0 {
		t.Errorf("%d damaged units, want none, %v %% and some inlined calls", x.Info().Damaged, required)
	}
}

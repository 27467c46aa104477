//go:build linux && amd64 && slow

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/api"
)

// A shopProject is a copy of a project in testdata/toolchains, and a node to push it to. In each project, main calls price, which
// crashes. The comments "caller" and "crash" mark the two lines.
type shopProject struct {
	workstation
	node *node
	want []markedLine // innermost first
}

type markedLine struct {
	function, file, text string
	number               int
}

// newShopProject copies a project to the subdirectory "project" of a new workstation.
func newShopProject(t *testing.T, name string) shopProject {
	t.Helper()
	p := shopProject{workstation: newWorkstation(t, map[string]string{"symkeep": bin}), node: newCluster(t, 1, nil).nodes[0]}
	template := filepath.Join("testdata/toolchains", name)
	if err := os.CopyFS(filepath.Join(p.dir, "project"), os.DirFS(template)); err != nil {
		t.Fatal(err)
	}
	p.want = []markedLine{findMark(t, template, "price", "// crash"), findMark(t, template, "main", "// caller")}
	return p
}

func findMark(t *testing.T, dir, function, mark string) markedLine {
	t.Helper()
	sources, _ := filepath.Glob(filepath.Join(dir, "*/*.*")) // the pattern is valid
	for _, source := range sources {
		content, err := os.ReadFile(source)
		if err != nil {
			t.Fatal(err)
		}
		for i, text := range strings.Split(string(content), "\n") {
			if strings.HasSuffix(text, mark) {
				return markedLine{function, filepath.Base(source), text, i + 1}
			}
		}
	}
	t.Fatalf("no line in %s ends with %q", dir, mark)
	return markedLine{}
}

// push runs a push that has to succeed, and returns its report.
func (p shopProject) push(t *testing.T, args string) string {
	t.Helper()
	return p.sh(t, "symkeep push --product shop --version 1 --server "+p.node.url()+" "+args)
}

// crash deletes the project, runs a binary, and returns its core dump.
func (p shopProject) crash(t *testing.T, binary string) string {
	t.Helper()
	p.sh(t, "rm -rf project")
	return dumpCore(t, filepath.Join(p.dir, binary), "fault")
}

// checkStack checks the function, line and source text of the two innermost frames.
func (p shopProject) checkStack(t *testing.T, input string, flags ...string) {
	t.Helper()
	frames := coreStacks(t, p.node, input, append(flags, "--context", "1")...).Crashing.Frames
	if len(frames) < len(p.want) {
		t.Fatalf("frames = %+v, want at least %+v", frames, p.want)
	}
	for i, want := range p.want {
		if got := frames[i]; !want.matches(got.Place) || got.Guess != "" {
			t.Errorf("frame %d = %+v with the guess %q, want %+v", i, got.Place, got.Guess, want)
		}
	}
}

func (l markedLine) matches(p api.Place) bool {
	hasText := p.Source != nil && slices.Contains(p.Source.Lines, l.text)
	return hasText && strings.HasSuffix(p.Function, l.function) && filepath.Base(p.File) == l.file && int(p.Line) == l.number
}

// checkGDB checks the same for a gdb command line.
func (p shopProject) checkGDB(t *testing.T, gdb string) {
	t.Helper()
	var want []string
	for _, l := range p.want {
		want = append(want, l.function+" (", fmt.Sprintf("%s:%d\n", l.file, l.number), fmt.Sprintf("\n%d\t%s", l.number, l.text))
	}
	p.sh(t, gdb+" -nx -batch -ex 'frame 0' -ex 'frame 1'", want...)
}

// fetchForGDB returns the gdb command line that fetch prints. Its exit status is 1, because nobody has pushed the C library.
func (p shopProject) fetchForGDB(t *testing.T, core string) string {
	t.Helper()
	const title = "Command for gdb"
	out := p.sh(t, fmt.Sprintf("symkeep fetch --sources -o symbols --server %s '%s' || [ $? = 1 ]", p.node.url(), core), title)
	return settings(out, title, "")[1]
}

func TestOutOfTreeSources(t *testing.T) {
	t.Parallel()
	need(t, "gcc")
	need(t, "gdb")
	for name, tt := range map[string]struct{ compile, push string }{
		"absolute": {},
		"relative": {`-ffile-prefix-map="$PWD"=.`, `--source-root .="$PWD/project/out/release"`},
	} {
		t.Run(name, func(t *testing.T) {
			p := newShopProject(t, "meson")
			p.sh(t, "mkdir -p project/out/release; cd project/out/release; gcc -g -Wl,--build-id -o shop ../../src/*.c "+tt.compile)
			p.sh(t, "strip -o shop project/out/release/shop")
			p.push(t, "--sources project/out "+tt.push)
			p.checkGDB(t, p.fetchForGDB(t, p.crash(t, "shop")))
		})
	}
}

// patchScript builds a non-PIE executable, and lets patchelf lower the base address of a copy. Without frame pointers, unwinding only
// works if the unwind tables are read at the right offsets.
const patchScript = `mkdir original patched nothing
gcc -g -fomit-frame-pointer -no-pie -Wl,--build-id -o original/shop "$PWD"/project/src/*.c
patchelf --set-rpath "/opt/$(seq -s/ 100)" --output patched.unstripped original/shop
objcopy --only-keep-debug original/shop original.debug
cp original/shop unstripped
strip original/shop
patchelf --set-rpath "/opt/$(seq -s/ 100)" --output patched/shop original/shop
readelf -lW patched/shop | grep -m1 LOAD | grep -qv 0x0000000000400000`

func TestPatchedExecutable(t *testing.T) {
	t.Parallel()
	need(t, "gcc")
	need(t, "patchelf")
	for name, tt := range map[string]struct{ pushed, sysroot string }{
		"patched after the push":  {"unstripped", "nothing"},
		"patched before the push": {"patched.unstripped", "nothing"},
		"patched after the split": {"original.debug patched/shop", "nothing"},
		"original in the sysroot": {"original.debug", "original"},
	} {
		t.Run(name, func(t *testing.T) {
			p := newShopProject(t, "meson")
			p.sh(t, patchScript)
			p.push(t, "--sources "+tt.pushed)
			for _, binary := range []string{"original/shop", "patched/shop"} {
				p.checkStack(t, p.crash(t, binary), "--sysroot", filepath.Join(p.dir, tt.sysroot))
			}
		})
	}
}

func TestPatchedExecutableWithBreakpadSymbols(t *testing.T) {
	t.Parallel()
	need(t, "patchelf")
	tools, _ := breakpad(t)
	p := newShopProject(t, "meson")
	p.sh(t, patchScript)
	p.sh(t, "cp unstripped shop; "+tools+"/dump_syms shop >shop.sym")
	p.push(t, "shop.sym")
	for binary, wantGuess := range map[string]bool{"original/shop": false, "patched/shop": true} {
		guess := coreStacks(t, p.node, p.crash(t, binary)).Crashing.Frames[0].Guess
		if strings.Contains(guess, "patchelf") != wantGuess {
			t.Errorf("%s: the first frame has the guess %q, want one about patchelf: %t", binary, guess, wantGuess)
		}
	}
}

//go:build slow

package build_test

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"symkeep/internal/crash/addrmap"
	"symkeep/internal/crash/addrmap/build"
	"symkeep/internal/testenv/tooltest"
)

const goProgram = `package main

var table = map[int]int{}

func twice(n int) int { return 2 * table[n] }

func sum(n int) int { return n + twice(n) }

func main() { println(sum(len(table))) }
`

// TestStrippedGo compares the index of a program without symbols with `go tool addr2line`, which gives the outer function and the
// innermost line. That tool needs the symbols, so it gets the program without only DWARF, which has the same code.
func TestStrippedGo(t *testing.T) {
	for _, target := range []string{"linux/amd64", "windows/386", "darwin/arm64"} {
		t.Run(target, func(t *testing.T) {
			dir := t.TempDir()
			system, arch, _ := strings.Cut(target, "/")
			os.WriteFile(filepath.Join(dir, "main.go"), []byte(goProgram), 0o600)
			env := []string{"GOOS=" + system, "GOARCH=" + arch, "CGO_ENABLED=0"}
			runGo(t, dir, env, "", "build", "-ldflags=-w", "-o", "named", "main.go")
			runGo(t, dir, env, "", "build", "-ldflags=-s -w", "-o", "stripped", "main.go")
			x := indexOf(t, filepath.Join(dir, "stripped"))
			var addresses, answers strings.Builder
			var chains []string
			for offset := uint64(0); offset < 1<<20; offset += 4 {
				at, _ := x.Lookup(offset)
				if at.Function == "main.main" && len(at.Inlines) == 2 {
					chains = append(chains, fmt.Sprintf("%s:%d %s:%d %d", at.Inlines[0].Function, at.Inlines[0].Line, at.Inlines[1].Function, at.Inlines[1].Line, at.Line))
				}
				if at.Function != "" && offset%36 == 0 {
					inner := append(at.Inlines, addrmap.Inline{File: at.File, Line: at.Line})[0]
					fmt.Fprintf(&addresses, "%#x\n", x.Base()+offset)
					fmt.Fprintf(&answers, "%s\n%s:%d\n", at.Function, inner.File, inner.Line)
				}
			}
			if len(chains) == 0 || chains[0] != "main.twice:5 main.sum:7 9" || x.Info().Damaged > 0 {
				t.Errorf("main.main has the calls %q, and %d functions are damaged", chains, x.Info().Damaged)
			}
			ours := strings.Split(answers.String(), "\n")
			theirs := strings.Split(runGo(t, dir, nil, addresses.String(), "tool", "addr2line", "named"), "\n")
			if len(ours) != len(theirs) || len(ours) < 2*5000 {
				t.Fatalf("%d lines of ours and %d of addr2line, want the same number, for at least 5000 addresses", len(ours), len(theirs))
			}
			for i := range ours {
				if ours[i] != theirs[i] {
					t.Fatalf("address %d has %s, want %s", i/2, ours[i], theirs[i])
				}
			}
			t.Logf("all %d addresses agree", len(ours)/2)
		})
	}
}

func runGo(t *testing.T, dir string, env []string, stdin string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), tooltest.Need(t, "go"), args...)
	cmd.Dir, cmd.Env, cmd.Stdin, cmd.Stderr = dir, append(os.Environ(), env...), strings.NewReader(stdin), t.Output()
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("go %s: %v", args, err)
	}
	return string(out)
}

func indexOf(t *testing.T, path string) *addrmap.Index {
	t.Helper()
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	var index bytes.Buffer
	if err := build.Index(build.Input{File: io.NewSectionReader(bytes.NewReader(content), 0, int64(len(content)))}, &index); err != nil {
		t.Fatal(err)
	}
	x, err := addrmap.Open(bytes.NewReader(index.Bytes()), int64(index.Len()), addrmap.NewCache(64<<20))
	if err != nil {
		t.Fatal(err)
	}
	return x
}

//go:build linux && slow

package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// TestRequireLinesOfCompilers builds one program without and with line information by each
// toolchain that is here.
func TestRequireLinesOfCompilers(t *testing.T) {
	t.Parallel()
	sources := map[string]string{
		"app.c":  "int main(int argc, char **argv) { return argc == 9 && argv; }\n",
		"app.go": "package main\n\nfunc main() { println(1) }\n",
		"app.rs": "fn main() { println!(\"{}\", std::env::args().count()); }\n",
	}
	for _, tt := range []struct{ tool, without, with string }{
		{"gcc", "gcc -O2 app.c -o app", "gcc -O2 -g app.c -o app"},
		{"gcc", "gcc -O2 -flto app.c -o app", "gcc -O2 -flto -g1 app.c -o app"},
		{"gcc", "gcc -g app.c -o app && strip app", "gcc -g app.c -o app && objcopy --only-keep-debug app app.debug && strip app"},
		{"clang-19", "clang-19 -Wl,--build-id app.c -o app", "clang-19 -gline-tables-only -Wl,--build-id app.c -o app"},
		{"go", "go build -ldflags=-w -o app app.go", "go build -o app app.go"},
		{"go", "GOOS=windows go build -ldflags='-s -w' -o app.exe app.go", "GOOS=windows go build -o app.exe app.go"},
		{"go", "GOOS=darwin go build -ldflags=-w -o app app.go", "GOOS=darwin go build -o app app.go"},
		{"rustc", "rustc -C link-arg=-Wl,--build-id app.rs", "rustc -C debuginfo=line-tables-only -C link-arg=-Wl,--build-id app.rs"},
		{"x86_64-w64-mingw32-gcc", "x86_64-w64-mingw32-gcc app.c -o app.exe", "x86_64-w64-mingw32-gcc -g app.c -o app.exe"},
	} {
		if _, err := exec.LookPath(tt.tool); err != nil {
			t.Logf("%s is not here", tt.tool)
			continue
		}
		for script, want := range map[string]int{tt.without: 3, tt.with: 0} {
			dir := t.TempDir()
			for name, text := range sources {
				if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			if out := command(t, "env", "-C", dir, "CGO_ENABLED=0", "sh", "-c", script); out.code != 0 {
				t.Fatalf("%s: exit %d\n%s", script, out.code, out.stderr)
			}
			r := symkeep(t, "check", "--require", "lines", dir)
			if r.code != want || want == 3 && !strings.Contains(r.stdout, "GEN-NOLINES") {
				t.Errorf("%s: check = exit %d, want %d\n%s", script, r.code, want, r.stdout)
			}
		}
	}
}

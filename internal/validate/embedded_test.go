package validate_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/files/embedded"
	"symkeep/internal/testenv/tooltest"
)

// TestSourceSearch expects the result of the whole search in the report, also if the file has no source text for debuggers.
func TestSourceSearch(t *testing.T) {
	t.Parallel()
	const clang = "clang-19 -fuse-ld=lld -g -gdwarf-5 "
	const wasm, mingw = "--target=wasm32 -Wl,--no-entry,--export-all", "--target=x86_64-w64-mingw32 -Wl,--entry=first"
	for command, found := range map[string]bool{
		"gcc -shared -g":                                    false,
		"gcc -shared -g3 -gz":                               true,
		clang + "-shared -gembed-source":                    true,
		clang + "-shared -gembed-source -fembed-bitcode -s": true,
		clang + "-gembed-source " + wasm:                    true,
		clang + "-gembed-source " + mingw:                   true,
		clang + mingw:                                       false,
	} {
		t.Run(command, func(t *testing.T) {
			t.Parallel()
			dir, args := t.TempDir(), strings.Fields(command)
			if err := os.WriteFile(filepath.Join(dir, "a.c"), []byte("#define KEY 4711\nint first(void) { return KEY; }\n"), 0o600); err != nil {
				t.Fatal(err)
			}
			cmd := exec.Command(tooltest.Need(t, args[0]), append(args[1:], "-nostdlib", "a.c", "-o", "app.exe")...)
			cmd.Dir = dir
			if out, err := cmd.CombinedOutput(); err != nil {
				t.Fatalf("%v\n%s", err, out)
			}
			content, err := os.ReadFile(filepath.Join(dir, "app.exe"))
			if err != nil {
				t.Fatal(err)
			}
			report := check(t, named(file("app.exe", content)))
			if got, want := report.Files[0].SourceSearch, (catalog.SourceSearch{Version: embedded.Version, Found: found}); got != want {
				t.Errorf("SourceSearch = %+v, want %+v", got, want)
			}
			if hasCode(report, 0, catalog.Info, "GEN-EMBEDS") != found {
				t.Errorf("findings = %q, want GEN-EMBEDS: %t", codes(report, 0), found)
			}
		})
	}
}

//go:build linux

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"
)

// TestSettingsCommands edits the template of a new server, and checks the exit statuses on which a pipeline relies.
func TestSettingsCommands(t *testing.T) {
	t.Parallel()
	n := newCluster(t, 1, nil).nodes[0]
	file := filepath.Join(t.TempDir(), "settings.yaml")
	save := func(text string) { // as Windows PowerShell does
		t.Helper()
		encoded, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(strings.ReplaceAll(text, "\n", "\r\n"))
		if err := os.WriteFile(file, []byte(encoded), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	apply := func(code int, says string, flags ...string) {
		t.Helper()
		r := mustRun(t, code, "", append([]string{"settings", "apply", "--server", n.url(), file}, flags...)...)
		if !strings.Contains(r.stdout+r.stderr, says) {
			t.Errorf("apply %q prints\n%s%s\nwant %q", flags, r.stdout, r.stderr, says)
		}
	}
	template := mustRun(t, 0, "", "settings", "show", "--server", n.url()).stdout
	save(template)
	apply(0, "no changes", "--dry-run")

	harmless := strings.Replace(template, `url: ""`, "url: https://symbols.example.org", 1)
	save(harmless)
	apply(6, "+ https://symbols.example.org", "--dry-run", "--yes")
	apply(0, "changed 1 section")

	save(strings.Replace(harmless, "retention: []", "retention: [days=30]", 1))
	apply(2, "effect: the rules may delete more")
	apply(6, `"section":"retention"`, "--dry-run", "--json")
	apply(0, "changed 1 section", "--yes")
	apply(0, "no changes", "--yes")
	if shown := mustRun(t, 0, "", "retention", "show", "--server", n.url()).stdout; !strings.Contains(shown, "days=30") {
		t.Errorf("retention show prints %q, want the rule from the file", shown)
	}

	save("replicas: 2\nretension: []")
	apply(1, `line 2: unknown key "retension"; did you mean retention?`, "--dry-run")
}

//go:build linux

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/symid"
)

// TestDumpsInLLDB has lldb open minidumps of Windows and macOS. It has none of the programs, and asks
// for them as if they had build ids.
func TestDumpsInLLDB(t *testing.T) {
	t.Parallel()
	lldb := need(t, "lldb-19", "lldb")
	url := newCluster(t, 1, nil).nodes[0].url()
	mustPush(t, url, "programs of dumps", "--allow", "GEN-NOLINES", "../internal/validate/testdata/windows/app.exe", "../internal/symfile/macho/testdata/demo")
	for _, tt := range []struct {
		platform          uint32
		name, id, section string
	}{
		{symfiletest.PlatformWindows, `C:\app.exe`, "6FFCF788F65E95184C4C44205044422E1", ".rdata"},
		{symfiletest.PlatformMacOS, "/demo", "4C4C44A655553144A1727565C1B60D2A0", "__TEXT"},
	} {
		id, err := symid.ParseDebugID(tt.id)
		if err != nil {
			t.Fatal(err)
		}
		dump := symfiletest.Minidump{Platform: tt.platform, Modules: []symfiletest.MinidumpModule{
			{Name: tt.name, Code: symid.CodeID{Timestamp: 1, ImageSize: 0x6000}, Record: symfiletest.RSDS(id, "")}}}
		dir := t.TempDir()
		path := filepath.Join(dir, "crash.dmp")
		if err := os.WriteFile(path, dump.Bytes(), 0o644); err != nil {
			t.Fatal(err)
		}
		r := command(t, "env", "DEBUGINFOD_URLS="+url, "DEBUGINFOD_CACHE_PATH="+filepath.Join(dir, "cache"),
			lldb, "--no-lldbinit", "-b", "-c", path, "-o", "image dump sections")
		if !strings.Contains(r.stdout, tt.section) {
			t.Errorf("lldb did not find the image %s:\n%s\n%s", tt.name, r.stdout, r.stderr)
		}
	}
}

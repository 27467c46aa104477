package tools

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"
)

func TestGDBForOtherArchitecture(t *testing.T) {
	if runtime.GOOS != "linux" || runtime.GOARCH != "amd64" {
		t.Skip("the cases are for Linux on x64")
	}
	dir := t.TempDir()
	os.WriteFile(filepath.Join(dir, "gdb-multiarch"), nil, 0o755)
	t.Setenv("PATH", dir)
	for arch, want := range map[string]string{"": "gdb", "x64": "gdb", "x86": "gdb", "arm": "gdb-multiarch", "mips": "gdb-multiarch"} {
		if got := gdbCommand(Input{Kind: Core, Arch: arch})[0].args[0]; got != want {
			t.Errorf("the command for %q runs %s, want %s", arch, got, want)
		}
	}
}

//go:build linux && slow

package e2e

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// TestSmokeUnderWine runs the Windows build of the smoke test, as the GitHub Actions workflow does on real Windows.
func TestSmokeUnderWine(t *testing.T) {
	t.Parallel()
	w := bootWine(t)
	w.buildNode(t, "symkeep.exe")

	// The test binary deletes directories and opens UDP sockets too, so it needs the same workarounds as a node.
	workaround, err := os.ReadFile("testdata/wine_delete.go")
	if err != nil {
		t.Fatal(err)
	}
	w.write(t, "wine_delete.go", bytes.Replace(workaround, []byte("package main"), []byte("package smoke"), 1))
	w.write(t, "overlay.json", []byte(`{"Replace": {"smoke/wine_delete.go": "`+filepath.Join(w.dir, "wine_delete.go")+`"}}`))
	build := exec.CommandContext(t.Context(), "go", "test", "-c", "-vet=off", "-trimpath", "-ldflags=-s -w -checklinkname=0",
		"-overlay", filepath.Join(w.dir, "overlay.json"), "-o", filepath.Join(w.dir, "smoke.exe"), "./smoke")
	build.Env = append(os.Environ(), "GOOS=windows", "GOARCH=amd64", "CGO_ENABLED=0")
	if output, err := build.CombinedOutput(); err != nil {
		t.Fatalf("go test -c: %v\n%s", err, output)
	}
	w.patchUDP(t, "smoke.exe")

	source, err := filepath.Abs("smoke")
	if err != nil {
		t.Fatal(err)
	}
	w.env = append(w.env, `SYMKEEP_BIN=C:\work\symkeep.exe`)
	w.run(t, `cd /d "Z:`+strings.ReplaceAll(source, "/", `\`)+`" && C:\work\smoke.exe -test.v`, 0, "--- PASS: TestPushAndDownload")
}

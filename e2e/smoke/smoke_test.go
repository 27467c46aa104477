package smoke_test

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"symkeep/internal/testenv/freeport"
)

// hangLimit only detects a hang.
const hangLimit = 3 * time.Minute

// symbols maps the path that a debugger requests to the file that it must receive.
var symbols = map[string]string{
	"app.exe/6553F1006000/app.exe":                                   "../../internal/validate/testdata/windows/app.exe",
	"app.pdb/6FFCF788F65E95184C4C44205044422E1/app.pdb":              "../../internal/validate/testdata/windows/app.pdb",
	"buildid/73a9d786065a824045e602818939a32deb15d8a7/debuginfo":     "../../internal/symfile/elf/testdata/tiny.debug",
	"_.dwarf/mach-uuid-sym-4c4c44a655553144a1727565c1b60d2a/_.dwarf": "../../internal/symfile/macho/testdata/demo.dwarf",
}

func TestPushAndDownload(t *testing.T) {
	t.Setenv("SYMKEEP_CONFIG_DIR", t.TempDir()) // ignore the developer's login
	binary := binaryUnderTest(t)
	server := startNode(t, binary)

	push := []string{"push", "--server", server, "--product", "smoke", "--version", "1"}
	for _, file := range symbols {
		push = append(push, filepath.FromSlash(file))
	}
	run(t, binary, push...)

	for key, file := range symbols {
		want, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		status, got := download(t, server+"/"+key)
		if status != http.StatusOK || !bytes.Equal(got, want) {
			t.Errorf("GET %s = %d with %d bytes, want 200 with the %d bytes of %s", key, status, len(got), len(want), file)
		}
	}
	if status, _ := download(t, server+"/app.exe/000000016000/app.exe"); status != http.StatusNotFound {
		t.Errorf("GET for a build that was not pushed = %d, want 404", status)
	}
}

func binaryUnderTest(t *testing.T) string {
	t.Helper()
	if binary := os.Getenv("SYMKEEP_BIN"); binary != "" {
		return binary
	}
	binary := filepath.Join(t.TempDir(), "symkeep.exe") // only Windows cares about the extension
	output, err := exec.CommandContext(t.Context(), "go", "build", "-o", binary, "symkeep/cmd/symkeep").CombinedOutput()
	if err != nil {
		t.Fatalf("go build: %v\n%s", err, output)
	}
	return binary
}

// startNode runs a node until the test ends, and returns its URL once it is ready.
func startNode(t *testing.T, binary string) string {
	t.Helper()
	freeAddress := func() string { return "127.0.0.1:" + freeport.Port(t) }
	httpAddress := freeAddress()
	node := exec.CommandContext(t.Context(), binary, "node", "--data-dir", filepath.Join(t.TempDir(), "data"),
		"--http-addr", httpAddress, "--peer-addr", freeAddress(), "--gossip-addr", freeAddress(),
		"--disk-full-at", "0.999") // GitHub's macOS runners have started 94% full (actions/runner-images#10511)
	var log bytes.Buffer
	node.Stderr = &log
	node.WaitDelay = hangLimit
	if err := node.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		node.Wait() // the end of the test's context has killed it
		if t.Failed() {
			t.Logf("node log:\n%s", &log)
		}
	})

	server := "http://" + httpAddress
	run(t, binary, "cluster", "wait", "--server", server)
	return server
}

func run(t *testing.T, binary string, args ...string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), hangLimit)
	defer cancel()
	output, err := exec.CommandContext(ctx, binary, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("symkeep %q: %v\n%s", args, err, output)
	}
}

func download(t *testing.T, url string) (status int, body []byte) {
	t.Helper()
	client := http.Client{Timeout: hangLimit}
	response, err := client.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	body, err = io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return response.StatusCode, body
}

package main

import (
	"archive/zip"
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/node/nodetest/realnode"
	"symkeep/ops"
)

// asProgram makes the test binary behave as symkeep, signals and exit status
// included.
const asProgram = "SYMKEEP_TEST_AS_PROGRAM"

func TestMain(m *testing.M) {
	isNodeChild := len(os.Args) > 1 && os.Args[1] == validateCommandName // it does not inherit the variable
	if os.Getenv(asProgram) != "" || isNodeChild {
		main()
	}
	os.Exit(realnode.Main(m))
}

// noExitSleep keeps a program that was built with the race detector from sleeping for a second when it exits.
const noExitSleep = "GORACE=atexit_sleep_ms=0"

// program makes a command that runs symkeep in dir with no variables but env.
func program(t *testing.T, dir string, env []string, args ...string) *exec.Cmd {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(self, args...)
	cmd.Dir = dir
	cmd.Env = append([]string{asProgram + "=1", noExitSleep, "SystemRoot=" + os.Getenv("SystemRoot"), "TMPDIR=" + os.TempDir()}, env...)
	return cmd
}

// TestStrangeConfig: a file that is no config is not read to its end, and one in a code page of
// Windows is told by the line that shows it.
func TestStrangeConfig(t *testing.T) {
	for _, tt := range []struct{ content, text string }{
		{strings.Repeat("\x00", 2<<20), "larger than 1 MiB"},
		{"product: app\r\ncomment: Gr\xfc\xdfe\r\n", "line 2: not UTF-8\nhint: save the file as UTF-8"},
		{"\ufeffproduct: app\r\ncomment: Gr\xfc\xdfe\r\n", "line 2: not UTF-8"},
		{"\xff\xfea\x00:\x00\n\x00\t\x00b\x00", "line 2 is indented with a tab"},
	} {
		file := filepath.Join(t.TempDir(), "config")
		if err := os.WriteFile(file, []byte(tt.content), 0o600); err != nil {
			t.Fatal(err)
		}
		var out bytes.Buffer
		code := run(t.Context(), []string{"version", "--config", file}, &out, &out, func(string) (string, bool) { return "", false })
		if code != ops.ExitUsage || !strings.Contains(out.String(), tt.text) {
			t.Errorf("config %.40q: exit status %d, %s, want %d for %q", tt.content, code, out.String(), ops.ExitUsage, tt.text)
		}
	}
}

// TestMessage expects what happened, unchanged, and then one line with what to do.
func TestMessage(t *testing.T) {
	advised := errmsg.New(catalog.ErrUnavailable, remedy.Say("start it"), "n2 is down")
	for _, tt := range []struct {
		err  error
		want string
	}{
		{context.Canceled, "interrupted"},
		{errmsg.Errorf(catalog.ErrInvalid, "reason %q", "signature: invalid; keep"), `reason "signature: invalid; keep"`},
		{api.NewError(advised, "n1"), "n2 is down (node n1)\nhint: start it"},
		{ops.Usage("no PATH given"), "no PATH given\nhint: see `symkeep --help`"},
		{ops.Usage("--node: %v", advised), "--node: n2 is down\nhint: start it"},
		{ops.ErrNeedsYes, "nothing was changed\nhint: run the command again with --yes to proceed"},
	} {
		if got := message(newTree(), tt.err, ops.ExitCode(tt.err)); got != tt.want {
			t.Errorf("message(%v) = %q, want %q", tt.err, got, tt.want)
		}
	}
}

// TestNobodyReads: a push goes on when its output is not read any more, as in "| head".
func TestNobodyReads(t *testing.T) {
	n := realnode.Shared(t)
	dir := t.TempDir()
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	r.Close()
	cmd := program(t, dir, nil, "push", "--server", n.URL, "--product", "unread", "--version", "1", "--json", writeSym(t, dir))
	cmd.Stdout, cmd.Stderr = w, w
	if err := cmd.Run(); runtime.GOOS != "windows" && err != nil {
		t.Errorf("push = %v, want exit status 0", err)
	}
	if p := lastPackage(t, n, "unread"); p.State != catalog.StateGood {
		t.Errorf("package = %+v, want a good one", p)
	}
}

// writeSym writes a valid symbol file, and returns its name.
func writeSym(t *testing.T, dir string) string {
	t.Helper()
	const sym = "MODULE Linux x86_64 0123456789ABCDEF0123456789ABCDEF0 a\nFILE 0 a.c\nFUNC 1000 10 0 main\n1000 10 1 0\n"
	if err := os.WriteFile(filepath.Join(dir, "a.sym"), []byte(sym), 0o644); err != nil {
		t.Fatal(err)
	}
	return "a.sym"
}

// lastPackage returns the newest package of a product.
func lastPackage(t *testing.T, n *realnode.Node, product string) catalog.Package {
	t.Helper()
	page, err := n.Client.Packages(t.Context(), api.PackagesQuery{Product: product, Limit: 1})
	if err != nil || len(page.Packages) == 0 {
		t.Fatalf("packages of %s = %+v, %v, want one", product, page, err)
	}
	return page.Packages[0]
}

// TestMissingRoute expects that a command skips a node that lacks a route, and names the remedy if there is no other node.
func TestMissingRoute(t *testing.T) {
	n := realnode.Shared(t)
	old := n.Proxy(t, func(_ http.ResponseWriter, r *http.Request) bool {
		r.URL.Path = strings.Replace(r.URL.Path, "/symbolicate", "/unknown", 1)
		return false
	})
	crash := filepath.Join(t.TempDir(), "crash.txt")
	if err := os.WriteFile(crash, []byte("app.dll+0x10\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	for servers, want := range map[string]string{old.URL: "upgrade", old.URL + "," + n.URL: "#0   app.dll+0x10"} {
		var out bytes.Buffer
		code := run(t.Context(), []string{"symbolicate", crash, "--server", servers}, &out, &out, func(string) (string, bool) { return "", false })
		if code != ops.ExitFailure || !strings.Contains(out.String(), want) {
			t.Errorf("symbolicate at %s = exit status %d, want 1 and %q:\n%s", servers, code, want, &out)
		}
	}
}

// TestUnusable: what cannot be read, or unpacked, is called by its name.
func TestUnusable(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("no /dev/stdin and no TMPDIR")
	}
	dir := t.TempDir()
	var archive bytes.Buffer
	z := zip.NewWriter(&archive)
	member, err := z.Create("a.sym")
	if err == nil {
		_, err = io.WriteString(member, "MODULE Linux x86_64 0123456789ABCDEF0123456789ABCDEF0 a\nFUNC 1000 10 0 main\n")
	}
	if err := errors.Join(err, z.Close(), os.WriteFile(filepath.Join(dir, "a.zip"), archive.Bytes(), 0o644)); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		path   string
		status int
		text   string
	}{
		{"/dev/stdin", ops.ExitUsage, "/dev/stdin is a pipe, expected a file or directory"},
		{"a.zip", ops.ExitFailure, "nowhere: no such file or directory; nothing was uploaded\nhint: set TMPDIR"},
	} {
		cmd := program(t, dir, []string{"TMPDIR=" + filepath.Join(dir, "nowhere")}, "check", tt.path)
		cmd.Stdin = strings.NewReader("MODULE")
		out, _ := cmd.CombinedOutput()
		if code := cmd.ProcessState.ExitCode(); code != tt.status || !strings.Contains(string(out), tt.text) {
			t.Errorf("check %s: exit status %d, %s, want %d with %q", tt.path, code, out, tt.status, tt.text)
		}
	}
}

// TestProxy: a failure says which proxy of the environment had to do with it.
func TestProxy(t *testing.T) {
	strict := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusProxyAuthRequired) }))
	defer strict.Close()
	for _, tt := range []struct {
		proxy, server string
		status        int
		text          string
	}{
		{deadServer, "http://symbols.example", ops.ExitUnavailable, "proxyconnect"},
		{strict.URL, "http://symbols.example", ops.ExitRefused, "add the username and password to HTTP_PROXY"},
		{strict.URL, "https://symbols.example", ops.ExitRefused, "the proxy rejected the connection with 407"},
	} {
		cmd := program(t, t.TempDir(), []string{"HTTP_PROXY=" + tt.proxy, "HTTPS_PROXY=" + tt.proxy}, "package", "list", "--server", tt.server)
		out, _ := cmd.CombinedOutput()
		through := "(through the proxy " + strings.TrimPrefix(tt.proxy, "http://") + ")"
		hasHint := strings.HasSuffix(string(out), " set NO_PROXY=symbols.example to connect directly\n")
		if code := cmd.ProcessState.ExitCode(); code != tt.status || !hasHint || !strings.Contains(string(out), through) || !strings.Contains(string(out), tt.text) {
			t.Errorf("%s through %s: exit status %d, %s, want %d with %q, %q and a hint at NO_PROXY", tt.server, tt.proxy, code, out, tt.status, tt.text, through)
		}
	}
}

// TestInterrupt sends a real signal during an upload.
func TestInterrupt(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("no signals to send")
	}
	busy := make(chan struct{})
	proxy := realnode.Shared(t).Proxy(t, func(_ http.ResponseWriter, r *http.Request) bool {
		if r.Method != "PUT" {
			return false
		}
		close(busy)
		io.Copy(io.Discard, r.Body)
		<-r.Context().Done()
		return true
	})
	dir := t.TempDir()
	sym := "MODULE Linux x86_64 0123456789ABCDEF0123456789ABCDEF1 interrupted\nFUNC 1000 10 0 main\n"
	if err := os.WriteFile(filepath.Join(dir, "a.sym"), []byte(sym), 0o644); err != nil {
		t.Fatal(err)
	}
	cmd := program(t, dir, nil, "push", "--server", proxy.URL, "--product", "p", "--version", "1", "a.sym")
	stderr, err := cmd.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	<-busy
	if err := cmd.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	last := ""
	for lines := bufio.NewScanner(stderr); lines.Scan(); {
		last = lines.Text()
	}
	cmd.Wait()
	if code := cmd.ProcessState.ExitCode(); code != 1 || !strings.Contains(last, "run the same command again") {
		t.Errorf("interrupted push: status %d, last line %q, want 1 and how to go on", code, last)
	}
}

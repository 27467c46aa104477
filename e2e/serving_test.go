//go:build linux

package e2e

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/testenv/fulltest"
)

// A pushing is a push, or another command, under way.
type pushing struct {
	cmd            *exec.Cmd
	stdout, stderr transcript
	ended          chan struct{}
}

// A transcript collects what a command prints. A test may read it while the command runs.
type transcript struct {
	mu   sync.Mutex
	text []byte
}

func (o *transcript) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.text = append(o.text, p...)
	return len(p), nil
}

func (o *transcript) Bytes() []byte {
	o.mu.Lock()
	defer o.mu.Unlock()
	return bytes.Clone(o.text)
}

func (o *transcript) String() string { return string(o.Bytes()) }

// startPush starts a push without waiting for it. It is killed with the test.
func startPush(t testing.TB, server, product string, args ...string) *pushing {
	t.Helper()
	return startSymkeep(t, append([]string{"push", "--json", "--server", server, "--product", product, "--version", "1.0"}, args...)...)
}

// startSymkeep starts a command without waiting for it. It is killed with the test.
func startSymkeep(t testing.TB, args ...string) *pushing {
	t.Helper()
	return startProgram(t, bin, args...)
}

// startProgram is startSymkeep for another build.
func startProgram(t testing.TB, program string, args ...string) *pushing {
	t.Helper()
	p := &pushing{ended: make(chan struct{})}
	p.cmd = exec.Command(program, args...)
	p.cmd.Env = append(os.Environ(), raceEnv(t)...)
	p.cmd.Stdout, p.cmd.Stderr = &p.stdout, &p.stderr
	p.cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := p.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		p.cmd.Wait()
		close(p.ended)
	}()
	t.Cleanup(func() {
		p.cmd.Process.Kill()
		<-p.ended
	})
	return p
}

// wait returns how the push ended.
func (p *pushing) wait(t testing.TB) run {
	t.Helper()
	select {
	case <-p.ended:
	case <-time.After(hangLimit):
		p.cmd.Process.Kill()
		<-p.ended
		t.Fatalf("push: not done after %v\n%s\n%s", hangLimit, tail(p.stdout.Bytes(), 3000), tail(p.stderr.Bytes(), 3000))
	}
	return run{p.cmd.ProcessState.ExitCode(), p.stdout.String(), p.stderr.String()}
}

// mustPush pushes and fails the test unless the verdict is good.
func mustPush(t testing.TB, server, product string, paths ...string) api.Result {
	t.Helper()
	r := symkeep(t, append([]string{"push", "--json", "--server", server, "--product", product, "--version", "1.0"}, paths...)...)
	if r.code != 0 {
		t.Fatalf("push %s: exit status %d, want 0\n%s\n%s", product, r.code, tail([]byte(r.stdout), 3000), tail([]byte(r.stderr), 3000))
	}
	return good(t, r)
}

// good returns the result of a push that exited with 0.
func good(t testing.TB, r run) api.Result {
	t.Helper()
	res := lastResult(t, r)
	if res.Verdict != catalog.Good || len(res.Files) == 0 {
		t.Fatalf("push: exit status 0 with verdict %q and %d files", res.Verdict, len(res.Files))
	}
	return res
}

// keysOf returns the SHA-256 that each lookup path of good packages must have.
func keysOf(t testing.TB, results ...api.Result) map[string]string {
	t.Helper()
	keys := map[string]string{}
	for _, r := range results {
		for _, f := range r.Files {
			if len(f.Keys) == 0 {
				t.Errorf("file %s of package %s has no key", f.Path, r.Package)
			}
			for _, k := range f.Keys {
				keys["/"+k] = f.SHA256.String()
			}
		}
	}
	return keys
}

// copyOf returns the path of a node's copy of the blob with that SHA-256.
func (n *node) copyOf(sha256 string) string {
	return filepath.Join(n.dir, "blobs", sha256[:2], sha256[2:4], sha256)
}

// singleUse reuses no connection, so net/http repeats no request.
var singleUse = &http.Transport{DisableKeepAlives: true, DisableCompression: true}

// once asks for one path over a connection of its own.
func once(n *node, path string) (*http.Response, error) {
	return (&http.Client{Timeout: hangLimit, Transport: singleUse}).Get(n.url() + path)
}

// retryResets calls send, which returns a status or an error, until the error is not a reset. A node resets the connection
// if no leader confirms its catalog in time, and for some seconds after that. In make test-full only a miss may need a retry,
// and for at most 40 seconds.
func retryResets(send func() (status int, err error)) error {
	for begun, resets := time.Now(), 0; ; resets++ {
		status, err := send()
		if err == nil && resets > 0 && status != http.StatusNotFound && fulltest.Enabled {
			return fmt.Errorf("status %d after %d resets, want it at the first try", status, resets)
		}
		if took := time.Since(begun); !errors.Is(err, syscall.ECONNRESET) || took > hangLimit || fulltest.TooSlow(took, 40*time.Second) {
			return err
		}
		time.Sleep(pollEvery)
	}
}

// A retryingTransport sends each request over a connection of its own, with retryResets. Requests must have no body.
type retryingTransport struct{}

func (retryingTransport) RoundTrip(req *http.Request) (resp *http.Response, err error) {
	err = retryResets(func() (int, error) {
		if resp, err = singleUse.RoundTrip(req); err != nil { //nolint:bodyclose // the caller closes it
			return 0, err
		}
		return resp.StatusCode, nil
	})
	if err != nil && resp != nil {
		resp.Body.Close()
		resp = nil
	}
	return resp, err
}

// ask is once with retryResets.
func ask(n *node, path string) (*http.Response, error) {
	return (&http.Client{Timeout: hangLimit, Transport: retryingTransport{}}).Get(n.url() + path)
}

// get returns the status and the body with which a node answers a path.
func get(t testing.TB, n *node, path string) (int, []byte) {
	t.Helper()
	resp, err := ask(n, path)
	if err != nil {
		t.Fatalf("%s: GET %s: %v", n.name, path, err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatalf("%s: GET %s: %v", n.name, path, err)
	}
	return resp.StatusCode, body
}

// checkServed fails the test unless the first answer of every node to every key has the bytes of that SHA-256.
func checkServed(t testing.TB, keys map[string]string, nodes ...*node) {
	t.Helper()
	var wg sync.WaitGroup
	for _, n := range nodes {
		wg.Go(func() {
			for path, want := range keys {
				resp, err := ask(n, path)
				if err != nil {
					t.Errorf("%s: GET %s: %v", n.name, path, err)
					continue
				}
				if resp.StatusCode != http.StatusOK {
					t.Errorf("%s: GET %s: status %d, want 200", n.name, path, resp.StatusCode)
				} else if got := hashOf(t, resp.Body); got != want {
					t.Errorf("%s: GET %s: bytes hash to %s, want %s", n.name, path, got, want)
				}
				resp.Body.Close()
			}
		})
	}
	wg.Wait()
}

// unknownKey is a well-formed key that nobody pushes.
const unknownKey = "/nobody.pdb/00112233445566778899AABBCCDDEEFF1/nobody.pdb"

// checkMiss fails the test unless the node answers an unknown key with 404.
func checkMiss(t testing.TB, n *node) {
	t.Helper()
	checkMissing(t, []string{unknownKey}, n)
}

// checkMissing fails the test unless the first answer of every node to every path is 404. A reset is no answer.
func checkMissing(t testing.TB, paths []string, nodes ...*node) {
	t.Helper()
	for _, n := range nodes {
		for _, path := range paths {
			if status, _ := get(t, n, path); status != http.StatusNotFound {
				t.Fatalf("%s: GET %s: status %d, want 404", n.name, path, status)
			}
		}
	}
}

// wantReset returns nil if the node answers an unknown key by a reset of the
// connection, soon.
func wantReset(n *node) error {
	begun := time.Now()
	resp, err := once(n, unknownKey)
	took := time.Since(begun)
	switch {
	case err == nil:
		resp.Body.Close()
		return fmt.Errorf("GET of an unknown key: status %d, want a reset", resp.StatusCode)
	case !errors.Is(err, syscall.ECONNRESET):
		return fmt.Errorf("GET of an unknown key: %v, want a reset", err)
	case fulltest.TooSlow(took, 6*time.Second):
		return fmt.Errorf("GET of an unknown key: reset after %v, want it sooner", took)
	}
	return nil
}

// packageStatus asks a node about a package.
func (n *node) packageStatus(t testing.TB, id catalog.PackageID) (api.PackageStatus, error) {
	t.Helper()
	client, err := api.NewClient(n.url())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	return client.Package(t.Context(), id, 0)
}

// noPanics fails the test if a node's log tells of a panic.
func noPanics(t testing.TB, c *cluster) {
	t.Helper()
	for _, n := range c.nodes {
		for line := range strings.SplitSeq(n.log(t), "\n") {
			if strings.Contains(line, "panic") || strings.HasPrefix(line, "goroutine ") {
				t.Errorf("log of %s: %s", n.name, line)
				break
			}
		}
	}
}

// byID returns the node that has a member id.
func (c *cluster) byID(t testing.TB, id catalog.NodeID) *node {
	t.Helper()
	for _, n := range c.nodes {
		b, err := os.ReadFile(filepath.Join(n.dir, "node-id"))
		if err == nil && strings.TrimSpace(string(b)) == string(id) {
			return n
		}
	}
	t.Fatalf("no node has id %s", id)
	return nil
}

// log returns all that a node has logged.
func (n *node) log(t testing.TB) string {
	t.Helper()
	b, err := os.ReadFile(n.logPath)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// waitLog waits until the node has logged the text.
func (n *node) waitLog(text string) {
	n.t.Helper()
	eventually(n.t, fmt.Sprintf("%s logs %q", n.name, text), func() error {
		b, err := os.ReadFile(n.logPath)
		if err == nil && !strings.Contains(string(b), text) {
			return fmt.Errorf("not yet")
		}
		return err
	})
}

// tryPush is mustPush for goroutines other than the test's own.
func tryPush(t testing.TB, server, product string, paths ...string) (r api.Result, err error) {
	var stdout, stderr bytes.Buffer
	cmd := exec.Command(bin, append([]string{"push", "--json", "--server", server, "--product", product, "--version", "1.0"}, paths...)...)
	cmd.Env = append(os.Environ(), raceEnv(t)...)
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := cmd.Run(); err != nil {
		return r, fmt.Errorf("%w: %s", err, tail(stderr.Bytes(), 2000))
	}
	lines := bytes.Split(bytes.TrimSpace(stdout.Bytes()), []byte("\n"))
	if err := json.Unmarshal(lines[len(lines)-1], &r); err != nil {
		return r, err
	}
	if r.Verdict != catalog.Good || len(r.Files) == 0 {
		return r, fmt.Errorf("verdict %q with %d files, want good", r.Verdict, len(r.Files))
	}
	return r, nil
}

// ready returns nil if the node says that it can serve.
func (n *node) ready() error {
	resp, err := http.Get(n.url() + "/readyz")
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	b, _ := io.ReadAll(resp.Body)
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("status %d: %s", resp.StatusCode, b)
	}
	return nil
}

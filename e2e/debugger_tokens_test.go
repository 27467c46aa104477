//go:build linux && slow

package e2e

import (
	"bufio"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// TestDebuggersWithToken closes a node to debuggers and reads symbols with a token in every place that debuggers have
// for one. A client that is refused remembers nothing, so it succeeds as soon as it has a token. A cache in front gives
// protected files to nobody else.
func TestDebuggersWithToken(t *testing.T) {
	t.Parallel()
	find := need(t, "debuginfod-find")
	f := newFixture(t, "debugger tokens")
	nodes := newCluster(t, 3, nil).nodes
	n := nodes[0]
	if code, result := push(t, n.url(), "app", f.path("good")); code != 0 {
		t.Fatalf("push = exit %d, want 0: %+v", code, result)
	}
	r := symkeep(t, "token", "create", "--data-dir", n.dir, "--debugger", "desks")
	secret := strings.TrimSpace(r.stdout)
	if r.code != 0 || !strings.HasPrefix(secret, "skd_") {
		t.Fatalf("token create = exit %d, %s", r.code, r.stderr)
	}
	if r := symkeep(t, "cluster", "access", "--debuggers", "token", "--server", n.url()); r.code != 0 {
		t.Fatalf("cluster access = exit %d, %s", r.code, r.stderr)
	}
	inPath, inUser := n.url()+"/t/"+secret, strings.Replace(n.url(), "//", "//_:"+secret+"@", 1)
	headers := filepath.Join(t.TempDir(), "headers")
	if err := os.WriteFile(headers, []byte("Authorization: Bearer "+secret+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	cached, _ := startNginx(t, nodes, nil)
	proxies := map[string]string{"nginx": cached, "haproxy": startBalancer(t, nodes, nil).url()}

	debug, id := string(f.read(t, "good", "linux/app.debug")), f.ids["BUILD_ID"]
	ask := func(cache string, env ...string) run {
		env = append(env, "DEBUGINFOD_CACHE_PATH="+cache, find, "debuginfo", id)
		return command(t, "env", env...)
	}
	for name, env := range map[string][]string{
		"password":       {"DEBUGINFOD_URLS=" + inUser},
		"header":         {"DEBUGINFOD_URLS=" + n.url(), "DEBUGINFOD_HEADERS_FILE=" + headers},
		"path":           {"DEBUGINFOD_URLS=" + inPath},
		"behind haproxy": {"DEBUGINFOD_URLS=" + proxies["haproxy"] + "/t/" + secret},
		"behind nginx":   {"DEBUGINFOD_URLS=" + proxies["nginx"], "DEBUGINFOD_HEADERS_FILE=" + headers},
	} {
		cache, without := t.TempDir(), n.url()
		if i := strings.LastIndex(name, " "); i > 0 {
			without = proxies[name[i+1:]]
		}
		if r := ask(cache, "DEBUGINFOD_URLS="+without); r.code == 0 {
			t.Errorf("%s: debuginfod-find without a token succeeds", name)
		}
		r := ask(cache, env...)
		if b, _ := os.ReadFile(strings.TrimSpace(r.stdout)); string(b) != debug {
			t.Errorf("%s: debuginfod-find = exit %d, %d bytes, want the %d pushed at once: %s", name, r.code, len(b), len(debug), r.stderr)
		}
	}

	app := filepath.Join(t.TempDir(), "app") // away from its debug information
	writeProgram(t, app, f.read(t, "good", "linux/app"))
	for tool, args := range map[string][]string{
		"gdb":  gdb(t, "-ex", "list crash_here", app),
		"lldb": {need(t, "lldb-19", "lldb"), "--no-lldbinit", "-b", "-o", "target create " + app, "-o", "breakpoint set -n crash_here"},
	} {
		want := map[string]string{"gdb": "twice(depth)", "lldb": "at app.c:8"}[tool]
		for url, succeeds := range map[string]bool{n.url(): false, inUser: true, inPath: true} {
			env := []string{"DEBUGINFOD_URLS=" + url, "DEBUGINFOD_CACHE_PATH=" + t.TempDir(), "HOME=" + t.TempDir()}
			if r := command(t, "env", append(env, args...)...); strings.Contains(r.stdout, want) != succeeds {
				t.Errorf("%s at %s prints %q, want %q: %t\n%s", tool, strings.Replace(url, secret, "skd_...", 1), r.stdout, want, succeeds, r.stderr)
			}
		}
	}

	pdb, want := "/"+f.ids["PDB_KEY"], f.read(t, "good", "windows/app.pdb")
	for name, url := range map[string]string{"node": n.url(), "nginx": proxies["nginx"], "haproxy": proxies["haproxy"]} {
		for range 2 {
			curl(t, url+pdb, "-u", "_:"+secret).want(t, name+" with a password", http.StatusOK, want)
			curl(t, url+"/t/"+secret+pdb).want(t, name+" with a path", http.StatusOK, want)
			if got := curl(t, url+pdb); got.status != http.StatusUnauthorized || len(got.body) > 0 || got.header.Get("WWW-Authenticate") == "" {
				t.Errorf("%s without a token = %d with %d bytes, want 401 with none", name, got.status, len(got.body))
			}
		}
	}
	testEndOfToken(t, n, pdb)
	if r := symkeep(t, "token", "revoke", "desks", "--data-dir", n.dir); r.code != 0 {
		t.Fatalf("token revoke = exit %d, %s", r.code, r.stderr)
	}
	for name, url := range map[string]string{"node": n.url(), "nginx": proxies["nginx"], "haproxy": proxies["haproxy"]} {
		if got := curl(t, url+"/t/"+secret+pdb); got.status != http.StatusUnauthorized {
			t.Errorf("%s with a revoked token = %d, want 401", name, got.status)
		}
	}
	for _, n := range nodes {
		if strings.Contains(n.log(t), secret[4:]) {
			t.Errorf("the log of %s has the secret", n.name)
		}
	}
}

// testEndOfToken has curl send equal requests on one connection. They are refused as soon as the token is revoked or
// expires.
func testEndOfToken(t *testing.T, n *node, path string) {
	t.Run("end of a token", func(t *testing.T) {
		for end, flags := range map[string][]string{"revoked": nil, "expired": {"--expires", "10s"}} {
			t.Run(end, func(t *testing.T) {
				t.Parallel()
				r := symkeep(t, append([]string{"token", "create", "--data-dir", n.dir, "--debugger", end}, flags...)...)
				if r.code != 0 {
					t.Fatalf("token create = exit %d, %s", r.code, r.stderr)
				}
				cmd := exec.CommandContext(t.Context(), "curl", "-sS", "--rate", "10/s", "-o", os.DevNull, "-w", "%{stderr}%{http_code} %{num_connects}\n",
					"-u", "_:"+strings.TrimSpace(r.stdout), n.url()+path+"#[1-3000]")
				answers, err := cmd.StderrPipe()
				if err == nil {
					err = cmd.Start()
				}
				if err != nil {
					t.Fatal(err)
				}
				served, last := 0, ""
				for lines := bufio.NewScanner(answers); lines.Scan(); served++ {
					last = lines.Text()
					if last != "200 0" && (served > 0 || last != "200 1") {
						break
					}
					if served == 10 && end == "revoked" {
						symkeep(t, "token", "revoke", end, "--data-dir", n.dir)
					}
				}
				cmd.Process.Kill()
				cmd.Wait()
				if served < 5 || last != "401 0" {
					t.Errorf("after %d files the answer and its new connections are %q, want a 401 on the same connection", served, last)
				}
			})
		}
	})
}

//go:build linux

package e2e

import (
	"bytes"
	"encoding/hex"
	"errors"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestTokens makes the first token of a secure node on its machine, pushes with others over HTTPS, and looks for
// secrets in everything that nodes and commands wrote.
func TestTokens(t *testing.T) {
	t.Parallel()
	f := newFixture(t, "tokens")
	c := &cluster{t: t, dir: diskDir(t)}
	n := c.add("n1", "--secure", "--log-level", "debug")
	n.start()
	var written bytes.Buffer // by commands, without the secrets that token create prints
	run := func(code int, env []string, args ...string) run {
		t.Helper()
		r := command(t, "env", append(append(env, bin), args...)...)
		if r.code != code {
			t.Fatalf("symkeep %s = exit %d, want %d\n%s%s", strings.Join(args, " "), r.code, code, r.stdout, r.stderr)
		}
		written.WriteString(r.stderr)
		return r
	}
	create := func(args ...string) string {
		t.Helper()
		r := run(0, nil, append([]string{"token", "create", "--data-dir", n.dir}, args...)...)
		return strings.TrimSuffix(r.stdout, "\n")
	}
	eventually(t, "the owner of the data directory reaches the node", func() error {
		if r := symkeep(t, "token", "list", "--data-dir", n.dir); r.code != 0 {
			return errors.New(r.stderr)
		}
		return nil
	})
	admin := create("--role", "operator", "admin")
	nightly, desks := create("--role", "pusher", "--product", "app", "nightly"), create("--debugger", "desks")
	file := filepath.Join(c.dir, "token")
	if err := os.WriteFile(file, []byte(nightly+"\r\n"), 0o600); err != nil {
		t.Fatal(err)
	}

	push := []string{"push", "--json", "--server", "https://" + n.http, "--ca", filepath.Join(n.dir, "security", "ca.crt"), "--product", "app", "--version", "1", f.path("good")}
	if r := run(5, nil, push...); !strings.Contains(r.stderr, "SYMKEEP_TOKEN") || !strings.Contains(r.stderr, "symkeep token create") {
		t.Errorf("push without a token says %q, want what to do", r.stderr)
	}
	r := run(0, nil, append(push, "--token-file", file)...)
	written.WriteString(r.stdout)
	log, err := os.ReadFile(n.logPath)
	logged := regexp.MustCompile(`"web interface".* url=(https://\S+/ui/) fingerprint=(\S+)`).FindSubmatch(log)
	if logged == nil {
		t.Fatalf("the log does not name the web interface and the fingerprint (%v)", err)
	}
	ownFolder := []string{"SYMKEEP_CONFIG_DIR=" + t.TempDir()}
	written.WriteString(run(0, ownFolder, "login", string(logged[1]), "--fingerprint", string(logged[2]), "--token-file", file).stdout)
	run(0, ownFolder, "package", "list")
	asAdmin, asNightly := []string{"SYMKEEP_TOKEN=" + admin}, []string{"SYMKEEP_TOKEN=" + nightly}
	run(5, asNightly, "cluster", "access", "--api", "open", "--server", n.url())
	other := append(push, "--product", "other")
	if r := run(5, asNightly, other...); !strings.Contains(r.stderr, "limited to product app") {
		t.Errorf("push of another product says %q", r.stderr)
	}
	id := string(lastResult(t, run(0, asAdmin, other...)).Package)
	run(1, asNightly, "package", "delete", id, "--server", n.url()) // the token cannot even see it
	run(0, asAdmin, "package", "delete", id, "--server", n.url())
	for _, got := range []answer{
		curl(t, n.url()+"/t/"+desks+"/"+f.ids["PDB_KEY"]), curl(t, n.url()+"/"+f.ids["PDB_KEY"], "-u", "_:"+desks),
		curl(t, n.url()+"/metrics", "-H", "Authorization: Bearer "+admin),
	} {
		if got.status != http.StatusOK {
			t.Errorf("GET with a token = %d, want 200", got.status)
		}
		written.Write(got.body)
	}

	n.kill() // leaves its socket behind
	n.start()
	eventually(t, "the node answers on its socket", func() error {
		r := symkeep(t, "token", "list", "--data-dir", n.dir)
		written.WriteString(r.stdout)
		if r.code != 0 {
			return errors.New(r.stderr)
		}
		return nil
	})
	backup := filepath.Join(c.dir, "backup")
	run(0, asAdmin, "backup", "save", backup, "--server", n.url())
	run(2, nil, "token", "revoke", nightly[:20], "--data-dir", n.dir)
	run(0, nil, "token", "revoke", nightly, "--data-dir", n.dir) // as somebody found it
	run(5, asNightly, push...)
	n.stop()
	if r := run(4, nil, "token", "list", "--data-dir", n.dir); !strings.Contains(r.stderr, "its node is not running") {
		t.Errorf("token list without a node says %q", r.stderr)
	}

	key, err := os.ReadFile(filepath.Join(n.dir, "security", "cluster.key"))
	if err = errors.Join(err, os.Remove(filepath.Join(n.dir, "security", "cluster.key")), os.Remove(file)); err != nil {
		t.Fatal(err)
	}
	digits := string(key[len("skc_"):][:64])
	raw, err := hex.DecodeString(digits)
	if err != nil {
		t.Fatal(err)
	}
	noSecret := func(where string, b []byte) {
		for _, secret := range []string{admin[4:], nightly[4:], desks[4:], digits, string(raw)} {
			if bytes.Contains(b, []byte(secret)) {
				t.Errorf("%s holds the secret of a token or the cluster key", where)
			}
		}
	}
	noSecret("the output of commands", written.Bytes())
	err = filepath.WalkDir(c.dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || !e.Type().IsRegular() {
			return err
		}
		b, err := os.ReadFile(path)
		noSecret(path, b)
		return err
	})
	if err != nil {
		t.Error(err)
	}
}

// TestLoginBesideWaitingNode logs in while one of the named nodes is in no cluster yet, and so wants no token.
func TestLoginBesideWaitingNode(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil)
	member, waiting, file := c.nodes[0], c.add("n2", "--new-cluster=false"), filepath.Join(c.dir, "token")
	waiting.start()
	os.WriteFile(file, []byte(mustRun(t, 0, "", "token", "create", "--server", member.url(), "--role", "operator", "desk").stdout), 0o600)
	mustRun(t, 0, "", "cluster", "access", "--api", "token", "--server", member.url(), "--token-file", file)
	for _, servers := range []string{urls(member, waiting), urls(waiting, member)} {
		r := command(t, "sh", "-c", `export SYMKEEP_CONFIG_DIR=$1; "$0" login "$2" <"$3" >&2 && "$0" whoami --server "$4"`, bin, t.TempDir(), servers, file, member.url())
		if r.code != 0 || !strings.Contains(r.stdout, "desk") {
			t.Errorf("login to %s has not stored the token: %s%s", servers, r.stdout, r.stderr)
		}
	}
}

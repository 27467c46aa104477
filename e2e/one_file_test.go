//go:build linux && slow

package e2e

import (
	"bytes"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
)

// fileDamages are ways to damage a file. old is its content before the last push, or nil.
var fileDamages = map[string]func(path string, content, old []byte) error{
	"missing":   func(path string, _, _ []byte) error { return os.Remove(path) },
	"empty":     func(path string, _, _ []byte) error { return os.Truncate(path, 0) },
	"truncated": func(path string, b, _ []byte) error { return os.Truncate(path, int64(min(len(b)/2, 3*4096))) },
	"old":       func(path string, _, old []byte) error { return os.WriteFile(path, old, 0o600) },
	"junk": func(path string, b, _ []byte) error {
		return os.WriteFile(path, bytes.Repeat([]byte{0xa5}, len(b)), 0o600)
	},
	"zeroed": func(path string, b, _ []byte) error { // all but the meta pages
		clear(b[min(len(b)/2, 2*4096):])
		return os.WriteFile(path, b, 0o600)
	},
}

// TestOneDamagedFile damages each database and snapshot of a stopped single server in turn, pastes the commands that fsck prints into a
// shell, and downloads every package.
func TestOneDamagedFile(t *testing.T) {
	t.Parallel()
	c := &cluster{t: t, dir: filepath.Join(diskDir(t), "it's a directory")}
	if err := os.Mkdir(c.dir, 0o755); err != nil {
		t.Fatal(err)
	}
	c.found(1, nil)
	n := c.nodes[0]
	keys := keysOf(t, mustPush(t, n.url(), "first", makePackage(t, c.dir, "first")))
	for round, patterns := range [][]string{
		{"fsm.db", "local.db", "raft/raft.db"},
		{"fsm.db", "raft/raft.db", "raft/snapshots/*/state.bin", "raft/snapshots/*/meta.json"},
	} {
		n.stop()
		if round == 1 {
			mustRun(t, 0, "", "cluster", "recover", "--data-dir", n.dir, "--yes") // takes a snapshot
		}
		older, intact := filepath.Join(c.dir, "older"), filepath.Join(c.dir, "intact")
		copyDataDir(t, n.dir, older)
		n.start()
		product := fmt.Sprint("later", round)
		maps.Copy(keys, keysOf(t, mustPush(t, n.url(), product, makePackage(t, c.dir, product))))
		n.stop()
		copyDataDir(t, n.dir, intact)
		for _, pattern := range patterns {
			for name, damage := range fileDamages {
				t.Logf("round %d: %s is %s", round, pattern, name)
				copyDataDir(t, intact, n.dir)
				path := onlyMatch(t, n.dir, pattern)
				content, _ := os.ReadFile(path)
				old, _ := os.ReadFile(onlyMatch(t, older, pattern))
				if err := damage(path, content, old); err != nil {
					t.Fatal(err)
				}
				followFsck(t, n.dir)
				n.start()
				c.waitHealthy(1)
				checkServed(t, keys, n)
				n.stop()
			}
		}
		n.start()
	}
}

var advisedCommand = regexp.MustCompile("do: run `([^`]+)`")

// followFsck runs the command that fsck advises, and expects that no problem remains.
func followFsck(t *testing.T, dir string) {
	t.Helper()
	first := symkeep(t, "fsck", "--data-dir", dir)
	if first.code == 0 {
		return // an old catalog is not a problem, because the log updates it
	}
	advice := advisedCommand.FindStringSubmatch(first.stdout)
	if advice == nil || strings.Contains(first.stdout, "backup") || !strings.Contains(first.stdout, "none missing") {
		t.Fatalf("fsck printed %s%s, want a command, no backup and no missing blob", first.stdout, first.stderr)
	}
	shell := exec.Command("sh", "-c", `symkeep() { "$0" "$@"; }; `+advice[1], bin)
	if out, err := shell.CombinedOutput(); err != nil || !bytes.Contains(bytes.ToLower(out), []byte("lost")) {
		t.Fatalf("%s: %v: %s, want success and what was lost", advice[1], err, out)
	}
	mustRun(t, 0, "", "fsck", "--data-dir", dir)
}

func copyDataDir(t *testing.T, from, to string) {
	t.Helper()
	os.Remove(filepath.Join(from, "raft", "ballast"))
	os.RemoveAll(to)
	if out, err := exec.Command("cp", "-a", from, to).CombinedOutput(); err != nil {
		t.Fatalf("cp: %v: %s", err, out)
	}
}

func onlyMatch(t *testing.T, dir, pattern string) string {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(dir, pattern))
	if err != nil || len(paths) != 1 {
		t.Fatalf("files that match %s: %q, %v, want one", pattern, paths, err)
	}
	return paths[0]
}

// TestRepairAsRoot expects advice that names the node's user, and no file that belongs to root afterwards.
func TestRepairAsRoot(t *testing.T) {
	t.Parallel()
	nobody, err := user.Lookup("nobody")
	if os.Geteuid() != 0 || err != nil {
		t.Skip("needs root, and the user nobody")
	}
	n := newCluster(t, 1, nil).nodes[0]
	n.stop()
	if out, err := exec.Command("chown", "-R", nobody.Uid+":"+nobody.Gid, n.dir).CombinedOutput(); err != nil {
		t.Fatalf("chown: %v: %s", err, out)
	}
	for _, step := range []struct{ removed, command string }{
		{"fsm.db", "fsck --repair"}, {"local.db", "fsck --repair"}, {"raft", "cluster recover --yes"},
	} {
		if err := os.RemoveAll(filepath.Join(n.dir, step.removed)); err != nil {
			t.Fatal(err)
		}
		advice := mustRun(t, 1, "", "fsck", "--data-dir", n.dir)
		if !strings.Contains(advice.stdout, " -u nobody ") || !strings.Contains(advice.stdout, "symkeep "+step.command+" --data-dir "+n.dir) {
			t.Errorf("fsck printed %s, want the command with the user and the directory", advice.stdout)
		}
		mustRun(t, 0, "", append(strings.Fields(step.command), "--data-dir", n.dir)...)
		filepath.Walk(n.dir, func(path string, info fs.FileInfo, err error) error {
			if err != nil || strconv.Itoa(int(info.Sys().(*syscall.Stat_t).Uid)) != nobody.Uid {
				t.Errorf("after %s, %s does not belong to the node's user (%v)", step.command, path, err)
			}
			return nil
		})
	}
}

//go:build linux

package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"symkeep/internal/testenv/freeport"
)

// A node is one symkeep process and its directory.
type node struct {
	*process
	cfg    config
	dir    string
	addr   string // host:port of the public address
	peer   string
	gossip string
	flags  []string
}

// startNode runs a new node; join is the gossip address of another one, or empty.
func startNode(ctx context.Context, cfg config, name, join string, flags ...string) (*node, error) {
	n, err := newNode(cfg, name, join, flags...)
	if err != nil {
		return nil, err
	}
	return n, n.start(ctx)
}

// newNode is like startNode, but does not start the node.
func newNode(cfg config, name, join string, flags ...string) (*node, error) {
	n := &node{cfg: cfg, dir: filepath.Join(cfg.dir, name)}
	var addrs [3]string
	for i := range addrs {
		port, err := freeport.Reserve()
		if err != nil {
			return nil, err
		}
		addrs[i] = fmt.Sprintf("127.0.0.1:%d", port)
	}
	n.addr, n.peer, n.gossip = addrs[0], addrs[1], addrs[2]
	n.flags = append([]string{"node", "--name", name, "--data-dir", filepath.Join(n.dir, "data"),
		"--http-addr", addrs[0], "--peer-addr", addrs[1], "--gossip-addr", addrs[2]}, flags...)
	if join != "" {
		n.flags = append(n.flags, "--join", join)
	}
	return n, os.MkdirAll(n.dir, 0o755)
}

func (n *node) dataDir() string { return filepath.Join(n.dir, "data") }

// launch starts the node's process.
func (n *node) launch() (err error) {
	n.process, err = start(n.dir, exec.Command(n.cfg.bin, n.flags...))
	return err
}

// start runs the node and returns once it serves debuggers.
func (n *node) start(ctx context.Context) error {
	if err := n.launch(); err != nil {
		return err
	}
	return n.await(ctx, n.url()+"/readyz", isOK)
}

// restart empties the caches in the node's memory.
func (n *node) restart(ctx context.Context) error {
	n.stop()
	return n.start(ctx)
}

// restartCold also empties the cache of unpacked files on the disk.
func (n *node) restartCold(ctx context.Context) error {
	n.stop()
	if err := os.RemoveAll(filepath.Join(n.dataDir(), "cache")); err != nil {
		return err
	}
	return n.start(ctx)
}

// server returns the node's current process as the target of a load.
func (n *node) server() *server { return &server{n.process, "symkeep", n.addr} }

func (n *node) url() string { return "http://" + n.addr }

// push sends a folder and fails unless it is found good.
func (n *node) push(ctx context.Context, path string) error {
	_, err := n.pushWith(ctx, path)
	return err
}

// pushWith is push with more arguments; it returns the events.
func (n *node) pushWith(ctx context.Context, args ...string) ([]byte, error) {
	args = append([]string{"push", "--json", "--server", n.url(), "--product", "bench", "--version", "1", "--label", "tag="}, args...)
	cmd := n.client(ctx, args...)
	var out, errOut bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errOut
	if err := cmd.Run(); err != nil {
		return nil, fmt.Errorf("%s: %w: %s", strings.Join(args, " "), err, errOut.String())
	}
	lines := strings.Split(strings.TrimSpace(out.String()), "\n")
	var result struct {
		Verdict string `json:"verdict"`
	}
	if err := json.Unmarshal([]byte(lines[len(lines)-1]), &result); err != nil || result.Verdict != "good" {
		return nil, fmt.Errorf("%s: verdict %q, wanted good: %v", strings.Join(args, " "), result.Verdict, err)
	}
	return out.Bytes(), nil
}

// client returns a command of the program that does not use the login of the developer.
func (n *node) client(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, n.cfg.bin, args...)
	cmd.Env = append(os.Environ(), "SYMKEEP_CONFIG_DIR="+filepath.Dir(n.cfg.bin))
	return cmd
}

// command runs a command of the program, which has to succeed.
func (n *node) command(ctx context.Context, args ...string) error {
	if out, err := n.client(ctx, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", strings.Join(args, " "), err, out)
	}
	return nil
}

// holds reports whether the packed blob of a file lies in the node's directory.
func (n *node) holds(f *file) bool { return exists(n.blobPath(f)) }

// blobPath is where the node keeps the packed blob of a file.
func (n *node) blobPath(f *file) string {
	h := f.sha256
	return filepath.Join(n.dir, "data", "blobs", h[:2], h[2:4], h)
}

//go:build linux

package syncpoints_test

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
)

// stopAndDamage overwrites the file of a node that matches a pattern.
func (tr *trial) stopAndDamage(n *node, pattern string) {
	tr.t.Helper()
	n.stop()
	paths, err := filepath.Glob(n.path(pattern))
	if err != nil || len(paths) != 1 {
		tr.t.Fatalf("files that match %s: %q, %v, want one", pattern, paths, err)
	}
	if err := os.WriteFile(paths[0], bytes.Repeat([]byte("junk"), 5000), 0o600); err != nil {
		tr.t.Fatal(err)
	}
}

// repairFile returns an operation that repeats a command until it has repaired one file of a single server.
func repairFile(pattern string, command ...string) func(*trial) {
	return func(tr *trial) {
		n := tr.startWithPackage(tr.addNode("first"))
		n.stop()
		tr.mustRun("cluster", "recover", "--yes", "--data-dir", n.name) // takes a snapshot
		n.start()
		tr.push("newer")
		tr.stopAndDamage(n, pattern)
		tr.injector.arm("")
		tr.run(true, slices.Concat(command, []string{"--data-dir", n.name})...)
		n.start()
	}
}

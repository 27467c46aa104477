//go:build linux

package syncpoints_test

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
)

// A symbol is a Breakpad file.
type symbol struct {
	lookup  string
	content []byte
}

// writePackage writes symbol files into a directory with the name of the version.
func (tr *trial) writePackage(version string) (symbols []symbol) {
	if err := os.Mkdir(filepath.Join(tr.dir, version), 0o755); err != nil {
		tr.t.Fatal(err)
	}
	modules := []string{"app", "lib"}
	for len(modules) < tr.modules {
		modules = append(modules, fmt.Sprint("lib", len(modules)))
	}
	for _, module := range modules {
		sum := sha256.Sum256([]byte(version + module))
		id := fmt.Sprintf("%X0", sum[:16])
		s := symbol{
			lookup:  fmt.Sprintf("/%s/%s/%[1]s.sym", module, id),
			content: fmt.Appendf(nil, "MODULE Linux x86_64 %s %s\nFILE 0 a.c\nFUNC 1000 10 0 main\n1000 10 1 0\n", id, module),
		}
		if err := os.WriteFile(filepath.Join(tr.dir, version, module+".sym"), s.content, 0o644); err != nil {
			tr.t.Fatal(err)
		}
		symbols = append(symbols, s)
	}
	return symbols
}

// push pushes a new package to the first node until it is acknowledged.
func (tr *trial) push(version string) []symbol {
	tr.t.Helper()
	symbols := tr.writePackage(version)
	tr.run(false, "push", "--server", tr.nodes[0].url(), "--product", "shop", "--version", version, version)
	tr.served = append(tr.served, symbols...)
	return symbols
}

func (tr *trial) saveArgs() []string {
	return []string{"backup", "save", "symkeep.bak", "--blobs", "blobs", "--server", tr.nodes[0].url()}
}

func restoreArgs(dataDir string) []string {
	return []string{"backup", "restore", "symkeep.bak", "--blobs", "blobs", "--data-dir", dataDir}
}

// verify checks what must hold after any interruption.
func (tr *trial) verify() {
	tr.t.Helper()
	tr.awaitReady()
	tr.verifyLookups()
	tr.push("afterwards")
	if len(tr.nodes) > 1 { // otherwise fsck could find replicas that are still on their way
		tr.mustRun("cluster", "wait", "--server", tr.nodes[0].url(), "--nodes", fmt.Sprint(len(tr.nodes)))
		tr.verifyLookups()
	}
	tr.mustRun(tr.saveArgs()...)
	for _, n := range tr.stopCluster() {
		tr.mustRun("fsck", "--data-dir", n.name)
	}
	tr.mustRun(restoreArgs("check")...)
	tr.addNode("check").start()
	tr.awaitReady()
	tr.verifyLookups()
}

// verifyLookups waits for each node to serve all acknowledged files. A 404 or other bytes fail the test at once.
func (tr *trial) verifyLookups() {
	tr.t.Helper()
	for _, n := range tr.nodes {
		for _, s := range tr.served {
			tr.await(func() error {
				body, err := n.get(s.lookup, http.StatusOK)
				if isNotFound(err) || err == nil && !bytes.Equal(body, s.content) {
					tr.t.Fatalf("node %s: GET %s = %q, %v, want the acknowledged file", n.name, s.lookup, body, err)
				}
				return err
			})
		}
		for _, s := range tr.purged {
			tr.await(func() error {
				_, err := n.get(s.lookup, http.StatusNotFound)
				return err
			})
		}
	}
}

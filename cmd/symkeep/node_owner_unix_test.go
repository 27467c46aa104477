//go:build unix

package main

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"symkeep/internal/errmsg"
)

func TestExplainOwner(t *testing.T) {
	own, foreign, owner := t.TempDir(), "/usr", 0
	if os.Geteuid() == 0 {
		foreign, owner = t.TempDir(), 65532
		if err := os.Chown(foreign, owner, owner); err != nil {
			t.Skip(err)
		}
	}
	advice := fmt.Sprintf("%s belongs to user ID %d, but the node runs as user ID %d; run `chown -R %[3]d:%d`", foreign, owner, os.Geteuid(), os.Getegid())
	for _, tt := range []struct {
		name, dataDir, path string
		cause               error
		advised             bool
	}{
		{"a new file", foreign, filepath.Join(foreign, "node-id.1"), syscall.EACCES, true},
		{"a new directory", foreign, filepath.Join(foreign, "blobs", "ab"), syscall.EACCES, true},
		{"the node's own directory", own, filepath.Join(own, "node-id"), syscall.EACCES, false},
		{"another file", own, filepath.Join(foreign, "cert.pem"), syscall.EACCES, false},
		{"the parent directory", filepath.Join(foreign, "data"), filepath.Join(foreign, "data"), syscall.EACCES, false},
		{"a full disk", foreign, filepath.Join(foreign, "node-id.1"), syscall.ENOSPC, false},
	} {
		err := explainOwner(tt.dataDir, fmt.Errorf("start: %w", &fs.PathError{Op: "open", Path: tt.path, Err: tt.cause}))
		if strings.Contains(errmsg.Line(err), advice) != tt.advised {
			t.Errorf("%s: %v, want advice: %t", tt.name, err, tt.advised)
		}
	}
}

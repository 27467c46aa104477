package share

import (
	"path"
	"path/filepath"
	"strings"
	"testing"

	"symkeep/internal/testenv/locktest"
)

func TestClosedTreeLeavesNoLock(t *testing.T) {
	cfg := Config{Dir: t.TempDir(), DataDir: t.TempDir(), Unpacked: 1}
	locktest.LeavesNone(t, filepath.Join(cfg.Dir, markerName), func() error {
		tree, err := openTree(cfg, "cluster")
		if err == nil {
			tree.close()
		}
		return err
	})
}

// FuzzRecordLine expects that no line of a record leads to anything but a folder of the share.
func FuzzRecordLine(f *testing.F) {
	f.Add(`"App.pdb\AB000001000000000000000000000000a","bin\App.pdb"`)
	f.Add(`"mscordaccore.dll\elf-buildid-coreclr-00ff","x"`)
	f.Add(`"000Admin\..",""`)
	f.Fuzz(func(t *testing.T, line string) {
		r, ok := parseRecordLine(line)
		if ok && (!filepath.IsLocal(r.dir()) || strings.Count(r.dir(), "/") != 1 || path.Dir(r.dir()) == adminName) {
			t.Errorf("parseRecordLine(%q) = %q, want a folder NAME/ID", line, r.dir())
		}
	})
}

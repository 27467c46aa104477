package agent

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/files/extract"
)

// foundErrors receives the reports of the check beside the upload.
type foundErrors chan Event

func (c foundErrors) Report(e Event) { c <- e }

// TestCheckYieldsToCompressors checks a faulty file while a compressor is busy. Only a push without a verdict reports it by then.
func TestCheckYieldsToCompressors(t *testing.T) {
	cfg := DefaultConfig()
	cfg.Paths = []string{filepath.Join(t.TempDir(), "page.pdb")}
	if err := os.WriteFile(cfg.Paths[0], []byte("<html>login</html>"), 0o600); err != nil {
		t.Fatal(err)
	}
	dir := extract.New("", nil)
	defer dir.Close()
	files, err := Scan(t.Context(), cfg, dir, silence{})
	if err != nil {
		t.Fatal(err)
	}
	for _, cfg.NoWait = range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			found := make(foundErrors, 1)
			p := &push{cfg: cfg, report: found, servers: &servers{}, all: files, files: []*File{&files[0]}, compressors: make(chan struct{}, 2)}
			p.compressors <- struct{}{}
			_, stop := p.checkBeside(t.Context(), []catalog.Digest{files[0].SHA256})
			defer stop()
			time.Sleep(time.Minute)
			if hasRun := len(found) > 0; hasRun != cfg.NoWait {
				t.Errorf("NoWait %t: the check has run beside a busy compressor: %t", cfg.NoWait, hasRun)
			}
			<-p.compressors
			time.Sleep(time.Second)
			if len(found) == 0 {
				t.Errorf("NoWait %t: the check has not run although the compressors are idle", cfg.NoWait)
			}
		})
	}
}

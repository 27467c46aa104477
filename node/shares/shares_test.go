package shares_test

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/store/blobstore"
	"symkeep/node/cluster/clustertest"
	"symkeep/node/shares"
)

// TestNew expects that New refuses a directory that cannot have hard links to the data directory.
func TestNew(t *testing.T) {
	data := t.TempDir()
	if err := os.Mkdir(filepath.Join(data, "tmp"), 0o755); err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	wrong := map[string]string{file: "is not a directory", filepath.Join(file, "share"): ""}
	if other, err := os.MkdirTemp("/dev/shm", "share"); err == nil {
		t.Cleanup(func() { os.RemoveAll(other) })
		wrong[filepath.Join(other, "deep", "share")] = "same file system"
	} else {
		t.Log("no second file system: ", err)
	}
	for dir, want := range wrong {
		_, err := shares.New(shares.Config{Dir: dir, DataDir: data})
		if err == nil || want != "" && !errors.Is(err, catalog.ErrInvalid) || !strings.Contains(err.Error(), want) {
			t.Errorf("New with share directory %s = %v, want an ErrInvalid about %q", dir, err, want)
		}
	}
	good := filepath.Join(t.TempDir(), "deep", "share")
	if _, err := shares.New(shares.Config{Dir: good, DataDir: data}); err != nil {
		t.Errorf("New with a share directory beside the data = %v", err)
	}
	if _, err := os.Stat(filepath.Dir(good)); err == nil {
		t.Error("New created the share directory")
	}
}

// TestRun expects that Run begins to use the directories, and returns when its context ends.
func TestRun(t *testing.T) {
	c, data, dir, log := clustertest.New(t), t.TempDir(), t.TempDir(), slog.New(slog.DiscardHandler)
	blobs, err := blobstore.Open(blobstore.Config{Dir: data, Logger: log})
	if err != nil {
		t.Fatal(err)
	}
	defer blobs.Close()
	s, err := shares.New(shares.Config{
		Dir: filepath.Join(dir, "packed"), UnpackedDir: filepath.Join(dir, "unpacked"), UnpackedBytes: 1 << 20,
		DataDir: data, ClusterID: func() catalog.ClusterID { return clustertest.ClusterID }, Catalog: c.FSM, Cluster: c, Blobs: blobs, Logger: log,
	})
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- s.Run(ctx) }()
	for _, name := range []string{"packed", "unpacked"} {
		for end := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) {
			if _, err := os.Stat(filepath.Join(dir, name, "pingme.txt")); err == nil {
				break
			} else if time.Now().After(end) {
				t.Fatalf("the tree %s is not begun: %v", name, err)
			}
		}
	}
	s.Changed(nil, true)
	stop()
	if err := <-ended; err != nil {
		t.Errorf("Run = %v", err)
	}
}

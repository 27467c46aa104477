//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/sys/sleep"
)

// The files of the backup to a directory, at full scale.
const (
	backupLargeFiles = 16
	backupLargeBytes = 2 << 30 // of all large files
	backupSmallFiles = 20_000
	backupSmallSize  = 4 << 10
)

// bucketSpeed measures the steps of the bucket part.
func bucketSpeed(ctx context.Context, cfg config, t *table) (err error) {
	if strings.Contains("cold", cfg.work) {
		err = withBucket((*bucketStage).coldFile)(ctx, cfg, t)
	}
	if strings.Contains("directory", cfg.work) {
		err = errors.Join(err, backupToDirectory(ctx, cfg, t))
	}
	return err
}

// backupToDirectory compares the first complete backup of a node with a copy of the same blobs. The files are incompressible, so the
// backup is as large as they are.
func backupToDirectory(ctx context.Context, cfg config, t *table) error {
	cfg.dir = filepath.Join(cfg.dir, "backup-dir")
	files, backup := filepath.Join(cfg.dir, "files"), filepath.Join(cfg.dir, "backup")
	if err := makeDirs(files, backup); err != nil {
		return err
	}
	defer os.RemoveAll(cfg.dir)
	largeBytes, smallFiles := int64(backupLargeBytes)*int64(cfg.scale)/100, backupSmallFiles*cfg.scale/100
	if err := makeBackupFiles(files, largeBytes, smallFiles); err != nil {
		return err
	}
	n, err := startNode(ctx, cfg, "n1", "", "--backup-dir", backup)
	if err != nil {
		return err
	}
	defer n.stop()
	removeBucket := func() error { return n.command(ctx, "bucket", "remove", "--yes", "--server", n.url()) }
	if err := errors.Join(n.backUp(ctx, backup), removeBucket(), n.push(ctx, files), os.RemoveAll(files)); err != nil {
		return err
	}
	steps := [2]func() error{
		func() error { return n.firstBackup(ctx, backup) },
		func() error { return rsyncAndSync(ctx, filepath.Join(n.dataDir(), "blobs"), backup) },
	}
	seconds, err := inPairs(cfg.rounds, func(_, side int) (float64, error) {
		if err := errors.Join(os.RemoveAll(backup), makeDirs(backup), n.awaitIdle()); err != nil {
			return 0, err
		}
		syscall.Sync()
		began := time.Now()
		err := steps[side]()
		took := time.Since(began).Seconds()
		if side == 0 && err == nil {
			err = errors.Join(n.command(ctx, "backup", "verify", backup), removeBucket())
		}
		return took, err
	})
	if err != nil {
		return err
	}
	t.add(line{
		work:   fmt.Sprintf("backup of %.1f GiB and %d small files to a directory", float64(largeBytes)/(1<<30), smallFiles),
		values: []value{{"symkeep", median(seconds[0]), "s"}, {"rsync and sync", median(seconds[1]), "s"}},
		ratios: []ratio{{"the time of rsync and sync", seconds[0], seconds[1]}},
	})
	return nil
}

func makeBackupFiles(dir string, largeBytes int64, smallFiles int) error {
	random := rand.NewChaCha8([32]byte{})
	fill := func(w io.Writer, n int64) error {
		_, err := io.CopyN(w, random, n)
		return err
	}
	for i := range backupLargeFiles + smallFiles {
		size := int64(backupSmallSize)
		if i < backupLargeFiles {
			size = largeBytes / backupLargeFiles
		}
		if _, err := makeFile(filepath.Join(dir, fmt.Sprintf("f%d.debug", i)), size, fill); err != nil {
			return err
		}
	}
	return nil
}

// firstBackup starts backups to an empty directory, and waits until one is complete. `bucket backup` would wait for a second one.
func (n *node) firstBackup(ctx context.Context, dir string) error {
	client, err := api.NewClient(n.url())
	if err != nil {
		return err
	}
	defer client.Close()
	st, err := client.SetBucket(ctx, api.SetBucketRequest{URL: dir})
	for err == nil && st.Backup.Key == "" {
		sleep.For(ctx, 50*time.Millisecond)
		st, err = client.Bucket(ctx)
	}
	return err
}

func rsyncAndSync(ctx context.Context, from, to string) error {
	if out, err := exec.CommandContext(ctx, "rsync", "--archive", from, to).CombinedOutput(); err != nil {
		return fmt.Errorf("rsync: %w: %s", err, out)
	}
	syscall.Sync()
	return nil
}

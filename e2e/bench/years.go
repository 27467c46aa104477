//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"time"
)

// years measures what an operator waits for when the catalog has the files of years of builds.
func years(ctx context.Context, cfg config, t *table) error {
	if cfg.files < 2*grownFiles {
		return fmt.Errorf("-files %d: wanted at least %d", cfg.files, 2*grownFiles)
	}
	n, size, err := grownNode(ctx, cfg, "years", cfg.files*grownKeys)
	if err != nil {
		return err
	}
	defer func() { n.stop() }() // of the last process
	data, backup, blobs := filepath.Join(n.dir, "data"), filepath.Join(n.dir, "catalog.bak"), filepath.Join(n.dir, "blobs")
	first, firstErr := makeFile(filepath.Join(n.dir, "first.debug"), 16<<10, code(10))
	next, nextErr := makeFile(filepath.Join(n.dir, "next.debug"), 16<<10, code(11))
	if err := errors.Join(firstErr, nextErr); err != nil {
		return err
	}
	timed := func(work string, run func() error) {
		if err != nil {
			return
		}
		begun := time.Now()
		err = run()
		if err == nil {
			t.add(line{work: fmt.Sprintf("%d files, %.1f GB: %s", cfg.files, float64(size)/1e9, work), values: []value{{"took", time.Since(begun).Seconds(), "s"}}})
		}
	}
	timed("start", func() error { return n.start(ctx) })
	timed("first push after the start", func() error { return n.push(ctx, first.path) })
	timed("next push", func() error { return n.push(ctx, next.path) })
	timed(fmt.Sprintf("delete a package of %d files", grownFiles), func() error {
		return n.command(ctx, "package", "delete", "--product", "bench", "--version", "0", "--yes", "--server", n.url())
	})
	timed("backup", func() error { return n.command(ctx, "backup", "save", backup, "--blobs", blobs, "--server", n.url()) })
	n.stop()
	err = errors.Join(err, os.RemoveAll(data))
	timed("restore", func() error { return n.command(ctx, "backup", "restore", backup, "--blobs", blobs, "--data-dir", data) })
	timed("start after the restore", func() error { return n.start(ctx) })
	if err != nil {
		return err
	}
	return errors.Join(
		getMany(ctx, n.addr, requests{count: 100, paths: []string{next.debuginfo(), "/" + grownKey(1, 0, 0).Paths()[0]}, status: http.StatusOK}),
		getMany(ctx, n.addr, requests{count: 100, paths: []string{"/" + grownKey(0, 0, 0).Paths()[0]}, status: http.StatusNotFound}),
	)
}

//go:build linux

package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"symkeep/internal/sys/sleep"
	"symkeep/internal/testenv/freeport"
)

// A debuginfod is elfutils' server. It listens on all addresses, so start it only within isolated.
type debuginfod struct {
	*server
	dir  string
	args []string
}

// newDebuginfod prepares a server that scans a directory once. scan is -U for packages, or -F for plain files.
func newDebuginfod(cfg config, name, scan, files string) (*debuginfod, error) {
	port, err := freeport.Reserve()
	if err != nil {
		return nil, err
	}
	d := &debuginfod{server: &server{name: "debuginfod", addr: fmt.Sprintf("127.0.0.1:%d", port)}, dir: filepath.Join(cfg.dir, name)}
	d.args = []string{"--port", strconv.Itoa(port), "--database", filepath.Join(d.dir, "index.sqlite"), "--rescan-time=0", "--groom-time=0", scan, files}
	return d, makeDirs(d.dir)
}

func (d *debuginfod) url() string { return "http://" + d.addr }

// start runs the server with an empty cache, and returns how long its scan took. That excludes the second for which it sleeps first.
func (d *debuginfod) start(ctx context.Context) (scan time.Duration, err error) {
	cmd := exec.Command("debuginfod", d.args...)
	cmd.Env = append(os.Environ(), "DEBUGINFOD_URLS=", "TMPDIR="+d.dir)
	if d.process, err = start(d.dir, cmd); err != nil {
		return 0, err
	}
	if err := d.await(ctx, d.url()+"/metrics", isOK); err != nil {
		return 0, err
	}
	if err := d.awaitMetrics(ctx, `thread_work_total{role="traverse"} 1`); err != nil {
		return 0, err
	}
	began := time.Now()
	err = d.awaitMetrics(ctx, `thread_work_total{role="scan"} `, `thread_work_pending{role="scan"} 0`, `thread_busy{role="scan"} 0`)
	return time.Since(began), err
}

// awaitMetrics waits until the metrics contain all texts.
func (d *debuginfod) awaitMetrics(ctx context.Context, texts ...string) error {
	for sleep.For(ctx, 10*time.Millisecond) {
		var metrics strings.Builder
		if err := fetch(ctx, d.url()+"/metrics", "", &metrics); err != nil {
			return err
		}
		isMissing := func(text string) bool { return !strings.Contains(metrics.String(), text) }
		if !slices.ContainsFunc(texts, isMissing) {
			return nil
		}
	}
	return ctx.Err()
}

// restart empties the server's cache of extracted files.
func (d *debuginfod) restart(ctx context.Context) error {
	d.stop()
	_, err := d.start(ctx)
	return err
}

//go:build linux

package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"symkeep/agent"
)

// push sends real programs to a new node twice. The second push must not send a file.
func push(ctx context.Context, cfg config, t *table) error {
	dir := filepath.Join(cfg.dir, "programs")
	files, size, err := collectPrograms(dir)
	if err != nil {
		return err
	}
	n, err := startNode(ctx, cfg, "push", "")
	if err != nil {
		return err
	}
	defer n.stop()
	l := line{work: fmt.Sprintf("push of %d programs and debug files with %.0f MB to one node, until the verdict", files, float64(size)/1e6)}
	var events []byte
	for _, name := range []string{"first push", "second push"} {
		begun := time.Now()
		if events, err = n.pushWith(ctx, dir); err != nil {
			return err
		}
		l.values = append(l.values, value{name, time.Since(begun).Seconds(), "s"})
	}
	sent, err := sentBytes(events)
	if err != nil {
		return err
	}
	l.checks = atMost("bytes of files in the second push", float64(sent), 0)
	t.add(l)
	return os.RemoveAll(dir)
}

// sentBytes is how many raw bytes of files the cluster lacked, by the events of a push.
func sentBytes(out []byte) (n int64, err error) {
	for line := range bytes.Lines(out) {
		var e struct { // the last line, the result, has other fields
			Event agent.EventKind `json:"event"`
			Bytes int64           `json:"bytes"`
		}
		if err := json.Unmarshal(line, &e); err != nil {
			return 0, err
		}
		if e.Event == agent.EventLacking {
			n += e.Bytes
		}
	}
	return n, nil
}

//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"time"

	"github.com/prometheus/procfs"
)

// A cluster is a set of running nodes.
type cluster []*node

// startThreeNodes returns when all nodes accept pushes. The caller kills the cluster, also after an error.
func startThreeNodes(ctx context.Context, cfg config) (c cluster, _ error) {
	join := ""
	for i := range 3 {
		n, err := startNode(ctx, cfg, fmt.Sprint("n", i+1), join)
		if err != nil {
			return c, err
		}
		c = append(c, n)
		join = n.gossip
		if err := n.await(ctx, n.url()+"/readyz?for=ingest", isOK); err != nil {
			return c, err
		}
	}
	settle()
	return c, nil
}

func (c cluster) kill() {
	for _, n := range c {
		_ = n.cmd.Process.Kill() // an orderly stop takes two seconds
		n.stop()
	}
}

// pushCommand returns a push as a build runs it, without --json. It fails unless the verdict is good.
func (c cluster) pushCommand(ctx context.Context, server, path string) *exec.Cmd {
	return c[0].client(ctx, "push", "--server", server, "--product", "bench", "--version", "1", path)
}

// A cost lists the resources that a command has used.
type cost struct {
	elapsed       float64 // seconds
	client, nodes float64 // seconds of processor time
	later         float64 // the same, of children that the nodes still ran at the end
	read          float64 // bytes, by the client
}

// measure runs a command on the idle cluster. The time of the nodes includes the copies that they make after its end.
func (c cluster) measure(cmd *exec.Cmd) (cost, error) {
	if err := c.awaitQuiet(true); err != nil {
		return cost{}, err
	}
	before, err := c.used()
	if err != nil {
		return cost{}, err
	}
	begun := time.Now()
	if out, err := cmd.CombinedOutput(); err != nil {
		return cost{}, fmt.Errorf("%s: %w: %s", cmd, err, out)
	}
	elapsed := time.Since(begun).Seconds()
	if err := c.awaitQuiet(false); err != nil {
		return cost{}, err
	}
	after, err := c.used()
	err = errors.Join(err, c.awaitQuiet(true))
	last, lastErr := c.used()
	return cost{elapsed, after.client - before.client, after.nodes - before.nodes, last.nodes - after.nodes, after.read - before.read}, errors.Join(err, lastErr)
}

// used returns the totals so far. Linux adds the bytes that a child has read to those of its parent, when the child has ended.
func (c cluster) used() (cost, error) {
	self, err := procfs.Self()
	if err != nil {
		return cost{}, err
	}
	io, err := self.IO()
	total := cost{client: commandSeconds(), read: float64(io.RChar)}
	for _, n := range c {
		busy, busyErr := n.busy()
		total.nodes += busy
		err = errors.Join(err, busyErr)
	}
	return total, err
}

// awaitQuiet waits until the nodes together use less than 10% of one CPU. If childless is set, it also waits for their child
// processes to exit.
func (c cluster) awaitQuiet(childless bool) error {
	const window = 200 * time.Millisecond
	for range 10 * patience / window {
		before, err := c.used()
		time.Sleep(window)
		after, afterErr := c.used()
		quiet := after.nodes-before.nodes < window.Seconds()/10
		for _, n := range c {
			quiet = quiet && (!childless || len(n.children()) == 0)
		}
		if err := errors.Join(err, afterErr); err != nil || quiet {
			return err
		}
	}
	return fmt.Errorf("the nodes are still busy after %v", 10*patience)
}

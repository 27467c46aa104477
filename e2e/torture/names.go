//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"symkeep/internal/sys/sleep"
)

// Every other host advertises its name instead of its address. The nodes look names
// up in a file that they see as /etc/hosts.

// advertise is the flag for that, after the rig's own.
func (h *host) advertise() []string {
	if h.Number()%2 == 0 {
		return nil
	}
	return []string{"--advertise", h.Name}
}

func namesFile(dir string) string { return filepath.Join(dir, "names") }

// publishNames has the names lead to the hosts' addresses of now. The file keeps its
// inode and length, so that nobody reads half of it.
func (c *crew) publishNames() error {
	var b strings.Builder
	b.WriteString("127.0.0.1 localhost\n")
	for _, h := range c.hosts {
		fmt.Fprintf(&b, "%-15s %s\n", h.Addr(), h.Name)
	}
	f, err := os.OpenFile(namesFile(c.dir), os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	_, err = f.WriteString(b.String())
	return errors.Join(err, f.Close())
}

// withNames writes a program that runs symkeep where the names are known.
func withNames(cfg config) (bin string, err error) {
	bin = filepath.Join(cfg.dir, "symkeep-with-names")
	script := fmt.Sprintf(`#!/bin/sh
exec unshare --mount sh -c 'mount --bind "$0" /etc/hosts && exec "$@"' '%s' '%s' "$@"
`, namesFile(cfg.dir), cfg.bin)
	return bin, os.WriteFile(bin, []byte(script), 0o755)
}

// move gives a host another address while its node runs. Its name leads to the old
// one for a while.
func (c *crew) move(ctx context.Context, f fault) error {
	var named []*host
	for _, h := range c.members() {
		if h.advertise() != nil {
			named = append(named, h)
		}
	}
	if len(named) == 0 {
		return errors.New("no member advertises a name")
	}
	h := named[f.node%len(named)]
	err := h.with(h.Readdress)
	sleep.For(ctx, f.lasts)
	return errors.Join(err, c.publishNames())
}

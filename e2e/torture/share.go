//go:build linux

package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"symkeep/e2e/internal/shareaudit"
	"symkeep/e2e/rig"
	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/sys/sleep"
)

const (
	shareProduct = "windows"
	shareModules = 60          // few enough that packages compete for their IDs
	shareLimit   = time.Minute // for the shares to catch up with a healthy cluster
)

// shareDirs returns the file shares of a host, by their flags. They are in the data directory, so they suffer the faults of its disk.
func (h *host) shareDirs() map[string]string {
	dirs := map[string]string{"--share-unpacked-dir": filepath.Join(h.DataDir(), "unpacked")}
	if h.disk == rig.DiskLoop {
		dirs["--share-dir"] = filepath.Join(h.DataDir(), "share")
	}
	return dirs
}

func (h *host) shareFlags() (flags []string) {
	for flag, dir := range h.shareDirs() {
		flags = append(flags, flag, dir)
	}
	return flags
}

func shareModule(no int) shareaudit.Module {
	return shareaudit.Module{Name: []string{"app", "App", "Engine.Core", "Über"}[no%4], No: no}
}

// changeWindowsFiles pushes, deletes, undeletes or purges a package with files for the shares. It keeps no records, because the audit
// compares the shares with HTTP, whichever of these requests have succeeded.
func (c *client) changeWindowsFiles(ctx context.Context) {
	if c.held.Load() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()
	at := c.pool.at(c.anyURL())
	page, err := at.Packages(ctx, api.PackagesQuery{Product: shareProduct, Limit: 20})
	changeable := slices.DeleteFunc(page.Packages, func(p catalog.Package) bool { return p.State != catalog.StateGood && p.State != catalog.StateTrashed })
	if err != nil || len(changeable) < 4 || c.random.IntN(2) == 0 {
		c.pushWindowsFiles(ctx)
		return
	}
	p, request := changeable[c.random.IntN(len(changeable))], api.DeleteRequest{By: "torture"}
	action := "delete"
	switch {
	case c.random.IntN(3) == 0:
		action, err = "purge", at.Purge(ctx, p.ID, request)
	case p.State == catalog.StateTrashed:
		action, err = "undelete", at.Undelete(ctx, p.ID)
	default:
		err = at.Delete(ctx, p.ID, request)
	}
	if err == nil {
		c.tally.count("shares", action)
	}
}

func (c *client) pushWindowsFiles(ctx context.Context) {
	dir := filepath.Join(c.dir, "windows")
	defer os.RemoveAll(dir)
	for _, no := range c.random.Perm(shareModules)[:3] {
		m := shareModule(no)
		stem := m.Name
		if c.random.IntN(8) == 0 {
			stem = strings.ToUpper(stem)
		}
		if err := m.Write(shareaudit.Form(c.random.IntN(int(shareaudit.Forms))), filepath.Join(dir, fmt.Sprint(no)), stem); err != nil {
			c.tally.bug("the harness cannot write: %v", err)
			return
		}
	}
	cmd := exec.CommandContext(ctx, c.bin, "push", "--server", strings.Join(c.someURLs(), ","), "--product", shareProduct,
		"--version", fmt.Sprint(c.random.Uint32()), "--label", "tag=", "--allow", "GEN-NOLINES", dir)
	cmd.Env = append(os.Environ(), raceLog(c.dir).Env(), "SYMKEEP_CONFIG_DIR="+c.dir)
	if cmd.Run() == nil {
		c.tally.count("shares", "push")
	}
}

// checkShares compares the shares of all members with what those members serve over HTTP.
func (a *audit) checkShares(ctx context.Context, members []*host) {
	var requests []shareaudit.Request
	for no := range shareModules {
		requests = append(requests, shareModule(no).Request(shareaudit.DLL), shareModule(no).Request(shareaudit.FullPDB))
	}
	deadline := time.Now().Add(shareLimit)
	for _, h := range members {
		comparison := shareaudit.Comparison{Client: a.web, URL: h.URL(), Extract: uncab}
		for _, dir := range h.shareDirs() {
			served, err := comparison.Compare(ctx, dir, requests)
			for err != nil && time.Now().Before(deadline) && sleep.For(ctx, time.Second) {
				served, err = comparison.Compare(ctx, dir, requests)
			}
			switch {
			case err == nil:
				a.tally.add("shares", "files compared", served)
			case h.admitsBacklog(ctx, dir):
				a.tally.late("audit: the share %s of %s is still behind after %v: %s", dir, h.Name, shareLimit, tail(err.Error(), 600))
			default:
				a.tally.bug("audit: the share %s of %s differs from HTTP, and claims to be up to date: %s", dir, h.Name, tail(err.Error(), 600))
			}
		}
	}
}

// admitsBacklog returns false if the node reports that its share in dir is up to date.
func (h *host) admitsBacklog(ctx context.Context, dir string) bool {
	st, err := h.Status(ctx)
	isCurrent := func(s api.ShareStatus) bool { return s.Dir == dir && s.Current }
	return err != nil || !slices.ContainsFunc(st.Nodes, func(n api.NodeStatus) bool { return slices.ContainsFunc(n.Shares, isCurrent) })
}

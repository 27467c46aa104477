//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"symkeep/e2e/internal/shareaudit"
	"symkeep/internal/api"
	"symkeep/internal/sys/sleep"
)

// sharePackage is the number of files in each package that fills a share.
const sharePackage = 1000

// A shareNode has both kinds of file share.
type shareNode struct {
	*node
	modules int // that it has received
}

// shareLatency measures how soon a small push is on the file shares of two nodes, one of which has ten times as many files. It pushes to
// them in turns.
func shareLatency(ctx context.Context, cfg config, t *table) error {
	sizes := [2]int{cfg.shareFiles, cfg.shareFiles / 10}
	var nodes [2]*shareNode
	for side, files := range sizes {
		name := fmt.Sprint("share", side)
		dir := filepath.Join(cfg.dir, name)
		n, err := startNode(ctx, cfg, name, "", "--share-dir", filepath.Join(dir, "compressed"), "--share-unpacked-dir", filepath.Join(dir, "uncompressed"))
		if err != nil {
			return err
		}
		defer n.stop()
		nodes[side] = &shareNode{node: n}
		if err := nodes[side].fill(ctx, files); err != nil {
			return err
		}
	}
	settle()
	var whole, lag [2][]float64
	for range cfg.pushes {
		for side, n := range nodes {
			total, afterPush, err := n.timePush(ctx)
			if err != nil {
				return err
			}
			whole[side], lag[side] = append(whole[side], total.Seconds()*1000), append(lag[side], afterPush.Seconds()*1000)
		}
	}
	large, small := fmt.Sprint(sizes[0], " files"), fmt.Sprint(sizes[1], " files")
	t.add(line{
		work:   "from the start of a push of a DLL and its PDB until both are on both file shares (goal 1.5 x)",
		values: []value{{large, median(whole[0]), "ms"}, {small, median(whole[1]), "ms"}},
		ratios: []ratio{{"the time with " + small, whole[0], whole[1]}},
	})
	t.add(line{work: "the part of that time after the push has returned", values: []value{{large, median(lag[0]), "ms"}, {small, median(lag[1]), "ms"}}})
	return nil
}

// build writes the DLLs and PDBs of some new modules, and returns their directory and the last module. Half of all modules have the same
// name, as the builds of one program do.
func (n *shareNode) build(modules int) (dir string, last shareaudit.Module, err error) {
	dir = filepath.Join(n.dir, "build")
	err = os.RemoveAll(dir)
	for range modules {
		n.modules++
		last = shareaudit.Module{Name: "app", No: n.modules}
		if n.modules%2 == 0 {
			last.Name = fmt.Sprint("lib", n.modules)
		}
		folder := filepath.Join(dir, fmt.Sprint(last.No))
		err = errors.Join(err, last.Write(shareaudit.DLL, folder, last.Name), last.Write(shareaudit.FullPDB, folder, last.Name))
	}
	return dir, last, err
}

// fill pushes files, and waits until the shares have them.
func (n *shareNode) fill(ctx context.Context, files int) error {
	for ; files > 1; files -= sharePackage {
		dir, _, err := n.build(min(files, sharePackage) / 2)
		if err != nil {
			return err
		}
		if err := n.push(ctx, dir); err != nil {
			return err
		}
	}
	client, err := api.NewClient(n.url())
	if err != nil {
		return err
	}
	defer client.Close()
	for sleep.For(ctx, 200*time.Millisecond) {
		st, err := client.Cluster(ctx)
		if err != nil {
			return err
		}
		shares := st.Nodes[0].Shares
		if at := slices.IndexFunc(shares, func(s api.ShareStatus) bool { return s.Problem != "" }); at >= 0 {
			return errors.New(shares[at].Problem)
		}
		if !slices.ContainsFunc(shares, func(s api.ShareStatus) bool { return !s.Current }) {
			return n.awaitIdle()
		}
	}
	return ctx.Err()
}

// timePush returns how long after the start and after the end of a push its files are on the shares.
func (n *shareNode) timePush(ctx context.Context) (total, afterPush time.Duration, err error) {
	dir, m, err := n.build(1)
	if err != nil {
		return 0, 0, err
	}
	began := time.Now()
	if err := n.push(ctx, dir); err != nil {
		return 0, 0, err
	}
	returned := time.Now()
	for _, r := range []shareaudit.Request{m.Request(shareaudit.DLL), m.Request(shareaudit.FullPDB)} {
		cabinet := r.Name[:len(r.Name)-1] + "_"
		for !exists(filepath.Join(n.dir, "compressed", r.Name, r.ID, cabinet)) || !exists(filepath.Join(n.dir, "uncompressed", r.Name, r.ID, r.Name)) {
			if !sleep.For(ctx, time.Millisecond) {
				return 0, 0, ctx.Err()
			}
		}
	}
	return time.Since(began), time.Since(returned), nil
}

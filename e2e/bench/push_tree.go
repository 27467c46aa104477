//go:build linux

package main

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"

	"symkeep/internal/symfile/elf"
)

// changedShare is the share of the bytes of a tree that the next build changes.
const changedShare = 0.05

// changedTree pushes a tree, and then the next build of it from a folder with another name.
func (p *pushBench) changedTree(ctx context.Context) error {
	first, second := filepath.Join(p.inputs, "tree"), filepath.Join(p.cfg.dir, "next-build")
	files, size, err := rebuild(second, first)
	if err != nil {
		return err
	}
	var before, after []float64
	var read float64
	for range p.cfg.rounds {
		err := p.onCluster(ctx, p.cfg.bin, func(c cluster) error {
			whole, err := c.measure(c.pushCommand(ctx, c[0].url(), first))
			if err != nil {
				return err
			}
			changed, err := c.measure(c.pushCommand(ctx, c[0].url(), second))
			before, after, read = append(before, whole.nodes), append(after, changed.nodes), max(read, changed.read)
			return err
		})
		if err != nil {
			return err
		}
	}
	p.table.add(line{
		work:   fmt.Sprintf("tree of %d debug files with %.0f MB, 5 %% changed: bytes that push reads", files, float64(size)/1e6),
		checks: atMost("x the size of the tree", read/float64(size), 1.3),
	})
	p.compare("the same: processor time of the nodes", "first push", [2][]float64{after, before}, 0.2, 0.08)
	return os.RemoveAll(second)
}

// rebuild copies a folder of ELF files, and gives other build ids to some of them. It returns the number and size of all files.
func rebuild(to, from string) (files int, size int64, _ error) {
	if err := os.CopyFS(to, os.DirFS(from)); err != nil {
		return 0, 0, err
	}
	entries, err := os.ReadDir(to)
	if err != nil {
		return 0, 0, err
	}
	if size, err = folderSize(to); err != nil {
		return 0, 0, err
	}
	left := int(changedShare * float64(size))
	for _, i := range rand.New(rand.NewPCG(1, 1)).Perm(len(entries)) {
		path := filepath.Join(to, entries[i].Name())
		data, err := os.ReadFile(path)
		if err == nil && len(data) <= left && changeBuildID(data) {
			left -= len(data)
			err = os.WriteFile(path, data, 0o644)
		}
		if err != nil {
			return 0, 0, err
		}
	}
	return len(entries), size, nil
}

// changeBuildID reports false for a file without a build id, and for a file of dwz, to whose id others refer.
func changeBuildID(data []byte) bool {
	f, err := elf.Parse(bytes.NewReader(data), int64(len(data)))
	if err != nil || !bytes.Contains(data, []byte(".text\x00")) {
		return false
	}
	id, err := f.Identity()
	if err != nil || len(id.BuildIDs) == 0 {
		return false
	}
	data[bytes.Index(data, []byte(id.BuildIDs[0]))]++
	return true
}

//go:build linux

package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"

	"symkeep/internal/symfile/elf"
)

// changedShare is the share of the files of a tree, and the least share of its bytes, that the next build changes.
const changedShare = 0.05

// changedTree pushes a tree, and then the next build of it from a directory with another name.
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
			before = append(before, whole.nodes)
			after = append(after, changed.nodes)
			read = max(read, changed.read)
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

// rebuild copies a directory of ELF files, and gives other build ids to some of them. It returns the number and size of all files.
func rebuild(to, from string) (files int, size int64, _ error) {
	if err := os.CopyFS(to, os.DirFS(from)); err != nil {
		return 0, 0, err
	}
	paths, _ := filepath.Glob(filepath.Join(to, "*.debug"))
	sizes := make([]int64, len(paths))
	for i, path := range paths {
		info, err := os.Stat(path)
		if err != nil {
			return 0, 0, err
		}
		sizes[i] = info.Size()
		size += info.Size()
	}
	chosen, err := chooseChanged(sizes, size)
	for _, i := range chosen {
		err = errors.Join(err, editBuildID(paths[i], func(id []byte) { id[0]++ }))
	}
	return len(paths), size, err
}

// chooseChanged draws files until a draw also has the right share of the bytes.
func chooseChanged(sizes []int64, total int64) ([]int, error) {
	random := rand.New(rand.NewPCG(1, 1))
	for range 10_000 {
		count := int(math.Ceil(changedShare * float64(len(sizes))))
		chosen := random.Perm(len(sizes))[:count]
		share := 0.0
		for _, i := range chosen {
			share += float64(sizes[i]) / float64(total)
		}
		if share >= changedShare && share < 1.1*changedShare {
			return chosen, nil
		}
	}
	return nil, errors.New("the sizes in the tree are too uneven to change the same share of files and bytes")
}

// editBuildID lets edit change the build ID of an ELF file in place.
func editBuildID(path string, edit func(id []byte)) error {
	data, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	f, err := elf.Parse(bytes.NewReader(data), int64(len(data)))
	if err != nil {
		return err
	}
	id, err := f.Identity()
	if err != nil || len(id.BuildIDs) == 0 {
		return errors.Join(fmt.Errorf("%s: no build id", path), err)
	}
	at := bytes.Index(data, []byte(id.BuildIDs[0]))
	edit(data[at : at+len(id.BuildIDs[0])])
	return os.WriteFile(path, data, 0o644)
}

//go:build linux

package main

import (
	"context"
	"fmt"
	"io"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"symkeep/internal/crash/addrmap"
	"symkeep/internal/crash/addrmap/addrmaptest"
)

// makeSymCache is a program in Python that writes the index of symbolic.
const makeSymCache = `import sys
from symbolic.debuginfo import Archive
with open(sys.argv[2], "wb") as f: next(iter(Archive.open(sys.argv[1]).iter_objects())).make_symcache().dump_into(f)`

// A builder is a peer that writes an index to a file.
type builder struct {
	name    string
	args    []string
	seconds []float64
	size    float64
}

// building measures the first request for a module. Unlike the peers, the node starts from its packed blob.
func (in *symbolInput) building(ctx context.Context, t *table) error {
	out := filepath.Join(in.cfg.dir, "peer-index")
	peers := []*builder{{name: "symbolic", args: []string{in.peers.python, "-c", makeSymCache, in.path, out}}}
	if !in.isPDB() {
		peers = append(peers, &builder{name: "gsymutil", args: []string{in.peers.gsymutil, "--quiet", "--num-threads=1", "--convert", in.path, "-o", out}})
	}
	var seconds, memory []float64
	for range in.cfg.rounds {
		if err := in.restart(ctx, false); err != nil {
			return err
		}
		stop := in.node.watchChildren()
		took, err := in.node.busyDuring(func() error { return askAddresses(ctx, in.node.url(), in.one) })
		seconds, memory = append(seconds, took), append(memory, float64(stop())/(1<<20))
		if err != nil {
			return err
		}
		for _, p := range peers {
			if err := p.build(ctx, out); err != nil {
				return err
			}
		}
	}
	x, size, err := in.openIndex()
	if err != nil {
		return err
	}
	defer x.file.Close()
	took := line{work: in.name() + ": processor time to build the index", values: []value{{"symkeep", median(seconds), "s"}}}
	sizes := line{work: in.name() + ": size of the index, without unwind rules", values: []value{{"symkeep", float64(size-x.Info().RuleBytes) / 1e6, "MB"}}}
	smallest := math.Inf(1)
	for _, p := range peers {
		took.values, sizes.values = append(took.values, value{p.name, median(p.seconds), "s"}), append(sizes.values, value{p.name, p.size / 1e6, "MB"})
		took.ratios = append(took.ratios, ratio{"the time of " + p.name, seconds, p.seconds})
		smallest = min(smallest, p.size/1e6)
	}
	took.checks = atMost("MiB in the child process", median(memory), 650)
	sizes.checks = atMost("x the smaller peer", sizes.values[0].n/smallest, 0.5)
	t.add(took)
	t.add(sizes)
	return nil
}

func (b *builder) build(ctx context.Context, out string) error {
	cmd := exec.CommandContext(ctx, b.args[0], b.args[1:]...)
	if text, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %.1000s", b.name, err, text)
	}
	info, err := os.Stat(out)
	if err != nil {
		return err
	}
	b.seconds, b.size = append(b.seconds, processorTime(cmd.ProcessState).Seconds()), float64(info.Size())
	return os.Remove(out)
}

func processorTime(s *os.ProcessState) time.Duration { return s.UserTime() + s.SystemTime() }

// A storedIndex is the index that a node has built. The caller closes the file.
type storedIndex struct {
	*addrmap.Index
	file *os.File
}

func (in *symbolInput) openIndex() (x storedIndex, size int64, err error) {
	paths, _ := filepath.Glob(filepath.Join(in.node.dir, "data", "indexes", "*", "*"))
	if len(paths) != 1 {
		return x, 0, fmt.Errorf("the node has %d indexes, wanted 1", len(paths))
	}
	if x.file, err = os.Open(paths[0]); err != nil {
		return x, 0, err
	}
	size, _ = x.file.Seek(0, io.SeekEnd)
	if x.Index, err = addrmap.Open(x.file, size, addrmap.NewCache(128<<20)); err != nil {
		x.file.Close()
	}
	return x, size, err
}

// agreement compares the index of the node with llvm-symbolizer or samply.
func (in *symbolInput) agreement(ctx context.Context, t *table) error {
	const addresses = 10_000
	x, _, err := in.openIndex()
	if err != nil {
		return err
	}
	defer x.file.Close()
	var a addrmaptest.Agreement
	peer := "llvm-symbolizer"
	if in.isPDB() {
		peer = "samply"
		a, err = addrmaptest.ComparePDB(ctx, addrmaptest.PDBPeers{Samply: in.peers.samply, Python: in.peers.python}, in.path, x.Index, addresses)
	} else {
		a, err = addrmaptest.Compare(ctx, in.peers.symbolizer, in.path, x.Index, addresses)
	}
	if err != nil {
		return err
	}
	t.add(line{work: fmt.Sprintf("%s: agreement with %s: %v", in.name(), peer, a), checks: atMost("% differ", 100-a.Percent(), 0.5)})
	return nil
}

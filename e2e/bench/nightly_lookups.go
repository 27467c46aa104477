//go:build linux

package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"unicode"

	"golang.org/x/sync/errgroup"

	"symkeep/internal/symid"
)

// lookups stores many builds of 20 binaries with their sources, of which one binary changes each time. Then it measures requests.
func (b *nightlyBench) lookups(ctx context.Context) error {
	if err := b.tree.addModules(20); err != nil {
		return err
	}
	if err := b.tree.addSources(); err != nil {
		return err
	}
	var relinked, missing []symid.BuildID
	for range b.cfg.builds {
		b.tree.version++
		if err := b.tree.relink(0); err != nil {
			return err
		}
		id := b.tree.ids[0]
		relinked = append(relinked, id)
		missing = append(missing, id[10:]+id[:10])
		var pushes errgroup.Group
		for _, n := range b.nodes {
			pushes.Go(func() error { return n.command(ctx, b.tree.pushArgs(n)...) })
		}
		if err := pushes.Wait(); err != nil {
			return err
		}
	}
	if err := b.nodes.awaitQuiet(true); err != nil {
		return err
	}
	unchanged := b.tree.ids[1:]
	for _, l := range []lookupLoad{
		{"an unchanged binary", unchanged, "/debuginfo", http.StatusOK, 3000},
		{"a relinked binary", relinked, "/debuginfo", http.StatusOK, 3000},
		{"a source file of an unchanged binary", unchanged, "/source" + moduleSource, http.StatusOK, 100},
		{"a source file of a relinked binary", relinked, "/source" + moduleSource, http.StatusOK, 3000},
		{"an unknown build ID", missing, "/debuginfo", http.StatusNotFound, 10_000},
	} {
		micros, err := inPairs(3*b.cfg.rounds, func(_, side int) (float64, error) { return l.measure(ctx, b.nodes[side]) })
		if err != nil {
			return err
		}
		b.report(fmt.Sprintf("%d builds: node CPU time per request for %s (target 1.1 x)", b.cfg.builds, l.name), "µs", micros)
	}
	return nil
}

// A lookupLoad is a number of debuginfod requests of one kind.
type lookupLoad struct {
	name          string
	ids           []symid.BuildID
	suffix        string
	status, count int
}

// measure returns the microseconds per request. Nodes cache lookups by path, so the IDs use random letter case to reach the catalog.
func (l lookupLoad) measure(ctx context.Context, n *node) (float64, error) {
	randomCase := func(r rune) rune {
		if rand.IntN(2) == 0 {
			return unicode.ToUpper(r)
		}
		return r
	}
	r := requests{count: l.count, status: l.status}
	for i := range l.count {
		id := strings.Map(randomCase, l.ids[i%len(l.ids)].String())
		r.paths = append(r.paths, "/buildid/"+id+l.suffix)
	}
	seconds, err := n.busyDuring(func() error { return getMany(ctx, n.addr, r) })
	return 1e6 * seconds / float64(l.count), err
}

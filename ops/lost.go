package ops

import (
	"context"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
)

// This file finds lost files: those of which no running node has a copy. Some of them come back with a node that is
// away. Servers of every version answer these requests.

const (
	lostLanes = 8  // packages that are looked at at a time
	lostNamed = 20 // files of a package that are named; JSON marks all
)

// away returns the members that do not run.
func (r *remote) away(ctx context.Context) (ids []catalog.NodeID, err error) {
	st, _, err := r.ClusterState(ctx, HasLeader)
	for _, n := range st.Nodes {
		if n.State == "dead" || n.State == "left" {
			ids = append(ids, n.ID)
		}
	}
	return ids, err
}

// isLost reports whether a stored blob is on none but nodes that are away.
func isLost(b api.BlobState, away []catalog.NodeID) bool {
	return b.Packed.Size > 0 && !b.InBucket && catalog.OutOfReach(b.Holders, away)
}

// lostPackages is packages for those with lost files.
func (r *remote) lostPackages(ctx context.Context, q api.PackagesQuery, limit int, f func(catalog.Package)) error {
	away, err := r.away(ctx)
	if err != nil {
		return err
	}
	q.Limit = pageSize
	for found := 0; ; {
		page, err := Send(ctx, &r.Servers, (*api.Client).Packages, q)
		if err != nil {
			return err
		}
		lost := make([]bool, len(page.Packages))
		g, gctx := errgroup.WithContext(ctx)
		g.SetLimit(lostLanes)
		for i, pkg := range page.Packages {
			if pkg.State == catalog.StatePurged { // it may still list files
				continue
			}
			g.Go(func() (err error) {
				lost[i], err = r.hasLost(gctx, pkg.ID, away)
				return err
			})
		}
		if err := g.Wait(); err != nil {
			return err
		}
		for i, pkg := range page.Packages {
			if !lost[i] {
				continue
			}
			f(pkg)
			if found++; found == limit {
				return nil
			}
		}
		if page.Next == "" {
			return nil
		}
		q.Before = catalog.PackageID(page.Next)
	}
}

// hasLost reports whether a package has lost files.
func (r *remote) hasLost(ctx context.Context, id catalog.PackageID, away []catalog.NodeID) (lost bool, err error) {
	err = r.Do(ctx, func(ctx context.Context, c *api.Client) error {
		for after := -1; ; {
			page, err := c.Files(ctx, id, after)
			if err != nil || len(page.Files) == 0 {
				return err
			}
			digests := make([]catalog.Digest, len(page.Files))
			for i, f := range page.Files {
				digests[i] = f.SHA256
			}
			states, err := c.BlobStates(ctx, digests)
			if err != nil {
				return err
			}
			lost = slices.ContainsFunc(states, func(b api.BlobState) bool { return isLost(b, away) })
			if lost || page.Next == 0 || page.Next <= after {
				return nil
			}
			after = page.Next
		}
	})
	return lost, err
}

// markLost marks the lost ones of some files. Without an answer, as for somebody who may only read, none is marked.
func (r *remote) markLost(ctx context.Context, files []api.ResultFile) {
	away, err := r.away(ctx)
	if err != nil {
		return
	}
	for some := range slices.Chunk(files, api.MaxHave) {
		digests := make([]catalog.Digest, len(some))
		for i, f := range some {
			digests[i] = f.SHA256
		}
		states, err := Send(ctx, &r.Servers, (*api.Client).BlobStates, digests)
		if err != nil {
			return
		}
		for i, b := range states {
			some[i].Lost = isLost(b, away)
		}
	}
}

// lostRows names the lost files of a package, and says what to do about them.
func lostRows(files []api.ResultFile) (rows [][]string) {
	lost := 0
	for _, f := range files {
		if !f.Lost {
			continue
		}
		if lost++; lost <= lostNamed {
			rows = append(rows, []string{"lost file", f.Path})
		}
	}
	if lost > lostNamed {
		rows = append(rows, []string{"lost file", fmt.Sprintf("and %d more (use --json to list them)", lost-lostNamed)})
	}
	if lost > 0 {
		rows = append(rows, []string{"to do", "no running node has a replica of the lost files: start the nodes that have one, or push the files again"})
	}
	return rows
}

//go:build linux

package main

import (
	"context"
	"io"
	"net/http"
	"path/filepath"
)

// elfutilsHeaders get a large file in the form in which the node stores it.
const elfutilsHeaders = "User-Agent: elfutils/0.188\r\nAccept-Encoding: deflate, gzip, br, zstd\r\n"

// A step is a fixed amount of work that a user waits for. It uses only commands and routes, so that older builds can run it.
type step struct {
	work string
	run  action
}

type action func(context.Context, *node) error

// A sequence has steps without a pause between them. A node builds large indexes right after a verdict, so a pause would hide that time.
type sequence []step

// prepareSteps makes the inputs, and returns the steps in the order in which a new node has to run them.
func prepareSteps(ctx context.Context, cfg config) ([]sequence, error) {
	inputs, err := runScript(ctx, "scripts/indexinputs.sh")
	if err != nil {
		return nil, err
	}
	crash, err := crashPython(ctx, cfg.dir, filepath.Join(inputs, "python3.11d"))
	if err != nil {
		return nil, err
	}
	pdb := &symbolInput{path: filepath.Join(inputs, "python312.pdb")}
	if err := pdb.makeRequests(); err != nil {
		return nil, err
	}
	dir := filepath.Join(cfg.dir, "files")
	if err := makeDirs(dir); err != nil {
		return nil, err
	}
	small, err := makeSmallFiles(dir)
	if err != nil {
		return nil, err
	}
	large, err := makeFile(filepath.Join(dir, "large.debug"), 24<<20, code(100))
	if err != nil {
		return nil, err
	}
	profile := func(ctx context.Context, n *node) error { return askAddresses(ctx, n.url(), pdb.many) }
	download := func(ctx context.Context, n *node) error { return fetch(ctx, n.url()+large.debuginfo(), "", io.Discard) }
	return []sequence{
		{
			{"push of Python and libc, until the verdict", pushing(crash.python, crash.libc)},
			{"first stack of a core dump, which waits for the indexes", crash.symbolicate},
		},
		{{"5 more stacks of that dump", repeating(5, crash.symbolicate)}},
		{
			{"push of a PDB and 65 generated files, until the verdict", pushing(pdb.path, dir)},
			{"first profile with 100,000 addresses, which waits for the index of the PDB", profile},
		},
		{{"10,000 misses", requesting(requests{count: 10_000, paths: missingPaths(1024), status: http.StatusNotFound})}},
		{{"10,000 downloads of 16 KiB", requesting(requests{count: 10_000, paths: debuginfoPaths(small...), status: http.StatusOK})}},
		{{"40 compressed downloads of a file of 24 MiB",
			requesting(requests{count: 40, paths: debuginfoPaths(large), header: elfutilsHeaders, status: http.StatusOK})}},
		{{"first uncompressed download of that file, for which the node unpacks it", download}},
	}, nil
}

// pushing returns an action that pushes paths to the node.
func pushing(paths ...string) action {
	return func(ctx context.Context, n *node) error {
		_, err := n.pushWith(ctx, paths...)
		return err
	}
}

// requesting returns an action that sends the GET requests r to the node.
func requesting(r requests) action {
	return func(ctx context.Context, n *node) error { return getMany(ctx, n.addr, r) }
}

// repeating returns an action that calls run count times, and stops at the first error.
func repeating(count int, run action) action {
	return func(ctx context.Context, n *node) error {
		for range count {
			if err := run(ctx, n); err != nil {
				return err
			}
		}
		return nil
	}
}

//go:build linux

package main

import (
	"context"
	"fmt"
	"net/http"
	"path/filepath"
	"time"
)

const (
	moduleFiles = 300
	modulesWork = "first request of each of 300 debug files of 16 KiB to 1 MiB, with gzip"
)

// firstModules times a debugger that loads the modules of a program for which nobody has asked yet. Each turn has new files.
func (s *stage) firstModules(ctx context.Context, t *table) error {
	var ours, theirs []float64
	for turn := range few * s.cfg.rounds {
		paths, err := s.pushModules(ctx, turn)
		if err != nil {
			return err
		}
		ms, err := modulesTime(s.node.addr, paths)
		if err != nil {
			return err
		}
		ours = append(ours, ms)
		for i, path := range paths {
			paths[i] = fmt.Sprintf("/module%d-%d.gz", turn, i)
			if err := s.copy(ctx, path, nil, paths[i], "gzip"); err != nil {
				return err
			}
		}
		if ms, err = modulesTime(s.nginx.addr, paths); err != nil {
			return err
		}
		theirs = append(theirs, ms)
	}
	a, b := median(ours), median(theirs)
	t.add(line{work: modulesWork, values: []value{{"symkeep", a, "ms"}, {"nginx", b, "ms"}},
		checks: []check{{what: "x the time of nginx", got: a / b, bound: 2.3, atMost: true}}})
	return nil
}

// pushModules pushes the files of a turn, and returns the paths that a debugger requests.
func (s *stage) pushModules(ctx context.Context, turn int) (paths []string, err error) {
	dir := filepath.Join(s.cfg.dir, fmt.Sprint("module", turn))
	if err := makeDirs(dir); err != nil {
		return nil, err
	}
	for i := range moduleFiles {
		f, err := makeFile(filepath.Join(dir, fmt.Sprintf("module%d-%d.debug", turn, i)), smallSize<<(i%7), code(i))
		if err != nil {
			return nil, err
		}
		paths = append(paths, f.debuginfo())
	}
	return paths, s.node.push(ctx, dir)
}

// modulesTime returns the milliseconds that one connection needs for all paths.
func modulesTime(addr string, paths []string) (float64, error) {
	settle()
	c, err := dial(addr)
	if err != nil {
		return 0, err
	}
	defer c.conn.Close()
	begun := time.Now()
	for _, path := range paths {
		if _, err := c.get(path, "Accept-Encoding: gzip\r\n", http.StatusOK); err != nil {
			return 0, err
		}
	}
	return time.Since(begun).Seconds() * 1000, nil
}

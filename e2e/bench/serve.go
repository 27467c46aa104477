//go:build linux

package main

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"symkeep/internal/store/packing"
)

// pairsPerRound is more than one, because rates vary more than processor times do.
const pairsPerRound = 3

// A job is one kind of request.
type job struct {
	work  string
	load  load
	paths []string
	files []*file // by path, if the answers are unpacked
}

// serve compares the rates and CPU times of a node with nginx, which serves copies of the node's answers.
func serve(ctx context.Context, cfg config, t *table) error {
	src, root := filepath.Join(cfg.dir, "files"), filepath.Join(cfg.dir, "www")
	if err := makeDirs(src, root); err != nil {
		return err
	}
	jobs, large, err := makeJobs(src)
	if err != nil {
		return err
	}
	jobs = slices.DeleteFunc(jobs, func(j job) bool { return !strings.Contains(j.work, cfg.work) })
	withRanges := strings.Contains(rangesWork, cfg.work)
	if len(jobs) == 0 && !withRanges {
		return fmt.Errorf("no line contains %q: leave out -work to see all lines", cfg.work)
	}
	n, err := startNode(ctx, cfg, "node", "")
	if err != nil {
		return err
	}
	defer func() { n.stop() }() // smallRanges restarts it
	if err := n.push(ctx, src); err != nil {
		return err
	}
	nginx, err := startNginx(ctx, cfg.dir, root)
	if err != nil {
		return err
	}
	defer nginx.stop()
	servers := []*server{n.server(), nginx}
	for _, j := range jobs {
		if err := j.copyAnswers(ctx, n, root); err != nil {
			return err
		}
		settle()
		var cpu [2][]float64
		rates, err := inPairs(pairsPerRound*cfg.rounds, func(_, i int) (float64, error) {
			result, err := shoot(ctx, cfg.dir, servers[i], j.load, j.paths, cfg.shot)
			cpu[i] = append(cpu[i], result.cpu)
			return result.rate, err
		})
		if err != nil {
			return fmt.Errorf("%s: %w", j.work, err)
		}
		t.add(line{
			work:   fmt.Sprintf("%s, %d connections", j.work, j.load.conns),
			values: []value{{"symkeep", median(rates[0]), "requests/s"}, {"nginx", median(rates[1]), "requests/s"}},
			ratios: []ratio{{"the rate of nginx", rates[0], rates[1]}},
		})
		t.add(line{
			work:   j.work + ", CPU time",
			values: []value{{"symkeep", median(cpu[0]), "µs per request"}, {"nginx", median(cpu[1]), "µs per request"}},
			ratios: []ratio{{"nginx's requests per CPU second", cpu[1], cpu[0]}},
		})
	}
	if !withRanges {
		return nil
	}
	return smallRanges(ctx, cfg, t, n, large)
}

// makeJobs writes the files that the jobs request. It also returns the largest one.
func makeJobs(dir string) ([]job, *file, error) {
	small, noSmall := makeSmallFiles(dir)
	mid, noMid := makeFile(filepath.Join(dir, "mid.debug"), packing.MinZstdSize-1, code(100)) // the largest that has a CAB file
	large, noLarge := makeFile(filepath.Join(dir, "large.debug"), 50<<20, code(300))
	if err := errors.Join(noSmall, noMid, noLarge); err != nil {
		return nil, nil, err
	}
	return []job{
		{"miss", load{conns: 16, missed: true}, missingPaths(1024), nil},
		{"file of 16 KiB", load{conns: 16}, debuginfoPaths(small...), small},
		{"1 MiB as a cabinet", load{conns: 4}, []string{mid.cabinet()}, nil},
		{"1 MiB with gzip", load{conns: 4, gzip: true}, debuginfoPaths(mid), nil},
		{"unpacked file of 50 MiB, from the cache", load{conns: 4}, debuginfoPaths(large), []*file{large}},
	}, large, nil
}

func makeDirs(dirs ...string) error {
	for _, d := range dirs {
		if err := os.MkdirAll(d, 0o755); err != nil {
			return err
		}
	}
	return nil
}

// copyAnswers stores the answers of the node below root. It requests each path twice, so that the node caches the file.
func (j job) copyAnswers(ctx context.Context, n *node, root string) error {
	if j.load.missed {
		return nil
	}
	encoding := ""
	if j.load.gzip {
		encoding = "gzip"
	}
	for i, path := range j.paths {
		var body bytes.Buffer
		if err := errors.Join(fetch(ctx, n.url()+path, encoding, io.Discard), fetch(ctx, n.url()+path, encoding, &body)); err != nil {
			return err
		}
		if got := fmt.Sprintf("%x", sha256.Sum256(body.Bytes())); j.files != nil && got != j.files[i].sha256 {
			return fmt.Errorf("GET %s: bytes with SHA-256 %s, wanted %s", path, got, j.files[i].sha256)
		}
		to := filepath.Join(root, path)
		if err := errors.Join(makeDirs(filepath.Dir(to)), os.WriteFile(to, body.Bytes(), 0o644)); err != nil {
			return err
		}
	}
	return nil
}

// fetch copies the body of an answer, encoded as it came.
func fetch(ctx context.Context, url, encoding string, w io.Writer) error {
	req, err := http.NewRequestWithContext(ctx, "GET", url, nil)
	if err != nil {
		return err
	}
	if encoding == "" {
		encoding = "identity" // else the client asks for gzip and decodes it
	}
	req.Header.Set("Accept-Encoding", encoding)
	req.Header.Set("User-Agent", "symkeep") // unknown clients get no zstd
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("GET %s: %s", url, resp.Status)
	}
	_, err = io.Copy(w, resp.Body)
	return err
}

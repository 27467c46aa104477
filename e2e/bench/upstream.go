//go:build linux

package main

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"sync"
	"time"
)

const (
	turnsPerRound = 5   // the compared rates are close, so there are many short shots
	waiters       = 100 // clients that wait for the upstream while it hangs
)

// An upstreamStage is a node with own files, and an upstream with files of the same sizes. A single node is the home of all keys.
type upstreamStage struct {
	cfg    config
	node   *node
	origin *origin
	own    map[int64][]string // paths by the size of their files
	cached map[int64][]string
	missed []string // paths that the node remembers as misses of the upstream
	unseen []string // paths that nobody has requested yet
}

// Sizes of the files that are served.
const (
	smallSize = 16 << 10
	midSize   = 5 << 19 // packs to about 1 MiB
)

// upstream measures what an upstream server costs, and then `symkeep fetch`.
func upstream(ctx context.Context, cfg config, t *table) (err error) {
	s := &upstreamStage{cfg: cfg, origin: startOrigin(), own: map[int64][]string{}, cached: map[int64][]string{}}
	defer s.origin.Close()
	if s.node, err = startNode(ctx, cfg, "upstream", ""); err != nil {
		return err
	}
	defer s.node.stop()
	if err := s.build(ctx); err != nil {
		return err
	}
	settle()
	if err := s.compare(ctx, t); err != nil {
		return err
	}
	return fetchCommand(ctx, cfg, s.node, t)
}

// build makes the files, and requests each path, so that the node has fetched what it can.
func (s *upstreamStage) build(ctx context.Context) error {
	own, other := filepath.Join(s.cfg.dir, "upstream-own"), filepath.Join(s.cfg.dir, "upstream-other")
	if err := makeDirs(own, other); err != nil {
		return err
	}
	for i := range smallFiles + 1 {
		size := int64(smallSize)
		if i == smallFiles {
			size = midSize
		}
		ours, err := makeFile(filepath.Join(own, fmt.Sprintf("own%d.debug", i)), size, code(i))
		if err != nil {
			return err
		}
		theirs, err := makeFile(filepath.Join(other, fmt.Sprintf("other%d.debug", i)), size, code(i))
		if err != nil {
			return err
		}
		s.own[size], s.cached[size] = append(s.own[size], ours.debuginfo()), append(s.cached[size], theirs.debuginfo())
		s.origin.add(theirs)
	}
	if err := s.node.push(ctx, own); err != nil {
		return err
	}
	if err := s.node.command(ctx, "upstream", "add", "origin", s.origin.URL, "--protocol", "debuginfod", "--server", s.node.url()); err != nil {
		return err
	}
	var paths []string
	for i := range missing + waiters*turnsPerRound*s.cfg.rounds {
		id := sha256.Sum256(fmt.Append(nil, "nobody has ", i))
		paths = append(paths, fmt.Sprintf("/buildid/%x/debuginfo", id[:20]))
	}
	s.missed, s.unseen = paths[:missing], paths[missing:]
	c, err := dial(s.node.addr)
	if err != nil {
		return err
	}
	defer c.conn.Close()
	request := func(paths []string, status int) {
		for _, path := range paths {
			if err == nil {
				_, err = c.get(path, "", status)
			}
		}
	}
	for size := range s.own {
		request(s.own[size], http.StatusOK)
		request(s.cached[size], http.StatusOK)
	}
	request(s.missed, http.StatusNotFound)
	return err
}

// A trial is one load, with its rates.
type trial struct {
	load  load
	paths []string
	rates []float64
}

func (s *upstreamStage) compare(ctx context.Context, t *table) error {
	small, mid, miss := load{conns: 16}, load{conns: 4, gzip: true}, load{conns: 16, missed: true}
	ownSmall, cachedSmall := &trial{load: small, paths: s.own[smallSize]}, &trial{load: small, paths: s.cached[smallSize]}
	ownMid, cachedMid := &trial{load: mid, paths: s.own[midSize]}, &trial{load: mid, paths: s.cached[midSize]}
	misses := &trial{load: miss, paths: s.missed}
	hitsBeside, missesBeside := &trial{load: small, paths: s.own[smallSize]}, &trial{load: miss, paths: s.missed}
	for turn := range turnsPerRound * s.cfg.rounds {
		asked := s.origin.requests()
		if err := s.shoot(ctx, from(turn, []*trial{ownMid, cachedMid}), from(turn, []*trial{cachedSmall, ownSmall, misses})); err != nil {
			return err
		}
		if n := s.origin.requests() - asked; n > 0 {
			return fmt.Errorf("the upstream got %d requests for cached files or remembered misses, wanted none", n)
		}
		if err := s.whileHanging(ctx, func() error { return s.shoot(ctx, from(turn, []*trial{hitsBeside, missesBeside})) }); err != nil {
			return err
		}
	}
	add := func(work, name string, got *trial, baseName string, base *trial) {
		a, b := median(got.rates), median(base.rates)
		t.add(line{work: work, values: []value{{name, a, "requests/s"}, {baseName, b, "requests/s"}},
			checks: []check{{what: "x " + baseName, got: a / b, bound: 0.9}}})
	}
	add("cached file of an upstream, 16 KiB, 16 connections", "foreign", cachedSmall, "own", ownSmall)
	add("cached file of an upstream, 1 MiB gzip, 4 connections", "foreign", cachedMid, "own", ownMid)
	hangs := fmt.Sprintf(" while %d clients wait for an upstream that hangs", waiters)
	add("own hit, 16 KiB,"+hangs, "hanging", hitsBeside, "healthy", ownSmall)
	add("remembered miss"+hangs, "hanging", missesBeside, "healthy", misses)
	return nil
}

func (s *upstreamStage) shoot(ctx context.Context, lists ...[]*trial) error {
	for _, list := range lists {
		for _, t := range list {
			rate, err := shoot(ctx, s.cfg.dir, &server{name: "symkeep", addr: s.node.addr}, t.load, t.paths, max(time.Second, s.cfg.shot/turnsPerRound))
			if err != nil {
				return err
			}
			t.rates = append(t.rates, rate)
		}
	}
	return nil
}

// whileHanging calls measure while the upstream answers nothing, and clients wait for it.
func (s *upstreamStage) whileHanging(ctx context.Context, measure func() error) error {
	reached, release := s.origin.hang()
	errs := make([]error, waiters+1)
	var waiting sync.WaitGroup
	for i, path := range s.unseen[:waiters] {
		waiting.Go(func() {
			c, err := dial(s.node.addr)
			if errs[i] = err; err == nil {
				defer c.conn.Close()
				_, errs[i] = c.get(path, "", http.StatusNotFound)
			}
		})
	}
	s.unseen = s.unseen[waiters:]
	select {
	case <-reached:
		errs[waiters] = measure()
	case <-time.After(patience):
		errs[waiters] = errors.New("the node has not asked the upstream for unknown files")
	case <-ctx.Done():
		errs[waiters] = ctx.Err()
	}
	release()
	waiting.Wait()
	return errors.Join(errs...)
}

// An origin is an upstream with the protocol of debuginfod.
type origin struct {
	*httptest.Server

	mu    sync.Mutex
	files map[string]string // local paths by lookup path
	asked int
	wait  func() // before each answer
}

func startOrigin() *origin {
	o := &origin{files: map[string]string{}, wait: func() {}}
	o.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		o.mu.Lock()
		o.asked++
		local, wait := o.files[r.URL.Path], o.wait
		o.mu.Unlock()
		if wait(); local == "" {
			w.WriteHeader(http.StatusNotFound)
			return
		}
		http.ServeFile(w, r, local)
	}))
	return o
}

func (o *origin) add(f *file) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.files[f.debuginfo()] = f.path
}

func (o *origin) requests() int {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.asked
}

// hang delays all answers until the caller calls release. reached is closed when the first request waits.
func (o *origin) hang() (reached <-chan struct{}, release func()) {
	first, released := make(chan struct{}), make(chan struct{})
	signal := sync.OnceFunc(func() { close(first) })
	o.mu.Lock()
	defer o.mu.Unlock()
	o.wait = func() {
		signal()
		<-released
	}
	return first, func() { close(released) }
}

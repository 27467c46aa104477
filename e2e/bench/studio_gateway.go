//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sync/errgroup"

	"symkeep/internal/sys/sleep"
)

// A gatewayStage has a large debug file on one node. Clients download it with zstd from a second node, the gateway, which has no
// replica.
type gatewayStage struct {
	cfg             config
	table           *table
	file            *file
	packedSize      int64
	holder, gateway *node
	link            *link // from the gateway to the holder
}

var acceptZstd = []string{"--header", "Accept-Encoding: zstd"}

func gatewayDownloads(ctx context.Context, cfg config, t *table) (err error) {
	s := &gatewayStage{cfg: cfg, table: t, link: &link{roundTrip: 40 * time.Millisecond}}
	s.link.near.Store(true)
	if s.file, err = makeFile(filepath.Join(cfg.dir, "large.debug"), studioDebugSize*int64(cfg.scale)/100, code(1)); err != nil {
		return err
	}
	if s.holder, err = newNode(cfg, "holder", "", "--replicas", "1"); err != nil {
		return err
	}
	defer func() { s.holder.stop() }()
	if s.gateway, err = newNode(cfg, "gateway", s.holder.gossip); err != nil {
		return err
	}
	defer func() { s.gateway.stop() }()
	return s.link.during(s.holder.peer, func(url string) error {
		if err := s.start(ctx, strings.TrimPrefix(url, "http://")); err != nil {
			return err
		}
		for _, cache := range []struct {
			name  string
			bytes int64
		}{{"with room in its cache", 4 * s.packedSize}, {"without room", s.packedSize / 2}} {
			if err := errors.Join(s.copiesFetched(ctx, cache.name, cache.bytes), s.slowClients(ctx, cache.name, cache.bytes)); err != nil {
				return err
			}
		}
		if err := s.farReplica(ctx); err != nil {
			return err
		}
		if s.gateway.holds(s.file) {
			return errors.New("the gateway has received a replica, so the figures are meaningless")
		}
		return nil
	})
}

// start lets the gateway join after the push, and pauses repair so that the replica stays where it is.
func (s *gatewayStage) start(ctx context.Context, linkAddr string) error {
	port := func(addr string) string {
		_, port, _ := net.SplitHostPort(addr)
		return port
	}
	ports := strings.Join([]string{port(s.holder.addr), port(linkAddr), port(s.holder.gossip)}, ",")
	s.holder.flags = append(s.holder.flags, "--advertise", "127.0.0.1:"+ports)
	if err := s.holder.start(ctx); err != nil {
		return err
	}
	if err := s.holder.push(ctx, s.file.path); err != nil {
		return err
	}
	packed, err := os.Stat(s.holder.blobPath(s.file))
	if err != nil {
		return err
	}
	s.packedSize = packed.Size()
	if err := s.holder.command(ctx, "cluster", "repl", "pause", "--server", s.holder.url()); err != nil {
		return err
	}
	if err := s.gateway.start(ctx); err != nil {
		return err
	}
	if err := checkDownload(ctx, s.url(), s.file, "--compressed"); err != nil {
		return err
	}
	return cluster{s.holder, s.gateway}.awaitQuiet(true)
}

func (s *gatewayStage) url() string { return s.gateway.url() + s.file.debuginfo() }

func (s *gatewayStage) copiesFetched(ctx context.Context, name string, cache int64) error {
	if err := s.gateway.restartWithCache(ctx, cache); err != nil {
		return err
	}
	holder, err := procfs.NewProc(s.holder.cmd.Process.Pid)
	if err != nil {
		return err
	}
	before, beforeErr := holder.IO()
	seconds, err := crowd{clients: 40, flags: acceptZstd}.download(ctx, s.url())
	after, afterErr := holder.IO()
	if err := errors.Join(err, beforeErr, afterErr); err != nil {
		return err
	}
	s.table.add(line{
		work:   fmt.Sprintf("40 zstd clients of a debug file of %d MB, through a node without a replica, %s", s.file.size/1e6, name),
		values: []value{{"symkeep", seconds, "s"}},
		checks: atMost("copies fetched", float64(after.WChar-before.WChar)/float64(s.packedSize), 1.5),
	})
	return nil
}

// slowClients starts 150 clients within 15 seconds, which read 1 to 10 MB/s, so that they spread over the file.
func (s *gatewayStage) slowClients(ctx context.Context, name string, cache int64) error {
	if err := s.gateway.restartWithCache(ctx, cache); err != nil {
		return err
	}
	running, stop := context.WithTimeout(ctx, time.Minute)
	defer stop()
	var clients errgroup.Group
	for i := range 150 {
		clients.Go(func() error {
			sleep.For(running, time.Duration(i)*100*time.Millisecond)
			err := fetch(running, s.url(), "zstd", slowWriter{running, (1 + i%10) * 1e6})
			if running.Err() != nil {
				return ctx.Err()
			}
			return err
		})
	}
	if err := clients.Wait(); err != nil {
		return err
	}
	gateway, err := procfs.NewProc(s.gateway.cmd.Process.Pid)
	if err != nil {
		return err
	}
	status, err := gateway.NewStatus()
	if err != nil {
		return err
	}
	s.table.add(line{
		work:   "150 slow zstd clients of that node, " + name,
		checks: atMost("MiB of peak memory", float64(status.VmHWM)/(1<<20), 450),
	})
	return nil
}

// A slowWriter discards bytes at a limited rate.
type slowWriter struct {
	ctx  context.Context
	rate int // bytes per second
}

// Write implements io.Writer.
func (w slowWriter) Write(p []byte) (int, error) {
	sleep.For(w.ctx, time.Duration(len(p))*time.Second/time.Duration(w.rate))
	return len(p), nil
}

func (s *gatewayStage) farReplica(ctx context.Context) error {
	s.link.near.Store(false)
	var rates []float64
	for range s.cfg.rounds {
		if err := s.gateway.restartWithCache(ctx, 4*s.packedSize); err != nil {
			return err
		}
		seconds, err := crowd{clients: 1, flags: acceptZstd}.download(ctx, s.url())
		if err != nil {
			return err
		}
		rates = append(rates, float64(s.packedSize)/1e6/seconds)
	}
	s.table.add(line{
		work:   "zstd download through that node, 40 ms from the replica (target 100 MB/s)",
		values: []value{{"symkeep", median(rates), "MB/s"}},
	})
	return nil
}

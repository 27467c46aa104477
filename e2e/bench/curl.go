//go:build linux

package main

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"os/exec"
	"strings"
	"time"
)

// downloadTimes has the milliseconds of each run.
type downloadTimes struct{ elapsed, client, server []float64 }

func (d downloadTimes) values(who string) []value {
	return []value{{who, median(d.elapsed), "ms"}, {"", median(d.server), "ms of CPU time in the server"}, {"", median(d.client), "ms of CPU time in the client"}}
}

// add runs a download from s, which returns its duration and the client's CPU time, and adds the result.
func (d *downloadTimes) add(s *server, run func() (elapsed, client time.Duration, err error)) error {
	settle()
	before, err := s.cpuSeconds()
	if err != nil {
		return err
	}
	elapsed, client, err := run()
	if err != nil {
		return err
	}
	if err := s.awaitIdle(); err != nil {
		return err
	}
	after, err := s.cpuSeconds()
	d.elapsed = append(d.elapsed, 1000*elapsed.Seconds())
	d.client = append(d.client, 1000*client.Seconds())
	d.server = append(d.server, 1000*(after-before))
	return err
}

// A download is a list of files that curl requests in sequence, over one connection.
type download struct {
	paths []string
	size  int
	sum   []byte   // SHA-256 of all files in order
	flags []string // for curl
}

// with returns the download with more flags.
func (d download) with(flags ...string) download {
	d.flags = append(flags, d.flags...)
	return d
}

// verify downloads the files from the server at url, and fails unless they have the right content.
func (d download) verify(ctx context.Context, url string) error {
	sum := sha256.New()
	if _, err := d.curl(ctx, url, sum); err != nil {
		return err
	}
	if !bytes.Equal(sum.Sum(nil), d.sum) {
		return fmt.Errorf("the downloads from %s differ from the files", url)
	}
	return nil
}

// time downloads the files from s, which has the URL url, and adds the result to times.
func (d download) time(ctx context.Context, s *server, url string, times *downloadTimes) error {
	return times.add(s, func() (elapsed, client time.Duration, err error) {
		started := time.Now()
		client, err = d.curl(ctx, url, nil)
		return time.Since(started), client, err
	})
}

// curl writes the files to out unless that is nil, and returns the CPU time of curl.
func (d download) curl(ctx context.Context, url string, out io.Writer) (time.Duration, error) {
	curl := exec.CommandContext(ctx, "curl", "--disable", "--silent", "--show-error", "--fail", "--fail-early", "--noproxy", "*",
		"--write-out", "%{stderr}%{num_connects}")
	curl.Args = append(curl.Args, d.flags...)
	for _, path := range d.paths {
		curl.Args = append(curl.Args, url+path)
	}
	var connects strings.Builder
	curl.Stdout, curl.Stderr = out, &connects
	if err := curl.Run(); err != nil {
		return 0, fmt.Errorf("curl: %w: %s", err, connects.String())
	}
	if strings.TrimRight(connects.String(), "0") != "1" {
		return 0, fmt.Errorf("curl did not reuse its connection to %s", url)
	}
	return curl.ProcessState.UserTime() + curl.ProcessState.SystemTime(), nil
}

//go:build linux

package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"
)

// downloadByLibrary is a program in Python that downloads the debug files with the build IDs in its arguments. Like gdb, it uses one
// client of libdebuginfod. It prints the elapsed and the CPU seconds, without those for its own start.
const downloadByLibrary = `import ctypes, os, sys, time
lib = ctypes.CDLL("libdebuginfod.so.1")
lib.debuginfod_begin.restype = ctypes.c_void_p
client = ctypes.c_void_p(lib.debuginfod_begin())
began, cpu = time.monotonic(), time.process_time()
for build_id in sys.argv[1:]:
    fd = lib.debuginfod_find_debuginfo(client, build_id.encode(), 0, None)
    if fd < 0:
        sys.exit(build_id + ": " + os.strerror(-fd))
    os.close(fd)
print(time.monotonic() - began, time.process_time() - cpu)`

// A libraryDownload is a list of files that libdebuginfod requests in sequence.
type libraryDownload struct {
	files []*file
	cache string // a directory that is emptied for each download
}

// time downloads the files from s, which has the URL url, verifies them, and adds the result to times.
func (d libraryDownload) time(ctx context.Context, s *server, url string, times *downloadTimes) error {
	if err := os.RemoveAll(d.cache); err != nil {
		return err
	}
	cmd := debuginfodClient(ctx, url, d.cache, "python3", "-c", downloadByLibrary)
	for _, f := range d.files {
		cmd.Args = append(cmd.Args, f.buildID)
	}
	err := times.add(s, func() (elapsed, client time.Duration, _ error) {
		out, err := cmd.CombinedOutput()
		if err != nil {
			return 0, 0, fmt.Errorf("libdebuginfod: %w: %s", err, out)
		}
		var wall, cpu float64
		_, err = fmt.Sscan(string(out), &wall, &cpu)
		return time.Duration(wall * 1e9), time.Duration(cpu * 1e9), err
	})
	if err != nil {
		return err
	}
	return d.verify(url)
}

// verify fails unless the cache has the right content for each file.
func (d libraryDownload) verify(url string) error {
	for _, f := range d.files {
		want, err := os.ReadFile(f.path)
		if err != nil {
			return err
		}
		if got, _ := os.ReadFile(filepath.Join(d.cache, f.buildID, "debuginfo")); !bytes.Equal(got, want) {
			return fmt.Errorf("the download of %s from %s differs from the file", f.buildID, url)
		}
	}
	return nil
}

// debuginfodClient returns a command that asks only the server at url, and stores its downloads in cache.
func debuginfodClient(ctx context.Context, url, cache, name string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Env = append(os.Environ(), "DEBUGINFOD_URLS="+url, "DEBUGINFOD_CACHE_PATH="+cache, "no_proxy=*")
	return cmd
}

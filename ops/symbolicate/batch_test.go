package symbolicate

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/crash/dumps"
	"symkeep/internal/testenv/memnet"
	"symkeep/ops"
)

// A distantRun is the result of runDistant.
type distantRun struct {
	groups             api.CrashGroups
	err                error
	trips, connections int
}

// runDistant groups the crashes in 100 files, of which file N has the offset N. Each request takes about a second of virtual time, and
// later files are answered first. status selects the HTTP status for a file.
func runDistant(t *testing.T, status func(file int) int) (run distantRun) {
	dir := t.TempDir()
	for i := range 100 {
		text := fmt.Sprintf("app.dll+0x%x\n", i)
		if i%10 == 5 {
			text = "no stack trace\n"
		}
		if err := os.WriteFile(filepath.Join(dir, fmt.Sprintf("%02d.dmp", i)), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	var connections atomic.Int32
	server := &http.Server{
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			var crash api.Crash
			json.NewDecoder(r.Body).Decode(&crash)
			file := int(crash.Threads[0].Frames[0].Offset)
			time.Sleep(time.Second + time.Duration(100-file)*time.Microsecond)
			w.WriteHeader(status(file))
			json.NewEncoder(w).Encode(api.Stacks{Threads: []api.Stack{{Frames: []api.Frame{{Place: api.Place{Function: "f"}}}}}})
		}),
		ConnState: func(_ net.Conn, state http.ConnState) {
			if state == http.StateNew {
				connections.Add(1)
			}
		},
	}
	network := new(memnet.Network)
	ln, err := network.Listen("tcp", "127.0.0.1:80")
	if err != nil {
		t.Fatal(err)
	}
	go server.Serve(ln)
	defer server.Close()
	c, err := api.NewClient("http://127.0.0.1:80")
	if err != nil {
		t.Fatal(err)
	}
	c.UseDialer(network.DialContext)

	var out, notices strings.Builder
	o := &options{env: ops.Env{Stdout: &out, Stderr: &notices}, sysroot: new(dumps.Sysroot), json: true}
	o.useClient(c)
	start := time.Now()
	run.err = o.runArguments(t.Context(), []string{dir})
	run.trips, run.connections = int(time.Since(start)/time.Second), int(connections.Load())
	json.Unmarshal([]byte(out.String()), &run.groups)
	return run
}

func TestRoundTrips(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		run := runDistant(t, func(file int) int {
			if file%10 == 3 {
				return http.StatusBadRequest
			}
			return http.StatusOK
		})
		if run.trips > 5 || run.connections > windowRequests {
			t.Errorf("%d round trips over %d connections, want at most 5 over %d", run.trips, run.connections, windowRequests)
		}
		if len(run.groups.Groups) != 1 || run.groups.Crashes != 80 || len(run.groups.Failed) != 20 {
			t.Fatalf("result = %+v, %v, want 80 crashes in one group, and 20 failures", run.groups, run.err)
		}
		group := run.groups.Groups[0]
		if filepath.Base(group.Example.File) != "00.dmp" {
			t.Errorf("the example is %s, want the first file", group.Example.File)
		}
		if !slices.IsSortedFunc(group.Crashes, func(a, b api.GroupedCrash) int { return strings.Compare(a.File, b.File) }) {
			t.Errorf("the crashes are out of order: %+v", group.Crashes)
		}
		if !slices.IsSortedFunc(run.groups.Failed, func(a, b api.UnreadFile) int { return strings.Compare(a.File, b.File) }) {
			t.Errorf("the failures are out of order: %+v", run.groups.Failed)
		}
	})
}

// TestStopInWindow expects that only the files before a fatal error count, although later ones were answered.
func TestStopInWindow(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		run := runDistant(t, func(file int) int {
			if file == 42 {
				return http.StatusUnauthorized
			}
			return http.StatusOK
		})
		if run.err == nil || !strings.Contains(run.err.Error(), "stopped after 42 files") {
			t.Errorf("error = %v, want a stop after 42 files", run.err)
		}
	})
}

func TestWindowLimitsMemory(t *testing.T) {
	var w window
	recorded := 0
	for i, tt := range []struct{ bytes, wantRecorded int }{{1, 1}, {1, 1}, {windowBytes / 2, 1}, {windowBytes / 2, 3}, {windowBytes, 5}} {
		err := w.add(tt.bytes, func() {}, func() error { recorded++; return nil })
		if err != nil || recorded != tt.wantRecorded {
			t.Errorf("after request %d, %d are recorded, %v; want %d", i, recorded, err, tt.wantRecorded)
		}
	}
}

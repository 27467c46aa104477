//go:build linux

package syncpoints_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"symkeep/internal/testenv/freeport"
	"symkeep/internal/testenv/syncfault"
)

const (
	hangLimit   = 4 * time.Minute // only detects a hang; Raft waits up to two minutes before a snapshot
	maxAttempts = 3               // of a command, and starts of a node that exits by itself
)

// A trial runs one operation with at most one fault, in a directory of its own.
type trial struct {
	t        *testing.T
	dir      string
	injector *injector
	modules  int // files in each package, if more than two

	nodes     []*node
	clusterID string   // the first that any node has reported
	served    []symbol // of acknowledged packages
	purged    []symbol
}

func newTrial(t *testing.T, target point, f fault) *trial {
	dir, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	return &trial{t: t, dir: dir, injector: &injector{root: dir, target: target, fault: f}}
}

// A process is a running or finished program.
type process struct {
	cmd    *exec.Cmd
	output bytes.Buffer // read it only after ended is closed
	ended  chan struct{}
}

// start runs symkeep in the directory of the trial. The injector sees the syncs of a victim.
func (tr *trial) start(isVictim bool, args ...string) *process {
	tr.t.Helper()
	p := &process{cmd: exec.Command(binary, args...), ended: make(chan struct{})}
	p.cmd.Dir, p.cmd.Env = tr.dir, append(os.Environ(), "SYMKEEP_CONFIG_DIR="+filepath.Join(tr.dir, "config"))
	p.cmd.Stdout, p.cmd.Stderr, p.cmd.WaitDelay = &p.output, &p.output, time.Second
	p.cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	var err error
	if isVictim {
		syncfault.Run(tr.t, tr.injector.decide, func() { err = p.cmd.Start() })
	} else {
		err = p.startOnOwnThread()
	}
	if err != nil {
		tr.t.Fatal(err)
	}
	go func() {
		p.cmd.Wait()
		close(p.ended)
	}()
	tr.t.Cleanup(func() {
		p.end(syscall.SIGKILL)
		if tr.t.Failed() && (args[0] == "node" || !p.cmd.ProcessState.Success()) {
			tr.t.Logf("symkeep %s: %v\n%s", strings.Join(args, " "), p.cmd.ProcessState, p.tail())
		}
	})
	return p
}

// startOnOwnThread reserves a thread until the process ends. Otherwise syncfault.Run could take that thread and end it, which would
// send the process its Pdeathsig.
func (p *process) startOnOwnThread() error {
	started := make(chan error)
	go func() {
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		err := p.cmd.Start()
		started <- err
		if err == nil {
			<-p.ended
		}
	}()
	return <-started
}

func (p *process) hasEnded() bool {
	select {
	case <-p.ended:
		return true
	default:
		return false
	}
}

func (p *process) end(signal syscall.Signal) {
	p.cmd.Process.Signal(signal)
	<-p.ended
}

func (p *process) tail() []byte { return p.output.Bytes()[max(0, p.output.Len()-2000):] }

// await restarts the nodes that have exited, until check returns nil.
func (tr *trial) await(check func() error) {
	tr.t.Helper()
	for began := time.Now(); ; time.Sleep(pollInterval(time.Since(began))) {
		for _, n := range tr.nodes {
			n.supervise()
		}
		err := check()
		if err == nil {
			return
		}
		if time.Since(began) > *patience {
			tr.t.Fatalf("after %s: %v", *patience, err)
		}
	}
}

// pollInterval grows with a wait, so that waiting trials leave the CPUs to the others.
func pollInterval(waited time.Duration) time.Duration {
	return min(max(waited/10, 50*time.Millisecond), 500*time.Millisecond)
}

// run repeats a command until it succeeds.
func (tr *trial) run(isVictim bool, args ...string) {
	tr.t.Helper()
	for range maxAttempts {
		if tr.runOnce(isVictim, args...) {
			return
		}
		tr.awaitReady()
	}
	tr.t.Fatalf("symkeep %s has failed %d times", strings.Join(args, " "), maxAttempts)
}

func (tr *trial) runOnce(isVictim bool, args ...string) (succeeded bool) {
	tr.t.Helper()
	p := tr.start(isVictim, args...)
	tr.await(func() error {
		if !p.hasEnded() {
			return fmt.Errorf("symkeep %s is still running", strings.Join(args, " "))
		}
		return nil
	})
	if bytes.Contains(p.output.Bytes(), []byte("\ngoroutine ")) {
		tr.t.Errorf("symkeep %s has panicked:\n%s", strings.Join(args, " "), &p.output)
	}
	return p.cmd.ProcessState.Success()
}

// mustRun runs a command that has to succeed at once.
func (tr *trial) mustRun(args ...string) {
	tr.t.Helper()
	if !tr.runOnce(false, args...) {
		tr.t.Fatalf("symkeep %s has failed", strings.Join(args, " "))
	}
}

// A node is a server that the trial keeps running. Its name is also its data directory.
type node struct {
	trial    *trial
	name     string
	isVictim bool
	addrs    addrs
	flags    []string

	process *process // nil while the node is meant to be stopped
	exits   int
}

type addrs struct{ http, peer, gossip string }

// spareAddrs are from trials that have ended, because freeport never releases a port.
var spareAddrs struct {
	sync.Mutex
	list []addrs
}

func reserveAddrs(t *testing.T) (a addrs) {
	t.Cleanup(func() {
		spareAddrs.Lock()
		defer spareAddrs.Unlock()
		spareAddrs.list = append(spareAddrs.list, a)
	})
	spareAddrs.Lock()
	defer spareAddrs.Unlock()
	if len(spareAddrs.list) > 0 {
		a, spareAddrs.list = spareAddrs.list[0], spareAddrs.list[1:]
		return a
	}
	return addrs{"127.0.0.1:" + freeport.Port(t), "127.0.0.1:" + freeport.Port(t), "127.0.0.1:" + freeport.Port(t)}
}

// addNode prepares a node. Call start.
func (tr *trial) addNode(name string) *node {
	n := &node{trial: tr, name: name, addrs: reserveAddrs(tr.t)}
	tr.nodes = append(tr.nodes, n)
	return n
}

func (tr *trial) addVictim(name string) *node {
	n := tr.addNode(name)
	n.isVictim = true
	return n
}

func (n *node) url() string { return "http://" + n.addrs.http }

func (n *node) path(parts ...string) string {
	return filepath.Join(append([]string{n.trial.dir, n.name}, parts...)...)
}

func (n *node) start() *node {
	args := []string{"node", "--name", n.name, "--data-dir", n.name, "--http-addr", n.addrs.http, "--peer-addr", n.addrs.peer, "--gossip-addr", n.addrs.gossip}
	n.process = n.trial.start(n.isVictim, append(args, n.flags...)...)
	return n
}

func (n *node) stop() {
	if n.process != nil {
		n.process.end(syscall.SIGTERM)
		n.process = nil
	}
}

func (n *node) supervise() {
	if n.process == nil || !n.process.hasEnded() {
		return
	}
	if bytes.Contains(n.process.output.Bytes(), []byte("\ngoroutine ")) {
		n.trial.t.Errorf("node %s has panicked:\n%s", n.name, &n.process.output)
	}
	if n.exits++; n.exits == maxAttempts {
		n.trial.t.Fatalf("node %s has exited %d times", n.name, n.exits)
	}
	n.start()
}

var client = &http.Client{Timeout: hangLimit, Transport: &http.Transport{DisableKeepAlives: true}}

// get returns the body of a response, or an error if it has another status.
func (n *node) get(path string, wantStatus int) ([]byte, error) {
	resp, err := client.Get(n.url() + path)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if resp.StatusCode != wantStatus {
		return nil, &statusError{resp.StatusCode, fmt.Sprintf("node %s: GET %s = %d %.300q, want %d", n.name, path, resp.StatusCode, body, wantStatus)}
	}
	return body, err
}

type statusError struct {
	status int
	text   string
}

func (e *statusError) Error() string { return e.text }

func isNotFound(err error) bool {
	e, ok := errors.AsType[*statusError](err)
	return ok && e.status == http.StatusNotFound
}

// awaitReady waits until all running nodes accept pushes, and checks that they are in the cluster that the trial has seen first.
func (tr *trial) awaitReady() {
	tr.t.Helper()
	for _, n := range tr.nodes {
		if n.process == nil {
			continue
		}
		tr.await(func() error {
			_, err := n.get("/readyz?for=ingest", http.StatusOK)
			return err
		})
		id, err := os.ReadFile(n.path("cluster-id"))
		if tr.clusterID == "" {
			tr.clusterID = string(id)
		}
		if err != nil || string(id) != tr.clusterID {
			tr.t.Fatalf("node %s is in cluster %q (%v), want %q", n.name, id, err, tr.clusterID)
		}
	}
}

// stopCluster stops and forgets all nodes, so that the trial can continue with a restored cluster.
func (tr *trial) stopCluster() (stopped []*node) {
	for _, n := range tr.nodes {
		n.stop()
	}
	stopped, tr.nodes, tr.clusterID = tr.nodes, nil, ""
	return stopped
}

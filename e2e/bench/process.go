//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"

	"symkeep/internal/sys/sleep"
)

// patience is how long a server may take to come up, and to stop.
const patience = 30 * time.Second

// A process is one server that this program started.
type process struct {
	name string
	log  string
	cmd  *exec.Cmd
	done chan struct{} // closed when it has ended
}

// start runs a command whose output goes to a file in dir.
func start(dir string, cmd *exec.Cmd) (*process, error) {
	name := filepath.Base(cmd.Path)
	p := &process{name: name, log: filepath.Join(dir, name+".log"), cmd: cmd, done: make(chan struct{})}
	f, err := os.Create(p.log)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	p.cmd.Stdout, p.cmd.Stderr = f, f
	p.cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGTERM}
	if err := p.cmd.Start(); err != nil {
		return nil, err
	}
	go func() {
		_ = p.cmd.Wait() // how it ended matters only to await, which looks at the log
		close(p.done)
	}()
	return p, nil
}

// await asks a URL until it answers as it should. A process that does not is stopped: it would
// disturb what is measured next.
func (p *process) await(ctx context.Context, url string, ready func(*http.Response) bool) error {
	return p.awaitFor(ctx, patience, url, ready)
}

func (p *process) awaitFor(ctx context.Context, timeout time.Duration, url string, ready func(*http.Response) bool) (err error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	defer func() {
		if err != nil {
			p.stop()
		}
	}()
	for {
		req, err := http.NewRequestWithContext(ctx, "GET", url, nil)
		if err != nil {
			return err
		}
		resp, err := http.DefaultClient.Do(req)
		if err == nil {
			ok := ready(resp)
			resp.Body.Close()
			if ok {
				return nil
			}
		}
		select {
		case <-p.done:
			log, _ := os.ReadFile(p.log)
			return fmt.Errorf("%s ended: %v: %s", p.name, p.cmd.ProcessState, log[max(0, len(log)-1000):])
		case <-ctx.Done():
			return fmt.Errorf("%s does not answer at %s: %w", p.name, url, ctx.Err())
		case <-time.After(5 * time.Millisecond):
		}
	}
}

func isOK(r *http.Response) bool { return r.StatusCode == http.StatusOK }

// wait returns an error unless the process exits successfully.
func (p *process) wait() error {
	<-p.done
	if p.cmd.ProcessState.Success() {
		return nil
	}
	log, _ := os.ReadFile(p.log)
	return fmt.Errorf("%s: %v: %s", p.cmd, p.cmd.ProcessState, log[max(0, len(log)-1000):])
}

// stop ends the process and waits for it. It may be called again.
func (p *process) stop() {
	if p == nil {
		return
	}
	_ = p.cmd.Process.Signal(syscall.SIGTERM) // it may have ended
	select {
	case <-p.done:
	case <-time.After(patience):
		_ = p.cmd.Process.Kill()
		<-p.done
	}
}

// anonymous returns the anonymous resident memory of a process in bytes: what is mapped
// from files belongs to the system, which takes it back when it likes.
func (p *process) anonymous() (int64, error) {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.cmd.Process.Pid))
	if err != nil {
		return 0, err
	}
	for l := range strings.Lines(string(b)) {
		if v, ok := strings.CutPrefix(l, "RssAnon:"); ok {
			kb, err := strconv.ParseInt(strings.TrimSuffix(strings.TrimSpace(v), " kB"), 10, 64)
			return kb << 10, err
		}
	}
	return 0, errors.New("no RssAnon in /proc/PID/status")
}

// busyDuring returns the seconds of processor time that the process and its children have used during work.
func (p *process) busyDuring(work func() error) (float64, error) {
	before, err := p.busy()
	if err != nil {
		return 0, err
	}
	if err := work(); err != nil {
		return 0, err
	}
	after, err := p.busy()
	return after - before, err
}

// busy returns the seconds of processor time of the process, and of its children that have ended.
func (p *process) busy() (float64, error) {
	const ticksPerSecond = 100 // USER_HZ
	proc, err := procfs.NewProc(p.cmd.Process.Pid)
	if err != nil {
		return 0, err
	}
	own, err := cpuClock(proc.PID)
	if err != nil {
		return 0, fmt.Errorf("processor time of %s: %w", p.name, err)
	}
	s, err := proc.Stat()
	return own + float64(s.CUTime+s.CSTime)/ticksPerSecond, err
}

// cpuClock returns the CPU time of one process in seconds. Ticks are too coarse for short steps, so it reads the clock that
// clock_getcpuclockid(3) returns.
func cpuClock(pid int) (float64, error) {
	var own unix.Timespec
	err := unix.ClockGettime(int32(^pid<<3|2), &own)
	return time.Duration(own.Nano()).Seconds(), err
}

// awaitIdle waits until the process has no child and uses less than a tenth of a processor, but for at most a second.
func (p *process) awaitIdle() error {
	const window = 10 * time.Millisecond
	for range time.Second / window {
		busy, err := p.busyDuring(func() error {
			time.Sleep(window)
			return nil
		})
		if err != nil || busy < window.Seconds()/10 && len(p.children()) == 0 {
			return err
		}
	}
	return nil
}

func (p *process) children() procfs.Procs {
	all, _ := procfs.AllProcs() // busy reports it if /proc is unreadable
	return slices.DeleteFunc(all, func(proc procfs.Proc) bool {
		stat, _ := proc.Stat() // zero if the process has ended
		return stat.PPID != p.cmd.Process.Pid
	})
}

// watchChildren samples the children of the process. stop returns the highest resident memory of one of them, in bytes.
func (p *process) watchChildren() (stop func() uint64) {
	ctx, cancel := context.WithCancel(context.Background())
	result := make(chan uint64)
	go func() {
		var peak uint64
		for sleep.For(ctx, 20*time.Millisecond) {
			for _, child := range p.children() {
				status, _ := child.NewStatus() // zero if the child has ended
				peak = max(peak, status.VmHWM)
			}
		}
		result <- peak
	}()
	return func() uint64 {
		cancel()
		return <-result
	}
}

// settle finishes the work that earlier steps have left. Linux would otherwise write their files to the disk 30 s later, and delay
// whichever server is measured then. A node needs up to a second to check new files in its cache.
func settle() {
	syscall.Sync()
	time.Sleep(time.Second)
}

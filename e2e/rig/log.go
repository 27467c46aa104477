//go:build linux

package rig

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// follow writes what a node logs to its file until the node has ended, as a log
// collector does: nodes log to a pipe.
func (p *process) follow(log *os.File) {
	ended := make(chan struct{})
	go func() {
		_ = p.cmd.Wait()                                       // how it ended is in ProcessState
		_ = p.log.SetReadDeadline(time.Now().Add(time.Second)) // another process may hold the pipe
		close(ended)
	}()
	for reading := true; reading; {
		_, err := io.Copy(log, p.log)
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			break
		}
		select {
		case <-ended:
			_, _ = io.Copy(log, p.log) // what it wrote while nobody read
			reading = false
		case <-time.After(10 * time.Millisecond): // until ReadLog; nothing to wait on
		}
	}
	<-ended
	_ = errors.Join(p.log.Close(), log.Close())
	close(p.done)
}

// StallLog has nobody read the log of the running node until ReadLog, or until the
// node has ended. The pipe is full at once: empty lines in the log are from that.
func (h *Host) StallLog() error {
	if !h.Running() {
		return fmt.Errorf("stall the log of %s: it does not run", h.Name)
	}
	p := h.process()
	if err := p.log.SetReadDeadline(time.Unix(1, 0)); err != nil {
		return err
	}
	// Opened once more, since writes to the node's own end wait.
	pipe, err := unix.Open(fmt.Sprintf("/proc/%d/fd/2", p.cmd.Process.Pid), unix.O_WRONLY|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return fmt.Errorf("log pipe of %s: %w", h.Name, err)
	}
	defer unix.Close(pipe)
	_, _ = unix.FcntlInt(uintptr(pipe), unix.F_SETPIPE_SZ, 4096) // for few empty lines; it fails if more is in the pipe
	for lines := bytes.Repeat([]byte("\n"), 1<<16); err == nil; {
		_, err = unix.Write(pipe, lines)
	}
	if !errors.Is(err, unix.EAGAIN) {
		return fmt.Errorf("fill the log pipe of %s: %w", h.Name, err)
	}
	return nil
}

// ReadLog ends StallLog.
func (h *Host) ReadLog() error {
	if !h.Running() {
		return nil
	}
	err := h.process().log.SetReadDeadline(time.Time{})
	if errors.Is(err, os.ErrClosed) {
		return nil // it has just ended
	}
	return err
}

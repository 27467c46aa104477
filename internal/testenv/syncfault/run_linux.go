package syncfault

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"sync"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Run calls f on a thread whose syncs policy decides. That includes the processes that f starts, until the test ends, but not
// other goroutines. f must not call t.Fatal.
func Run(t testing.TB, policy Policy, f func()) {
	t.Helper()
	ended, result := make(chan struct{}), make(chan error)
	var running sync.WaitGroup
	t.Cleanup(func() {
		close(ended)
		running.Wait()
	})
	running.Go(func() {
		runtime.LockOSThread() // never unlocked, so the thread and its filter end with this goroutine
		listener, err := installFilter()
		if err != nil {
			result <- err
			return
		}
		running.Go(func() { serve(listener, policy, ended) })
		f()
		result <- nil
		<-ended // the end of the thread would send children their Pdeathsig
	})
	if err := <-result; err != nil {
		t.Skipf("failing syncs need Linux 5.19 and permission to use seccomp notifications: %v", err)
	}
}

// installFilter diverts the syncs of the calling thread to the file descriptor that it returns.
func installFilter() (listener int, err error) {
	const jumpIfEqual = unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K
	code := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}, // the number of the system call
		{Code: jumpIfEqual, K: unix.SYS_FSYNC, Jt: 3},
		{Code: jumpIfEqual, K: unix.SYS_FDATASYNC, Jt: 2},
		{Code: jumpIfEqual, K: unix.SYS_SYNCFS, Jt: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_USER_NOTIF},
	}
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return 0, err
	}
	// Without the second flag, the signals of Go's scheduler would restart a call, and the policy would see it twice.
	const flags = unix.SECCOMP_FILTER_FLAG_NEW_LISTENER | unix.SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV
	program := unix.SockFprog{Len: uint16(len(code)), Filter: &code[0]}
	fd, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, flags, uintptr(unsafe.Pointer(&program)))
	if errno != 0 {
		return 0, errno
	}
	return int(fd), nil
}

// notification is struct seccomp_notif.
type notification struct {
	id     uint64
	thread uint32
	_      [20]byte
	args   [6]uint64
}

// response is struct seccomp_notif_resp.
type response struct {
	id    uint64
	_     int64
	errno int32 // negated
	flags uint32
}

// serve responds to the calls until ended is closed.
func serve(listener int, policy Policy, ended <-chan struct{}) {
	defer unix.Close(listener)
	const pollMillis = 50
	for {
		select {
		case <-ended:
			return
		default:
		}
		ready := []unix.PollFd{{Fd: int32(listener), Events: unix.POLLIN}}
		if _, err := unix.Poll(ready, pollMillis); err != nil || ready[0].Revents&unix.POLLIN == 0 {
			continue
		}
		var call notification
		if ioctl(listener, unix.SECCOMP_IOCTL_NOTIF_RECV, unsafe.Pointer(&call)) != nil {
			continue // the caller was interrupted
		}
		reply := response{id: call.id, flags: unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE}
		if path, err := os.Readlink(fmt.Sprintf("/proc/%d/fd/%d", call.thread, call.args[0])); err == nil {
			if errno := policy(Call{int(call.thread), path}); errno != 0 {
				reply.errno, reply.flags = -int32(errno), 0
			}
		}
		for errors.Is(ioctl(listener, unix.SECCOMP_IOCTL_NOTIF_SEND, unsafe.Pointer(&reply)), unix.EINTR) {
			// Any other error means that the caller was killed.
		}
	}
}

func ioctl(fd int, request uintptr, arg unsafe.Pointer) error {
	if _, _, errno := unix.Syscall(unix.SYS_IOCTL, uintptr(fd), request, uintptr(arg)); errno != 0 {
		return errno
	}
	return nil
}

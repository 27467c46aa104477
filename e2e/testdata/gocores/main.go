// The program crashes in the way that its argument names.
package main

import (
	"os"
	"runtime/debug"
	"sync"
	"syscall"
)

var (
	sink    int
	crashes = map[string]func(){
		"fault":    func() { sink = price(nil) },
		"unlock":   func() { release(new(sync.Mutex)) },
		"memory":   func() { allocate() },
		"overflow": func() { debug.SetMaxStack(16 << 10); recurse(0) },
		"deferred": func() { defer release(new(sync.Mutex)); sink = price(nil) },
		"signal":   func() { abort() },
	}
)

//go:noinline
func price(p *int) int {
	return *p
}

//go:noinline
func release(m *sync.Mutex) {
	m.Unlock()
}

var kept [][]byte

//go:noinline
func allocate() {
	syscall.Setrlimit(syscall.RLIMIT_AS, &syscall.Rlimit{})
	kept = append(kept, make([]byte, 1<<31-1), make([]byte, 1<<31-1))
}

//go:noinline
func recurse(n int) int {
	var large [100]int
	large[n%100] = n
	return recurse(n+1) + large[sink]
}

//go:noinline
func abort() {
	syscall.RawSyscall(syscall.SYS_TGKILL, uintptr(os.Getpid()), uintptr(syscall.Gettid()), uintptr(syscall.SIGABRT))
}

func inlined(how string) {
	crashes[how]()
}

func main() {
	inlined(os.Args[1])
}

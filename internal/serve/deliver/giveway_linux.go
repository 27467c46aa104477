package deliver

import (
	"os"
	"runtime"
	"runtime/metrics"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// giveWay lets new requests go first if the processors are busy. Go looks for new requests when it has nothing else to run, and otherwise
// only every 10 ms. So they would wait for all downloads that are ready. runtime.Gosched does not help, because its caller stays ready.
func giveWay() {
	q, err := senders()
	if err != nil {
		return // it works without, too
	}
	if q.length.Load() > 0 || readyGoroutines() > runtime.GOMAXPROCS(0) {
		q.wait(time.Now().Add(giveWayFor))
	}
}

// giveWayFor bounds the wait of a download. Without it, all downloads together would send only one chunk every 10 ms while other work keeps
// the processors busy.
const giveWayFor = 50 * time.Millisecond

var senders = sync.OnceValues(newPollQueue)

// readyGoroutines returns how many goroutines wait for a processor.
func readyGoroutines() int {
	s := []metrics.Sample{{Name: "/sched/goroutines/runnable:goroutines"}}
	metrics.Read(s)
	return int(s[0].Value.Uint64())
}

// A pollQueue lets one goroutine continue each time that Go polls the network.
type pollQueue struct {
	event  syscall.RawConn // an eventfd; its readers wait for each other in order
	length atomic.Int32
}

func newPollQueue() (*pollQueue, error) {
	fd, err := unix.Eventfd(0, unix.EFD_NONBLOCK|unix.EFD_CLOEXEC)
	if err != nil {
		return nil, os.NewSyscallError("eventfd", err)
	}
	event, err := os.NewFile(uintptr(fd), "eventfd").SyscallConn()
	return &pollQueue{event: event}, err
}

// wait returns after the goroutines in front of the caller have left, and Go has polled once more. After the deadline it does not wait
// for that poll.
func (q *pollQueue) wait(deadline time.Time) {
	q.length.Add(1)
	defer q.length.Add(-1)
	count, raised := [8]byte{1}, false
	_ = q.event.Read(func(fd uintptr) (done bool) { // if Read fails, the download continues without waiting
		if raised {
			_, _ = unix.Read(int(fd), count[:])
		} else if time.Now().Before(deadline) {
			_, err := unix.Write(int(fd), count[:])
			raised = err == nil
			return !raised // Read calls again when the poller has seen the event
		}
		return true
	})
}

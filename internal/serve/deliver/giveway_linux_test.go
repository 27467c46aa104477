package deliver

import (
	"os"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

func TestGiveWay(t *testing.T) {
	if got := chunksBeforeRequest(t, giveWay); slices.Min(got) > 2 {
		t.Errorf("requests waited for %d chunks, want at most 2", got)
	}
}

func TestGiveWayEnds(t *testing.T) {
	q, err := senders()
	if err != nil {
		t.Fatal(err)
	}
	if got := chunksBeforeRequest(t, func() { q.wait(time.Now()) }); slices.Max(got) < 100 {
		t.Errorf("requests waited for only %d chunks, want that downloads do not wait after their deadline", got)
	}
}

// chunksBeforeRequest lets a request arrive while many downloads are ready on one processor, and counts the chunks that they send before it is
// read. It does so several times, because a busy machine can stop a thread at any point.
func chunksBeforeRequest(t *testing.T, beforeChunk func()) (counts []int32) {
	t.Helper()
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	const downloads, chunks, arrivesAfter = 32, 10, 100
	server, client, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	defer client.Close()
	for range 10 {
		var sent atomic.Int32
		var running sync.WaitGroup
		for range downloads {
			running.Go(func() {
				for range chunks {
					if beforeChunk(); sent.Add(1) != arrivesAfter {
						continue
					}
					if _, err := client.WriteString("?"); err != nil {
						t.Error(err)
						client.Close()
					}
				}
			})
		}
		_, err := server.Read(make([]byte, 1))
		counts = append(counts, sent.Load()-arrivesAfter)
		if running.Wait(); err != nil {
			t.Fatal(err)
		}
	}
	return counts
}

package fetch

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"symkeep/internal/render"
)

// progress counts the work of a run. It is safe for concurrent use.
type progress struct {
	total    int
	unit     string // of total and done
	done     atomic.Int64
	received atomic.Int64 // bytes from the network
	files    atomic.Int64 // downloaded
	stored   atomic.Int64 // bytes of these files

	mu      sync.Mutex
	awaited []string // names of the files that the server still downloads from upstreams
}

// await shows that a file is late, until the caller calls done.
func (p *progress) await(name string) (done func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.awaited = append(p.awaited, name)
	return func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		i := slices.Index(p.awaited, name)
		p.awaited = slices.Delete(p.awaited, i, i+1)
	}
}

func (p *progress) text(took time.Duration) string {
	received := p.received.Load()
	text := fmt.Sprintf("fetching: %s of %s, %s, %s/s", render.Number(p.done.Load()), render.Count(p.total, p.unit),
		render.Size(received), render.Size(int64(float64(received)/took.Seconds())))
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.awaited) > 0 {
		text += "; waiting for an upstream to send " + render.CleanLine(p.awaited[0])
	}
	return text
}

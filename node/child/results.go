package child

import (
	"sync"

	"symkeep/internal/validate"
)

// A Result is the outcome of the checks of one file. The node stores it, and sends it as File.Known when the file is validated
// again.
type Result struct {
	No    int    `json:"no"` // as in File
	Entry []byte `json:"entry"`
}

// maxNewResults limits the new results of one package, in bytes, because the child keeps them in memory until it ends. It is
// enough for about 40,000 files.
const maxNewResults = 32 << 20

// resultMemory is the validate.Memory of a child process.
type resultMemory struct {
	known map[int][]byte // stored results that the node has sent, by number of the file

	mu      sync.Mutex
	results []Result
	bytes   int
}

// Recall implements validate.Memory.
func (m *resultMemory) Recall(f validate.File) []byte { return m.known[f.No] }

// Keep implements validate.Memory.
func (m *resultMemory) Keep(f validate.File, entry []byte) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.bytes+len(entry) <= maxNewResults {
		m.bytes += len(entry)
		m.results = append(m.results, Result{f.No, entry})
	}
}

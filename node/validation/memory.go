package validation

import (
	"os"
	"sync"

	"symkeep/internal/validate"
)

// knownBytes limits the disk space for stored results. It is enough for 65,536 files, because most entries need one block.
const knownBytes = 256 << 20

// maxNewResults limits the new results of one package, in bytes, because the child keeps them in memory until it ends. It is
// enough for about 40,000 files.
const maxNewResults = 32 << 20

// childMemory is the validate.Memory of a child process.
type childMemory struct {
	known map[int][]byte // stored results that the node has sent, by number of the file

	mu      sync.Mutex
	results []storedResult
	bytes   int
}

// Recall implements validate.Memory.
func (m *childMemory) Recall(f validate.File) []byte { return m.known[f.No] }

// Keep implements validate.Memory.
func (m *childMemory) Keep(f validate.File, entry []byte) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.bytes+len(entry) <= maxNewResults {
		m.bytes += len(entry)
		m.results = append(m.results, storedResult{f.No, entry})
	}
}

// programReplaced reports whether the file of the running program was replaced or removed, for example by an upgrade.
// Results are stored under the checksum of that file, so the results of this version would count as results of the new one.
func programReplaced() bool {
	running, err := os.Stat(runningProgram)
	if err != nil { // not on Linux
		return false
	}
	path, err := os.Executable()
	if err != nil {
		return true
	}
	file, err := os.Stat(path)
	return err != nil || !os.SameFile(running, file)
}

// addStoredResults adds the stored results for the files to a request.
func (v *Validator) addStoredResults(files []requestLine) {
	for i := range files {
		if f := &files[i]; v.known != nil && f.Size >= validate.MinRemembered {
			f.Known = v.known.Get(f.SHA256, f.Path)
		}
	}
}

// storeResults returns a function that stores the result of a child for one of the files.
func (v *Validator) storeResults(files []requestLine) func(storedResult) {
	return func(l storedResult) {
		if v.known == nil || l.No < 0 || l.No >= len(files) || len(l.Entry) > validate.MaxRemembered {
			return
		}
		f := files[l.No]
		if err := v.known.Put(f.SHA256, f.Path, l.Entry); err != nil {
			v.log.Debug("result not stored", "err", err)
		}
	}
}

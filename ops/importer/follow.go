package importer

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"symkeep/internal/sys/sleep"
)

// After a scan of the whole store, --follow only looks for new transactions for restFactor times as long as the scan took.
const restFactor = 20

// follow imports until ctx ends, and then checks the whole store once more, so that the exit status means the same as
// without --follow. Only the first and the last pass must succeed. After other errors, such as a file server that
// restarts, the next pass retries.
func (im *importer) follow(ctx context.Context) error {
	m := &memory{first: true, files: map[uint64]bool{}, finished: map[string]bool{}}
	if err := im.scanAndReport(ctx, m); err != nil {
		return err
	}
	m.first = false
	im.out.endFirstPass()
	var scanTime time.Duration
	var nextScan time.Time
	for sleep.For(ctx, im.timing.poll) {
		began, before := time.Now(), im.out.packages()
		m.quick = began.Before(nextScan)
		err := im.scan(ctx, m)
		if err != nil && ctx.Err() == nil {
			im.env.PrintError("symkeep import: ", fmt.Errorf("%w; retrying in %s", err, im.timing.poll))
		}
		if err == nil && !m.quick {
			if im.out.packages() == before { // otherwise the time includes pushes
				scanTime = time.Since(began)
			}
			nextScan = time.Now().Add(restFactor * scanTime)
		}
	}
	fmt.Fprintln(im.env.Stderr, "symkeep import: checking the store one last time; interrupt again to skip this")
	im.out.beginLastPass()
	im.loose = newLedger(&im.servers)
	return im.once(context.WithoutCancel(ctx))
}

// A memory has what --follow knows from earlier passes. A nil memory knows nothing. It is safe for concurrent use within
// one pass.
type memory struct {
	first bool // the first pass runs
	quick bool // the pass only imports new transactions

	stores []string // below the root; a quick pass doesn't search for them

	mu       sync.Mutex
	files    map[uint64]bool // stamps of files; true if the file needs no more work while it has this stamp
	finished map[string]bool // series of transactions that a pass has imported
}

func (m *memory) isFirst() bool { return m == nil || m.first }

func (m *memory) onlyNewTransactions() bool { return m != nil && m.quick }

func (m *memory) addStore(folder string) {
	if m != nil && !slices.Contains(m.stores, folder) {
		m.stores = append(m.stores, folder)
	}
}

// skips reports whether the pass ignores a transaction.
func (m *memory) skips(series string) bool {
	if !m.onlyNewTransactions() {
		return false
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.finished[series]
}

// changed returns the files of a series that need work, and whether an earlier pass has seen all of them as they are now.
// If not, a build may still write them, or may not have recorded its transaction yet.
func (m *memory) changed(series string, files []*file) (changed []*file, stable bool) {
	if m.isFirst() {
		return files, true
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	stable = true
	changed = slices.DeleteFunc(files, func(f *file) bool {
		stamp := f.stamp(series)
		done, seen := m.files[stamp]
		if !seen {
			m.files[stamp], stable = false, false
		}
		return done
	})
	return changed, stable
}

// finish records that files were imported, skipped or left out. The next pass retries those that could not be read.
func (m *memory) finish(series string, files []*file) {
	if m == nil {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.finished[series] = true
	for _, f := range files {
		m.files[f.stamp(series)] = !f.unreadable
	}
}

package fetch

import (
	"encoding/hex"
	"maps"
	"slices"
	"sync"
	"time"

	"symkeep/internal/symid"
)

const (
	maxJournalEntries = 10_000

	// missMayFollowFor is how long after a failure elfutils may still cache it as a miss, because it waits for its other servers.
	missMayFollowFor = 2 * time.Minute
)

// A journal records what a relay could not deliver. It is safe for concurrent use.
type journal struct {
	onFailure func(error) // if it isn't nil, it is called for the first error after a success, except for misses

	mu           sync.Mutex
	knownMisses  map[symid.IndexKey]bool
	problems     map[symid.IndexKey]problem
	failedBuilds map[string]time.Time // by build ID in hexadecimal
	served       int
	isFailing    bool
}

// A problem is the reason why a debugger didn't get a file.
type problem struct {
	key symid.Key
	err error
}

func newJournal() *journal {
	return &journal{knownMisses: map[symid.IndexKey]bool{}, problems: map[symid.IndexKey]problem{}, failedBuilds: map[string]time.Time{}}
}

// addKnownMisses saves a debugger the round trips for files that were missing a moment ago.
func (j *journal) addKnownMisses(keys []symid.Key) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, k := range keys {
		j.knownMisses[k.Index()] = true
	}
}

func (j *journal) isKnownMiss(lookup symid.Lookup) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.knownMisses[lookup.Keys[0].Index()]
}

// record notes the result of a request, which replaces an earlier one for the same file.
func (j *journal) record(lookup symid.Lookup, err error) {
	failed := err != nil && !isDefiniteMiss(err)
	if failed {
		j.recordInterruption(lookup)
	}
	k := lookup.Keys[0]
	j.mu.Lock()
	isNewFailure := failed && !j.isFailing
	j.isFailing = failed || j.isFailing && err != nil
	switch {
	case lookup.Section != "": // debuggers download the whole file instead
	case err == nil:
		j.served++
		delete(j.problems, k.Index())
	case len(j.problems) < maxJournalEntries:
		j.problems[k.Index()] = problem{k, err}
	}
	j.mu.Unlock()
	if isNewFailure && j.onFailure != nil {
		j.onFailure(err)
	}
}

// recordInterruption notes that a request has ended without the file, although the server may have it.
func (j *journal) recordInterruption(lookup symid.Lookup) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if isDebuginfod := lookup.Leaf == ""; isDebuginfod && len(j.failedBuilds) < maxJournalEntries {
		j.failedBuilds[hex.EncodeToString([]byte(lookup.Keys[0].ID))] = time.Now()
	}
}

// recentlyFailedBuilds returns the build IDs for which elfutils may be caching a false miss.
func (j *journal) recentlyFailedBuilds() []string {
	j.mu.Lock()
	defer j.mu.Unlock()
	maps.DeleteFunc(j.failedBuilds, func(_ string, at time.Time) bool { return time.Since(at) > missMayFollowFor })
	return slices.Collect(maps.Keys(j.failedBuilds))
}

// results returns the problems in the order of their keys, and the number of files that were delivered.
func (j *journal) results() (problems []problem, served int) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, index := range slices.Sorted(maps.Keys(j.problems)) {
		problems = append(problems, j.problems[index])
	}
	return problems, j.served
}

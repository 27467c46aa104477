package fetch

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"symkeep/internal/catalog"
	"symkeep/internal/crash/dumps"
	"symkeep/internal/symid"
)

// A fetcher gets files from a source into a folder. It is safe for concurrent use.
type fetcher struct {
	folder   *folder
	source   *source
	progress *progress
	sysroot  *dumps.Sysroot // nil without --sysroot

	lanes       int           // modules that are fetched at once
	sourceSlots chan struct{} // one for each source file that is being downloaded

	mu        sync.Mutex
	downloads map[symid.Key]*sharedDownload // each runs once, because modules share files
}

func newFetcher(dir *folder, from *source, p *progress) *fetcher {
	return &fetcher{folder: dir, source: from, progress: p, lanes: lanes, sourceSlots: make(chan struct{}, sourceLanes), downloads: map[symid.Key]*sharedDownload{}}
}

// A request names a file.
type request struct {
	keys     []symid.Key // the first key that has a file is enough
	checksum string      // of a portable PDB; may be empty
}

// A fatalError ends the run, because it would affect all other files too.
type fatalError struct{ error }

// Unwrap returns the cause.
func (e *fatalError) Unwrap() error { return e.error }

var errName = errors.New("its name or ID is not a valid file name")

// get returns a key whose file is in the folder. It downloads the file if the folder has none, or only a stripped one.
func (f *fetcher) get(ctx context.Context, r request) (symid.Key, error) {
	keys := slices.DeleteFunc(slices.Clone(r.keys), func(k symid.Key) bool {
		_, ok := place(k)
		return !ok
	})
	for _, k := range keys {
		if f.folder.hasKey(k) {
			return k, f.replaceStripped(ctx, k, r.checksum)
		}
	}
	if len(keys) == 0 {
		return symid.Key{}, errName
	}
	var misses []error
	for _, k := range keys {
		err := f.downloadOnce(ctx, k, r.checksum)
		if !errors.Is(err, catalog.ErrNotFound) {
			return k, err
		}
		misses = append(misses, err)
	}
	return symid.Key{}, errors.Join(misses...)
}

// A sharedDownload has a channel instead of a sync.Once, because waiting for its mutex would stop the virtual time of the tests.
type sharedDownload struct {
	done chan struct{}
	err  error
}

func (f *fetcher) downloadOnce(ctx context.Context, k symid.Key, checksum string) error {
	id := k
	if k.Kind == symid.KindBuildID {
		id.Name = "" // only for display
	}
	f.mu.Lock()
	shared, started := f.downloads[id]
	if !started {
		shared = &sharedDownload{done: make(chan struct{})}
		f.downloads[id] = shared
	}
	f.mu.Unlock()
	if !started {
		at, _ := place(k)
		shared.err = f.download(ctx, target{route: route(k), at: at, checksum: checksum, isSource: k.Kind == symid.KindSource})
		close(shared.done)
	}
	<-shared.done
	return shared.err
}

// route returns the lookup path of a key, not escaped.
func route(k symid.Key) string {
	if k.Kind == symid.KindSource {
		return fmt.Sprintf("buildid/%x/source%s", k.ID, k.Name)
	}
	return k.Paths()[0]
}

package chunks

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"sync"
	"time"

	"symkeep/internal/api/upload"
	"symkeep/internal/catalog"
)

// maxExpected limits the chunks that unfinished uploads announce to one node. As many more may arrive unannounced.
const maxExpected = 4 * upload.MaxChunks

// A store keeps the chunks that this node has received, and knows which unfinished uploads need them. Uploads may share a chunk.
// The table is only in memory, because a start of the node empties the directory.
type store struct {
	dir      string
	reserve  func(bytes int64) (release func(), err error)
	maxBytes int64

	mu       sync.Mutex
	chunks   map[catalog.Digest]*chunk
	uploads  map[catalog.PackageID]*pending
	expected int   // sum of the lengths of pending.chunks
	bytes    int64 // of all files, and of those that are being written
}

type chunk struct {
	path    string // empty until the chunk arrives
	size    int64
	needed  []*pending
	expires time.Time         // of a chunk that no upload has announced
	usedBy  catalog.PackageID // the latest package that was made from the chunk, while another upload still needs it
}

// use records that the uploads of a chunk make progress.
func (c *chunk) use() {
	for _, u := range c.needed {
		u.used = time.Now()
	}
}

// A pending upload is one whose package is open.
type pending struct {
	chunks  []catalog.Digest
	used    time.Time // by a request of the client
	renewed time.Time
}

func newStore(dir string, reserve func(int64) (func(), error)) *store {
	return &store{
		dir: dir, reserve: reserve, maxBytes: upload.MaxChunkedBytes,
		chunks: map[catalog.Digest]*chunk{}, uploads: map[catalog.PackageID]*pending{},
	}
}

// expect records that an upload needs chunks, and reports which of them this node has.
func (s *store) expect(id catalog.PackageID, names []catalog.Digest) ([]bool, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	u := s.uploads[id]
	if u == nil {
		u = &pending{renewed: id.Time()}
		s.uploads[id] = u
	}
	u.used = time.Now()
	have := make([]bool, len(names))
	for i, name := range names {
		c := s.chunks[name]
		if c == nil || !slices.Contains(c.needed, u) {
			if s.expected >= maxExpected {
				return nil, fmt.Errorf("unfinished uploads have %d chunks, and this node accepts no more: try again later: %w", maxExpected, catalog.ErrUnavailable)
			}
			c = s.entry(name)
			c.needed, c.expires, u.chunks = append(c.needed, u), time.Time{}, append(u.chunks, name)
			s.expected++
		}
		have[i] = c.path != ""
	}
	return have, nil
}

// entry returns the row of a chunk, and adds it if there is none. The caller has locked s.mu.
func (s *store) entry(name catalog.Digest) *chunk {
	c := s.chunks[name]
	if c == nil {
		c = &chunk{expires: time.Now().Add(catalog.PackageLease)}
		s.chunks[name] = c
	}
	return c
}

// put stores a chunk of at most upload.ChunkSize bytes, unless r fails. It also accepts a chunk that no upload has announced,
// because this node may have been unreachable at that time.
func (s *store) put(name catalog.Digest, r io.Reader) error {
	release, err := s.claim()
	if err != nil {
		return err
	}
	defer release()
	file, err := os.CreateTemp(s.dir, "chunk-")
	if err != nil {
		return diskError(err)
	}
	size, err := io.Copy(file, r)
	if err = errors.Join(err, file.Close()); err == nil && s.add(name, file.Name(), size) {
		return nil
	}
	return diskError(errors.Join(err, os.Remove(file.Name())))
}

// claim reserves room for one chunk until release is called.
func (s *store) claim() (release func(), err error) {
	unreserve, err := s.reserve(upload.ChunkSize)
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	full := s.bytes >= s.maxBytes || len(s.chunks) >= 2*maxExpected
	if !full {
		s.bytes += upload.ChunkSize
	}
	s.mu.Unlock()
	if full {
		unreserve()
		return nil, fmt.Errorf("unfinished uploads have reached the limit of this node, %d GiB: upload fewer files at once, or try again later: %w", s.maxBytes>>30, catalog.ErrFull)
	}
	return func() {
		unreserve()
		s.mu.Lock()
		defer s.mu.Unlock()
		s.bytes -= upload.ChunkSize
	}, nil
}

// add records the file of a chunk. It returns false if the chunk has a file already.
func (s *store) add(name catalog.Digest, path string, size int64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.entry(name)
	c.use()
	if c.path != "" {
		return false
	}
	c.path, c.size = path, size
	s.bytes += size
	return true
}

// open returns the file of a chunk and its size.
func (s *store) open(name catalog.Digest) (*os.File, int64, error) {
	var c chunk
	s.mu.Lock()
	if row := s.chunks[name]; row != nil {
		row.use()
		c = *row
	}
	s.mu.Unlock()
	file, err := os.Open(c.path)
	if errors.Is(err, fs.ErrNotExist) {
		s.mu.Lock()
		if row := s.chunks[name]; row != nil && row.path == c.path { // somebody has deleted the file, so the client has to send it again
			s.detach(row)
		}
		s.mu.Unlock()
		return nil, 0, fmt.Errorf("chunk %s: %w", name, catalog.ErrNotFound)
	}
	return file, c.size, diskError(err)
}

// detach makes a chunk one that has not arrived, and returns the path of its file. The caller has locked s.mu.
func (s *store) detach(c *chunk) string {
	path := c.path
	s.bytes -= c.size
	c.path, c.size, c.usedBy = "", 0, ""
	return path
}

// detachAll returns the files of all chunks, for removal.
func (s *store) detachAll() (paths []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range s.chunks {
		if c.path != "" {
			paths = append(paths, s.detach(c))
		}
	}
	return paths
}

// sweep forgets the chunks that no open package needs, and those from which a purged package was made. It returns their files, for
// removal. stateOf returns an empty text for an unknown package.
func (s *store) sweep(stateOf func(catalog.PackageID) catalog.State) (paths []string) {
	states := s.packages()
	for id := range states {
		states[id] = stateOf(id)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for id, u := range s.uploads {
		// The catalog of this node may not have a new package yet.
		if state := states[id]; state != catalog.StateOpen && (state != "" || time.Since(u.used) > catalog.PackageLease) {
			s.end(id, state)
		}
	}
	for name, c := range s.chunks {
		unused := len(c.needed) == 0 && time.Now().After(c.expires)
		if c.path != "" && (unused || states[c.usedBy] == catalog.StatePurged) {
			paths = append(paths, s.detach(c))
		}
		if unused {
			delete(s.chunks, name)
		}
	}
	return paths
}

// packages returns a map with the ids of all packages that the table names.
func (s *store) packages() map[catalog.PackageID]catalog.State {
	s.mu.Lock()
	defer s.mu.Unlock()
	ids := map[catalog.PackageID]catalog.State{}
	for id := range s.uploads {
		ids[id] = ""
	}
	for _, c := range s.chunks {
		if c.usedBy != "" {
			ids[c.usedBy] = ""
		}
	}
	return ids
}

// end forgets an upload. The caller has locked s.mu.
func (s *store) end(id catalog.PackageID, state catalog.State) {
	u := s.uploads[id]
	for _, name := range u.chunks {
		c := s.chunks[name]
		c.needed = slices.DeleteFunc(c.needed, func(other *pending) bool { return other == u })
		if state != catalog.StateExpired && c.path != "" {
			c.usedBy = id
		}
	}
	s.expected -= len(u.chunks)
	delete(s.uploads, id)
}

// dueForRenewal returns the packages whose clients have sent a request renewEvery or later after the last renewal.
func (s *store) dueForRenewal() (ids []catalog.PackageID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for id, u := range s.uploads {
		if u.used.Sub(u.renewed) >= renewEvery {
			ids, u.renewed = append(ids, id), u.used
		}
	}
	return ids
}

// diskError wraps catalog.ErrUnavailable around an error of the disk, so that the client retries.
func diskError(err error) error {
	if errors.As(err, new(*fs.PathError)) {
		return fmt.Errorf("the disk of this node is full or fails: %v: %w", err, catalog.ErrUnavailable)
	}
	return err
}

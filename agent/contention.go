package agent

import (
	"sync/atomic"

	"symkeep/internal/catalog"
)

// minContendedSize is the file size below which asking a node first costs about as much as sending the file twice.
const minContendedSize = 16 << 10

// contention tracks which files other pushes may be uploading too. A small file is normally sent without asking the node first,
// which saves a round trip. A contended one is worth that round trip. It is safe for concurrent use once the uploads have started.
type contention struct {
	copies    map[catalog.Digest]int  // files in this push with that content
	announced map[catalog.Digest]bool // already contended when this push listed its files
	all       atomic.Bool             // a later push has some of the same files, and it is not known which
}

func newContention(files []*File) *contention {
	c := &contention{copies: map[catalog.Digest]int{}, announced: map[catalog.Digest]bool{}}
	for _, f := range files {
		c.copies[f.SHA256]++
	}
	return c
}

// observe records that a node reported f as contended after its upload. A duplicate within this push looks the same to the node, so
// that case is ignored.
func (c *contention) observe(f *File) {
	if c.copies[f.SHA256] == 1 && !c.announced[f.SHA256] {
		c.all.Store(true)
	}
}

// shouldAskFirst reports whether to check for another sender before uploading f.
func (c *contention) shouldAskFirst(f *File) bool {
	return f.Size >= minContendedSize && (c.announced[f.SHA256] || c.all.Load())
}

package deliver

import (
	"errors"
	"sort"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/store/blobstore"
	"symkeep/internal/store/cab"
	"symkeep/internal/symid"
)

// A content describes the bytes of one form of a blob: an optional head, followed by the blocks of a stream. A raw block is one group.
// A packed or gzip block is one run. A content does not change, and does not keep the blob open.
type content struct {
	layout blobstore.CacheLayout // of the blocks
	size   int64                 // with the head
	head   []byte
	runs   []cab.Run    // nil for raw blocks
	local  *replicaFile // has the blocks; may be nil
}

func newContent(blob catalog.Digest, key blobstore.CacheKey, size int64, blocks, maxBlock int) *content {
	return &content{layout: blobstore.CacheLayout{Key: key, Blob: blob, Size: size, Blocks: blocks, MaxBlock: maxBlock}, size: size}
}

func rawKey(d catalog.Digest) blobstore.CacheKey {
	return blobstore.CacheKey{Digest: d, Form: blobstore.FormRaw}
}

// rawContent describes the unpacked file. It opens the replica only if the cache doesn't have all of the file.
func (s *source) rawContent(until time.Time) (*content, error) {
	var size int64
	var cached bool
	if s.st.cache != nil {
		size, cached = s.st.cache.Complete(rawKey(s.digest))
	}
	if !cached {
		rep, err := s.open(until)
		if err != nil {
			return nil, err
		}
		size = rep.info.RawSize
		s.st.burst.record(s.digest)
	}
	groups := int((size + cab.GroupSize - 1) / cab.GroupSize)
	return newContent(s.digest, rawKey(s.digest), size, groups, cab.GroupSize), nil
}

// runContent describes a form whose blocks are the runs of the replica.
func (rep *replica) runContent(form blobstore.Form, size int64) *content {
	key := blobstore.CacheKey{Digest: rep.info.PackedSHA256, Form: form}
	c := newContent(rep.src.digest, key, size, len(rep.runs), cab.RunRoom)
	c.runs = rep.runs
	return c
}

// packedContent describes the body of the packed file.
func (rep *replica) packedContent() *content {
	last := rep.runs[len(rep.runs)-1]
	c := rep.runContent(blobstore.FormPacked, last.Off+int64(last.Size))
	if c.size > maxDataBytes {
		c.local = rep.file
	}
	return c
}

// encodedContent describes the file as one gzip member, or as zstd frames.
func (rep *replica) encodedContent() *content {
	if rep.info.Container != cab.Cab {
		return rep.packedContent()
	}
	return rep.runContent(blobstore.FormGzip, rep.info.EncodedSize)
}

// describe returns an answer without its bytes.
func (s *source) describe(v Variant, until time.Time) (*Answer, error) {
	if v.Form != Raw {
		rep, err := s.open(until)
		if err != nil {
			return nil, err
		}
		if v.Form == Cabinet {
			return rep.describeCabinet(v.Member)
		}
		info := rep.info
		isAccepted := v.Form&encodedForm(info.Container) != 0
		if isAccepted && info.EncodedSize < info.RawSize {
			tag, encoding := encodedTag(s.digest, info.PackedSHA256), info.Container.Encoding()
			return &Answer{RawSize: info.RawSize, Size: info.EncodedSize, ETag: tag, Encoding: encoding, st: s.st, content: rep.encodedContent()}, nil
		}
	}
	c, err := s.rawContent(until)
	if err != nil {
		return nil, err
	}
	return &Answer{RawSize: c.size, Size: c.size, ETag: rawTag(s.digest), st: s.st, content: c}, nil
}

// describeCabinet returns the answer for a cabinet that contains the file under a name. Only the head depends on that name.
func (rep *replica) describeCabinet(member string) (*Answer, error) {
	if symid.Fold(member) == symid.Fold(rep.info.Name) {
		member = rep.info.Name
	}
	head, info, err := rep.packed.Rehead(member)
	if errors.Is(err, cab.ErrNoCabinet) || errors.Is(err, cab.ErrName) {
		return nil, ErrNoForm // such a file can only be sent unpacked
	}
	if err != nil {
		return nil, err
	}
	c := rep.packedContent()
	c.head, c.size = head, info.PackedSize
	return &Answer{RawSize: info.RawSize, Size: c.size, ETag: packedTag(info.PackedSHA256), st: rep.src.st, content: c}, nil
}

// blocksOf returns the blocks that contain a part of the content, and the number of bytes in the first one that precede the part.
// The sizes of gzip blocks are unknown until they are loaded, so a part of those must begin in the first one.
func (c *content) blocksOf(part Span) (first, end, skip int) {
	from := max(part.Off-int64(len(c.head)), 0)
	to := part.End() - int64(len(c.head))
	if to <= from {
		return 0, 0, 0
	}
	switch c.layout.Key.Form {
	case blobstore.FormRaw:
		return int(from / cab.GroupSize), int((to-1)/cab.GroupSize) + 1, int(from % cab.GroupSize)
	case blobstore.FormGzip:
		return 0, len(c.runs), int(from)
	}
	first = sort.Search(len(c.runs), func(i int) bool { return c.runs[i].Off > from }) - 1
	end = sort.Search(len(c.runs), func(i int) bool { return c.runs[i].Off >= to })
	return first, end, int(from - c.runs[first].Off)
}

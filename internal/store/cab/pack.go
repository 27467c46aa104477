package cab

import (
	"hash/crc32"
	"sync"
)

var encoders = sync.Pool{New: func() any { return new(encoder) }}

// packJob packs one group. Its buffers are reused for later groups of the file.
type packJob struct {
	raw     []byte // what goes in, at most GroupSize bytes
	end     ending
	packed  []byte // what comes out, in the form of the container
	encoded int    // bytes of the group in the encoded answer
	crc     uint32 // CRC32C of packed
	err     error
	done    chan struct{}
}

// verifyBuffers has the buffers into which packed groups are decoded again.
var verifyBuffers = sync.Pool{New: func() any { return new([GroupSize]byte) }}

// run waits for a slot, packs the group, and closes done.
func (j *packJob) run(slots chan struct{}, c Container) {
	defer close(j.done)
	slots <- struct{}{}
	defer func() { <-slots }()
	if j.err = j.compress(c); j.err == nil {
		j.convert(c)
	}
}

// compress compresses raw into packed, decodes the result again and compares.
func (j *packJob) compress(c Container) error {
	b := verifyBuffers.Get().(*[GroupSize]byte)
	defer verifyBuffers.Put(b)
	if c == Zstd {
		j.packed = appendZstd(j.packed[:0], j.raw)
		return verifyZstd(b[:len(j.raw)], j.packed, j.raw)
	}
	j.packed = AppendBlocks(j.packed[:0], j.raw)
	z := strictInflaters.Get().(*strictInflater)
	defer strictInflaters.Put(z)
	return z.verify(b[:len(j.raw)], j.packed, j.raw)
}

// convert turns packed, which is as compress leaves it, into the form of the container, and sets encoded and crc.
func (j *packJob) convert(c Container) {
	if c == GZ {
		if j.packed, j.err = strip(j.packed, len(j.raw), j.end); j.err != nil {
			return
		}
	}
	j.encoded = encodedLen(c, j.packed, j.end)
	j.crc = crc32.Checksum(j.packed, castagnoli)
}

// encodedLen returns how many bytes a packed group adds to the encoded answer. In a cabinet, its blocks have been checked.
func encodedLen(c Container, packed []byte, end ending) int {
	if c != Cab {
		return len(packed)
	}
	return strippedSize(packed, end)
}

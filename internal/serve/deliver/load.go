package deliver

import (
	"time"

	"symkeep/internal/store/blobstore"
	"symkeep/internal/store/cab"
)

// A load creates one block in a goroutine of its own. It gets all its memory before it starts, so loads cannot deadlock.
//
// Raw and gzip blocks are made from packed bytes. Those of a remote replica are a block too, so that all forms share the transfer.
// Those of a local replica are read into a scratch buffer.
type load struct {
	block   *block
	replica *replica
	input   *block // pinned; nil if the load reads the replica itself

	// The files of the stream at the start of the load.
	local  *replicaFile
	cached *blobstore.CachedFile
}

// pinBlock returns block i, which may still be loading, and starts its load if necessary. It returns nil if there is no memory for a
// block that is due after that time. The caller holds memory.mu, and must unpin the block.
func (s *stream) pinBlock(rep *replica, i int, due time.Duration) *block {
	m := s.memory
	if b := s.blocks[i]; b != nil {
		if b.data == nil || time.Since(b.loaded) <= blobstore.TrustTime {
			m.pin(b)
			return b
		}
		delete(s.blocks, i)
		m.settle(b)
	}

	l := &load{replica: rep, local: s.local, cached: s.cached}
	isDerived := s.layout.Key.Form != blobstore.FormPacked
	need := int64(bufferSize)
	if isDerived && !rep.remote {
		need += bufferSize
	}
	if !m.take(s.src.st, need, due) {
		return nil
	}
	if isDerived && rep.remote {
		l.input = s.src.stream(rep.packedContent()).pinBlock(rep, s.runOf(rep, i), due)
		if l.input == nil {
			m.used -= need // nobody has seen this memory in use, so there is nobody to wake
			return nil
		}
	}
	l.block = &block{stream: s, index: i, done: make(chan struct{}), pins: 2} // for the caller and the load
	s.blocks[i] = l.block
	go l.run(need - bufferSize)
	return l.block
}

// runOf returns the index of the run from which block i is made.
func (s *stream) runOf(rep *replica, i int) int {
	if s.layout.Key.Form == blobstore.FormRaw {
		return rep.runOf(i)
	}
	return i
}

// run fills the block and wakes its readers. It then returns the memory for the scratch buffer.
func (l *load) run(scratchBytes int64) {
	b, s := l.block, l.block.stream
	buffer := buffers.Get().(*[bufferSize]byte)
	data, err := l.fill(buffer[:])
	if err != nil {
		s.src.fail(err)
	}

	m := s.memory
	m.mu.Lock()
	defer m.mu.Unlock()
	b.buffer, b.data, b.err, b.loaded = buffer, data, err, time.Now()
	close(b.done)
	if err != nil {
		delete(s.blocks, b.index)
	}
	if l.input != nil {
		m.unpin(l.input)
	}
	m.give(scratchBytes)
	m.unpin(b)
}

func (l *load) fill(buf []byte) ([]byte, error) {
	s, rep, i := l.block.stream, l.replica, l.block.index
	if err := s.src.stopped(); err != nil {
		return nil, err
	}
	if s.layout.Key.Form == blobstore.FormPacked {
		return l.readPacked(buf)
	}
	run := rep.runs[s.runOf(rep, i)]
	if l.input != nil {
		<-l.input.done
		if l.input.err != nil {
			return nil, l.input.err
		}
		return l.derive(buf, run, l.input.data)
	}
	if s.layout.Key.Form == blobstore.FormRaw {
		run = rep.packed.GroupRun(i)
	}
	scratch := buffers.Get().(*[bufferSize]byte)
	defer buffers.Put(scratch)
	packed, err := rep.packed.ReadRun(scratch[:], run)
	if err != nil {
		return nil, err
	}
	return l.derive(buf, run, packed)
}

// derive makes a raw or gzip block from the packed bytes of a run.
func (l *load) derive(buf []byte, run cab.Run, packed []byte) ([]byte, error) {
	if l.block.stream.layout.Key.Form == blobstore.FormRaw {
		return l.replica.packed.Inflate(buf, run, packed, l.block.index)
	}
	return l.replica.packed.EncodeRun(buf, run, packed)
}

// readPacked reads a packed block from the disk cache, or else from the replica.
func (l *load) readPacked(buf []byte) ([]byte, error) {
	rep, i := l.replica, l.block.index
	if l.cached != nil && l.cached.Has(i, i+1) {
		data, err := l.cached.ReadBlock(buf, i)
		if err == nil {
			return data, nil
		}
		l.cached.Discard()
	}
	begun := time.Now()
	data, err := rep.packed.ReadRun(buf, rep.runs[i])
	if err == nil && l.local != nil && rep.usesFirstCopy() {
		l.local.markVerified(rep.file, i, begun)
	}
	return data, err
}

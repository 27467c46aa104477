package child

import (
	"errors"
	"fmt"
	"io"

	"symkeep/internal/sys/lru"
)

// Some jobs examine a stored file. The node may not have a replica of it, and often only a small part matters. So the child asks the
// node for each block that it needs.

const (
	blockSize    = 64 << 10
	cachedBlocks = 256
)

// A nodeFileRequest is a job that reads a nodeFile.
type nodeFileRequest struct {
	Size int64 `json:"size"`
}

// readBlock returns the block that a child has asked for.
func readBlock(file io.ReaderAt, size, no int64) ([]byte, error) {
	if no < 0 || no > size/blockSize {
		return nil, fmt.Errorf("%w: it asked for block %d of a file of %d bytes", ErrDied, no, size)
	}
	block := make([]byte, min(blockSize, size-no*blockSize))
	if n, err := file.ReadAt(block, no*blockSize); n < len(block) {
		return nil, err
	}
	return block, nil
}

// A nodeFile is a file that the child reads through the node.
type nodeFile struct {
	size    int64
	request request
	answer  *answer
	blocks  lru.Map[int64, []byte]
}

// ReadAt implements io.ReaderAt, but not for parallel calls.
func (f *nodeFile) ReadAt(p []byte, off int64) (n int, err error) {
	for n < len(p) {
		at := off + int64(n)
		if at >= f.size {
			return n, io.EOF
		}
		block, err := f.block(at / blockSize)
		if err != nil {
			return n, err
		}
		n += copy(p[n:], block[at%blockSize:])
	}
	return n, nil
}

func (f *nodeFile) block(no int64) ([]byte, error) {
	if block, ok := f.blocks.Get(no); ok {
		return block, nil
	}
	if err := errors.Join(f.answer.write(answerLine{Block: &no}), f.answer.flush()); err != nil {
		return nil, err
	}
	block := make([]byte, min(blockSize, f.size-no*blockSize))
	if n, err := io.ReadFull(f.request.pipe, block); err != nil {
		return nil, fmt.Errorf("block %d: received %d bytes: %v", no, n, err) // never io.EOF, which would mean the end of the file
	}
	f.blocks.Put(no, block, 1)
	f.blocks.Trim(cachedBlocks)
	return block, nil
}

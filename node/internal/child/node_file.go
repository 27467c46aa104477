package child

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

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

// runOnFile runs the job that request selects, and sends it blocks of a file.
func (r Runner) runOnFile(ctx context.Context, subject string, request requestLine, file io.ReaderAt, size int64) (*lastAnswer, error) {
	timeout := timeBase + time.Duration(size>>20)*timePerMiB
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	blocks := make(chan requestLine)
	var readErr error
	sendBlock := func(l answerLine) error {
		if l.Block == nil || *l.Block < 0 || *l.Block > size/blockSize {
			return errors.New("expected the number of a block")
		}
		off := *l.Block * blockSize
		data := make([]byte, min(blockSize, size-off))
		if n, err := file.ReadAt(data, off); n < len(data) {
			readErr = err
			return err
		}
		select {
		case blocks <- requestLine{Block: data}:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	request.End = true
	last, err := r.run(ctx, job{subject: subject, request: []requestLine{request}, more: blocks, timeout: timeout, maxAnswer: answerBase, receive: sendBlock})
	if err != nil {
		return nil, cmp.Or(readErr, err)
	}
	return last, nil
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
	l, err := f.request.next()
	if err != nil || int64(len(l.Block)) != min(blockSize, f.size-no*blockSize) {
		return nil, fmt.Errorf("block %d: received %d bytes: %v", no, len(l.Block), err) // never io.EOF, which would mean the end of the file
	}
	f.blocks.Put(no, l.Block, 1)
	f.blocks.Trim(cachedBlocks)
	return l.Block, nil
}

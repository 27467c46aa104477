package validation

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime/debug"
	"strconv"
	"sync"
	"time"

	"symkeep/internal/cab"
	"symkeep/internal/catalog"
	"symkeep/internal/validate"
)

// ValidateChild is the whole task of the child process. It reads a list of files from in, checks the bytes that debuggers
// would get, and writes reports to out. If it cannot check them, it writes the reason and returns an error. For a
// readRequest it writes the keys of the named file instead.
func ValidateChild(ctx context.Context, in io.Reader, out io.Writer) error {
	if limit, err := strconv.ParseInt(os.Getenv(memoryEnv), 10, 64); err == nil {
		debug.SetMemoryLimit(limit * 3 / 4) // the node kills the child at the limit
	}
	_ = os.WriteFile("/proc/self/comm", []byte(filepath.Base(os.Args[0])), 0) // otherwise top shows "exe", because the child is started from runningProgram
	a := newAnswer(out)
	if err := answerRequest(ctx, in, a); err != nil {
		return errors.Join(err, a.write(answerLine{Done: &lastAnswer{Error: err.Error()}}), a.flush())
	}
	return a.flush()
}

func answerRequest(ctx context.Context, in io.Reader, a *answer) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var files []validate.File
	var last requestLine
	memory := &childMemory{known: map[int][]byte{}}
	blobs := &packedBlobs{verified: map[string]bool{}}
	for dec := json.NewDecoder(bufio.NewReader(in)); ; {
		var f requestLine
		if err := dec.Decode(&f); err != nil {
			return fmt.Errorf("read the list of files: %w", err)
		}
		if f.Read != nil {
			return readSubject(*f.Read, a)
		}
		if f.End {
			last = f
			break
		}
		if len(f.Known) > 0 {
			memory.known[f.No] = f.Known
			f.Known = nil
		}
		files = append(files, validate.File{
			No: f.No, Path: f.Path, Source: f.Source, Size: f.Size, SHA256: f.SHA256, Explicit: true, Stored: f.Stored,
			Open:  func() (validate.ReaderAtCloser, error) { return blobs.open(f) },
			Prove: func(ctx context.Context) error { return blobs.verify(ctx, f) },
		})
	}
	go func() { // ends with the process at the latest
		_, _ = io.Copy(io.Discard, in)
		cancel() // the node has closed the pipe, so nobody reads the answer
	}()
	report, err := validate.Package(ctx, files, validate.Options{Policy: last.Policy, Memory: memory, Checked: a.count})
	if err != nil {
		return err
	}
	for i := range report.Files {
		if err := a.write(answerLine{File: &report.Files[i]}); err != nil {
			return err
		}
	}
	if !programReplaced() {
		for i := range memory.results {
			if err := a.write(answerLine{Keep: &memory.results[i]}); err != nil {
				return err
			}
		}
	}
	return a.write(answerLine{Done: &lastAnswer{Findings: report.Findings, Needs: report.Needs}})
}

// An answer writes the output of a child.
type answer struct {
	w   *bufio.Writer
	enc *json.Encoder

	mu   sync.Mutex // guards the fields below
	last time.Time  // when the number of checked files was last written
	most int
}

func newAnswer(out io.Writer) *answer {
	w := bufio.NewWriter(out)
	return &answer{w: w, enc: json.NewEncoder(w), last: time.Now()}
}

func (a *answer) write(l answerLine) error { return a.enc.Encode(l) }
func (a *answer) flush() error             { return a.w.Flush() }

// countEvery is how often a child writes the number of checked files.
const countEvery = 500 * time.Millisecond

// count is called with the number of checked files, and writes it twice a second at most. It ignores errors, because writing
// the reports will fail, too, if the pipe is broken.
func (a *answer) count(files int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.most = max(a.most, files); time.Since(a.last) < countEvery {
		return
	}
	a.last = time.Now()
	_ = a.write(answerLine{Checked: a.most})
	_ = a.flush()
}

// packedBlobs opens packed files, and reads the bytes that debuggers would receive. Each read verifies the checksums of the
// bytes that it returns.
type packedBlobs struct {
	mu       sync.Mutex
	verified map[string]bool // by path
}

func (b *packedBlobs) open(f requestLine) (validate.ReaderAtCloser, error) {
	file, err := os.Open(f.Packed)
	if err != nil {
		return nil, err
	}
	info, err := file.Stat()
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	r, err := cab.Open(file, info.Size())
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	if got := r.Info(); catalog.Digest(got.RawSHA256) != f.SHA256 || got.RawSize != f.Size {
		file.Close()
		return nil, fmt.Errorf("%s: packed blob holds %x of %d bytes, wanted %s of %d", f.Packed, got.RawSHA256, got.RawSize, f.SHA256, f.Size)
	}
	return packedFile{r, file}, nil
}

// verify compares all bytes of a packed file with its digest. It reads each file only once.
func (b *packedBlobs) verify(ctx context.Context, f requestLine) error {
	b.mu.Lock()
	verified := b.verified[f.Packed]
	b.mu.Unlock()
	if verified {
		return nil
	}
	file, err := os.Open(f.Packed)
	if err != nil {
		return err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return err
	}
	if _, err := cab.VerifyRaw(ctx, file, info.Size()); err != nil {
		return err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.verified[f.Packed] = true
	return nil
}

type packedFile struct {
	*cab.Reader
	io.Closer
}

package cab

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"io"
	"slices"
)

// RunRoom is the capacity of a buffer that can hold any Run, its gzip form, or one raw group.
const RunRoom = gzHead + maxPackedGroup + gzTrailer

// A Run is a sequence of packed groups that is read at once. In a gz container, the first run includes the gzip header and the last
// one the trailer. So the runs of a file add up to its body.
type Run struct {
	First, End int   // the groups from First to End-1
	Off        int64 // in the body
	Size       int   // packed bytes
}

// Runs divides the file into as few runs as fit into RunRoom.
func (r *Reader) Runs() []Run {
	var runs []Run
	first := 0
	for i := range r.l.groups {
		off, size := r.l.packedGroup(i)
		if off+int64(size)-r.l.groups[first].off > maxPackedGroup {
			runs = append(runs, r.l.run(first, i))
			first = i
		}
	}
	return append(runs, r.l.run(first, len(r.l.groups)))
}

// GroupRun returns the run that consists of group i alone.
func (r *Reader) GroupRun(i int) Run { return r.l.run(i, i+1) }

func (l *layout) run(first, end int) Run {
	from := l.groups[first].off
	if first == 0 {
		from = 0
	}
	off, size := l.packedGroup(end - 1)
	to := off + int64(size)
	if end == len(l.groups) {
		to += int64(len(l.afterGroups()))
	}
	return Run{First: first, End: end, Off: from, Size: int(to - from)}
}

// groupIn returns group i of a run whose bytes are packed.
func (l *layout) groupIn(run Run, packed []byte, i int) []byte {
	off, size := l.packedGroup(i)
	return packed[off-run.Off:][:size:size]
}

// ReadRun reads a run into buf, which has a capacity of RunRoom, and verifies every byte. Errors are those of ReadAt.
func (r *Reader) ReadRun(buf []byte, run Run) ([]byte, error) {
	packed := buf[:run.Size]
	for src := r.src.Load(); ; {
		err := r.readRunFrom(*src, packed, run)
		if err == nil {
			return packed, nil
		}
		if src = r.instead(src, err); src == nil {
			return nil, err
		}
	}
}

func (r *Reader) readRunFrom(src io.ReaderAt, packed []byte, run Run) error {
	if err := readFull(src, packed, r.Body()+run.Off); err != nil {
		return fmt.Errorf("group %d: %w", run.First, err)
	}
	for i := run.First; i < run.End; i++ {
		if err := r.verifyGroup(r.l.groupIn(run, packed, i), i); err != nil {
			return err
		}
	}
	badHeader := run.First == 0 && !bytes.HasPrefix(packed, r.l.beforeGroups())
	badTrailer := run.End == len(r.l.groups) && !bytes.HasSuffix(packed, r.l.afterGroups())
	if badHeader || badTrailer {
		return fmt.Errorf("%w: gzip header or trailer differs from the index", ErrCorrupt)
	}
	return nil
}

// verifyGroup compares the packed group i with its checksum.
func (r *Reader) verifyGroup(packed []byte, i int) error {
	g := r.l.groups[i]
	if got := crc32.Checksum(packed, castagnoli); got != g.crc {
		return fmt.Errorf("%w: group %d at offset %d has CRC32C %08x, expected %08x; fetch another copy",
			ErrCorrupt, i, r.Body()+g.off, got, g.crc)
	}
	return nil
}

// Inflate decompresses group i of a run into buf, which has a capacity of RunRoom. packed is the result of ReadRun, and is not changed.
func (r *Reader) Inflate(buf []byte, run Run, packed []byte, i int) ([]byte, error) {
	inflating <- struct{}{}
	defer func() { <-inflating }()
	raw, group := buf[:r.l.rawGroup(i)], r.l.groupIn(run, packed, i)
	if r.l.decodeStrictly(raw, group, i) == nil {
		return raw, nil
	}
	if err := r.inflate(raw, slices.Clone(group), i); err != nil {
		return nil, err
	}
	return raw, nil
}

// EncodeRun writes the part of the encoded answer that a run contains into buf, which has a capacity of RunRoom. Nothing is compressed
// again. packed is the result of ReadRun, and is not changed.
func (r *Reader) EncodeRun(buf []byte, run Run, packed []byte) ([]byte, error) {
	out := buf[:0]
	if r.l.Container != Cab {
		return append(out, packed...), nil
	}
	if run.First == 0 {
		out = append(out, gzHeader[:]...)
	}
	for i := run.First; i < run.End; i++ {
		start := len(out)
		out = append(out, r.l.groupIn(run, packed, i)...)
		deflated, err := r.deflated(out[start:], i, r.l.ending(i))
		if err != nil {
			return nil, err
		}
		out = out[:start+len(deflated)]
	}
	if run.End == len(r.l.groups) {
		out = append(out, r.l.gzipTrailer()...)
	}
	return out, nil
}

// MaxFrame returns how many bytes Open reads at most at the start of a cabinet, or at the end of another container, for a file of
// rawSize bytes.
func MaxFrame(rawSize int64) int64 {
	return int64(cfHeader+recordSize(groupCount(rawSize))+cfFolder+cfFile) + MaxName + 1
}

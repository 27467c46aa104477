package profiles

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/zstd"

	"symkeep/internal/symid"
)

// Sources: Linux, tools/perf/Documentation/perf.data-file-format.txt, and perf_event_open(2) for MMAP2.

var perfOrders = map[string]binary.ByteOrder{"PERFILE2": binary.LittleEndian, "2ELIFREP": binary.BigEndian}

// Types of records.
const (
	recordTableEntry  = 0 // in the table of build ids
	recordMmap2       = 10
	recordTracingData = 66
	recordBuildID     = 67
	recordAuxTrace    = 71
	recordCompressed  = 81
	recordCompressed2 = 83
)

const (
	pipeHeaderSize = 16
	featureTracing = 1 << 1
	featureBuildID = 1 << 2
	miscMmapData   = 1 << 13
	miscMmapID     = 1 << 14
	miscIDSize     = 1 << 15
	perfIDSize     = 20 // bytes of the field for a build id

	maxWindow = 128 << 20 // of zstd at its highest level
	maxRatio  = 10_000    // of compressed records
)

// A recording is a perf.data file.
type recording struct {
	in    *io.SectionReader
	order binary.ByteOrder
	found *mappings
}

type section struct{ Offset, Size int64 }

// read adds the recording's mappings to r.found. It prefers the build ID table, which lists only the files that have samples. Recordings
// made with --buildid-mmap or through a pipe have no such table, so all their records are scanned.
func (r recording) read() error {
	var h struct {
		Magic, Size, AttrSize uint64
		Attrs, Data, Types    section
		Features              uint64
	}
	err := binary.Read(r.in, r.order, &h)
	switch {
	case err != nil:
		return err
	case h.Size == pipeHeaderSize:
		return r.scan(section{pipeHeaderSize, r.in.Size() - pipeHeaderSize})
	case h.Data.Size == 0:
		return errors.New("the data size in its header is 0")
	case h.Features&featureBuildID == 0:
		return r.scan(h.Data)
	}
	var table section
	at := h.Data.Offset + h.Data.Size // each feature has a section here
	if h.Features&featureTracing != 0 {
		at += 16
	}
	if err := binary.Read(io.NewSectionReader(r.in, at, 16), r.order, &table); err != nil {
		return err
	}
	if err := r.scan(table); err != nil {
		return err
	}
	if len(r.found.list) > 0 {
		return nil
	}
	return r.scan(h.Data)
}

// scan adds the mappings from all records in a section to r.found, including those inside compressed records.
func (r recording) scan(s section) error {
	if s.Offset < 0 || s.Size < 0 || s.Size > r.in.Size()-s.Offset {
		return io.ErrUnexpectedEOF
	}
	outer := r.records(io.NewSectionReader(r.in, s.Offset, s.Size))
	z, err := zstd.NewReader(outer, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true), zstd.WithDecoderMaxWindow(maxWindow))
	if err != nil {
		return err
	}
	defer z.Close()
	unpacked := &io.LimitedReader{R: z, N: maxRatio * (s.Size + 1)}
	_, err = io.Copy(io.Discard, r.records(unpacked))
	switch {
	case unpacked.N == 0:
		return fmt.Errorf("it expands to more than %d times its compressed size", maxRatio)
	case !errors.Is(outer.err, io.EOF):
		return cmp.Or(outer.err, err)
	case errors.Is(err, io.ErrUnexpectedEOF): // perf never closes the zstd frame
		return nil
	}
	return err
}

// A recordReader collects the mappings from the records that it reads. Its Read method returns the payloads of the compressed records,
// which together form one zstd stream that contains more records.
type recordReader struct {
	recording
	from       *bufio.Reader
	compressed []byte
	err        error
	buffer     [1 << 16]byte
}

func (r recording) records(from io.Reader) *recordReader {
	return &recordReader{recording: r, from: bufio.NewReaderSize(from, 1<<16)}
}

// Read implements io.Reader.
func (r *recordReader) Read(p []byte) (int, error) {
	for len(r.compressed) == 0 && r.err == nil {
		r.err = r.next()
	}
	n := copy(p, r.compressed)
	r.compressed = r.compressed[n:]
	return n, r.err
}

// next reads one record. It adds the mapping from a build ID or mmap record, and stores the payload of a compressed record for Read.
func (r *recordReader) next() error {
	b := r.buffer[:8]
	if _, err := io.ReadFull(r.from, b); err != nil {
		return err
	}
	kind, misc, size := r.order.Uint32(b), r.order.Uint16(b[4:]), r.order.Uint16(b[6:])
	if size < 8 {
		return fmt.Errorf("invalid record size %d", size)
	}
	b = r.buffer[:size-8]
	if _, err := io.ReadFull(r.from, b); err != nil {
		return unexpected(err)
	}
	switch {
	case (kind == recordTableEntry || kind == recordBuildID) && len(b) > 28:
		id := b[4:24]
		if misc&miscIDSize != 0 {
			id = id[:min(b[24], perfIDSize)]
		}
		return r.add(b[28:], id)
	case kind == recordMmap2 && len(b) > 64 && misc&miscMmapData == 0:
		if misc&miscMmapID == 0 {
			return r.add(b[64:], nil)
		}
		return r.add(b[64:], b[36:][:min(b[32], perfIDSize)])
	case kind == recordCompressed:
		r.compressed = b
	case kind == recordCompressed2 && len(b) >= 8:
		r.compressed = b[8:][:min(r.order.Uint64(b), uint64(len(b)-8))]
	case kind == recordTracingData && len(b) >= 4: // its data follows the record
		return skip(r.from, uint64(r.order.Uint32(b)))
	case kind == recordAuxTrace && len(b) >= 8:
		return skip(r.from, r.order.Uint64(b))
	}
	return nil
}

// add records a mapping with a NUL-terminated path and a raw build ID.
func (r recording) add(path, id []byte) error {
	path, _, _ = bytes.Cut(path, []byte{0})
	return r.found.add(string(path), symid.BuildID(id))
}

func skip(r *bufio.Reader, n uint64) error {
	_, err := r.Discard(int(n))
	return unexpected(err)
}

// unexpected converts io.EOF to io.ErrUnexpectedEOF, for reads in the middle of a record.
func unexpected(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}

package pdb

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
)

// SourceIndex is the name of the stream that tells Microsoft's debuggers where to fetch source files.
const SourceIndex = "srcsrv"

// ErrNotWritable says that a stream cannot be added to a PDB.
var ErrNotWritable = errors.New("cannot add a stream to the PDB")

// Limits of Microsoft's readers. Source: microsoft-pdb, PDB/msf/msf.cpp.
const (
	mostWrittenStreams = 0xFFFE
	mostWrittenBlocks  = 1 << 20
)

// WriteWith writes a copy of the PDB in which a named stream has the given content. The copy has the same id, ages and block size, and
// the same bytes in all other streams. It has no unused blocks, and depends only on the streams. The error wraps ErrNotWritable, and
// then nothing was written, or is an error of the reader or of w.
func (f *File) WriteWith(w io.Writer, name string, content []byte) error {
	if err := errors.Join(f.InfoErr, f.Info.NamesErr); err != nil {
		return fmt.Errorf("%w: %w", ErrNotWritable, err)
	}
	streams := make([]*io.SectionReader, f.Streams())
	for i := range streams {
		if !f.Nil(i) {
			streams[i] = io.NewSectionReader(f.Stream(i), 0, f.Stream(i).Size())
		}
	}
	names := maps.Clone(f.Info.Streams)
	if names[name] <= streamIPI { // it is missing, or names a stream with a fixed meaning
		streams = append(streams, make([]*io.SectionReader, max(1, streamIPI+2-len(streams)))...)
		names[name] = uint32(len(streams) - 1)
	}
	info, err := f.infoWith(names)
	if err != nil {
		return err
	}
	streams[0] = sectionOf(nil) // the directory before the last commit
	streams[streamInfo], streams[names[name]] = sectionOf(info), sectionOf(content)
	return writeMSF(w, f.BlockSize, streams)
}

func sectionOf(b []byte) *io.SectionReader {
	return io.NewSectionReader(bytes.NewReader(b), 0, int64(len(b)))
}

// infoWith returns the info stream with another table of named streams.
// Source: LLVM, docs/PDB/PdbStream.rst, "Named Stream Map", and docs/PDB/HashTable.rst.
func (f *File) infoWith(names map[string]uint32) ([]byte, error) {
	s := f.Stream(streamInfo)
	if s.Size() > maxInfo {
		return nil, fmt.Errorf("%w: the info stream has %d bytes, expected at most %d", ErrNotWritable, s.Size(), maxInfo)
	}
	old, err := io.ReadAll(io.NewSectionReader(s, 0, s.Size()))
	if err != nil {
		return nil, err
	}
	rest := cursor{b: old[infoLen:]}
	rest.namedStreams()

	var text []byte
	buckets := make([][]byte, 2*len(names))
	present := make([]byte, (len(buckets)+31)/32*4)
	for _, name := range slices.Sorted(maps.Keys(names)) {
		i := int(hashName(name)) % len(buckets)
		for buckets[i] != nil {
			i = (i + 1) % len(buckets)
		}
		buckets[i] = appendWords(nil, uint32(len(text)), names[name])
		present[i/8] |= 1 << (i % 8)
		text = append(append(text, name...), 0)
	}
	return slices.Concat(
		old[:infoLen],
		appendWords(nil, uint32(len(text))), text,
		appendWords(nil, uint32(len(names)), uint32(len(buckets)), uint32(len(present)/4)), present,
		appendWords(nil, 0), // no bucket was deleted
		slices.Concat(buckets...),
		rest.b,
	), nil
}

// hashName is the hash by which debuggers find a named stream. Source: microsoft-pdb, PDB/include/misc.h, LHashPbCb.
func hashName(name string) uint16 {
	var h uint32
	b := []byte(name)
	for ; len(b) >= 4; b = b[4:] {
		h ^= le.Uint32(b)
	}
	if len(b) >= 2 {
		h, b = h^uint32(le.Uint16(b)), b[2:]
	}
	if len(b) == 1 {
		h ^= uint32(b[0])
	}
	h |= 0x20202020
	h ^= h >> 11
	return uint16(h ^ h>>16)
}

func appendWords(b []byte, words ...uint32) []byte {
	for _, w := range words {
		b = le.AppendUint32(b, w)
	}
	return b
}

// A layout assigns blocks in ascending order. Each run of blockSize blocks has the two free block maps in its second and third block.
type layout struct {
	blockSize uint32
	blocks    int64 // assigned so far
}

func (l *layout) isFreeMap(block int64) bool {
	i := block % int64(l.blockSize)
	return i == 1 || i == 2
}

// assign appends the numbers of the blocks for size bytes to list.
func (l *layout) assign(list []byte, size int64) []byte {
	for ; size > 0; size -= int64(l.blockSize) {
		list = appendWords(list, uint32(l.blocks))
		for l.blocks++; l.isFreeMap(l.blocks); l.blocks++ {
		}
	}
	return list
}

// freeMap fills b with the part of the free block map that a block holds. Only the blocks beyond the end of the file are free.
func (l *layout) freeMap(b []byte, block int64) {
	first := block / int64(l.blockSize) * int64(l.blockSize) * 8
	for i := range b {
		b[i] = 0xFF << min(8, max(0, l.blocks-first-8*int64(i)))
	}
}

// writeMSF writes a container: the header, the streams, the directory, and the list of the directory's blocks. A nil stream does not
// exist. Source: LLVM, docs/PDB/MsfFile.rst.
func writeMSF(w io.Writer, blockSize uint32, streams []*io.SectionReader) error {
	l := layout{blockSize: blockSize}
	l.assign(nil, int64(blockSize)) // the header
	sizes, lists := appendWords(nil, uint32(len(streams))), []byte{}
	for _, s := range streams {
		if s == nil {
			sizes = appendWords(sizes, nilSize)
			continue
		}
		sizes, lists = appendWords(sizes, uint32(s.Size())), l.assign(lists, s.Size())
	}
	dir := slices.Concat(sizes, lists)
	dirList := l.assign(nil, int64(len(dir)))
	root := l.assign(nil, int64(len(dirList)))
	header := append(appendWords([]byte(Magic), blockSize, 1, uint32(l.blocks), uint32(len(dir)), 0), root...)
	if len(streams) > mostWrittenStreams || l.blocks > mostWrittenBlocks || len(header) > int(blockSize) {
		return fmt.Errorf("%w: the PDB would have %d streams and %d blocks, but debuggers read at most %d and %d",
			ErrNotWritable, len(streams), l.blocks, mostWrittenStreams, mostWrittenBlocks)
	}
	return l.write(w, slices.Concat([]*io.SectionReader{sectionOf(header)}, streams, []*io.SectionReader{sectionOf(dir), sectionOf(dirList)}))
}

// write writes the parts in the order in which their blocks were assigned, and the free block maps between them.
func (l *layout) write(w io.Writer, parts []*io.SectionReader) error {
	const buffer = 256 << 10
	in, out := bufio.NewReaderSize(nil, buffer), bufio.NewWriterSize(w, buffer)
	b, block := make([]byte, l.blockSize), int64(0)
	for _, part := range parts {
		if part == nil {
			continue
		}
		in.Reset(part)
		for left := part.Size(); left > 0; left -= int64(len(b)) {
			n, err := io.ReadFull(in, b[:min(left, int64(len(b)))])
			if err != nil {
				return err
			}
			clear(b[n:])
			_, err = out.Write(b)
			for block++; err == nil && l.isFreeMap(block); block++ {
				l.freeMap(b, block)
				_, err = out.Write(b)
			}
			if err != nil {
				return err
			}
		}
	}
	return out.Flush()
}

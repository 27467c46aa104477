package container

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math/bits"
	"slices"

	"github.com/ulikunitz/xz/lzma"

	"symkeep/internal/symfile"
)

// The library allocates any dictionary that an archive asks for, and its time grows with the square of the number of compressed
// streams. It shows neither, so this file reads the start of the header first. Sources: 7zFormat.txt and Methods.txt of the LZMA SDK.
const (
	sevenZipWindow  = 260 << 20 // of all coders of a stream: `7z -mx9` has one of 256 MiB, and two small ones for programs
	sevenZipStreams = 50_000
	sevenZipCoders  = 8
	sevenZipStart   = 32 // bytes in front of the streams
)

// Ids of the parts of a header.
const (
	idEnd           = 0x00
	idHeader        = 0x01
	idMainStreams   = 0x04
	idFiles         = 0x05
	idPackInfo      = 0x06
	idUnpackInfo    = 0x07
	idSizes         = 0x09
	idChecksums     = 0x0a
	idFolders       = 0x0b
	idUnpackedSizes = 0x0c
	idEncodedHeader = 0x17
)

// Methods of coders.
const (
	methodLZMA  = "\x03\x01\x01"
	methodLZMA2 = "\x21"
	methodPPMd  = "\x03\x04\x01"
	methodAES   = "\x06\xf1\x07\x01"
)

// smallMethods need little memory: copy, delta, deflate, bzip2, and the filters for x86 (two), PowerPC, ARM, SPARC and arm64.
var smallMethods = []string{
	"\x00", "\x03", "\x04\x01\x08", "\x04\x02\x02",
	"\x03\x03\x01\x03", "\x03\x03\x01\x1b", "\x03\x03\x02\x05", "\x03\x03\x05\x01", "\x03\x03\x08\x05", "\x0a",
}

// checkSevenZip refuses an archive that is cut, encrypted, or too expensive to decode. An empty archive has no header.
func (w *walk) checkSevenZip() (empty bool, err error) {
	start, err := symfile.Read(w.in, w.size, 0, sevenZipStart, "start of the 7z archive", ErrDamaged)
	if err != nil {
		return false, err
	}
	le := binary.LittleEndian
	offset, size := min(le.Uint64(start[12:]), 1<<62)+sevenZipStart, le.Uint64(start[20:])
	switch {
	case crc32.ChecksumIEEE(start[12:]) != le.Uint32(start[8:]):
		return false, errors.New("the start header has an invalid checksum, so the archive may be incomplete")
	case size > zipDirectory:
		return false, sevenZipHeaderLimit(size)
	case offset+size > uint64(w.size):
		return false, w.cutShort(offset + size)
	case size == 0:
		return true, nil
	}
	h := &sevenZipHeader{w: w, r: bufio.NewReader(io.NewSectionReader(w.in, int64(offset), int64(size)))}
	if h.accept(idEncodedHeader) {
		h.decode()
	}
	if h.expect(idHeader); !h.accept(idFiles) && !h.accept(idEnd) {
		h.expect(idMainStreams)
		h.packInfo()
		h.folders()
	}
	return false, h.err
}

func sevenZipHeaderLimit(size uint64) error {
	return &LimitError{"bytes in the 7z header", zipDirectory, int64(min(size, 1<<62))}
}

// A sevenZipHeader reads the fields of a header. After its first error, all fields are zero.
type sevenZipHeader struct {
	w       *walk
	r       *bufio.Reader
	err     error
	windows int64 // bytes of all dictionaries so far
}

// A coder is one step in the decoding of a stream.
type coder struct {
	method     string
	properties []byte
}

// decode continues in the compressed header that the fields describe.
func (h *sevenZipHeader) decode() {
	position := h.packInfo()
	coders := h.folders()
	h.expect(idUnpackedSizes)
	size := h.number()
	if size > zipDirectory {
		h.fail(sevenZipHeaderLimit(size))
	}
	if h.err != nil {
		return
	}
	packed := bufio.NewReader(h.w.section(int64(min(position+sevenZipStart, uint64(h.w.size)))))
	r, err := guard(func() (io.Reader, error) {
		switch {
		case len(coders) != 1:
		case coders[0].method == methodLZMA:
			return lzma.NewReader(io.MultiReader(bytes.NewReader(binary.LittleEndian.AppendUint64(coders[0].properties, size)), packed))
		case coders[0].method == methodLZMA2:
			return lzma.Reader2Config{DictCap: max(int(size), lzma.MinDictCap)}.NewReader2(packed)
		}
		return nil, unsupported("%s: its header is not compressed with LZMA: recreate the archive with 7-Zip", h.w.name)
	})
	h.r, h.err = bufio.NewReader(io.LimitReader(guarded{r}, int64(size))), err
}

// packInfo skips the list of compressed streams, and returns the position of the first.
func (h *sevenZipHeader) packInfo() uint64 {
	h.expect(idPackInfo)
	position, streams := h.number(), h.count("separately compressed streams", sevenZipStreams)
	h.expect(idSizes)
	for range streams {
		h.number()
	}
	if h.accept(idChecksums) {
		sums := streams
		if all := h.bytes(1)[0]; all == 0 {
			sums = 0
			defined := h.bytes((streams + 7) / 8)
			for i := range streams {
				sums += int(defined[i/8] >> (7 - i%8) & 1)
			}
		}
		h.bytes(4 * sums)
	}
	h.expect(idEnd)
	return position
}

// folders checks the coders of all streams, and returns the coders of the last.
func (h *sevenZipHeader) folders() (last []coder) {
	h.expect(idUnpackInfo)
	h.expect(idFolders)
	n := h.count("separately compressed streams", sevenZipStreams)
	h.expect(0) // the list is not stored elsewhere
	for range n {
		last = h.folder()
		var window int64
		for _, c := range last {
			window += h.window(c)
		}
		if window > sevenZipWindow {
			h.fail(fmt.Errorf("%w: recreate the archive with -md=256m or less", &LimitError{"bytes in the 7z dictionary", sevenZipWindow, window}))
		}
		if h.windows += window; h.windows > DefaultLimits().Bytes { // clearing them takes time
			h.fail(fmt.Errorf("%w: recreate the archive with -ms=on", &LimitError{"bytes in all 7z dictionaries combined", DefaultLimits().Bytes, h.windows}))
		}
	}
	return last
}

func (h *sevenZipHeader) folder() []coder {
	const methodLen, severalInputs, hasProperties = 0x0f, 0x10, 0x20
	coders := make([]coder, h.count("coders per stream", sevenZipCoders))
	inputs := 0
	for i := range coders {
		flags := h.bytes(1)[0]
		coders[i].method = string(h.bytes(int(flags & methodLen)))
		if flags&severalInputs != 0 {
			inputs += h.count("inputs per coder", sevenZipCoders)
			h.expect(1) // output
		} else {
			inputs++
		}
		if flags&hasProperties != 0 {
			coders[i].properties = h.bytes(h.count("bytes of coder properties", 64))
		}
	}
	connections := len(coders) - 1
	indexes := 2 * connections
	if packed := inputs - connections; packed > 1 {
		indexes += packed
	}
	for range indexes {
		h.number()
	}
	return coders
}

// window returns the bytes of a coder's dictionary.
func (h *sevenZipHeader) window(c coder) int64 {
	switch p := c.properties; {
	case (c.method == methodLZMA || c.method == methodPPMd) && len(p) == 5:
		return int64(binary.LittleEndian.Uint32(p[1:]))
	case c.method == methodLZMA2 && len(p) == 1 && p[0] <= 40:
		return int64(2|p[0]&1) << (p[0]/2 + 11)
	case c.method == methodAES:
		h.fail(unsupported("%s is encrypted: recreate the archive without a password", h.w.name))
	case !slices.Contains(smallMethods, c.method):
		h.fail(unsupported("%s uses 7z compression method %x: recreate the archive with -m0=lzma2 -mf=off", h.w.name, c.method))
	}
	return 0
}

func (h *sevenZipHeader) fail(err error) { h.err = cmp.Or(h.err, err) }

func (h *sevenZipHeader) bytes(n int) []byte {
	b := make([]byte, n)
	if h.err == nil {
		_, h.err = io.ReadFull(h.r, b)
	}
	return b
}

// number reads an integer. Its first byte begins with a set bit for each further byte.
func (h *sevenZipHeader) number() uint64 {
	first := h.bytes(1)[0]
	more := bits.LeadingZeros8(^first)
	n := uint64(first&(0x7f>>more)) << (8 * more)
	for i, b := range h.bytes(more) {
		n |= uint64(b) << (8 * i)
	}
	return n
}

func (h *sevenZipHeader) count(what string, limit int64) int {
	n := int64(min(h.number(), 1<<62))
	if n > limit {
		h.fail(&LimitError{what + " in the 7z archive", limit, n})
		return 0
	}
	return int(n)
}

// accept skips the next byte if it is id.
func (h *sevenZipHeader) accept(id byte) bool {
	if h.err != nil {
		return false
	}
	next, err := h.r.Peek(1)
	h.fail(err)
	return err == nil && next[0] == id && h.bytes(1)[0] == id
}

func (h *sevenZipHeader) expect(id byte) {
	if found := h.bytes(1)[0]; found != id {
		h.fail(fmt.Errorf("header: found the byte %#x, expected %#x", found, id))
	}
}

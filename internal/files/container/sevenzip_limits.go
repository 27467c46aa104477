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

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/symfile"
)

// The 7z library allocates whatever dictionary size an archive requests, and takes quadratic time in the number of compressed streams. It
// exposes neither value, so this file parses the start of the header first. Sources: 7zFormat.txt and Methods.txt in the LZMA SDK.
const (
	sevenZipWindow  = 260 << 20 // of all coders of a stream: `7z -mx9` has one of 256 MiB, and two small ones for programs
	sevenZipStreams = 50_000
	sevenZipCoders  = 8
	sevenZipStart   = 32 // bytes in front of the streams
)

// Property IDs in the header.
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

// checkSevenZip rejects an archive that is truncated, encrypted or too expensive to decompress, and reports whether it is empty.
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
		return false, w.truncatedError(offset + size)
	case size == 0:
		return true, nil
	}
	h := &sevenZipHeader{w: w, r: bufio.NewReader(io.NewSectionReader(w.in, int64(offset), int64(size)))}
	if h.accept(idEncodedHeader) {
		h.decode()
	}
	h.expect(idHeader)
	if next := h.peek(); next != idFiles && next != idEnd {
		h.expect(idMainStreams)
		h.packInfo()
		h.folders()
	}
	return false, h.err
}

// sevenZipHeaderLimit returns the error for a 7z header whose size exceeds the limit.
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

// decode reads the description of a compressed header, and switches h to reading the decompressed header.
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
		return nil, errmsg.New(ErrUnsupported, remedy.Say("recreate the archive with 7-Zip"), "%s: its header is not compressed with LZMA", h.w.name)
	})
	h.r, h.err = bufio.NewReader(io.LimitReader(guarded{r}, int64(size))), err
}

// packInfo skips the list of compressed streams, and returns the position of the first.
func (h *sevenZipHeader) packInfo() uint64 {
	h.expect(idPackInfo)
	position := h.number()
	streams := h.count("separately compressed streams", sevenZipStreams)
	h.expect(idSizes)
	for range streams {
		h.number()
	}
	if h.accept(idChecksums) {
		sums := streams
		allDefined := h.bytes(1)[0] != 0
		if !allDefined {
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

// folders reads the list of folders, which is the 7z term for compressed streams, and checks their dictionary sizes against the limits. It
// returns the coders of the last folder.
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
			h.fail(errmsg.New(nil, remedy.Say("recreate the archive with -md=256m or less"), "%w", &LimitError{"bytes in the 7z dictionary", sevenZipWindow, window}))
		}
		h.windows += window
		if h.windows > DefaultLimits().Bytes { // clearing them takes time
			h.fail(errmsg.New(nil, remedy.Say("recreate the archive with -ms=on"),
				"%w", &LimitError{"bytes in all 7z dictionaries combined", DefaultLimits().Bytes, h.windows}))
		}
	}
	return last
}

// folder reads the description of one compressed stream, and returns its coders.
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

// window returns a coder's dictionary size in bytes. It records an error for encryption and for unsupported methods.
func (h *sevenZipHeader) window(c coder) int64 {
	switch p := c.properties; {
	case (c.method == methodLZMA || c.method == methodPPMd) && len(p) == 5:
		return int64(binary.LittleEndian.Uint32(p[1:]))
	case c.method == methodLZMA2 && len(p) == 1 && p[0] <= 40:
		return int64(2|p[0]&1) << (p[0]/2 + 11)
	case c.method == methodAES:
		h.fail(errmsg.New(ErrUnsupported, remedy.Say("recreate the archive without a password"), "%s is encrypted", h.w.name))
	case !slices.Contains(smallMethods, c.method):
		h.fail(errmsg.New(ErrUnsupported, remedy.Say("recreate the archive with -m0=lzma2 -mf=off"), "%s uses the unsupported 7z compression method %x", h.w.name, c.method))
	}
	return 0
}

// fail records err, unless there already is an error.
func (h *sevenZipHeader) fail(err error) { h.err = cmp.Or(h.err, err) }

// bytes reads the next n bytes. After an error, it returns zeros.
func (h *sevenZipHeader) bytes(n int) []byte {
	b := make([]byte, n)
	if h.err == nil {
		_, h.err = io.ReadFull(h.r, b)
	}
	return b
}

// number reads a variable-length integer. The number of leading one bits in its first byte is the number of bytes that follow.
func (h *sevenZipHeader) number() uint64 {
	first := h.bytes(1)[0]
	more := bits.LeadingZeros8(^first)
	n := uint64(first&(0x7f>>more)) << (8 * more)
	for i, b := range h.bytes(more) {
		n |= uint64(b) << (8 * i)
	}
	return n
}

// count reads a number. If it exceeds limit, count records a LimitError and returns 0.
func (h *sevenZipHeader) count(what string, limit int64) int {
	n := int64(min(h.number(), 1<<62))
	if n > limit {
		h.fail(&LimitError{what + " in the 7z archive", limit, n})
		return 0
	}
	return int(n)
}

// peek returns the next byte without consuming it, or idEnd after an error.
func (h *sevenZipHeader) peek() byte {
	if h.err != nil {
		return idEnd
	}
	next, err := h.r.Peek(1)
	if err != nil {
		h.fail(err)
		return idEnd
	}
	return next[0]
}

// accept consumes the next byte if it is id, and reports whether it did.
func (h *sevenZipHeader) accept(id byte) bool {
	if h.peek() != id {
		return false
	}
	h.bytes(1)
	return true
}

// expect consumes the next byte, and records an error unless it is id.
func (h *sevenZipHeader) expect(id byte) {
	if found := h.bytes(1)[0]; found != id {
		h.fail(fmt.Errorf("header: found the byte %#x, expected %#x", found, id))
	}
}

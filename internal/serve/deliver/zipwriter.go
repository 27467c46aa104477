package deliver

import (
	"bufio"
	"bytes"
	"compress/flate"
	"encoding/binary"
	"hash/crc32"
	"io"
	"math"
	"net"
	"time"
)

// Constants of the zip format (PKWARE APPNOTE, sections 4.3 to 4.5).
const (
	zipLocalHeader   = "PK\x03\x04"
	zipCentralHeader = "PK\x01\x02"
	zipEnd           = "PK\x05\x06"
	zip64End         = "PK\x06\x06"
	zip64EndLocator  = "PK\x06\x07"

	zipVersionDeflate = 20
	zipVersionZip64   = 45
	zipMadeOnUnix     = 3<<8 | zipVersionZip64
	zipFlagUTF8       = 1 << 11
	zipMethodStore    = 0
	zipMethodDeflate  = 8
	zipExtraZip64     = 1
	zipRegularFile    = 0o100644 << 16
)

var le = binary.LittleEndian

// A ZipWriter streams a zip archive, and keeps only its central directory in memory. It is not safe for concurrent use.
//
// It replaces archive/zip, which writes a superfluous zip64 field for files over 4 GiB. 7-Zip reports that as "Headers Error".
type ZipWriter struct {
	// Conn is the connection to which the archive is sent, if any. A purge of the file that is being added aborts it.
	Conn net.Conn

	w         *bufio.Writer
	modified  uint32 // MS-DOS date and time of all entries
	offset    uint64 // of the next entry
	entries   uint64
	directory []byte
}

// A zipEntry describes a file whose data is already in the form of its method.
type zipEntry struct {
	name           string // shorter than 64 KiB
	method         uint16
	crc32          uint32
	size, dataSize uint64
}

// NewZipWriter starts an archive whose files all have the same modification time.
func NewZipWriter(w io.Writer, modified time.Time) *ZipWriter {
	t := modified.UTC()
	date := min(max(t.Year()-1980, 0), 127)<<9 | int(t.Month())<<5 | t.Day()
	clock := t.Hour()<<11 | t.Minute()<<5 | t.Second()/2
	return &ZipWriter{w: bufio.NewWriterSize(w, 64<<10), modified: uint32(date)<<16 | uint32(clock)}
}

// Add compresses and writes a file that is in memory. Use Store.AddToZip for blobs.
func (z *ZipWriter) Add(name string, content []byte) error {
	var deflated bytes.Buffer
	deflater, err := flate.NewWriter(&deflated, flate.BestSpeed)
	if err != nil {
		return err
	}
	if _, err := deflater.Write(content); err != nil {
		return err
	}
	if err := deflater.Close(); err != nil {
		return err
	}
	e := zipEntry{name: name, method: zipMethodDeflate, crc32: crc32.ChecksumIEEE(content), size: uint64(len(content)), dataSize: uint64(deflated.Len())}
	return z.addEntry(e, &deflated)
}

// Finish writes the central directory. Do not call it after an error: without the directory, zip tools reject the archive.
func (z *ZipWriter) Finish() error {
	size := uint64(len(z.directory))
	var end []byte
	if z.entries >= math.MaxUint16 || z.offset+size >= math.MaxUint32 {
		end = append(end, zip64End...)
		end = le.AppendUint64(end, 44) // length of the rest of this record
		end = le.AppendUint16(end, zipMadeOnUnix)
		end = le.AppendUint16(end, zipVersionZip64)
		end = le.AppendUint64(end, 0)         // two disk numbers
		end = le.AppendUint64(end, z.entries) // on this disk
		end = le.AppendUint64(end, z.entries)
		end = le.AppendUint64(end, size)
		end = le.AppendUint64(end, z.offset)

		end = append(end, zip64EndLocator...)
		end = le.AppendUint32(end, 0) // disk number
		end = le.AppendUint64(end, z.offset+size)
		end = le.AppendUint32(end, 1) // number of disks
	}
	entries := uint16(min(z.entries, math.MaxUint16))
	end = append(end, zipEnd...)
	end = le.AppendUint32(end, 0)       // two disk numbers
	end = le.AppendUint16(end, entries) // on this disk
	end = le.AppendUint16(end, entries)
	end = le.AppendUint32(end, uint32(min(size, math.MaxUint32)))
	end = le.AppendUint32(end, uint32(min(z.offset, math.MaxUint32)))
	end = le.AppendUint16(end, 0) // comment length
	z.w.Write(z.directory)
	z.w.Write(end)
	return z.w.Flush()
}

// addEntry writes an entry with its data, and records it for the central directory. It uses ZIP64 where
// necessary.
func (z *ZipWriter) addEntry(e zipEntry, data io.Reader) error {
	var localExtra, centralExtra []byte
	offset := uint32(z.offset)
	if max(e.size, e.dataSize, z.offset) >= math.MaxUint32 {
		localExtra = zip64Extra(e.size, e.dataSize)
		centralExtra = zip64Extra(e.size, e.dataSize, z.offset)
		offset = math.MaxUint32
	}
	local := z.appendSharedFields([]byte(zipLocalHeader), e, localExtra)
	local = append(local, e.name...)
	local = append(local, localExtra...)

	central := le.AppendUint16([]byte(zipCentralHeader), zipMadeOnUnix)
	central = z.appendSharedFields(central, e, centralExtra)
	central = append(central, 0, 0, 0, 0, 0, 0) // comment length, disk number and internal attributes
	central = le.AppendUint32(central, zipRegularFile)
	central = le.AppendUint32(central, offset)
	central = append(central, e.name...)
	central = append(central, centralExtra...)

	z.directory = append(z.directory, central...)
	z.entries++
	z.offset += uint64(len(local)) + e.dataSize
	z.w.Write(local)
	// Hide bufio's ReadFrom, which would bypass the buffer.
	_, err := io.CopyN(struct{ io.Writer }{z.w}, data, int64(e.dataSize))
	return err
}

// appendSharedFields appends the fields that local and central headers have in common. If there is a zip64 extra field, the
// sizes are stored there instead.
func (z *ZipWriter) appendSharedFields(b []byte, e zipEntry, extra []byte) []byte {
	version := uint16(zipVersionDeflate)
	if extra != nil {
		version = zipVersionZip64
		e.size, e.dataSize = math.MaxUint32, math.MaxUint32
	}
	b = le.AppendUint16(b, version)
	b = le.AppendUint16(b, zipFlagUTF8)
	b = le.AppendUint16(b, e.method)
	b = le.AppendUint32(b, z.modified)
	b = le.AppendUint32(b, e.crc32)
	b = le.AppendUint32(b, uint32(e.dataSize))
	b = le.AppendUint32(b, uint32(e.size))
	b = le.AppendUint16(b, uint16(len(e.name)))
	return le.AppendUint16(b, uint16(len(extra)))
}

func zip64Extra(values ...uint64) []byte {
	extra := le.AppendUint16(nil, zipExtraZip64)
	extra = le.AppendUint16(extra, uint16(8*len(values)))
	for _, v := range values {
		extra = le.AppendUint64(extra, v)
	}
	return extra
}

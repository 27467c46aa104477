package deliver

import (
	"archive/zip"
	"context"
	"io"
	"math"

	"symkeep/internal/catalog"
)

// The gzip form of a blob is a deflate stream between a header and a trailer of these sizes (RFC 1952, section 2.3).
const (
	gzipHeaderBytes  = 10
	gzipTrailerBytes = 8
)

// Header values that zip.Writer.CreateRaw leaves to its caller (PKWARE APPNOTE, sections 4.4.3 and 4.4.4).
const (
	zipVersionDeflate     = 20
	zipVersionZip64       = 45
	zipFlagDataDescriptor = 1 << 3
	zipFlagUTF8           = 1 << 11
)

// AddToZip writes a blob to a zip archive, using the name, mode and modification time in header. It copies the stored deflate
// stream, so nothing is decompressed or compressed again. After an error, the caller must abandon the archive.
func (st *Store) AddToZip(archive *zip.Writer, header zip.FileHeader, d catalog.Digest) error {
	ctx, cancel := context.WithTimeout(st.base, st.cfg.ReachTimeout)
	defer cancel()
	o, err := st.openPacked(ctx, d)
	for attempt := 0; attempt < maxOthers && isDamage(err); attempt++ {
		o, err = st.openPacked(ctx, d) // the corrupt replica has been reported, so this opens another one
	}
	if err != nil {
		return err
	}
	defer o.Close()
	if err := o.reservePacked(ctx); err != nil {
		return err
	}
	gzipped, gzipSize := o.cab.Gzip()
	defer gzipped.Close()
	deflatedSize := gzipSize - gzipHeaderBytes - gzipTrailerBytes

	header.SetModTime(header.Modified) //nolint:staticcheck // CreateRaw ignores Modified, and only this method sets the MS-DOS fields
	header.Method = zip.Deflate
	header.Flags = zipFlagUTF8
	header.ReaderVersion = zipVersionDeflate
	header.CRC32 = o.cab.Info().RawCRC32
	header.CompressedSize64 = uint64(deflatedSize)
	header.UncompressedSize64 = uint64(o.size)
	if max(deflatedSize, o.size) >= math.MaxUint32 { // the sizes do not fit in the local header, so they follow the data
		header.Flags |= zipFlagDataDescriptor
		header.ReaderVersion = zipVersionZip64
	}
	header.CreatorVersion |= header.ReaderVersion
	entry, err := archive.CreateRaw(&header)
	if err != nil {
		return err
	}
	if _, err := io.CopyN(io.Discard, gzipped, gzipHeaderBytes); err != nil {
		return err
	}
	if _, err := io.CopyN(entry, gzipped, deflatedSize); err != nil {
		st.suspect(d, err)
		return err
	}
	return nil
}

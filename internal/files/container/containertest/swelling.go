// Package containertest makes archives for tests.
package containertest

import (
	"archive/zip"
	"bytes"
	"compress/flate"
	"errors"
	"hash/crc32"
)

// Swelling returns a zip archive of one file that consists of the same piece many times. It compresses the piece once, because
// the race detector makes that slow.
func Swelling(path string, piece []byte, times int) []byte {
	var once, archive bytes.Buffer
	deflater, err := flate.NewWriter(&once, flate.BestSpeed)
	if err == nil {
		_, err = deflater.Write(piece)
	}
	if err = errors.Join(err, deflater.Flush()); err != nil { // Flush ends at a byte boundary
		panic(err)
	}
	packed := append(bytes.Repeat(once.Bytes(), times), 1, 0, 0, 0xff, 0xff) // an empty last block
	sum := crc32.NewIEEE()
	for range times {
		sum.Write(piece)
	}
	z := zip.NewWriter(&archive)
	w, err := z.CreateRaw(&zip.FileHeader{Name: path, Method: zip.Deflate, CRC32: sum.Sum32(),
		CompressedSize64: uint64(len(packed)), UncompressedSize64: uint64(times * len(piece))})
	if err == nil {
		_, err = w.Write(packed)
	}
	if err := errors.Join(err, z.Close()); err != nil {
		panic(err)
	}
	return archive.Bytes()
}

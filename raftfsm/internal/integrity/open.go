package integrity

import (
	"context"
	"io"
	"os"
)

// File runs Pages on the newest state of a file. Nothing may write to it meanwhile.
func File(ctx context.Context, file *os.File) error {
	stat, err := file.Stat()
	if err != nil {
		return err
	}
	return Pages(ctx, io.NewSectionReader(file, 0, stat.Size()), currentMeta(file))
}

// HasFreelist reports whether the newest state of a file includes a list of free pages.
func HasFreelist(file io.ReaderAt) bool {
	meta := currentMeta(file)
	return order.Uint64(meta[48:]) != noFreelist
}

// currentMeta returns the valid meta page with the highest transaction ID, or the first one if neither is valid.
func currentMeta(file io.ReaderAt) [MetaSize]byte {
	first, firstValid := readMeta(file, 0)
	pageSize := int64(os.Getpagesize())
	if firstValid {
		pageSize = int64(order.Uint32(first[24:]))
	}
	second, secondValid := readMeta(file, pageSize)
	secondIsNewer := order.Uint64(second[64:]) > order.Uint64(first[64:])
	if secondValid && (secondIsNewer || !firstValid) {
		return second
	}
	return first
}

func readMeta(file io.ReaderAt, offset int64) (meta [MetaSize]byte, valid bool) {
	_, err := file.ReadAt(meta[:], offset)
	return meta, err == nil && hasValidChecksum(meta)
}

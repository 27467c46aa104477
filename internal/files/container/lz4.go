package container

import (
	"context"
	"io"

	"symkeep/internal/symfile"
)

// IsLZ4 reports whether a file is in the frame format of lz4, in which older versions of systemd store core dumps.
func IsLZ4(r io.ReaderAt) bool {
	var magic [4]byte
	_, err := r.ReadAt(magic[:], 0)
	return err == nil && string(magic[:]) == "\x04\x22\x4d\x18"
}

// WalkLZ4 is Walk for a file in lz4. Walk does not recognize it, because in a build these files are assets, which a push skips.
func WalkLZ4(ctx context.Context, src Source, b *Budget, visit func(Member) error) error {
	return (&walk{ctx: ctx, budget: b, visit: visit, format: symfile.LZ4}).run(src)
}

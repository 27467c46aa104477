package container

import (
	"context"
	"io"

	"symkeep/internal/symfile"
)

// IsLZ4 reports whether a file is in the LZ4 frame format, which older systemd versions use for core dumps.
func IsLZ4(r io.ReaderAt) bool {
	var magic [4]byte
	_, err := r.ReadAt(magic[:], 0)
	return err == nil && string(magic[:]) == "\x04\x22\x4d\x18"
}

// WalkLZ4 is like Walk for an LZ4 file. Walk itself ignores this format, because LZ4 files in a build are assets that a push should skip.
func WalkLZ4(ctx context.Context, src Source, b *Budget, visit func(Member) error) error {
	return (&walk{ctx: ctx, budget: b, visit: visit, format: symfile.LZ4}).run(src)
}

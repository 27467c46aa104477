//go:build linux

package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"

	"github.com/klauspost/compress/flate"

	"symkeep/internal/store/cab"
)

const packBytes = 96 << 20

// pack compares the size of a packed program with level 6 of a common encoder.
func pack(_ context.Context, cfg config, t *table) error {
	var raw bytes.Buffer
	if err := code(11)(&raw, packBytes); err != nil {
		return err
	}
	size, err := packTo(filepath.Join(cfg.dir, "packed"), raw.Bytes(), runtime.NumCPU())
	if err != nil {
		return err
	}
	reference, err := deflatedSize(raw.Bytes())
	if err != nil {
		return err
	}
	t.add(line{
		work:   fmt.Sprintf("packed size of %d MiB of a program", packBytes>>20),
		values: []value{{"symkeep", 100 * float64(size) / packBytes, "% of raw"}},
		checks: atMost("x klauspost/compress at level 6", float64(size)/float64(reference), 1.04),
	})
	return nil
}

// packTo packs into a file and returns its size.
func packTo(path string, data []byte, workers int) (int64, error) {
	f, err := os.Create(path)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	w, err := cab.NewWriter(f, cab.Options{RawSize: int64(len(data)), Name: "program", Workers: workers})
	if err != nil {
		return 0, err
	}
	if _, err := w.Write(data); err != nil {
		return 0, err
	}
	info, err := w.Close()
	return info.PackedSize, err
}

// deflatedSize packs data with level 6 of klauspost's encoder, in the groups and blocks of a cabinet, but without its framing.
func deflatedSize(data []byte) (int64, error) {
	const block = 32 << 10
	out := counter{w: io.Discard}
	for group := range slices.Chunk(data, cab.GroupSize) {
		z, err := flate.NewWriter(&out, 6)
		if err != nil {
			return 0, err
		}
		for p := range slices.Chunk(group, block) {
			if _, err := z.Write(p); err != nil {
				return 0, err
			}
			if err := z.Flush(); err != nil {
				return 0, err
			}
		}
	}
	return out.n, nil
}

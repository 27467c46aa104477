package cab_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"math/rand/v2"
	"os/exec"
	"slices"
	"testing"

	"github.com/klauspost/compress/zstd"

	"symkeep/internal/store/cab"
	"symkeep/internal/testenv/fulltest"
	"symkeep/internal/testenv/tooltest"
)

func unzstd(t testing.TB, p []byte) []byte {
	t.Helper()
	raw, err := zstd.DecodeTo(nil, p)
	if err != nil {
		t.Fatalf("zstd: %v", err)
	}
	return raw
}

// TestZstdTool has the reference decoder read the answer, and also the stored file with its index.
func TestZstdTool(t *testing.T) {
	tooltest.Need(t, "zstd")
	for _, in := range inputs() {
		f, info := packInput(t, zstdContainer, in)
		answer, size := mustOpen(t, f).Gzip()
		for what, encoded := range map[string][]byte{"answer": readAll(t, answer, size), "file": f.b} {
			cmd := exec.CommandContext(t.Context(), "zstd", "--decompress", "--memory=1MiB")
			cmd.Stdin = bytes.NewReader(encoded)
			if got, err := cmd.Output(); err != nil || !bytes.Equal(got, in.data) {
				t.Errorf("%s, %s: %d bytes, want %d: %v", in.name, what, len(got), info.RawSize, err)
			}
		}
	}
}

// TestZstdProperties uploads random files in random mixtures of zstd and MSZIP blocks. The result must be the file of a Writer, return
// every range, and reveal a flipped bit without releasing a wrong byte.
func TestZstdProperties(t *testing.T) {
	for seed := range uint64(fulltest.Rounds(8, 200)) {
		rnd := rand.New(rand.NewPCG(seed, 0))
		size := rnd.IntN(3)*cab.GroupSize + []int{1, cab.BlockSize, cab.GroupSize, 1 + rnd.IntN(cab.GroupSize)}[rnd.IntN(4)]
		raw := []func(int, uint64) []byte{random, records, mixed}[rnd.IntN(3)](size, seed)
		want, info := pack(t, zstdContainer, cab.Options{Name: "a"}, raw, 1+rnd.IntN(2*cab.GroupSize))

		file := new(memFile)
		a, _ := cab.NewAssembler(file, cab.Options{RawSize: int64(size), Name: "a", Workers: 1 + rnd.IntN(3), Zstd: true})
		for group := range slices.Chunk(raw, cab.GroupSize) {
			switch rnd.IntN(3) {
			case 0:
				a.Write(cab.AppendBlocks(nil, group))
			case 1: // another push takes over in the middle of a group
				a.Write(cab.AppendBlocks(nil, group[:rnd.IntN(len(group))/cab.BlockSize*cab.BlockSize]))
				fallthrough
			default:
				a.Write(cab.AppendZstdBlock(nil, group))
			}
		}
		if got, err := a.Close(); err != nil || got != info || !bytes.Equal(file.b, want.b) {
			t.Fatalf("seed %d: Close = %+v, %v, want %+v", seed, got, err, info)
		}

		r := mustOpen(t, file)
		for range 4 {
			from := rnd.IntN(size)
			n := int64(1 + rnd.IntN(size-from))
			if got := readAll(t, r.Range(int64(from), n), n); !bytes.Equal(got, raw[from:][:n]) {
				t.Fatalf("seed %d: Range(%d, %d) has other bytes", seed, from, n)
			}
		}
		answer := want.b[:info.EncodedSize]
		if !bytes.Equal(unzstd(t, answer), raw) {
			t.Fatalf("seed %d: the answer decodes to other bytes", seed)
		}
		file.b[rnd.IntN(len(file.b))] ^= 1 << rnd.IntN(8)
		if !checkSafe(t, "seed "+itoa(int(seed)), file.b, raw, answer) {
			t.Fatalf("seed %d: a flipped bit was not noticed", seed)
		}
	}
}

// zstdBlock wraps anything as a zstd block of an upload.
func zstdBlock(frames ...[]byte) []byte {
	frame := slices.Concat(frames...)
	return append(binary.LittleEndian.AppendUint64(nil, uint64(len(frame))), frame...)
}

func zstdFrame(t testing.TB, raw []byte, options ...zstd.EOption) []byte {
	e, err := zstd.NewWriter(nil, append([]zstd.EOption{zstd.WithSingleSegment(true)}, options...)...)
	if err != nil {
		t.Fatal(err)
	}
	return e.EncodeAll(raw, nil)
}

func assembleZstd(blocks []byte, size int) (*memFile, cab.Info, error) {
	file := new(memFile)
	a, _ := cab.NewAssembler(file, cab.Options{RawSize: int64(size), Name: "a", Zstd: true})
	a.Write(blocks)
	info, err := a.Close()
	return file, info, err
}

// TestForeignZstdFrames expects that a node stores only frames that every client decodes and can verify.
func TestForeignZstdFrames(t *testing.T) {
	raw := records(5000, 1)
	good := zstdFrame(t, raw, zstd.WithEncoderLevel(zstd.SpeedBestCompression))
	if _, _, err := assembleZstd(zstdBlock(good), len(raw)); err != nil {
		t.Fatalf("a frame of another level: %v", err)
	}
	wrongChecksum := bytes.Clone(good)
	wrongChecksum[len(good)-1] ^= 1
	skippable := []byte("\x50\x2a\x4d\x18\x00\x00\x00\x00")
	for name, blocks := range map[string][]byte{
		"no checksum":     zstdBlock(zstdFrame(t, raw, zstd.WithEncoderCRC(false))),
		"wrong checksum":  zstdBlock(wrongChecksum),
		"with a window":   zstdBlock(zstdFrame(t, raw, zstd.WithSingleSegment(false))),
		"dictionary":      zstdBlock(zstdFrame(t, raw, zstd.WithEncoderDictRaw(7, raw))),
		"two frames":      zstdBlock(zstdFrame(t, raw[:100]), zstdFrame(t, raw[100:])),
		"skippable first": zstdBlock(skippable, good),
		"skippable last":  zstdBlock(good, skippable),
		"shorter":         zstdBlock(zstdFrame(t, raw[1:])),
		"truncated":       zstdBlock(good[:len(good)-1]),
		"empty":           zstdBlock(),
		"twice":           slices.Concat(zstdBlock(good), zstdBlock(good)),
	} {
		if _, _, err := assembleZstd(blocks, len(raw)); !errors.Is(err, cab.ErrCorrupt) {
			t.Errorf("%s: %v, want ErrCorrupt", name, err)
		}
	}
	a, _ := cab.NewAssembler(new(memFile), cab.Options{RawSize: int64(len(raw)), Name: "a"})
	defer a.Abort()
	if _, err := a.Write(zstdBlock(good)); !errors.Is(err, cab.ErrCorrupt) {
		t.Errorf("a frame for a cabinet: %v, want ErrCorrupt", err)
	}
}

// FuzzZstd expects that an Assembler refuses a frame, or writes a file whose answer a streaming decoder reads.
func FuzzZstd(f *testing.F) {
	for _, raw := range [][]byte{{1}, records(3000, 1), make([]byte, 200_000), random(300, 1)} {
		f.Add(zstdFrame(f, raw), uint32(len(raw)-1))
	}
	f.Fuzz(func(t *testing.T, frame []byte, last uint32) {
		file, info, err := assembleZstd(zstdBlock(frame), int(last%cab.GroupSize)+1)
		if errors.Is(err, cab.ErrCorrupt) {
			return
		}
		if got, verr := cab.VerifyRaw(t.Context(), file, info.PackedSize); err != nil || verr != nil || got != info {
			t.Fatalf("Close = %+v, %v, but VerifyRaw = %+v, %v", info, err, got, verr)
		}
		d, _ := zstd.NewReader(bytes.NewReader(file.b[:info.EncodedSize]), zstd.WithDecoderConcurrency(1))
		defer d.Close()
		if raw, err := io.ReadAll(d); err != nil || !bytes.Equal(sha(raw), info.RawSHA256[:]) {
			t.Errorf("the answer decodes to %d other bytes: %v", len(raw), err)
		}
	})
}

package agent

import (
	"bytes"
	"io"
	"math/rand/v2"
	"testing"
)

// TestRecorder overwrites the bytes that were read. The recorder has to return the original file.
func TestRecorder(t *testing.T) {
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		want := make([]byte, 100)
		for i := range want {
			want[i] = byte(i + 1)
		}
		later := bytes.Clone(want)
		r := &recorder{file: bytes.NewReader(want), reads: map[int64][]byte{}}
		for range random.IntN(8) {
			off := random.IntN(len(want))
			n, _ := r.ReadAt(make([]byte, random.IntN(40)), int64(off))
			clear(later[off : off+n])
		}
		r.file = bytes.NewReader(later)
		if got, err := io.ReadAll(r.whole(int64(len(want)))); err != nil || !bytes.Equal(got, want) {
			t.Fatalf("seed %d: whole = %v, %v, want the original bytes", seed, got, err)
		}
	}
}

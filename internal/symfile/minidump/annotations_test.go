package minidump_test

import (
	"bytes"
	"encoding/binary"
	"slices"
	"testing"

	"symkeep/internal/symfile/minidump"
)

// annotatedDump uses each of the four ways to store an annotation. TestCrashpadCauses in e2e reads dumps from the real handler.
func annotatedDump() []byte {
	b := append([]byte("MDMP\x93\xa7"), make([]byte, 26)...)
	add := func(numbers ...uint32) uint32 {
		at := len(b)
		for _, n := range numbers {
			b = binary.LittleEndian.AppendUint32(b, n)
		}
		return uint32(at)
	}
	text := func(s string) uint32 {
		at := add(uint32(len(s)))
		b = append(b, s...)
		return at
	}
	objects := add(3, text("LOG_FATAL"), 1, text("no GPU"), text("binary"), 0x8001, text("data"), text("corrupt"), 1, 1<<31)
	module := add(1, 8, add(1, text("abort() called")), 12, add(1, text("ptype"), text("gpu")), 40, objects)
	info := add(1, 0, 0, 0, 0, 0, 0, 0, 0, 12, add(1, text("channel"), text("stable")), 16, add(1, 0, 28, module))
	directory := add(0x43500001, 52, info)
	binary.LittleEndian.PutUint32(b[8:], 1)
	binary.LittleEndian.PutUint32(b[12:], directory)
	return b
}

func TestAnnotations(t *testing.T) {
	b := annotatedDump()
	got, err := minidump.Annotations(bytes.NewReader(b), int64(len(b)))
	want := []minidump.Annotation{{Name: "channel", Value: "stable"}, {Value: "abort() called"}, {Name: "ptype", Value: "gpu"}, {Name: "LOG_FATAL", Value: "no GPU"}}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("Annotations() = %q, %v, want %q", got, err, want)
	}
}

func FuzzAnnotations(f *testing.F) {
	f.Add(annotatedDump())
	f.Fuzz(func(t *testing.T, b []byte) {
		if got, err := minidump.Annotations(bytes.NewReader(b), int64(len(b))); err != nil || len(got) > 4<<10 {
			t.Errorf("%d annotations, error %v", len(got), err)
		}
	})
}

package cause_test

import (
	"bytes"
	"encoding/binary"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/crash/cause"
	"symkeep/internal/symfile/assembly"
)

// TestCauses in e2e reads the dumps of real programs.

const base = 0x10000

// inMemory reads a process in which the same bytes are the stack, the heap and the libraries.
func inMemory(t *testing.T, cpu string, b []byte) api.Cause {
	size := api.Hex(len(b))
	c := api.Crash{
		System:  api.SystemInfo{CPU: cpu},
		Info:    api.CrashInfo{Type: "SIGABRT", Thread: new(0)},
		Modules: []api.CrashModule{{Name: "libc.so.6", Base: base, Size: size}, {Name: "libstdc++.so.6", Base: base, Size: size}},
		Threads: []api.CrashThread{{StackAt: base, Stack: b}},
	}
	memory := assembly.NewMemory(bytes.NewReader(b), int64(size), []assembly.Range{{Addr: base, Size: uint64(size)}})
	if err := cause.InMemory(&c, memory); err != nil || c.Validate() != nil {
		t.Fatalf("%s: %v, %v", cpu, err, c.Validate())
	}
	return c.Info.Cause
}

func layOut(words map[int]uint64, texts map[int]string) []byte {
	b := make([]byte, 0x1100)
	for at, v := range words {
		binary.LittleEndian.PutUint64(b[at:], v)
	}
	for at, text := range texts {
		copy(b[at:], text)
	}
	return b
}

func exception(references uint64) []byte {
	const header, object, info, name, text = 0x100, 0x170, 0x200, 0x220, 0x300
	return layOut(
		map[int]uint64{0: base + header, header - 16: references, header: base + info, header + 40: 1, object + 8: base + text, info + 8: base + name, text - 24: 6, text - 16: 6},
		map[int]string{header + 80: "\x00++CCUNG", name: "N4shop5EmptyE", text: "no tea"})
}

var memories = map[string][]byte{
	`assertion "n > 0"`:             layOut(map[int]uint64{0: base + 0x1000, 0x1000: 0x1000}, map[int]string{0x1004: assertion + "\n"}),
	`uncaught shop::Empty "no tea"`: exception(1),
	"":                              exception(base), // freed
}

func TestInMemory(t *testing.T) {
	for want, b := range memories {
		if got := inMemory(t, "arm64", b).String(); got != want {
			t.Errorf("cause %s, want %s", got, want)
		}
	}
}

func FuzzInMemory(f *testing.F) {
	for _, b := range memories {
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		for _, cpu := range []string{"x86", "amd64", "arm64"} {
			inMemory(t, cpu, b)
		}
	})
}

package elf_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
)

// page returns a page with words of 64 bits from some offsets on.
func page(words map[int][]uint64) []byte {
	b := make([]byte, 4096)
	for at, values := range words {
		if _, err := binary.Encode(b[at:], binary.LittleEndian, values); err != nil {
			panic(err)
		}
	}
	return b
}

// firstPage returns the start of a library with a page of code and a page of data. Its build id is at offset 0xf00, and its
// segment of notes at noteAt.
func firstPage(id string, noteAt uint64) []byte {
	b := page(map[int][]uint64{
		0:   {0x010102_464c457f, 0, 1<<32 | 62<<16 | 3, 0, 64, 0, 56<<48 | 64<<32, 3},
		64:  {5<<32 | 1, 0, 0, 0, 0x1000, 0x1000, 0x1000},
		120: {6<<32 | 1, 0x1000, 0x1000, 0, 0x1000, 0x1000, 0x1000},
		176: {4<<32 | 4, noteAt, noteAt, 0, 24, 24, 4},
	})
	copy(b[0xe00:], note(binary.LittleEndian, "Go\x00\x00", 4, []byte("a Go id."), 4))
	copy(b[0xf00:], note(binary.LittleEndian, "GNU\x00", 3, []byte(id), 4))
	return b
}

// withoutList returns a core dump as qemu writes it. It lacks the first page of all images but one.
func withoutList() []byte {
	const program, loader, library, other, stack = 0x10000, 0x20000, 0x30000, 0x40000, 0x70000
	const links = loader + 0x1100
	auxv := page(map[int][]uint64{0: {3, program + 64, 7, loader, 31, stack}})[:64]
	names := page(nil)
	copy(names, "./shop\x00/lib/libc.so.6\x00/lib/libm.so.6")
	data := page(map[int][]uint64{0x40: {1, links, 0, 0, loader},
		0x100: {program, 0, 0, links + 0x40, 0},
		0x140: {library, stack + 7, 0, links + 0x80, links},
		0x180: {other, stack + 22, 0, links + 0xc0, links + 0x40},
		0x1c0: {loader, program + 0x200, 0, links, links + 0x80}}) // damage closes a circle
	return machineX64.core(coreNote(6, auxv),
		piece{addr: program, size: 0x3000, code: true}, piece{addr: program + 0x3000, data: page(nil)},
		piece{addr: loader, size: 0x1000, code: true}, piece{addr: loader + 0x1000, data: data},
		piece{addr: library, data: firstPage("libclibc", 0xf00), code: true}, piece{addr: library + 0x1000, data: page(nil)},
		piece{addr: other, size: 0x2000, code: true}, piece{addr: stack, data: names})
}

func TestUnlistedImages(t *testing.T) {
	m, header := machineX64, firstPage("shopshop", 0xf00)
	data := piece{path: "/bin/shop", addr: 0x11000, off: 0x1000, data: page(nil)}
	const shop = "/bin/shop 10000+2000 {0 1000} [shopshop]"
	for _, tt := range []struct {
		name string
		core []byte
		want string
	}{
		{"no list of files", withoutList(), "./shop 10000+3000 {0 3000} [], ld.so 20000+1000 {0 1000} [], " +
			"/lib/libc.so.6 30000+2000 {0 1000} [libclibc], /lib/libm.so.6 40000+2000 {0 2000} []"},
		{"anonymous code", m.core(nil, piece{addr: 0x10000, data: header, code: true}, data), shop},
		{"huge pages", m.core(nil, piece{path: "/anon_hugepage (deleted)", addr: 0x10000, data: header, code: true}, data), shop},
		{"a copy that does not run", m.core(nil, piece{addr: 0xf000, data: header}, piece{path: "/bin/shop", addr: 0x10000, data: header, code: true}, data), shop},
		{"a loader of its own", m.core(nil, piece{addr: 0x10000, data: header, code: true}), "[image at 0x10000] 10000+2000 {0 1000} [shopshop]"},
		{"the linker of Go", m.core(nil, piece{path: "/bin/shop", addr: 0x10000, data: firstPage("shopshop", 0xe00), code: true}, data), shop},
	} {
		core := parse(t, tt.core)
		images, err := core.CoreImages()
		var got []string
		for _, l := range images {
			var ids []string
			for _, id := range l.BuildIDs {
				ids = append(ids, string(id))
			}
			got = append(got, fmt.Sprintf("%s %x+%x %x %v", l.Path, l.Start, l.Size, l.Code, ids))
		}
		if err != nil || strings.Join(got, ", ") != tt.want {
			t.Errorf("%s: CoreImages() = %q, %v, want %q", tt.name, got, err, tt.want)
		}
		if files, err := core.Core(); err != nil || len(files) != len(images) {
			t.Errorf("%s: Core() = %q, %v, want the same images", tt.name, list(files), err)
		}
	}
}

// goCore returns the core dump of a thread of Go at sp, whose stacks lie in one heap. The system stack has a pointer to the goroutine.
func goCore(sp uint32, damage map[int][]uint64) []byte {
	const heap, m, system, signal, user = 0x100000, 0x100400, 0x100000, 0x100100, 0x100200
	words := map[int][]uint64{
		system - heap: {0x102000, 0x104000, 0, 0, 0, 0, m, 0x103f00},
		signal - heap: {0x104000, 0x106000, 0, 0, 0, 0, m},
		user - heap:   {0x106000, 0x107000, 0, 0, 0, 0, m, 0x106e00, 0x401234, user, 0, 0, 0x405678},
		m - heap:      {system, 0, 0, 0, signal, 0, 0, user},
	}
	maps.Copy(words, damage)
	memory := slices.Concat(page(words), make([]byte, 0x2000), page(map[int][]uint64{0xef8: {user}}), bytes.Repeat(page(map[int][]uint64{0xf00: {user}}), 8))
	return machineX64.core(machineX64.thread(7, 6, 0x401000, sp), piece{addr: heap, data: memory})
}

func TestGoThreads(t *testing.T) {
	for _, tt := range []struct {
		name string
		core []byte
		want string
	}{
		{"system stack", goCore(0x103e00, nil), "{103d80 104000} &{100200 {106000 107000} 401234 106e00 405678 103f00 {106000 107000}}"},
		{"goroutine", goCore(0x106e00, nil), "{106d80 107000} &{100200 {106000 107000} 401234 106e00 405678 103f00 {103e80 104000}}"},
		{"another thread", goCore(0x108e00, nil), "{108d80 10c000} <nil>"},
		{"no way back to the thread", goCore(0x103e00, map[int][]uint64{0: {0x102000, 0x104000}}), "{103d80 10c000} <nil>"},
	} {
		p, err := parse(t, tt.core).Process()
		if err != nil {
			t.Fatal(err)
		}
		got := fmt.Sprintf("%x <nil>", p.Threads[0].Stack)
		if g := p.Threads[0].Go; g != nil {
			got = fmt.Sprintf("%x %x", p.Threads[0].Stack, g)
		}
		if got != tt.want {
			t.Errorf("%s: the thread has %s, want %s", tt.name, got, tt.want)
		}
	}
}

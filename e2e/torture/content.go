//go:build linux

package main

import (
	"bytes"
	"crypto/sha256"
	_ "embed"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
)

// A file is one Breakpad or ELF file that follows from its seed alone. Its bytes are made
// again whenever they are needed, so that an hour of pushes fits into memory.
type file struct {
	name  string // of the module, unique unless two files are meant to conflict
	id    string // debug id, as in the key
	seed  uint64
	lines int
	bad   bool // no validator may accept it
	elf   bool // the lines pad an ELF file, whose build ID is id

	size int64
	sum  [32]byte
}

// newFile draws a file. Most have a few KiB, a few of them some MiB.
func newFile(r *rand.Rand) *file {
	f := &file{
		name:  fmt.Sprintf("lib%012x", r.Uint64()>>16),
		id:    fmt.Sprintf("%016X%016X%X", r.Uint64(), r.Uint64(), max(0, r.IntN(48)-32)), // mostly age 0, which a build id can name
		seed:  r.Uint64(),
		lines: 40 << r.IntN(9),
	}
	if r.IntN(50) == 0 { // even when it is packed, an agent needs more than one part for it
		f.lines = 130_000 + r.IntN(60_000)
	}
	return f.weigh()
}

// newELF draws an ELF file that is large enough to be stored as zstd.
func newELF(r *rand.Rand) *file {
	id := fmt.Sprintf("%016x%016x%08x", r.Uint64(), r.Uint64(), r.Uint32())
	f := &file{name: "lib" + id[:12], id: id, seed: r.Uint64(), lines: 45_000 + r.IntN(100_000), elf: true}
	return f.weigh()
}

// tinyELF is a copy of internal/symfile/elf/testdata/tiny.debug.
//
//go:embed testdata/tiny.debug
var tinyELF []byte

// elfWithID returns tinyELF with another build ID of 20 bytes.
func elfWithID(id string) []byte {
	const noteStart = "\x14\x00\x00\x00\x03\x00\x00\x00GNU\x00"
	b := bytes.Clone(tinyELF)
	at := bytes.Index(b, []byte(noteStart)) + len(noteStart)
	_, _ = hex.Decode(b[at:], []byte(id)) // newELF has written it
	return b
}

// twist returns a file with the key of f and other bytes of equal worth.
func (f *file) twist(r *rand.Rand) *file {
	g := *f
	g.seed, g.lines = r.Uint64(), 50+r.IntN(100)
	return g.weigh()
}

// spoil returns a file with a key of its own that has to fail.
func spoil(r *rand.Rand) *file {
	f := newFile(r)
	f.bad, f.lines = true, 40+r.IntN(100)
	return f.weigh()
}

func (f *file) weigh() *file {
	b := f.bytes()
	f.size, f.sum = int64(len(b)), sha256.Sum256(b)
	return f
}

// bytes returns the content, the same at each call.
func (f *file) bytes() []byte {
	r := rand.New(rand.NewPCG(f.seed, 1))
	var b bytes.Buffer
	if f.elf {
		b.Write(elfWithID(f.id))
	} else {
		fmt.Fprintf(&b, "MODULE Linux x86_64 %s %s\nFILE 0 %s.c\nFUNC 1000 10 0 main\n1000 10 1 0\n", f.id, f.name, f.name)
	}
	for i := range f.lines {
		fmt.Fprintf(&b, "PUBLIC %x 0 f%08x_%x\n", 0x2000+16*i, r.Uint32(), i)
	}
	if f.bad {
		b.WriteString("FUNC zzz not hex\nthis is no record\n")
	}
	return b.Bytes()
}

// base is the name of the file in its package.
func (f *file) base() string {
	if f.elf {
		return f.name + ".debug"
	}
	return f.name + ".sym"
}

// path is what a debugger asks for.
func (f *file) path() string {
	if f.elf {
		return "/buildid/" + f.id + "/debuginfo"
	}
	return "/" + f.name + "/" + f.id + "/" + f.base()
}

// packedPath is what a debugger asks for that wants the cabinet.
func (f *file) packedPath() string { return "/" + f.name + "/" + f.id + "/" + f.name + ".sy_" }

// key is equal for files that compete for one answer.
func (f *file) key() string { return f.name + "/" + f.id }

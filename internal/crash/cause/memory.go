package cause

import (
	"bytes"
	"encoding/binary"
	"io"
	"iter"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/symfile/cfi"
)

// InMemory sets the cause of a crash on Linux or macOS from the memory of its process. Memory that the dump lacks must read as zeros.
// Errors come from memory.
func InMemory(c *api.Crash, memory io.ReaderAt) error {
	arch := cfi.ArchOf(c.System.CPU)
	if c.Info.Thread == nil || arch == nil {
		return nil
	}
	p := &process{Crash: c, thread: c.Threads[*c.Info.Thread], arch: arch, memory: memory}
	for _, source := range []func() api.Cause{p.overflow, p.abortMessage, p.exception, p.raisedAgain, p.handledFault} {
		if c.Info.Cause == (api.Cause{}) {
			c.Info.Cause = source()
		}
	}
	return p.err
}

// A process follows pointers in a dump. Memory that it cannot read counts as zeros, so the caller checks err only at the end.
type process struct {
	*api.Crash
	thread api.CrashThread // that has crashed
	arch   *cfi.Arch
	memory io.ReaderAt
	err    error
}

func (p *process) bytes(at, size uint64) []byte {
	b := make([]byte, size)
	if at < 1<<62 && p.err == nil {
		_, p.err = p.memory.ReadAt(b, int64(at))
	}
	return b
}

func (p *process) word(at uint64) uint64 { return p.decode(p.bytes(at, p.arch.Word)) }

func (p *process) decode(b []byte) uint64 {
	if p.arch.Word == 4 {
		return uint64(binary.LittleEndian.Uint32(b))
	}
	return binary.LittleEndian.Uint64(b)
}

// words returns the aligned words in the memory b, which starts at an address.
func (p *process) words(at uint64, b []byte) iter.Seq[uint64] {
	return func(yield func(uint64) bool) {
		for i := -at % p.arch.Word; i+p.arch.Word <= uint64(len(b)); i += p.arch.Word {
			if !yield(p.decode(b[i:])) {
				return
			}
		}
	}
}

// text returns the string of C at an address, or its first maxMessage bytes.
func (p *process) text(at uint64) string {
	text, _, _ := bytes.Cut(p.bytes(at, maxMessage), []byte{0})
	return string(text)
}

// library returns the first module whose name has one of some prefixes.
func (p *process) library(prefixes ...string) (api.CrashModule, bool) {
	for _, m := range p.Modules {
		if slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(m.Name, prefix) }) {
			return m, true
		}
	}
	return api.CrashModule{}, false
}

// data returns the last words of a module. Linkers put the variables there.
func (p *process) data(m api.CrashModule) iter.Seq[uint64] {
	size := min(uint64(m.Size), 256<<10)
	at := uint64(m.Base+m.Size) - size
	return p.words(at, p.bytes(at, size))
}

func (p *process) register(r cfi.Reg) uint64 { return uint64(p.thread.Registers[p.arch.Name(r)]) }

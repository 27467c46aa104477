package minidump

import (
	"errors"
	"io"
	"slices"

	"symkeep/internal/symfile"
	"symkeep/internal/symfile/assembly"
	"symkeep/internal/symfile/cfi"
)

const (
	streamThreads   = 3
	streamException = 6
	streamNames     = 24
	streamBreakpad  = 0x47670001

	threadLen    = 48
	nameLen      = 12
	exceptionLen = 168
	maxParams    = 15
	maxThreads   = 1 << 15
	maxStack     = 16 << 20 // bytes of a stack whose end the dump does not record
)

// A thread is a MINIDUMP_THREAD.
type thread struct {
	id      uint32
	teb     uint64
	stack   symfile.Range
	context []byte // its start; nil if the dump does not have it
}

// A process reads the streams that describe threads.
type process struct {
	r       io.ReaderAt
	size    int64
	streams map[uint32]place
	dump    *Dump
	memory  *assembly.Memory
}

// Process returns the threads and the crash that r, a dump of size bytes, records. Read the stacks through Memory.
//
// A thread has no registers if its context is damaged or of an unsupported processor, or if it is Breakpad's thread that wrote
// the dump. If a 64-bit tool wrote the dump of an x86 process, the threads have their x86 registers, and Arch says so.
// Errors wrap ErrHeader, or are those of r.
//
// Sources: MINIDUMP_THREAD_LIST, MINIDUMP_THREAD_NAME_LIST and MINIDUMP_EXCEPTION_STREAM of minidumpapiset.h; MDRawBreakpadInfo.
func Process(r io.ReaderAt, size int64) (_ *cfi.Process, err error) {
	p := &process{r: r, size: size}
	if p.streams, err = readDirectory(r, size); err != nil {
		return nil, err
	}
	if p.dump, err = Parse(r, size); err != nil {
		return nil, err
	}
	if p.memory, err = Memory(r, size); err != nil {
		return nil, err
	}
	threads, err := p.threads()
	if err != nil {
		return nil, err
	}
	out := &cfi.Process{Crashing: -1}
	if threads, err = p.addCrash(out, threads); err != nil {
		return nil, err
	}
	if err := p.addThreads(out, threads); err != nil {
		return nil, err
	}
	if out.Arch == symfile.ArchX86 {
		out.Address = uint64(uint32(out.Address))
	}
	return out, p.addNames(out)
}

func (p *process) threads() ([]thread, error) {
	rows, err := readList(p.r, p.size, p.streams[streamThreads], threadLen, maxThreads, "threads")
	if err != nil {
		return nil, err
	}
	info, err := p.optional(p.streams[streamBreakpad], 8)
	if err != nil {
		return nil, err
	}
	var threads []thread
	for row := range slices.Chunk(rows, threadLen) {
		t := thread{id: le.Uint32(row), teb: le.Uint64(row[16:]),
			stack: symfile.RangeAt(p.dump.address(le.Uint64(row[24:])), uint64(le.Uint32(row[32:])))}
		wroteDump := len(info) == 8 && info[0]&1 != 0 && le.Uint32(info[4:]) == t.id
		if !wroteDump {
			if t.context, err = p.optional(placeAt(row[40:]), contextLen); err != nil {
				return nil, err
			}
		}
		threads = append(threads, t)
	}
	return threads, nil
}

// addCrash reads the exception, and gives the thread that crashed the context of the crash. Its own context is in the handler.
func (p *process) addCrash(out *cfi.Process, threads []thread) ([]thread, error) {
	at := p.streams[streamException]
	if at.size == 0 {
		return threads, nil
	}
	b, err := symfile.Read(p.r, p.size, at.off, exceptionLen, "exception", ErrHeader)
	if err != nil {
		return nil, err
	}
	e := decodeException(b[8:], 8)
	out.Reason, out.Address = e.reason(p.dump.OS, p.dump.Arch), e.faultAddress(p.dump.OS)

	id := le.Uint32(b)
	if out.Crashing = slices.IndexFunc(threads, func(t thread) bool { return t.id == id }); out.Crashing < 0 {
		out.Crashing, threads = len(threads), append(threads, thread{id: id})
	}
	context, err := p.optional(placeAt(b[160:]), contextLen)
	if layouts[p.dump.Arch].fits(context) {
		threads[out.Crashing].context = context
	}
	return threads, err
}

// addThreads decodes the registers, and finds the stacks.
func (p *process) addThreads(out *cfi.Process, threads []thread) (err error) {
	out.Arch, out.Threads = p.dump.Arch, make([]cfi.Thread, len(threads))
	if p.dump.isWOW64() {
		for i, t := range threads {
			if out.Threads[i].Registers, err = p.wow64Registers(t); err != nil {
				return err
			}
			if out.Threads[i].Registers != nil {
				out.Arch = symfile.ArchX86
			}
		}
	}
	for i, t := range threads {
		to := &out.Threads[i]
		to.ID = uint64(t.id)
		if out.Arch == p.dump.Arch {
			to.Registers = layouts[out.Arch].registers(t.context)
		} else if t.stack, err = p.wow64Stack(t); err != nil {
			return err
		}
		if to.Registers != nil {
			to.Stack = p.stack(to.Registers[layouts[out.Arch].stack], t.stack)
		}
	}
	return nil
}

// stack returns the memory from sp to the end of the stack. The stack that the list of threads records may be another one, if a
// signal handler or a fiber runs.
func (p *process) stack(sp uint64, listed symfile.Range) symfile.Range {
	if sp < listed.Start && listed.Start-sp < maxStack && p.memory.Held(sp, 1) == 0 { // after an overflow, sp is below the stack
		sp = listed.Start
	}
	limit := uint64(maxStack)
	if listed.Start <= sp && sp < listed.End {
		limit = listed.End - sp
	}
	return symfile.RangeAt(sp, p.memory.Held(sp, limit))
}

// addNames leaves out the names that are damaged.
func (p *process) addNames(out *cfi.Process) error {
	rows, err := readList(p.r, p.size, p.streams[streamNames], nameLen, maxThreads, "thread names")
	if err != nil {
		return ignoreDamage(err)
	}
	names, text := map[uint64]string{}, &texts{r: p.r, size: p.size, left: maxText}
	for row := range slices.Chunk(rows, nameLen) {
		if names[uint64(le.Uint32(row))], err = text.name(int64(le.Uint64(row[4:]))); ignoreDamage(err) != nil {
			return err
		}
	}
	for i, t := range out.Threads {
		out.Threads[i].Name = names[t.ID]
	}
	return nil
}

// optional returns up to limit bytes of a record, or nil if it lies outside the file.
func (p *process) optional(at place, limit int64) ([]byte, error) {
	b, err := symfile.Read(p.r, p.size, at.off, min(at.size, limit), "record", ErrHeader)
	return b, ignoreDamage(err)
}

// ignoreDamage returns err only if it is an error of the reader.
func ignoreDamage(err error) error {
	if errors.Is(err, ErrHeader) || errors.Is(err, ErrModule) {
		return nil
	}
	return err
}

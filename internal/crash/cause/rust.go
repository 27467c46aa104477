package cause

import (
	"encoding/binary"
	"iter"
	"slices"

	"symkeep/internal/api"
)

// This file reads the message of a Rust panic. Rust does not fix the order of struct fields, so the code recognizes each structure by
// its values instead of using offsets.
//
// Source: library/std/src/panicking.rs and library/panic_unwind/src/gcc.rs of Rust.

// A rustPayload is the address and the size, in words, of the &str or String with the message of a panic.
type rustPayload struct{ data, words uint64 }

// rustPanic reads the innermost panic of the crashing thread. A caught panic leaves no formatted message on the stack, because the
// standard library moves the String away before it unwinds.
func (p *process) rustPanic() api.Cause {
	for _, payload := range p.rustPayloads() {
		if p.mayBeUnwindFailure(payload) {
			return p.rustUnwindingPanic()
		}
		if text := p.rustMessage(payload); text != "" {
			return api.Cause{Kind: api.CausePanic, Message: text, Source: api.SourceRustPanic}
		}
	}
	return api.Cause{}
}

// mayBeUnwindFailure recognizes the second panic that aborts the program when the first one cannot unwind any further. Its message is a
// constant, of which a core dump contains only the length.
func (p *process) mayBeUnwindFailure(payload rustPayload) bool {
	lengths := []uint64{uint64(len("panic in a function that cannot unwind")), uint64(len("panic in a destructor during cleanup"))}
	return payload.words == rustStrWords && slices.Contains(lengths, p.word(payload.data+p.arch.Word))
}

// rustPayloads searches the stack for each PanicHookInfo, which has a reference to the payload next to one to the source location.
func (p *process) rustPayloads() (payloads []rustPayload) {
	words := p.stackWords()
	for i := 1; i+3 < len(words); i++ {
		isPayload := p.isOnStack(words[i]) && p.rustPayloadWords(words[i+1]) != 0
		if isPayload && slices.ContainsFunc([]uint64{words[i-1], words[i+2], words[i+3]}, p.isRustLocation) {
			payloads = append(payloads, rustPayload{words[i], p.rustPayloadWords(words[i+1])})
		} else if p.isFormatPayload(words[i], words[i+1]) {
			payloads = append(payloads, rustPayload{words[i], rustStringWords})
		}
	}
	return payloads
}

// isFormatPayload recognizes a reference to a FormatStringPayload, which remains when link-time optimization removes the PanicHookInfo.
// It holds the String, and points to the message's arguments, which are next to the source location.
func (p *process) isFormatPayload(data, vtable uint64) bool {
	word := p.arch.Word
	if !p.isOnStack(data) || !p.isInModule(vtable) || p.word(vtable+word) != (rustStringWords+1)*word {
		return false
	}
	arguments := p.word(data + rustStringWords*word)
	return p.isOnStack(arguments) && p.isRustLocation(p.word(arguments+word))
}

// isRustLocation recognizes a core::panic::Location: a file name, its length, a line and a column.
func (p *process) isRustLocation(at uint64) bool {
	const maxPath, maxLine, maxColumn = 4 << 10, 1 << 24, 1 << 20
	if !p.isInModule(at) || !p.isInModule(p.word(at)) || p.word(at+p.arch.Word) > maxPath {
		return false
	}
	b := p.bytes(at+2*p.arch.Word, 8)
	line, column := binary.LittleEndian.Uint32(b), binary.LittleEndian.Uint32(b[4:])
	return line > 0 && line < maxLine && column > 0 && column < maxColumn
}

// Sizes of the two types of panic messages, in words.
const (
	rustStrWords    = 2
	rustStringWords = 3
)

// rustPayloadWords returns the size of the type that a vtable describes, or 0 if it is neither &str nor String. A vtable starts with the
// destructor, the size and the alignment.
func (p *process) rustPayloadWords(vtable uint64) uint64 {
	if !p.isInModule(vtable) {
		return 0
	}
	word := p.arch.Word
	size, alignment := p.word(vtable+word), p.word(vtable+2*word)
	hasMessageSize := size == rustStrWords*word || size == rustStringWords*word
	if alignment != word || !hasMessageSize {
		return 0
	}
	return size / word
}

// rustMessage returns the text of a &str or String, or "" if the dump does not contain it.
func (p *process) rustMessage(payload rustPayload) string {
	at, word := payload.data, p.arch.Word
	first, second, third := p.word(at), p.word(at+word), p.word(at+2*word)
	switch payload.words {
	case rustStrWords:
		return p.sizedText(first, second)
	case rustStringWords:
		pointer, capacity, length := max(first, second), min(first, second), third
		if length <= capacity {
			return p.sizedText(pointer, length)
		}
	}
	return ""
}

// rustUnwindingPanic finds the original panic after unwinding has stopped, for example at an extern "C" function. The stack often no
// longer points to its exception, but the exception points to the frame that would have caught it.
func (p *process) rustUnwindingPanic() api.Cause {
	var messages []string
	for exception := range p.rustExceptions() {
		if p.isOnStack(p.catchingFrame(exception)) {
			messages = append(messages, p.rustExceptionMessage(exception))
		}
	}
	if len(messages) == 0 || messages[0] == "" {
		return api.Cause{}
	}
	c := api.Cause{Kind: api.CausePanic, Message: messages[0], Source: api.SourceRustUnwind}
	if len(messages) > 1 {
		c.Guess = "the dump contains several panics from this thread"
	}
	return c
}

// rustExceptions searches the first GiB of memory for the _Unwind_Exception of each panic.
func (p *process) rustExceptions() iter.Seq[uint64] {
	const class, oldClass = 0x54535552_005a4f4d, 0x4d4f5a00_52555354 // "MOZ\0RUST" in both byte orders
	const chunkSize, maxBytes, maxFound = 1 << 20, 1 << 30, 1 << 10
	return func(yield func(uint64) bool) {
		searched, found := 0, 0
		for r := range p.memory.Ranges() {
			for off := uint64(0); off < r.Size && searched < maxBytes; off += chunkSize {
				chunk := p.bytes(r.Addr+off, min(chunkSize, r.Size-off))
				searched += len(chunk)
				for i := 0; i+8 <= len(chunk); i += 8 {
					if v := binary.LittleEndian.Uint64(chunk[i:]); v != class && v != oldClass {
						continue
					}
					found++
					if found > maxFound || !yield(r.Addr+off+uint64(i)) {
						return
					}
				}
			}
		}
	}
}

// rustExceptionMessage reads the Box<dyn Any> that follows an _Unwind_Exception, whose padding depends on the Rust version.
func (p *process) rustExceptionMessage(exception uint64) string {
	const maxOffset = 80
	for at := exception + unwindSize; at <= exception+maxOffset; at += p.arch.Word {
		vtable := p.word(at + p.arch.Word)
		if p.rustPayloadWords(vtable) != 0 {
			return p.rustMessage(rustPayload{p.word(at), p.rustPayloadWords(vtable)})
		}
	}
	return ""
}

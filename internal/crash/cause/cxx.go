package cause

import (
	"encoding/binary"
	"maps"
	"slices"
	"strings"

	"symkeep/internal/api"
)

// This file finds the exception for which the C++ runtime of gcc has called std::terminate. The functions that throw have its address in
// a register that their callees save, so the address is still in a register or on the stack.
//
// Source: Itanium C++ ABI, "Exception Handling", sections 1.2 and 2.2.

const guessHandled = "the program may have caught the exception before it aborted"

// The values of exception_class in an _Unwind_Exception.
const (
	primaryClass   = 0x474e5543_432b2b00 // GNUCC++
	dependentClass = primaryClass + 1    // std::rethrow_exception has thrown it
)

// Sizes of the parts in front of a thrown object: the count of its references, the header, and the _Unwind_Exception.
const (
	countSize  = 16
	unwindSize = 32
)

func (p *process) headerSize() uint64 { return (9*p.arch.Word + 8 + 15) &^ 15 }

// A thrown is an exception that has not been freed.
type thrown struct {
	object     uint64
	terminates bool // its header proves that the program has not caught it
	rethrown   bool
}

func (p *process) exception() api.Cause {
	if anyFault().MatchString(p.Info.Type) {
		return api.Cause{}
	}
	all := p.exceptions()
	if len(all) == 0 {
		return api.Cause{}
	}
	if proven := slices.DeleteFunc(slices.Clone(all), func(e thrown) bool { return !e.terminates }); len(proven) > 0 {
		all = proven
	}
	e := all[0]
	text, isMember := p.what(e.object)
	c := uncaught(p.typeName(p.word(e.object-unwindSize-p.headerSize())), text)
	c.Rethrown = e.rethrown
	if slices.ContainsFunc(all, func(other thrown) bool { return other.object != e.object }) {
		c.Guess = "the stack refers to several exceptions"
	} else if !e.terminates {
		c.Guess = guessHandled
	}
	if isMember {
		c.Guess = strings.TrimPrefix(c.Guess+", and the text is the only string in the exception, but what() may return another", ", and ")
	}
	return c
}

// exceptions returns the exceptions that the registers and the stack point to, the innermost first.
func (p *process) exceptions() (all []thrown) {
	t := p.thread
	var pointers []uint64
	for _, name := range slices.Sorted(maps.Keys(t.Registers)) {
		pointers = append(pointers, uint64(t.Registers[name]))
	}
	pointers = slices.AppendSeq(pointers, p.words(uint64(t.StackAt), t.Stack[:min(len(t.Stack), maxSearched)]))
	pointers = slices.AppendSeq(pointers, p.words(uint64(t.InterruptedAt), t.Interrupted[:min(len(t.Interrupted), maxSearched)]))
	runtime, _ := p.library("libstdc++.so")
	seen := map[uint64]bool{}
	for _, pointer := range pointers {
		for _, at := range []uint64{pointer, pointer + p.headerSize(), pointer - unwindSize} {
			if pointer < pageSize || at%16 != 0 || seen[at] {
				continue
			}
			seen[at] = true
			if e, ok := p.thrownAt(at, runtime); ok {
				all = append(all, e)
			}
		}
	}
	return all
}

// thrownAt reads the exception whose _Unwind_Exception may be at an address.
func (p *process) thrownAt(at uint64, runtime api.CrashModule) (e thrown, ok bool) {
	const maxReferences = 1 << 10
	word, header := p.arch.Word, at-p.headerSize()
	switch binary.LittleEndian.Uint64(p.bytes(at, 8)) {
	case primaryClass:
		e.object = at + unwindSize
	case dependentClass:
		e.object = p.word(header)
	default:
		return e, false
	}
	references := p.word(e.object - unwindSize - p.headerSize() - countSize) // free overwrites it
	handlers := int32(binary.LittleEndian.Uint32(p.bytes(header+5*word, 4))) // std::terminate counts as one
	if references == 0 || references > maxReferences || handlers <= 0 {
		return e, false
	}
	// The default handler of std::terminate catches the exception to print it.
	landingPad, catchingFrame := p.word(header+7*word+8), p.word(at+8+2*word)
	e.terminates = landingPad == 0 || landingPad-uint64(runtime.Base) < uint64(runtime.Size)
	// The block that has run `throw;` still counts as a handler. So does a block in an own handler for std::terminate.
	e.rethrown = e.object != at+unwindSize || handlers > 2 || handlers == 2 && e.terminates
	t := p.thread
	return e, landingPad == 0 || catchingFrame-uint64(t.StackAt) < uint64(len(t.Stack)) || catchingFrame-uint64(t.InterruptedAt) < uint64(len(t.Interrupted))
}

// what returns the text of an exception. That is the string of a std::runtime_error or std::logic_error, which may be a base or a
// member, or else the only std::string.
func (p *process) what(object uint64) (message string, isMember bool) {
	const maxWords, flags = 16, 7
	word := p.arch.Word
	block := object - unwindSize - p.headerSize() - countSize
	end := block - word + p.word(block-word)&^flags // malloc of glibc stores the size in front of a block
	if end <= object || end > object+pageSize {
		end = object + 2*word
	}
	var members []string
	for at := object; at < min(end, object+maxWords*word); at += word {
		start := p.word(at)
		text := p.text(start)
		hasLength := func(n uint64) bool { return text != "" && min(n, maxMessage) == uint64(len(text)) }
		if length := p.word(start - 3*word); hasLength(length) && p.word(start-2*word) >= length {
			return text, false
		}
		if hasLength(p.word(at+word)) && at+2*word+16 <= end {
			members = append(members, text)
		}
	}
	if len(members) == 1 {
		return members[0], true
	}
	return "", false
}
